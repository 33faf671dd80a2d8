package import Wire

/// The last batches of each producer in a log: what distinguishes a producer's next batch from a duplicate and from a gap.
///
/// Appending adds to the table, and cutting takes away. A position outlasts its batch, until `ProducerAgeing` or the table's own bound
/// ends it. The store has the only copy.
package struct ProducerTable: Equatable, Sendable {
    /// What a numbered batch is to the log.
    package enum Verdict: Hashable, Sendable {
        /// Its producer's next.
        case next
        /// It is there already, at this offset and up to that one.
        case duplicate(base: Offset, end: Offset)
        /// It is not the producer's next, nor one that is remembered.
        case outOfOrder(expected: UInt64)
    }

    /// A position without its producer.
    private struct Entry {
        let sequence: UInt64
        let baseOffset: Offset
        let appendedMs: UInt64
        let count: UInt32

        init(_ position: ProducerPosition) {
            (sequence, count) = (position.sequence, position.count)
            (baseOffset, appendedMs) = (position.baseOffset, position.appendedMs)
        }

        func position(of producer: UInt64) -> ProducerPosition {
            .init(
                producerID: producer, sequence: sequence, count: count, baseOffset: baseOffset, appendedMs: appendedMs)
        }
    }

    /// How many batches of one producer are remembered: it sends one after the other, so that only the last is ever in
    /// doubt; the others are for what is cut off.
    private static let batchesKept = 4

    /// Most producers have a single batch, which takes no allocation here.
    private var newest: [UInt64: Entry] = [:]
    /// The batches before those, oldest first; never empty.
    private var earlier: [UInt64: [Entry]] = [:]
    /// Producers whose last batch is not later than this may be missing for lack of memory; 0 if none is.
    package private(set) var evictedMs: UInt64 = 0
    /// No producer's last batch is earlier.
    private(set) var oldestMs = UInt64.max

    /// No producers.
    package init() {}

    /// The table of a list of positions, in the order of their offsets.
    package init(_ list: [ProducerPosition]) { for position in list { add(position) } }

    /// Compares what is stored. `oldestMs` is only a bound, and depends on the order of the changes.
    package static func == (a: Self, b: Self) -> Bool { a.all == b.all }

    /// How many producers are remembered.
    package var count: Int { newest.count }

    /// Whether it has nothing to store or to ship.
    package var isEmpty: Bool { newest.isEmpty && evictedMs == 0 }

    /// About what it takes in memory, with dictionaries that are half full.
    package var bytes: Int { 80 * newest.count + 192 * earlier.count }

    /// Every position, in the order of their offsets.
    package var all: [ProducerPosition] {
        let before = earlier.flatMap { producer, entries in entries.map { $0.position(of: producer) } }
        return evictionMark + sorted(before + newest.map { $1.position(of: $0) })
    }

    /// The newest position of each producer that has none at `offset` or behind it, in the order of their offsets.
    package func last(below offset: Offset) -> [ProducerPosition] {
        let found = sorted(newest.compactMap { $1.baseOffset < offset ? $1.position(of: $0) : nil })
        return evictionMark + found.suffix(WireLimits.producersMax - evictionMark.count)
    }

    /// `evictedMs` is stored and shipped as the position of a batch without offsets, which no log has.
    private var evictionMark: [ProducerPosition] {
        evictedMs == 0 ? [] : [.init(producerID: .max, sequence: 0, count: 0, baseOffset: 0, appendedMs: evictedMs)]
    }

    /// What a batch is to the log. Batches of producers that do not number them are always the next.
    package func verdict(on batch: RecordBatch) -> Verdict {
        guard batch.producerID != 0 else { return .next }
        guard let last = newest[batch.producerID] else {
            return batch.sequence == 0 ? .next : .outOfOrder(expected: 0)
        }
        let expected = last.sequence + UInt64(last.count)
        guard batch.sequence != expected else { return .next }
        let known = (earlier[batch.producerID] ?? []) + [last]
        guard let same = known.last(where: { $0.sequence == batch.sequence && $0.count == batch.count }) else {
            return .outOfOrder(expected: expected)
        }
        return .duplicate(base: same.baseOffset, end: same.baseOffset + Offset(same.count))
    }

    /// A batch was appended.
    package mutating func append(_ batch: RecordBatch) {
        if let position = ProducerPosition(of: batch) { add(position) }
    }

    /// Takes in a position that no batch of this log reports.
    package mutating func add(_ position: ProducerPosition) {
        let producer = position.producerID
        guard position.count > 0 else {
            evictedMs = max(evictedMs, position.appendedMs)
            return
        }
        if let last = newest[producer] {
            // What is known already comes again when a primary ships it twice.
            guard last.baseOffset < position.baseOffset else { return }
            Self.append(last, to: &earlier[producer, default: []])
        }
        newest[producer] = Entry(position)
        oldestMs = min(oldestMs, position.appendedMs)
        if newest.count > WireLimits.producersMax { forgetOldest() }
    }

    private static func append(_ entry: Entry, to earlier: inout [Entry]) {
        if earlier.count == batchesKept - 1 { earlier.removeFirst() }
        earlier.append(entry)
    }

    /// The producers whose remembered batches a cut at this offset would all remove. They may have earlier ones in the log.
    package func emptied(byCutAt offset: Offset) -> [UInt64] {
        newest.filter { $1.baseOffset >= offset && (earlier[$0]?.first ?? $1).baseOffset >= offset }.keys.sorted()
    }

    /// The log was cut at an offset.
    package mutating func truncate(to offset: Offset) {
        guard !Mutation.producerTableNotCut.isOn else { return }
        for producer in newest.filter({ $0.value.baseOffset >= offset }).keys {
            var kept = earlier[producer]?.filter { $0.baseOffset < offset } ?? []
            oldestMs = min(oldestMs, kept.last?.appendedMs ?? .max)
            newest[producer] = kept.popLast()
            earlier[producer] = kept.isEmpty ? nil : kept
        }
    }

    /// Forgets producers that have appended nothing since a time, in milliseconds since 1970.
    package mutating func forget(idleSince ms: UInt64) { retain { $0.appendedMs >= ms } }

    /// Drops `evictedMs` once the age of producers accounts for all that were evicted.
    mutating func endEviction(before ms: UInt64) { if evictedMs < ms { evictedMs = 0 } }

    /// Raises `evictedMs`, at most to `limitMs`, so that the later producers take no more than `bytesMax`. It removes nothing.
    mutating func announceEviction(toBytes bytesMax: Int, limitMs: UInt64) {
        guard bytes > bytesMax, oldestMs <= limitMs else { return }
        evictedMs = max(evictedMs, min(limitMs, appendedMs(ofRank: count * bytesMax / bytes)))
    }

    /// The latest append time among the producers that a bound has displaced or may soon displace; 0 if there are none.
    /// Half of the table is left to the batches that come between this question and the append that relies on it.
    var displacedMs: UInt64 {
        let announcedMs = Mutation.evictionUnreported.isOn ? 0 : evictedMs
        return max(announcedMs, appendedMs(ofRank: WireLimits.producersMax / 2))
    }

    /// The last append time of the producer that has `rank` later ones; 0 if there is none.
    private func appendedMs(ofRank rank: Int) -> UInt64 {
        rank < count ? newest.values.map(\.appendedMs).sorted(by: >)[rank] : 0
    }

    // A tenth at once, so that each producer beyond the bound does not cost a look at all of them.
    private mutating func forgetOldest() {
        let last = newest.values.map(\.baseOffset).sorted()[WireLimits.producersMax / 10 - 1]
        retain { $0.baseOffset > last }
    }

    /// Builds new dictionaries, because a removal returns no memory.
    private mutating func retain(where isKept: (Entry) -> Bool) {
        let kept = newest.filter { isKept($0.value) }
        (newest, earlier) = (kept, earlier.filter { kept[$0.key] != nil })
        oldestMs = kept.values.lazy.map(\.appendedMs).min() ?? .max
    }

    private func sorted(_ list: some Sequence<ProducerPosition>) -> [ProducerPosition] {
        list.sorted { ($0.baseOffset, $0.producerID) < ($1.baseOffset, $1.producerID) }
    }
}
