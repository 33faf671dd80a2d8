import Wire

/// Looks for a producer's first batch before it is sent again. A partition that has forgotten the producer would take that batch for a
/// new one, whereas it refuses any later batch.
struct BatchSearch {
    /// Fewer records than this cannot have displaced a producer. The other half is left to those that come before the resend.
    private static let harmlessRecordsMax = Offset(WireLimits.producersMax / 2)
    private static let fetchBytes: UInt32 = 256 << 10

    private let partition: PartitionID
    private let producerID: UInt64
    private let sinceMs: UInt64
    /// The log lacks the batch below this offset, so a search that has failed continues here.
    private var searchedTo: Offset = 0

    /// No attempt has appended the batch before `sinceMs`, by any primary's clock.
    init(for producerID: UInt64, in partition: PartitionID, sinceMs: UInt64) {
        (self.producerID, self.partition, self.sinceMs) = (producerID, partition, sinceMs)
    }

    /// Returns the producer's batch, or nil if it is missing or so recent that the primary recognises it.
    mutating func run(asking primary: (Message) async throws(ClientError) -> Message) async throws(ClientError)
        -> RecordBatch?
    {
        let request = OffsetRequest(partition: partition, query: .time(sinceMs))
        guard case .offsetAnswer(let log) = try await primary(.offsetRequest(request)) else {
            throw Router.unexpectedAnswer
        }
        searchedTo = max(searchedTo, log.offset)
        var end = log.highWatermark
        while searchedTo + Self.harmlessRecordsMax <= end {
            let fetch = Fetch(partition: partition, offset: searchedTo, bytesMax: Self.fetchBytes, waitMs: 0)
            guard case .fetched(let page) = try await primary(.fetch(fetch)) else { throw Router.unexpectedAnswer }
            if let batch = page.batches.first(where: { $0.producerID == producerID }) { return batch }
            (searchedTo, end) = (page.batches.last?.endOffset ?? max(searchedTo, page.firstOffset), page.highWatermark)
        }
        return nil
    }
}
