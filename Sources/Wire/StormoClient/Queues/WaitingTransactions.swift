import Wire

/// The transactions that wait for their turn in one partition of a queue, and which of them are sent together.
struct WaitingTransactions<Caller: Sendable> {
    struct Member {
        let request: Transact
        let caller: Caller
        /// Monotonic.
        let deadlineMs: UInt64
        var isAlone = false
    }

    struct Group {
        var combined = CombinedTransaction()
        var members: [Member] = []
    }

    private var waiting: [Member] = []

    var isEmpty: Bool { waiting.isEmpty }

    mutating func add(_ transaction: Member) { waiting.append(transaction) }

    /// Removes the transactions that have waited until their deadline. None of them has had an effect.
    mutating func removeOverdue(nowMs: UInt64) -> [Caller] {
        let overdue = waiting.prefix { $0.deadlineMs <= nowMs }.map(\.caller)
        waiting.removeFirst(overdue.count)
        return overdue
    }

    /// Removes the first transaction, and the next ones that can be combined with it.
    mutating func removeGroup() -> Group? {
        guard let first = waiting.first else { return nil }
        var group = Group()
        var skipped: [Member] = []
        for candidate in waiting.prefix(first.isAlone ? 1 : WireLimits.transactionKeysMax) {
            let joins = candidate.isAlone == first.isAlone && group.combined.add(candidate.request)
            if joins { group.members.append(candidate) } else { skipped.append(candidate) }
        }
        waiting.replaceSubrange(..<(group.members.count + skipped.count), with: skipped)
        return group
    }

    /// Returns the members that have their result. The others wait again, at the front.
    mutating func end(
        _ group: Group, _ response: Result<Transacted, ClientError>
    ) -> [(caller: Caller, result: Result<Transacted, ClientError>)] {
        var ended: [(Caller, Result<Transacted, ClientError>)] = []
        var repeated: [Member] = []
        for (var member, fate) in zip(group.members, group.combined.fates(after: response)) {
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
