/// How far a device's clock is behind the arrival of its messages. All times are in milliseconds, and the names are stored.
///
/// A backlog is late too, but its messages arrive together, so each is less late than the one before.
struct ClockOffset: Equatable, Sendable, Codable {
    private struct Arrival: Equatable, Sendable, Codable {
        var lag: Int64
        var at: Int64
    }

    /// Devices show whole seconds, and networks vary.
    private static let jitterMs: Int64 = 3_000
    /// A lag that has lasted for so long is the clock's.
    private static let steadyMs: Int64 = 10_000
    /// A smaller error is left alone, so that the clock keeps giving the distances between readings.
    private static let toleratedMs: Int64 = 30_000
    /// Time zones differ by multiples of this.
    private static let zoneStepMs: Int64 = 900_000

    /// Is added to the device's times.
    private(set) var ms: Int64 = 0
    /// The offset before the last message, while that message may yet prove to be the first of a backlog.
    private var before: Int64?
    private var last: Arrival?
    /// The first of the messages that have had the present lag.
    private var first: Arrival?

    /// Whether the next message may take back the offset of the last.
    var isTentative: Bool { before != nil }

    /// Adds a message that the broker has not retained. Returns what must be added to the time of the previous message.
    /// - Parameter isLocal: whether its time has no offset, so that a wrong zone explains a lag at once.
    mutating func add(lagMs: Int64, receivedMs: Int64, isLocal: Bool) -> Int64 {
        let arrival = Arrival(lag: lagMs, at: receivedMs)
        let isBacklog =
            last.map { receivedMs - $0.at < DeviceState.joinMs && abs(lagMs - $0.lag) > Self.jitterMs } ?? false
        let correctionMs = isBacklog ? (before ?? ms) - ms : 0
        let since = first.flatMap { abs(lagMs - $0.lag) <= Self.jitterMs ? $0 : nil } ?? arrival
        (ms, before, last, first) = (ms + correctionMs, nil, arrival, since)
        guard !isBacklog, abs(lagMs - ms) > Self.toleratedMs else { return correctionMs }
        let zoneMs = Int64((Double(lagMs) / Double(Self.zoneStepMs)).rounded()) * Self.zoneStepMs
        if receivedMs - since.at >= Self.steadyMs {
            ms = abs(lagMs - zoneMs) <= Self.toleratedMs ? zoneMs : lagMs
        } else if isLocal, abs(lagMs - zoneMs) <= 2 * Self.jitterMs {
            (before, ms) = (ms, zoneMs)
        }
        return correctionMs
    }
}
