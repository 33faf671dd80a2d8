import Wire

/// Decides when the transactions that acknowledge messages of one partition are sent, and which of them together.
///
/// Each commit voids the compare-and-set that a round has planned, so transactions and rounds alternate, and a round keeps its turn
/// until it is confirmed. Turns only serve progress: the nodes keep any interleaving safe. Times are monotonic, in milliseconds.
struct TransactionTurns<Caller: Sendable> {
    struct Waiting {
        let request: Transact
        let caller: Caller
        let deadlineMs: UInt64
        var isAlone = false
    }

    struct Turn {
        let number: UInt64
        let startedMs: UInt64
        var combined = CombinedTransaction()
        var members: [Waiting] = []
    }

    /// Whether waiting transactions come before the next round.
    private(set) var isDue = true
    private var waiting: [Waiting] = []
    private var lastNumber: UInt64 = 0
    private var turnEndMs: UInt64 = 0
    private var pauseEndMs: UInt64 = 0
    private var period: UInt64 = 0

    func blocksRounds(nowMs: UInt64) -> Bool { nowMs < turnEndMs }

    /// When the present turn or pause ends, if one is under way.
    func wakeMs(after nowMs: UInt64) -> UInt64 {
        turnEndMs > nowMs ? turnEndMs : pauseEndMs > nowMs ? pauseEndMs : .max
    }

    mutating func add(_ transaction: Waiting) { waiting.append(transaction) }

    mutating func endRound() { isDue = true }

    /// Removes the transactions that have waited until their deadline. None of them has had an effect.
    mutating func removeOverdue(nowMs: UInt64) -> [Caller] {
        let overdue = waiting.prefix { $0.deadlineMs <= nowMs }.map(\.caller)
        waiting.removeFirst(overdue.count)
        return overdue
    }

    /// Begins a turn with the first waiting transaction, and with the next ones that can be combined with it.
    mutating func begin(nowMs: UInt64) -> Turn? {
        guard let first = waiting.first, nowMs >= max(turnEndMs, pauseEndMs) else { return nil }
        (lastNumber, turnEndMs, isDue) = (lastNumber + 1, nowMs + QueueLimits.transactionTurnMs, false)
        var turn = Turn(number: lastNumber, startedMs: nowMs)
        var skipped: [Waiting] = []
        for candidate in waiting.prefix(first.isAlone ? 1 : WireLimits.transactionKeysMax) {
            let joins = candidate.isAlone == first.isAlone && turn.combined.add(candidate.request)
            if joins { turn.members.append(candidate) } else { skipped.append(candidate) }
        }
        waiting.replaceSubrange(..<(turn.members.count + skipped.count), with: skipped)
        return turn
    }

    /// Returns the members that have their result. The others wait again, at the front.
    mutating func end(
        _ turn: Turn, _ response: Result<Transacted, ClientError>, nowMs: UInt64, clusterMs: UInt64
    ) -> [(caller: Caller, result: Result<Transacted, ClientError>)] {
        if turn.number == lastNumber { turnEndMs = 0 }
        // Another client's round needs a moment in which no client commits, so all pause by the cluster's clock.
        let present = clusterMs / QueueLimits.transactionPeriodMs
        if exchange(&period, with: present) + 1 == present {
            pauseEndMs = nowMs + min(2 + 3 * (nowMs - turn.startedMs), QueueLimits.transactionPauseMsMax)
        }
        var ended: [(Caller, Result<Transacted, ClientError>)] = []
        var repeated: [Waiting] = []
        for (var member, fate) in zip(turn.members, turn.combined.fates(after: response)) {
            switch fate {
            case .ended(let result): ended.append((member.caller, result))
            case .again(let alone):
                member.isAlone = alone
                repeated.append(member)
            }
        }
        waiting.insert(contentsOf: repeated, at: 0)
        return ended
    }
}
