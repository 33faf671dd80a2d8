/// Where unclean elections have cut a partition's log. From each such end on, the offsets were given to other records.
package struct LogCuts: Hashable, Sendable {
    private struct Cut: Hashable {
        let epoch: LogEpoch
        var end: Offset
    }

    /// Beyond these, the two oldest become one with the lower end, which can only repeat messages.
    private static let countMax = 16

    /// Oldest first.
    private var cuts: [Cut] = []

    package init() {}

    /// The lowest epoch that a primary can have since the last cut; 0 without a cut.
    package var epoch: LogEpoch { cuts.last?.epoch ?? 0 }

    /// Returns the offset up to which the log is the same as in an earlier `epoch`; nil if it was not cut since.
    package func end(since epoch: LogEpoch) -> Offset? { cuts.lazy.filter { $0.epoch > epoch }.map(\.end).min() }

    /// Adds an election, whose epoch exceeds that of all earlier ones.
    package mutating func add(epoch: LogEpoch, end: Offset) {
        cuts.append(Cut(epoch: epoch, end: end))
        guard cuts.count > Self.countMax else { return }
        let oldest = cuts.removeFirst()
        cuts[0].end = min(cuts[0].end, oldest.end)
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(cuts) { writer, cut in
            writer.integer(cut.epoch)
            writer.integer(cut.end)
        }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        cuts = try reader.list("cuts", max: Self.countMax) { reader throws(WireError) in
            Cut(epoch: try reader.integer("epoch of a cut"), end: try reader.integer("end of a cut"))
        }
    }
}
