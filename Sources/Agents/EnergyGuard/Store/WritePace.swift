import Synchronization
import Wire
import WireTransport

/// Spreads groups of writes evenly over time.
///
/// Meters often report at the same moment. Written as fast as the cluster takes them, their readings would use all processors for seconds,
/// and every alert of that time would wait behind them. The pace only delays: what is overdue goes at once, so it never limits throughput.
final class WritePace: Sendable {
    /// Gives each group its time, in the order in which they ask.
    struct Schedule: Sendable {
        /// A token is a group. A debt is the time until the next turn.
        private var bucket: TokenBucket
        /// Groups that took no turn.
        private(set) var overdue = 0

        init(intervalMs: UInt64) { bucket = TokenBucket(perSecond: 1_000 / Double(intervalMs), capacity: 0) }

        /// How long a group waits that may be delayed by `slackMs` at most, ms. Nil when its turn would come too late: it takes none.
        /// One that is only a `share` of a whole group takes as much less time from the next.
        mutating func reserve(nowMs: UInt64, slackMs: Int64, share: Double = 1) -> UInt64? {
            bucket.refill(nowMs: Int64(clamping: nowMs))
            let waitMs = bucket.waitMs(for: 0)
            guard waitMs < slackMs else {
                overdue += 1
                return nil
            }
            bucket.spend(share)
            return UInt64(waitMs)
        }
    }

    private let schedule: Mutex<Schedule>

    /// A pace of one group every `intervalMs`, shared by all callers.
    init(intervalMs: UInt64) { schedule = Mutex(Schedule(intervalMs: intervalMs)) }

    /// Groups that had no time left to wait for their turn.
    var overdue: Int { schedule.withLock { $0.overdue } }

    /// Waits for the next turn, unless that is `slackMs` or more away or the task is cancelled: then it returns false.
    func wait(slackMs: Int64, share: Double = 1) async -> Bool {
        let waitMs = schedule.withLock { $0.reserve(nowMs: SystemClock.monotonicMs, slackMs: slackMs, share: share) }
        guard let waitMs else { return false }
        if waitMs > 0 { try? await Task.sleep(for: .milliseconds(waitMs)) }
        return !Task.isCancelled
    }

    /// Hands `items` to `write` in groups of `groupMax`, each at its turn. Once a group would be later than its first item's `deadlineMs`
    /// (ms since 1970), or the task is cancelled, all that is left goes at once.
    func spread<Item, Failure>(
        _ items: [Item], groupMax: Int, deadlineMs: (Item) -> Int64, _ write: ([Item]) async throws(Failure) -> Void
    ) async throws(Failure) {
        var rest = items[...]
        while let first = rest.first {
            let share = min(1, Double(rest.count) / Double(groupMax))
            let hasTurn = await wait(slackMs: deadlineMs(first) - EnergyTime.nowMs(), share: share)
            let group = rest.prefix(hasTurn ? groupMax : rest.count)
            try await write(Array(group))
            rest = rest.dropFirst(group.count)
        }
    }
}
