/// What the clocks of other processes say, each as an offset: what has to be added to this host's monotonic clock.
///
/// A message bears the time of its sending and may have waited on its way. So a clock that seems to be further ahead than
/// before is; one that seems to be further behind is only when nothing else was heard of it for a second.
package struct RemoteClocks: Sendable {
    private struct Reading: Sendable {
        var offsetMs: Int64
        var heardMs: Int64
        /// The greatest of the lower offsets that were heard since a time.
        var lower: (offsetMs: Int64, sinceMs: Int64)?
    }

    /// How long a clock must seem to have gone back before that is believed, in milliseconds.
    private static let doubtMs: Int64 = 1_000
    /// Longest time that a message may wait on its way, in milliseconds. A clock that others seem to be behind by less may
    /// well be right.
    private static let delayMaxMs: Int64 = 10_000

    /// A message that says nothing new is looked at once in this time, in milliseconds.
    private static let lookMs: Int64 = 50

    private var readings: [NodeID: Reading] = [:]

    /// None was heard yet.
    package init() {}

    /// A message of a process has come with a time of its clock.
    ///
    /// - Returns: whether the clock is not where it was taken to be.
    @discardableResult
    package mutating func heard(_ timeMs: UInt64, from node: NodeID, atMs monotonicMs: Int64) -> Bool {
        let offsetMs = Int64(clamping: timeMs) - monotonicMs
        guard var reading = readings[node], offsetMs <= reading.offsetMs else {
            readings[node] = Reading(offsetMs: offsetMs, heardMs: monotonicMs)
            return true
        }
        guard monotonicMs - reading.heardMs >= Self.lookMs else { return false }
        reading.heardMs = monotonicMs
        let sinceMs = reading.lower?.sinceMs ?? monotonicMs
        let greatestMs = max(reading.lower?.offsetMs ?? .min, offsetMs)
        let isCertain = monotonicMs - sinceMs >= Self.doubtMs
        if isCertain { reading.offsetMs = greatestMs }
        reading.lower = isCertain ? nil : (greatestMs, sinceMs)
        readings[node] = reading
        return isCertain
    }

    /// The offset to go by: `own`, unless the median contradicts it. Of the two in the middle of an even number it is the lower,
    /// since a clock that is behind does less harm.
    package func agreed(with own: Int64, driftMaxMs: Int64) -> Int64 {
        guard !readings.isEmpty else { return own }
        let median = readings.values.map(\.offsetMs).sorted()[(readings.count - 1) / 2]
        return median - own > driftMaxMs / 2 || own - median > max(Self.delayMaxMs, driftMaxMs) ? median : own
    }
}
