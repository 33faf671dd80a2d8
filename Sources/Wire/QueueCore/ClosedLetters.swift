package import Wire

/// The records of a dead-letter topic that a queue is done with: redriven, discarded, or another queue's.
package struct ClosedLetters: Hashable, Sendable {
    /// Ranges at which no further one is begun, so that the value stays below 1 MiB.
    private static let rangesMax = 32_768

    /// The incarnation of the dead-letter topic to which the offsets belong.
    package private(set) var topicID: TopicID?
    /// The queue's own letters that were closed, in any topic.
    package var count: UInt64 = 0
    /// For each partition, in order and with gaps between them.
    private var ranges: [[Range<Offset>]] = []
    /// `LogCuts.epoch` of the partitions whose unclean elections the ranges have followed.
    private var cutEpochs: [UInt32: LogEpoch] = [:]

    package init() {}

    /// Whether too many open letters lie between closed ones to close single further ones.
    package var isFull: Bool { ranges.reduce(0) { $0 + $1.count } >= Self.rangesMax }

    /// Forgets the offsets unless they belong to this topic.
    package mutating func attach(to topic: TopicID?) {
        if topicID != topic { (topicID, ranges, cutEpochs) = (topic, [], [:]) }
    }

    /// Carries the offsets over to a restored topic. Those from its `ends` on are forgotten, since new letters will take them.
    package mutating func move(to topic: TopicID, ends: [Offset]) {
        (topicID, cutEpochs) = (topic, [:])
        ranges = zip(ranges, ends).map(Self.clamped)
    }

    /// Forgets the offsets that unclean elections have given to other letters. Each election counts once.
    package mutating func follow(_ cuts: [UInt32: LogCuts]) {
        for (partition, cuts) in cuts.sorted(by: { $0.key < $1.key }) {
            guard let end = cuts.end(since: cutEpochs[partition] ?? 0) else { continue }
            cutEpochs[partition] = cuts.epoch
            if partition < ranges.count { ranges[Int(partition)] = Self.clamped(ranges[Int(partition)], below: end) }
        }
    }

    private static func clamped(_ ranges: [Range<Offset>], below end: Offset) -> [Range<Offset>] {
        ranges.map { $0.clamped(to: 0..<end) }.filter { !$0.isEmpty }
    }

    /// Counts the offsets of a log that are not closed.
    package func countOpen(among offsets: Range<Offset>, in partition: UInt32) -> UInt64 {
        let closed = ranges.dropFirst(Int(partition)).first ?? []
        return UInt64(closed.reduce(offsets.count) { $0 - $1.clamped(to: offsets).count })
    }

    /// Returns the first offset from the given one on that is not closed.
    package func firstOpen(from offset: Offset, in partition: UInt32) -> Offset {
        guard let closed = ranges.dropFirst(Int(partition)).first,
            let range = closed[closed.partitionPoint { $0.upperBound > offset }...].first, range.contains(offset)
        else { return offset }
        return range.upperBound
    }

    /// Adds offsets, and joins the ranges that then touch.
    package mutating func close(_ offsets: Range<Offset>, in partition: UInt32) {
        guard !offsets.isEmpty else { return }
        let index = Int(partition)
        while ranges.count <= index { ranges.append([]) }
        let first = ranges[index].partitionPoint { $0.upperBound >= offsets.lowerBound }
        let touching = first..<ranges[index].partitionPoint { $0.lowerBound > offsets.upperBound }
        let joined = ranges[index][touching].reduce(offsets) {
            min($0.lowerBound, $1.lowerBound)..<max($0.upperBound, $1.upperBound)
        }
        ranges[index].replaceSubrange(touching, with: [joined])
    }

    /// Version 2 adds the epochs, and is written only if there is one.
    package var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.integer(UInt8(cutEpochs.isEmpty ? 1 : 2))
        writer.optional(topicID) { $0.integer($1.rawValue) }
        writer.varint(count)
        if !cutEpochs.isEmpty {
            writer.list(cutEpochs.sorted { $0.key < $1.key }) { writer, cut in
                writer.integer(cut.key)
                writer.integer(cut.value)
            }
        }
        for (partition, closed) in ranges.enumerated() {
            for range in closed {
                writer.integer(UInt16(partition))
                writer.varint(range.lowerBound)
                writer.varint(range.upperBound - range.lowerBound)
            }
        }
        return writer.bytes
    }

    /// Reads the stored form; throws for another version and for damaged bytes.
    package init(_ bytes: [UInt8]) throws(WireError) {
        let version: UInt8 = bytes.first == 2 ? 2 : 1
        self = try ByteReader.read(bytes, version: version, of: "a queue's closed letters") {
            reader throws(WireError) in
            var closed = ClosedLetters()
            if try reader.bool("topic id") { closed.topicID = TopicID(try reader.integer("topic id")) }
            closed.count = try reader.varint("closed letters")
            if version == 2 {
                let cuts = try reader.list("cuts", max: WireLimits.partitionsMax) { reader throws(WireError) in
                    (try reader.integer("partition", as: UInt32.self), try reader.integer("epoch", as: LogEpoch.self))
                }
                closed.cutEpochs = Dictionary(cuts, uniquingKeysWith: max)
            }
            while reader.remaining > 0 {
                let (partition, first) = (try reader.integer("partition", as: UInt16.self), try reader.varint("offset"))
                closed.close(first..<first + (try reader.varint("length")), in: UInt32(partition))
            }
            return closed
        }
    }
}
