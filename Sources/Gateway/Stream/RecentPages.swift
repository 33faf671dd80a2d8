import NIOCore
import Wire

/// The pages that a gateway's feeds have read lately, so that streams which are a little behind need no reads of their own.
///
/// A page ends with its feed, with its age, or when newer ones need its room.
struct RecentPages {
    /// Bounds how long a stream can get a record that retention or compaction has removed.
    static let ageMsMax: UInt64 = 30_000

    private struct Entry {
        let page: RecordPage
        let bytes: Int
        let serial: UInt64
    }

    private struct Arrival {
        let feed: Int
        let partition: FeedPartition
        let from: Offset
        let serial: UInt64
        let atMs: UInt64
    }

    private let bytesMax: Int
    private(set) var bytes = 0
    /// By feed. No page of a partition contains another, so they are sorted by both ends.
    private var entries: [Int: [FeedPartition: [Entry]]] = [:]
    /// The oldest first. Some name pages that are gone already.
    private var arrivals = CircularBuffer<Arrival>()
    private var serial: UInt64 = 0

    init(bytesMax: Int) { self.bytesMax = bytesMax }

    /// The page that has `offset` and reaches furthest.
    func page(of partition: FeedPartition, at offset: Offset, feed: Int) -> RecordPage? {
        guard let known = entries[feed]?[partition] else { return nil }
        let after = known.startOfSuffix(where: { $0.page.offsets.lowerBound > offset })
        return after > 0 && known[after - 1].page.offsets.contains(offset) ? known[after - 1].page : nil
    }

    /// The newest page stays even if it alone exceeds the bound, so that its reader gets on.
    mutating func insert(_ page: RecordPage, feed: Int, nowMs: UInt64) {
        let (from, end) = (page.offsets.lowerBound, page.offsets.upperBound)
        guard end > self.page(of: page.partition, at: from, feed: feed)?.offsets.upperBound ?? from else { return }
        serial += 1
        let entry = Entry(page: page, bytes: page.bytes, serial: serial)
        bytes += entry.bytes - Self.add(entry, to: &entries[feed, default: [:]][page.partition, default: []])
        arrivals.append(Arrival(feed: feed, partition: page.partition, from: from, serial: serial, atMs: nowMs))
        while bytes > bytesMax, arrivals.count > 1 { removeOldest() }
        expire(nowMs: nowMs)
    }

    mutating func expire(nowMs: UInt64) {
        while let oldest = arrivals.first, nowMs >= oldest.atMs + Self.ageMsMax { removeOldest() }
    }

    mutating func removeAll(of feed: Int) {
        for known in (entries.removeValue(forKey: feed) ?? [:]).values { bytes -= known.reduce(0) { $0 + $1.bytes } }
        if entries.isEmpty { arrivals = CircularBuffer() }
    }

    /// Returns the bytes of the pages that the new one contains, and so replaces.
    private static func add(_ entry: Entry, to known: inout [Entry]) -> Int {
        let offsets = entry.page.offsets
        let first = known.startOfSuffix(where: { $0.page.offsets.lowerBound >= offsets.lowerBound })
        let end = known[first...].startOfSuffix(where: { $0.page.offsets.upperBound > offsets.upperBound })
        defer { known.replaceSubrange(first..<end, with: [entry]) }
        return known[first..<end].reduce(0) { $0 + $1.bytes }
    }

    private mutating func removeOldest() {
        let oldest = arrivals.removeFirst()
        let index = entries[oldest.feed]?[oldest.partition].flatMap { known -> Int? in
            let index = known.startOfSuffix(where: { $0.page.offsets.lowerBound >= oldest.from })
            return index < known.count && known[index].serial == oldest.serial ? index : nil
        }
        if let index { bytes -= entries[oldest.feed]?[oldest.partition]?.remove(at: index).bytes ?? 0 }
    }
}
