package import Wire

/// The records of one partition that a client has fetched and may still hand out, and the attachments that it has read.
package struct QueueRecords: Sendable {
    /// A cached record.
    package struct Item: Sendable {
        package let offset: Offset
        package let record: Record
        /// Its size in memory, roughly.
        let bytes: Int

        /// Measures the record.
        package init(offset: Offset, record: Record) {
            self.offset = offset
            self.record = record
            bytes = record.encodedCount + 128
        }
    }

    /// The result of one fetch. An offset in its range that has no item was compacted.
    private struct Segment {
        let range: Range<Offset>
        let items: [Item]
        let bytes: Int
    }

    /// Segments that are never evicted: those for a redelivery, for new records and for the read-ahead.
    private static let segmentsMin = 3
    /// Segments that are kept, since each lookup searches them all.
    private static let segmentsMax = 64

    /// The highest first offset that the log has reported.
    package private(set) var firstOffset: Offset = 0
    /// The highest high watermark that the log has reported.
    package private(set) var highWatermark: Offset = 0
    /// The size of all cached records. It exceeds the limit of `insert` only when single records exceed a quarter of that.
    package private(set) var bytes = 0
    /// Oldest fetch first. Their ranges may overlap.
    private var segments: [Segment] = []
    /// The copies of the last read; nil for one that does not exist.
    private(set) var copies: [QueueAttachment: Item?] = [:]
    package internal(set) var shelves = QueueShelves()

    package init() {}

    /// For a chore, whose reference to the shelves would make each change copy their index.
    var withoutShelves: QueueRecords {
        var records = self
        records.shelves = QueueShelves()
        return records
    }

    /// Adds shelves, and replaces the cached copies.
    package mutating func insert(_ attachments: [(QueueAttachment, [UInt8]?)]) throws(WireError) {
        copies = [:]
        for (attachment, bytes) in attachments {
            switch attachment {
            case .shelf(let id): try shelves.insert(bytes, id: id)
            case .reason: break
            case .copy(let offset, _):
                copies[attachment] = .some(try bytes.map(QueueCopy.decode).map { Item(offset: offset, record: $0) })
            }
        }
    }

    /// Drops all that was read of a log which has been cut since.
    mutating func forgetLog() {
        let kept = shelves
        self = QueueRecords()
        shelves = kept
    }

    /// Takes in the ends of the log.
    package mutating func observe(firstOffset: Offset, highWatermark: Offset) {
        self.firstOffset = max(self.firstOffset, firstOffset)
        self.highWatermark = max(self.highWatermark, highWatermark)
    }

    /// Adds all records that the log has in a range, or the first of them that fit, and evicts the oldest fetches.
    package mutating func insert(_ items: [Item], covering range: Range<Offset>, bytesMax: Int) {
        guard !range.isEmpty else { return }
        var (count, size) = (0, 0)
        while count < items.count, count == 0 || size + items[count].bytes <= bytesMax / (Self.segmentsMin + 1) {
            size += items[count].bytes
            count += 1
        }
        let isWhole = count == items.count
        segments.append(
            Segment(
                range: isWhole ? range : range.lowerBound..<items[count].offset,
                items: isWhole ? items : Array(items[..<count]), bytes: size))
        bytes += size
        while segments.count > Self.segmentsMin, bytes > bytesMax || segments.count > Self.segmentsMax {
            bytes -= segments.removeFirst().bytes
        }
    }

    /// Drops the fetches whose records are all settled.
    package mutating func dropSettled(in state: QueueState) {
        segments.removeAll { !state.needsRecords(in: $0.range) }
        if state.window.isEmpty { copies = [:] }
        bytes = segments.reduce(0) { $0 + $1.bytes }
    }

    /// Returns the cached records from an offset up to `end`, without gaps but those of compaction; nil when the offset is not cached.
    package func records(from offset: Offset) -> (items: ArraySlice<Item>, end: Offset)? {
        guard let segment = segments.last(where: { $0.range.contains(offset) }) else { return nil }
        return (segment.items[segment.items.partitionPoint { $0.offset >= offset }...], segment.range.upperBound)
    }

    /// Returns the first offset from the given one on that is not cached.
    package func firstMissing(from offset: Offset) -> Offset {
        var offset = max(offset, firstOffset)
        while let segment = segments.last(where: { $0.range.contains(offset) }) { offset = segment.range.upperBound }
        return offset
    }
}
