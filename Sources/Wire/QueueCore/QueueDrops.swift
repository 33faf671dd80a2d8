package import Wire

/// The messages that operators have removed from a queue, which its states cannot tell from acknowledged ones. Times are times of day,
/// in milliseconds since 1970. No delivery depends on this register.
package struct QueueDrops: Hashable, Sendable {
    /// The raw values are stored.
    package enum Cause: UInt8, Sendable {
        /// Each of the messages may have been dropped or acknowledged.
        case unknown = 0
        case purge = 1
        case seek = 2
    }

    /// Adjacent messages that were unsettled when an operation began.
    package struct Drop: Hashable, Sendable {
        fileprivate var offsets: Range<Offset>
        package let cause: Cause
        /// When the operation began; 0 for joined drops.
        package let atMs: UInt64
    }

    private struct Partition: Hashable {
        /// The lowest offset that a seek has moved to.
        var rewoundTo: Offset?
        /// In order of offset, without overlaps.
        var drops: [Drop] = []

        mutating func remove(_ offsets: Range<Offset>) {
            drops = drops.flatMap { drop in
                [0..<offsets.lowerBound, offsets.upperBound..<Offset.max].map { drop.offsets.clamped(to: $0) }
                    .filter { !$0.isEmpty }.map { Drop(offsets: $0, cause: drop.cause, atMs: drop.atMs) }
            }
        }
    }

    /// No dead letter that was stored after this time was discarded.
    package private(set) var discardedMs: UInt64 = 0
    private var partitions: [Partition] = []

    /// The drops of a new queue.
    package init() {}

    /// Every listing reads the register, so a queue with many partitions keeps fewer drops for each.
    private var dropsMax: Int { min(64, max(2, 512 / max(1, partitions.count))) }

    /// Returns nil if no operator has removed the message.
    package func drop(of offset: Offset, in partition: UInt32) -> Drop? {
        partitions.dropFirst(Int(partition)).first?.drops.first { $0.offsets.contains(offset) }
    }

    /// Whether a seek has moved the queue to the offset or before it.
    package func wasRewound(to offset: Offset, in partition: UInt32) -> Bool {
        (partitions.dropFirst(Int(partition)).first?.rewoundTo ?? .max) <= offset
    }

    /// Replaces what is known of the ranges, which must be in order and must not overlap.
    package mutating func record(_ ranges: [Range<Offset>], in partition: UInt32, as cause: Cause, atMs: UInt64) {
        let added = bounded(ranges.filter { !$0.isEmpty }.map { Drop(offsets: $0, cause: cause, atMs: atMs) })
        guard !added.isEmpty else { return }
        let index = makeRoom(for: partition)
        for drop in added { partitions[index].remove(drop.offsets) }
        let all = (partitions[index].drops + added).sorted { $0.offsets.lowerBound < $1.offsets.lowerBound }
        partitions[index].drops = bounded(all)
    }

    /// Forgets the drops from an offset on, because a seek has made those messages unsettled again.
    package mutating func rewind(_ partition: UInt32, to offset: Offset) {
        let index = makeRoom(for: partition)
        partitions[index].remove(offset..<Offset.max)
        partitions[index].rewoundTo = min(partitions[index].rewoundTo ?? offset, offset)
    }

    /// The time never moves back, because the clocks of clients differ.
    package mutating func recordDiscard(atMs: UInt64) { discardedMs = max(discardedMs, atMs) }

    private mutating func makeRoom(for partition: UInt32) -> Int {
        while partitions.count <= partition { partitions.append(Partition()) }
        return Int(partition)
    }

    /// Joins the lowest drops, and the messages between them, into one of unknown cause.
    private func bounded(_ drops: [Drop]) -> [Drop] {
        guard drops.count > dropsMax else { return drops }
        let last = drops.count - dropsMax
        let offsets = drops[0].offsets.lowerBound..<drops[last].offsets.upperBound
        return [Drop(offsets: offsets, cause: .unknown, atMs: 0)] + drops[(last + 1)...]
    }

    package var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.integer(UInt8(1))
        writer.varint(discardedMs)
        writer.list(partitions) { writer, partition in
            writer.optional(partition.rewoundTo) { $0.varint($1) }
            writer.list(partition.drops) { writer, drop in
                for number in [drop.offsets.lowerBound, UInt64(drop.offsets.count), drop.atMs] { writer.varint(number) }
                writer.integer(drop.cause.rawValue)
            }
        }
        return writer.bytes
    }

    /// Reads the stored form; throws for another version and for damaged bytes.
    package init(_ bytes: [UInt8]) throws(WireError) {
        self = try ByteReader.read(bytes, version: 1, of: "a queue's drops") { reader throws(WireError) in
            var read = QueueDrops()
            read.discardedMs = try reader.varint("time of a discard")
            read.partitions = try reader.list("partitions", max: WireLimits.partitionsMax, Self.readPartition)
            return read
        }
    }

    private static func readPartition(_ reader: inout ByteReader) throws(WireError) -> Partition {
        let rewoundTo = try reader.bool("seek") ? try reader.varint("offset of a seek") : nil
        let drops = try reader.list("drops", max: WireLimits.listItemsMax) { reader throws(WireError) -> Drop in
            let (first, count) = (try reader.varint("offset"), try reader.varint("length"))
            let atMs = try reader.varint("time of a drop")
            let cause = Cause(rawValue: try reader.integer("cause")) ?? .unknown
            return Drop(offsets: first..<first + count, cause: cause, atMs: atMs)
        }
        return Partition(rewoundTo: rewoundTo, drops: drops)
    }
}

extension QueueState {
    /// Returns the unsettled offsets before `end`, in order and with gaps between them. `loaded` must have all shelves.
    package func unsettledOffsets(before end: Offset, loaded: QueueShelves) -> [Range<Offset>] {
        // A shelf that was deleted since the state was read may have had any earlier message.
        let shelved = shelves.flatMap { shelf in
            loaded[shelf].isEmpty ? [min(shelf.firstOffset, next)..<next] : loaded[shelf].map { $0.offset..<$0.end }
        }
        let all = window.map { $0.offset..<$0.end } + shelved + [next..<max(next, end)]
        var joined: [Range<Offset>] = []
        for range in all.map({ $0.clamped(to: 0..<end) }).sorted(by: { $0.lowerBound < $1.lowerBound })
        where !range.isEmpty {
            if let last = joined.last, last.upperBound >= range.lowerBound {
                joined[joined.count - 1] = last.lowerBound..<max(last.upperBound, range.upperBound)
            } else {
                joined.append(range)
            }
        }
        return joined
    }
}
