import Wire

/// The votes' part of a copy, after a change of the ring or a lost disk.
///
/// The copier lists the votes of a majority of each range's replicas, and settles each attempt itself. A stored decision then replaces
/// the votes that leave with the old replicas, and a majority has the cells. It keeps a copy only of those with open batches.
struct VoteTransfer {
    /// Attempts that one copier settles at a time.
    fileprivate static let settlingMax = 16

    /// Numbers the transfers of a run, so that a late result finds nothing.
    fileprivate var number: UInt64 = 0
    /// The replica sets of which no majority has listed its votes yet.
    fileprivate var sources: [ReplicaSet] = []
    fileprivate var listed: [NodeID] = []
    /// Where each node's next page begins.
    fileprivate var cursors: [NodeID: Ballot] = [:]
    fileprivate var asking: [NodeID] = []
    fileprivate var waiting: [VotePlan] = []
    fileprivate var settling = 0
    fileprivate var seen: Set<Ballot> = []
    fileprivate var nextMs: UInt64 = 0
    fileprivate var lastChange = JournalSequence.start

    func isComplete(durable: JournalSequence) -> Bool {
        sources.isEmpty && waiting.isEmpty && settling == 0 && lastChange <= durable
    }
}

extension RegisterReplica {
    /// Begins anew for the ranges that the ring in force has this node copy.
    mutating func beginVoteTransfer(_ context: inout NodeContext) {
        guard let ring = context.ring else { return }
        var fresh = VoteTransfer()
        (fresh.number, fresh.nextMs) = (voter.transfer.number + 1, stateLoss?.quietUntilMs ?? 0)
        for segment in transfer.segments + (stateLoss == nil ? [] : rebuild.segments)
        where !VoteMutation.copyIgnoresVotes.isOn {
            let nodes = segment.replicas.sorted()
            if !fresh.sources.contains(where: { $0.nodes == nodes }) {
                fresh.sources.append(ReplicaSet(nodes, quorum: ring.quorum))
            }
        }
        voter.transfer = fresh
    }

    mutating func tickVoteTransfer(_ context: inout NodeContext) {
        guard !voter.transfer.sources.isEmpty || !voter.transfer.waiting.isEmpty,
            context.nowMs >= voter.transfer.nextMs,
            stateLoss?.obstacle == nil
        else { return }
        let number = voter.transfer.number
        while voter.transfer.settling < VoteTransfer.settlingMax, !voter.transfer.waiting.isEmpty {
            voter.transfer.settling += 1
            context.post(.recoverVote(voter.transfer.waiting.removeFirst(), .copier(transfer: number)))
        }
        guard voter.transfer.waiting.isEmpty else { return }
        for node in voter.transfer.sources.flatMap(\.nodes)
        where !voter.transfer.listed.contains(node) && !voter.transfer.asking.contains(node)
            && context.peers.isConnected(node)
        {
            voter.transfer.asking.append(node)
            let request = VotesRequest(after: voter.transfer.cursors[node] ?? .zero)
            context.call(
                node, .votesRequest(request), about: RingRegister.key(context.epoch), for: .votesPage(number, node))
        }
    }

    mutating func receiveVotes(
        _ number: UInt64, of node: NodeID, _ result: OperationResult, _ context: inout NodeContext
    ) {
        guard number == voter.transfer.number, !voter.transfer.sources.isEmpty else { return }
        voter.transfer.asking.removeAll { $0 == node }
        guard case .votesPage(let page)? = result.response else {
            voter.transfer.nextMs = max(voter.transfer.nextMs, context.nowMs + context.limits.ringStepPauseMs)
            return
        }
        // An attempt of the joint epoch has the new owners among its voters, unless those have lost their votes since.
        let lostBefore = stateLoss == nil ? Ballot.zero : max(promiseFloor.ballot, voter.considered.floor)
        for plan in page.plans where plan.epoch < context.epoch || plan.id <= lostBefore {
            guard plan.votedKeys.contains(where: context.isReplica), voter.transfer.seen.insert(plan.id).inserted else {
                continue
            }
            voter.transfer.waiting.append(plan)
        }
        let fencedAt = voter.considered.raiseFloor(to: page.floor, &context)
        voter.transfer.lastChange = max(voter.transfer.lastChange, fencedAt)
        voter.transfer.cursors[node] = page.plans.last?.id
        guard !page.hasMore else { return }
        voter.transfer.listed.append(node)
        voter.transfer.sources.removeAll { [listed = voter.transfer.listed] in $0.isQuorum($0.bits(listed.contains)) }
    }

    /// `published` has the bits of the batches that need no copy, and is nil if the attempt could not be settled.
    mutating func finishCopy(of plan: VotePlan, _ number: UInt64, published: UInt32?, _ context: inout NodeContext) {
        guard number == voter.transfer.number else { return }
        voter.transfer.settling -= 1
        let needsCopy =
            published != plan.allBatches && voter.table[plan.id] == nil && !VoteMutation.copyDropsOpenVotes.isOn
        guard let published, !needsCopy || voter.table.count < context.limits.transactions.storedVotesMax else {
            voter.transfer.waiting.append(plan)
            voter.transfer.nextMs = context.nowMs + context.limits.ringStepPauseMs
            return
        }
        guard needsCopy else { return }
        _ = voter.considered.add(plan.id, &context)
        let copy = store(StoredVote(plan: plan, isCopy: true, owned: plan.keys.map { _ in false }), &context)
        voter.table.markPublished(published, of: copy)
        voter.transfer.lastChange = copy.storedAt
    }
}
