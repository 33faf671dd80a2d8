import Wire

/// The side of tombstone collection that asks: first whether all replicas hold just this cell, then to drop it.
extension AntiEntropy {
    /// Asks about the next cells that could go. Those that end logs have a question of their own, which goes to every member.
    mutating func askToCollect(_ context: inout NodeContext) {
        let next = comparison.candidates.prefix(limits.collectKeys)
        let endsLogs = next.first?.key.endsLogs
        let items = next.filter { $0.key.endsLogs == endsLogs }
        comparison.candidates.replaceSubrange(next.indices, with: next.filter { $0.key.endsLogs != endsLogs })
        collect(items, isAgreed: false, &context)
    }

    private mutating func collect(_ items: [Collect.Item], isAgreed: Bool, _ context: inout NodeContext) {
        guard let ring = context.ring else { return }
        let asksAll = !isAgreed && items.first?.key.endsLogs == true
        let replicas = asksAll ? ring.members.map(\.id) : [context.identity.id] + comparison.peers
        comparison.collecting = (items, isAgreed)
        let quorum = Mutation.tombstoneOnMajority.isOn ? ring.quorum : replicas.count
        askForRepair(
            .collect(Collect(items: items, isAgreed: isAgreed)), ReplicaSet(replicas, quorum: quorum),
            for: .repairCollect(comparison.question), &context)
    }

    /// All replicas have given their word, or cannot.
    mutating func collectAnswered(_ question: UInt64, _ result: OperationResult, _ context: inout NodeContext) {
        comparison.inFlight -= 1
        guard question == comparison.question, let (items, isAgreed) = comparison.collecting else { return }
        comparison.isWaiting = false
        comparison.collecting = nil
        // What not all have answered for stays until the next comparison.
        if case .answers(let answers) = result, !isAgreed {
            let words = answers.compactMap { answer in
                if case .collected(let collected)? = answer { collected.confirmed } else { nil }
            }
            let needed = Mutation.tombstoneOnMajority.isOn ? context.ring?.quorum ?? .max : answers.count
            let agreed = items.indices.filter { index in
                words.count { index < $0.count && $0[index] } >= needed
            }
            if !agreed.isEmpty { collect(agreed.map { items[$0] }, isAgreed: true, &context) }
        }
        advanceComparison(&context)
    }
}
