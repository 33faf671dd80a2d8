/// Decides when the transactions that acknowledge messages of one partition are sent.
///
/// Each commit voids the compare-and-set that a round has planned, so transactions and rounds alternate, and a round keeps its turn
/// until it is confirmed. Turns only serve progress: the nodes keep any interleaving safe. Times are in milliseconds.
package struct TransactionTurns: Sendable {
    /// The permission to send one combined transaction.
    package struct Turn: Sendable {
        fileprivate let number: UInt64
        fileprivate let startedMs: UInt64
    }

    /// How long a transaction keeps a partition's other work waiting. It may itself wait for a topic that is down.
    private static let turnMs: UInt64 = 250
    /// How often busy clients pause their transactions on a partition, and for how long at most.
    private static let periodMs: UInt64 = 500
    private static let pauseMsMax: UInt64 = 250

    /// Whether waiting transactions come before the next round.
    private(set) var isDue = true
    private var isWanted = false
    private var lastNumber: UInt64 = 0
    private var turnEndMs: UInt64 = 0
    private var pauseEndMs: UInt64 = 0
    private var period: UInt64 = 0

    func blocksRounds(nowMs: UInt64) -> Bool { nowMs < turnEndMs }

    /// When the present turn or pause ends, if one is under way.
    func wakeMs(after nowMs: UInt64) -> UInt64 {
        turnEndMs > nowMs ? turnEndMs : pauseEndMs > nowMs ? pauseEndMs : .max
    }

    mutating func request() { isWanted = true }

    mutating func endRound() { isDue = true }

    mutating func begin(nowMs: UInt64) -> Turn? {
        guard isWanted, nowMs >= max(turnEndMs, pauseEndMs) else { return nil }
        (lastNumber, turnEndMs, isDue, isWanted) = (lastNumber + 1, nowMs + Self.turnMs, false, false)
        return Turn(number: lastNumber, startedMs: nowMs)
    }

    mutating func end(_ turn: Turn, at time: QueueTime) {
        if turn.number == lastNumber { turnEndMs = 0 }
        // Another client's round needs a moment in which no client commits, so all pause by the cluster's clock.
        let present = time.clusterMs / Self.periodMs
        if exchange(&period, with: present) + 1 == present {
            pauseEndMs = time.localMs + min(2 + 3 * (time.localMs - turn.startedMs), Self.pauseMsMax)
        }
    }
}
