import DequeModule
import Wire

/// How long the journal's syncs take, as the core sees them: from an entry that waits to the next report of the disk. All times are in
/// milliseconds of the monotonic clock.
struct SyncTimes {
    /// The syncs that ended within one second.
    private struct Second {
        let beganMs: UInt64
        var count: UInt64 = 0
        var totalMs: UInt64 = 0
    }

    /// How far back the statistics look.
    static let windowMs: UInt64 = 10_000
    /// A longer time between two inputs is a pause of the process, which says nothing about the disk.
    private static let stepMsMax: UInt64 = 50
    /// A second whose syncs take longer on average delays writes noticeably.
    private static let noticeableMs: UInt64 = 50

    /// How long the current sync has taken so far; nil while no entry waits.
    private(set) var waitMs: UInt64?
    /// The last sync that ended.
    private(set) var last: (tookMs: UInt64, atMs: UInt64)?
    /// How many of the latest syncs were slow, without a quick one between.
    private(set) var slowStreak = 0
    private var countedToMs: UInt64 = 0
    private var seconds: Deque<Second> = []

    /// Starts timing a sync that begins now, or after a pause.
    mutating func begin(atMs: UInt64) { (waitMs, countedToMs) = (0, atMs) }

    /// Adds the time since the last call to the current sync.
    mutating func advance(to nowMs: UInt64) {
        waitMs? += min(nowMs - min(nowMs, countedToMs), Self.stepMsMax)
        countedToMs = max(countedToMs, nowMs)
    }

    /// Records the end of the current sync.
    mutating func end(nowMs: UInt64, slowMs: UInt64) {
        advance(to: nowMs)
        guard let tookMs = waitMs.take() else { return }
        last = (tookMs, nowMs)
        slowStreak = tookMs >= slowMs ? slowStreak + 1 : 0
        if seconds.last.map({ nowMs >= $0.beganMs + 1_000 }) ?? true {
            while let first = seconds.first, nowMs >= first.beganMs + Self.windowMs { seconds.removeFirst() }
            seconds.append(Second(beganMs: nowMs))
        }
        seconds[seconds.count - 1].count += 1
        seconds[seconds.count - 1].totalMs += tookMs
    }

    /// The current sync and those of the window, as statistics.
    func gauges(nowMs: UInt64) -> [NodeStatistics.Item] {
        let slow = seconds.filter { nowMs < $0.beganMs + Self.windowMs && $0.totalMs > $0.count * Self.noticeableMs }
        let (count, totalMs) = slow.reduce((UInt64(0), UInt64(0))) { ($0.0 + $1.count, $0.1 + $1.totalMs) }
        return [
            Statistic.syncWaitMs.item(waitMs ?? 0),
            Statistic.recentSlowSyncIntervals.item(slow.reduce(0) { $0 + max(1, $1.totalMs / 1_000) }),
            Statistic.recentSlowSyncMs.item(totalMs / max(1, count)),
        ]
    }
}
