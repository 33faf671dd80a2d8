import StormoClient
import Wire

/// One partition of a feed.
struct FeedPartition: Hashable, Sendable {
    /// The topic, by its place in the feed.
    let topic: Int
    let index: UInt32
}

/// All records that one partition has in a range of offsets.
struct RecordPage: Sendable {
    /// What a record takes beyond its encoding: in memory, and also as an event.
    private static let recordOverheadBytes = 160

    let partition: FeedPartition
    let offsets: Range<Offset>
    /// In order of offset.
    var records: ArraySlice<PositionedRecord> = []
    /// Whether retention has deleted the range.
    var isGone = false
    /// By offset, the names of the resources that the records are about; nil until many readers need them.
    var resources: [Offset: String]?

    /// What the page takes in memory.
    var bytes: Int {
        records.reduce(Self.recordOverheadBytes) { $0 + $1.record.encodedCount + Self.recordOverheadBytes }
    }

    /// The records at `offset` and after it.
    func records(from offset: Offset) -> ArraySlice<PositionedRecord> {
        records[records.startOfSuffix(where: { $0.position.offset >= offset })...]
    }

    /// Divides the page, so that the events of each part are likely to take at most `bytesMax`.
    func parts(bytesMax: Int, idBytes: Int) -> [RecordPage] {
        var parts: [RecordPage] = []
        var (start, from, bytes) = (records.startIndex, offsets.lowerBound, 0)
        for index in records.indices {
            let size = records[index].record.encodedCount * 4 / 3 + Self.recordOverheadBytes + idBytes
            if bytes > 0, bytes + size > bytesMax {
                let end = records[index].position.offset
                parts.append(RecordPage(partition: partition, offsets: from..<end, records: records[start..<index]))
                (start, from, bytes) = (index, end, 0)
            }
            bytes += size
        }
        guard !parts.isEmpty else { return [self] }
        return parts + [
            RecordPage(partition: partition, offsets: from..<offsets.upperBound, records: records[start...])
        ]
    }
}

extension StreamPosition {
    subscript(partition: FeedPartition) -> Offset {
        get { self[partition.topic, partition.index] }
        set { self[partition.topic, partition.index] = newValue }
    }

    var partitions: [FeedPartition] {
        offsets.enumerated().flatMap { topic, offsets in
            offsets.indices.map { FeedPartition(topic: topic, index: UInt32($0)) }
        }
    }
}
