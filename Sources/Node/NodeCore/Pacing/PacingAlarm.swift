/// Decides when pacing is worth an operator's attention: once writes have waited for a second in all, until they have
/// not for ten. Waits that fill less than a tenth of the time never add up.
struct PacingAlarm {
    private static let raisedMs: UInt64 = 1_000
    private static let calmPerWait: UInt64 = 10

    /// The main cause of the waits; nil while there is no alarm.
    private(set) var cause: PacingCause?
    // In tenths of a millisecond of waiting.
    private var level: UInt64 = 0
    private var waitedMs = PacingCause.allCases.map { _ in UInt64(0) }

    /// Accounts for an interval in which writes waited for `waiting`, or in which none waited.
    mutating func record(_ waiting: PacingCause?, forMs elapsedMs: UInt64) {
        guard let waiting else {
            guard level > 0 else { return }
            level -= min(level, elapsedMs)
            if level == 0 { self = PacingAlarm() }
            return
        }
        waitedMs[waiting.rawValue] += elapsedMs
        level = min(level + elapsedMs * Self.calmPerWait, Self.raisedMs * Self.calmPerWait)
        if let cause {
            // Two causes that are level must not take turns in the log.
            if waitedMs[waiting.rawValue] > 2 * waitedMs[cause.rawValue] { self.cause = waiting }
        } else if level == Self.raisedMs * Self.calmPerWait {
            cause = PacingCause.allCases.max { waitedMs[$0.rawValue] < waitedMs[$1.rawValue] }
        }
    }
}
