// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// A node's clocks. The time of day is `time_ms` less the lead, which was `decided_lead_ms` at `decided_ms` and
/// shrinks by a millisecond per second.
public struct ClockReading: Hashable, Sendable {
    /// The clock of the node's host.
    public var hostMs: UInt64
    /// The cluster's time; 0 (nil in Swift) while the node does not know it.
    public var timeMs: UInt64?
    /// The cluster's time after its latest start or step.
    public var decidedMs: UInt64
    /// How far the cluster's time was ahead of the time of day then, in milliseconds.
    public var decidedLeadMs: UInt64
    /// A time that an earlier run of the node has reached.
    public var floorMs: UInt64
    /// Whether that run had its time from a majority.
    public var isFloorAgreed: Bool

    public init(
        hostMs: UInt64, timeMs: UInt64?, decidedMs: UInt64, decidedLeadMs: UInt64, floorMs: UInt64,
        isFloorAgreed: Bool
    ) {
        self.hostMs = hostMs
        self.timeMs = timeMs
        self.decidedMs = decidedMs
        self.decidedLeadMs = decidedLeadMs
        self.floorMs = floorMs
        self.isFloorAgreed = isFloorAgreed
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(hostMs)
        writer.integer(timeMs ?? 0)
        writer.integer(decidedMs)
        writer.integer(decidedLeadMs)
        writer.integer(floorMs)
        writer.bool(isFloorAgreed)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        hostMs = try reader.integer("host ms")
        timeMs = try reader.nonzeroInteger("time ms")
        decidedMs = try reader.integer("decided ms")
        decidedLeadMs = try reader.integer("decided lead ms")
        floorMs = try reader.integer("floor ms")
        isFloorAgreed = try reader.bool("is floor agreed")
    }
}
