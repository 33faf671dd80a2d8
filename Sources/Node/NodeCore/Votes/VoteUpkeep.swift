import Wire

/// How a replica's votes outlast restarts and changes of the ring, and when it recovers those that stay.
extension RegisterReplica {
    /// Reads the votes of an earlier run. One that is lost may have decided a transaction, so it counts like the loss of all keys.
    mutating func loadVotes(_ context: inout NodeContext) {
        do {
            var after: [UInt8]? = []
            while let cursor = after {
                let page = try context.store.scan(
                    prefix: StoredVote.keyPrefix, after: cursor, limit: WireLimits.scanItemsMax,
                    bytesMax: WireLimits.scanBytesMax)
                for item in page.items {
                    let (stored, number) = (try StoredVote(item.accepted.cell), StoredVote.number(of: item.key))
                    _ = voter.table.add(stored, number: number, dueMs: context.nowMs, nowMs: context.nowMs)
                }
                after = page.hasMore ? page.items.last?.key.bytes : nil
            }
        } catch {
            context.note(.error, "\(context.identity.name) cannot read its votes on transactions: \(error)")
            if context.ring.map({ $0.replicas > 2 && $0.acceptors.count > 2 }) == true,
                !VoteMutation.damagedVoteIgnored.isOn
            {
                _ = context.store.apply(.fact(.stateLoss, Array("a vote on a transaction is damaged".utf8)))
            }
            let kept = Set(voter.table.all.map(\.number))
            for number in 0..<context.limits.transactions.storedVotesMax where !kept.contains(number) {
                _ = context.store.apply(.forget(StoredVote.key(number)))
            }
        }
    }

    /// Replaces a vote's register that was damaged while this node ran. Its memory has all votes.
    func restoreVote(_ number: Int, _ context: inout NodeContext) {
        let (key, vote) = (StoredVote.key(number), voter.table.all.first { $0.number == number })
        _ = context.store.apply(vote.map { .register(key, $0.stored.state) } ?? .forget(key))
    }

    /// An older image of the disk may have votes whose abort is finished. The recovery copies those that still matter.
    mutating func dropAllVotes(_ context: inout NodeContext) {
        for vote in voter.table.all { drop(vote, &context) }
    }

    /// Takes the keys out of the votes that this node no longer owns, or owns anew. A late commit could revive a deleted one.
    mutating func narrowVotes(_ context: inout NodeContext) {
        for vote in voter.table.all {
            let owned = zip(vote.plan.keys, vote.stored.owned).map { entry, wasOwned in
                wasOwned && context.isReplica(of: entry.key)
                    && !transfer.toClear.contains { $0.contains(entry.key.token) }
            }
            guard owned != vote.stored.owned else { continue }
            vote.stored.owned = owned
            vote.storedAt = context.store.apply(.register(StoredVote.key(vote.number), vote.stored.state))
            releaseRequests(behind: vote, &context)
        }
    }

    mutating func tickVotes(_ context: inout NodeContext) {
        tickVoteTransfer(&context)
        guard !voter.table.isEmpty || !context.voteTurns.isEmpty, context.nowMs >= voter.nextReviewMs else { return }
        let overdueMs = context.limits.transactions.overdueMs
        voter.nextReviewMs = context.nowMs + overdueMs / 10
        context.voteTurns.dropEnded(nowMs: context.nowMs)
        voter.table.reviewPartitions(context)
        for vote in voter.table.all {
            if vote.committedMs == nil, vote.isOverdue(context) { releaseRequests(behind: vote, &context) }
            guard !context.isAwaitingMarks, context.ring != nil, isDue(vote, context),
                !VoteMutation.votesNeverRecovered.isOn
            else { continue }
            (vote.dueMs, vote.wasRecovered) = (context.nowMs + overdueMs / 2, true)
            context.post(.recoverVote(vote.plan, .voter(published: vote.committedMs == nil ? nil : vote.published)))
        }
    }

    /// The voters take turns, so that they do not collide on the decision. They do not wait for a suspected coordinator.
    private func isDue(_ vote: Vote, _ context: NodeContext) -> Bool {
        let isOrphan = !vote.wasRecovered && !context.peers.isAvailable(vote.plan.id.node)
        let dueMs = isOrphan ? min(vote.sinceMs, vote.dueMs) : vote.dueMs
        guard context.nowMs >= dueMs else { return false }
        let voters = Electorate(of: vote.plan.votedKeys, context).nodes.filter(context.peers.isAvailable)
        let turn = min(voters.firstIndex(of: context.identity.id) ?? voters.count, 4)
        return context.nowMs >= dueMs + UInt64(turn) * context.limits.transactions.overdueMs / 5
    }

    /// Describes the oldest of the votes that stay, for operators.
    func overdueVotes(_ context: NodeContext) -> [TransactionWaits.Vote] {
        voter.table.overdue(context).sorted { ($0.sinceMs, $0.plan.id) < ($1.sinceMs, $1.plan.id) }.prefix(64).map {
            vote in
            let nodes = Electorate(of: vote.plan.votedKeys + [VoteDecision.key(of: vote.plan.id)], context).nodes
            return TransactionWaits.Vote(
                ageMs: context.nowMs - vote.sinceMs, isCommitted: vote.committedMs != nil,
                keys: vote.committedMs == nil ? vote.ownedEntries.map(\.key) : [], partitions: vote.openPartitions,
                missing: nodes.filter { !context.peers.isAvailable($0) })
        }
    }
}
