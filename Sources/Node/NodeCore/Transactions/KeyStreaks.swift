import Wire

/// The keys that this coordinator's transactions write in quick succession, with no other operation between them.
///
/// Such a key stays held for a moment after a commit, so that one round can release it and hold it for the next transaction
/// (docs/internals/transactions.md). The plan stays in its slot meanwhile, so a crash loses nothing.
struct KeyStreaks {
    /// A release that its `PlanCompletion` has not sent. Every one leaves this type exactly once.
    struct KeptRelease {
        let completion: UInt64
        let item: Int
        let release: ReleaseKey
    }

    private struct Streak {
        /// The version that the last transaction wrote.
        let version: Ballot
        let length: Int
        /// When the streak ends, by the monotonic clock.
        var endMs: UInt64
        var kept: KeptRelease?
    }

    private var streaks: [Key: Streak] = [:]

    var isEmpty: Bool { streaks.isEmpty }

    /// Records a committed plan, and returns the indexes of the releases that are kept for the next transaction.
    mutating func extend(by plan: TransactionPlan, completion: UInt64, _ context: NodeContext) -> [Int] {
        // A release must follow the plan's records, and a full disk may take a release but no hold.
        guard plan.publishes.isEmpty, context.space.isAmple else { return [] }
        let limits = context.limits.transactions
        var items: [Int] = []
        for (item, release) in plan.releases.enumerated() {
            let last = streaks[release.key]
            // A round settles the expiry of the cell that it finds, and not that of a planned one.
            guard let planned = release.planned, planned.expiryMs == nil, !release.key.isSystem, last?.kept == nil,
                last != nil || streaks.count < limits.streakKeysMax
            else { continue }
            let length = last.flatMap { $0.version == planned.base ? $0.length + 1 : nil } ?? 1
            var streak = Streak(version: planned.version, length: length, endMs: context.nowMs + limits.streakGapMs)
            if length >= limits.streakLengthMin {
                streak.kept = KeptRelease(completion: completion, item: item, release: release)
                items.append(item)
            }
            streaks[release.key] = streak
        }
        return items
    }

    /// Hands an attempt the releases that its holds must carry. The streaks of its keys last while it runs.
    mutating func takeReleases(of keys: [Key], _ context: NodeContext) -> [KeptRelease] {
        keys.compactMap { key in
            streaks[key]?.endMs = context.nowMs + context.limits.transactions.overdueMs
            return streaks[key]?.kept.take()
        }
    }

    /// Ends a key's streak, and returns the release that must be sent now.
    mutating func end(_ key: Key) -> KeptRelease? { streaks.removeValue(forKey: key)?.kept }

    /// Ends the streaks that no transaction has continued in time, and returns the releases that must be sent now.
    mutating func expire(nowMs: UInt64) -> [KeptRelease] {
        streaks.filter { $0.value.endMs <= nowMs }.keys.sorted().compactMap { end($0) }
    }
}

extension NodeContext {
    /// Asks an intent's coordinator to end its streak on the key. A waiter repeats this, so the message may be lost.
    mutating func recall(_ key: Key, from intent: Intent) {
        guard !key.isSystem, !TransactionMutation.waitersNeverRecall.isOn else { return }
        let node = intent.attempt.node
        if node == identity.id {
            reportRecall(of: key)
        } else if peers.isConnected(node) {
            send(.release(ReleaseKey(key: key, attempt: .zero, planned: nil)), to: node)
        }
    }

    /// Passes a recall to this node's `TransactionCoordinator`.
    mutating func reportRecall(of key: Key) { post(.result(.answers([]), .transaction(.recall(key)), stampMs: 0)) }
}

extension ReleaseKey {
    /// On the wire, a recall is a one-way release that names no attempt.
    var isRecall: Bool { attempt == .zero }
}
