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

    /// Returns the producer's batch, or nil if it is missing or so recent that the primary recognises it. The outcome is unknown if it may
    /// have left both the log and the primary's memory.
    mutating func run(nowMs: UInt64, asking primary: (Message) async throws(ClientError) -> Message)
        async throws(ClientError) -> RecordBatch?
    {
        let log = try await find(.time(sinceMs), asking: primary)
        var forgottenMs: UInt64 = 0
        if nowMs >= sinceMs + LostPublish.producerKeptMsMin {
            forgottenMs = try await find(LostPublish.forgottenQuery, asking: primary).appendedMs
        }
        let forgottenEnd = forgottenMs >= sinceMs ? log.highWatermark : 0
        searchedTo = max(searchedTo, log.offset)
        var end = log.highWatermark
        while searchedTo < min(forgottenEnd, end) || searchedTo + Self.harmlessRecordsMax <= end {
            let fetch = Fetch(partition: partition, offset: searchedTo, bytesMax: Self.fetchBytes, waitMs: 0)
            guard case .fetched(let page) = try await primary(.fetch(fetch)) else { throw Router.unexpectedAnswer }
            if let batch = page.batches.first(where: { $0.producerID == producerID }) { return batch }
            (searchedTo, end) = (page.batches.last?.endOffset ?? max(searchedTo, page.firstOffset), page.highWatermark)
        }
        guard !LostPublish.mayBeForgotten(sinceMs: sinceMs, in: log, forgottenMs: forgottenMs) else {
            throw .outcomeUnknown("retention may have removed the records of the first attempt")
        }
        return nil
    }

    private func find(_ query: OffsetQuery, asking primary: (Message) async throws(ClientError) -> Message)
        async throws(ClientError) -> OffsetAnswer
    {
        let request = OffsetRequest(partition: partition, query: query)
        guard case .offsetAnswer(let answer) = try await primary(.offsetRequest(request)) else {
            throw Router.unexpectedAnswer
        }
        return answer
    }
}
