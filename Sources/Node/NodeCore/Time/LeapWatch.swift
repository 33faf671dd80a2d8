/// Decides when a leap of most hosts' clocks has lasted long enough. Times of day are offsets to the monotonic clock.
struct LeapWatch {
    struct Leap {
        /// Where the hosts' clocks are.
        let dayMs: Int64
        /// When the cluster follows them, by the monotonic clock.
        let dueMs: UInt64
    }

    /// The wait for an expected leap.
    private static let shortWaitMs: UInt64 = 8_000
    /// For so long after the cluster took its time from the hosts, a leap back is expected: they had not asked a time server yet.
    private static let probationMs: UInt64 = 60_000
    /// Two measurements of one clock may differ by two round trips.
    private static let errorMsMax = 2 * Int64(ClusterClock.roundTripMsMax)

    private let waitMs: UInt64
    private var expected: (dayMs: Int64, untilMs: UInt64)?
    private(set) var pending: Leap?

    init(waitMs: UInt64) { self.waitMs = waitMs }

    /// For a while, shortens the wait for a leap up to a time of day for which there is other evidence.
    mutating func expect(upTo dayMs: Int64, nowMs: UInt64) {
        expected = (max(dayMs + Self.errorMsMax, expectedMs(nowMs: nowMs)), nowMs + waitMs)
    }

    /// Records that the hosts' clocks are at `dayMs`, far from the time of day that was decided `ageMs` ago.
    /// Returns whether the cluster follows now.
    mutating func record(leapTo dayMs: Int64, from presentMs: Int64, ageMs: UInt64, nowMs: UInt64) -> Bool {
        if let pending, abs(pending.dayMs - dayMs) <= Self.errorMsMax {
            return nowMs >= pending.dueMs && !Mutation.leapNeverFollowed.isOn
        }
        let isExpected = dayMs < presentMs ? ageMs < Self.probationMs : dayMs <= expectedMs(nowMs: nowMs)
        pending = Leap(dayMs: dayMs, dueMs: nowMs + (isExpected ? min(Self.shortWaitMs, waitMs) : waitMs))
        return Mutation.leapFollowedAtOnce.isOn
    }

    /// A leap must last without a break.
    mutating func reset() { pending = nil }

    private func expectedMs(nowMs: UInt64) -> Int64 { expected.flatMap { nowMs < $0.untilMs ? $0.dayMs : nil } ?? .min }
}
