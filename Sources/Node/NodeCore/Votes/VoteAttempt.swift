import Wire

/// One try of a group of requests: it reads the keys, plans, and gathers the votes or else confirms what it has read.
///
/// The plan rests on single copies, however stale. Only a majority's votes, or two rounds of quorum reads, make it true.
final class VoteAttempt {
    enum Step {
        case copy(Key)
        case quorumRead(Key)
        case confirmation(Key)
        case vote(NodeID)
        case decision
    }

    enum End {
        /// The members' responses need no commit.
        case answered([Message])
        /// Nothing was done, and another attempt may succeed. `key` is the one whose read has failed.
        case failed(ErrorMessage, key: Key? = nil)
        case refused(ErrorMessage)
        /// Without a decision it has committed by a unanimous vote.
        case decided(VoteRound, VoteDecision?, [Message])
        /// The voters will find the verdict.
        case unknown
    }

    private enum Phase {
        case reading
        /// The ballot ceiling has to be synced first.
        case awaitingID
        case confirming([Message])
        case voting(VoteRound, [Message])
        /// `retryMs` is set after a proposal has failed.
        case deciding(VoteRound, VoteDecision, [Message], retryMs: UInt64?)
    }

    /// While a node is unavailable, so many ids are drawn in search of one whose decision does not need it.
    private static let drawsMax = 64

    let group: TransactionGroup
    let startedMs: UInt64
    /// Bytes of the values found.
    private(set) var bytes = 0
    /// After a conflict even a request without effects votes, because its reads could fail for ever.
    private let mayVote: Bool
    private let number: UInt64
    /// How long its coordinator's last round of votes took, in milliseconds.
    private let roundMs: UInt64
    private var phase = Phase.reading
    private var found: [Key: FoundCell] = [:]
    private var readAtQuorum: Set<Key> = []
    private var outstanding = 0

    init(of group: TransactionGroup, number: UInt64, roundMs: UInt64, nowMs: UInt64) {
        (self.group, self.number, self.roundMs, startedMs) = (group, number, roundMs, nowMs)
        mayVote = group.members.contains {
            $0.body.hasEffects || $0.hasMetRival && $0.keys.all.count > 1 && !TransactionMutation.retryLocksNoReads.isOn
        }
    }

    /// Whether its effects may commit, whatever this node does next.
    var hasSentVotes: Bool {
        switch phase {
        case .voting, .deciding: true
        case .reading, .awaitingID, .confirming: false
        }
    }

    func start(_ context: inout NodeContext) -> End? {
        let stale = VoteMutation.staleKeysNeverRead.isOn ? [] : Set(group.members.flatMap(\.staleKeys))
        for key in group.keys.all {
            let isOwn = context.isReplica(of: key)
            guard mayVote, !stale.contains(key) else {
                read(.quorumRead(key), &context)
                continue
            }
            // A refusal reports the outcome of an earlier try.
            if isOwn || SystemKeys(key) != .outcome { read(.copy(key), &context) } else { found[key] = FoundCell() }
        }
        return outstanding == 0 ? plan(&context) : nil
    }

    func handle(_ step: Step, _ result: OperationResult, stampMs: UInt64, _ context: inout NodeContext) -> End? {
        switch (phase, step, result) {
        case (.reading, .copy(let key), _):
            outstanding -= 1
            guard case .replicaState(let state)? = result.response else {
                read(.quorumRead(key), &context)
                return nil
            }
            return collect(FoundCell(state.accepted, stampMs: stampMs, context.steps), of: key, &context)
        case (.reading, .quorumRead(let key), .read(let accepted)):
            outstanding -= 1
            readAtQuorum.insert(key)
            return collect(FoundCell(accepted, stampMs: stampMs, context.steps), of: key, &context)
        case (.confirming(let responses), .confirmation(let key), .read(let accepted)):
            let second = FoundCell(accepted, stampMs: stampMs, context.steps)
            guard let first = found[key], second.confirms(first, isLock: group.keys[key] == .lock) else {
                return .failed(
                    ErrorMessage(code: .contended, detail: "other writers keep changing \(key.label)"), key: key)
            }
            outstanding -= 1
            return outstanding == 0 ? .answered(responses) : nil
        case (_, .quorumRead(let key), .failed(let code, let detail)),
            (_, .confirmation(let key), .failed(let code, let detail)):
            return .failed(ErrorMessage(code: code, detail: detail), key: key)
        case (.voting(var round, let responses), .vote(let node), _):
            round.record(result, of: node, context)
            return conclude(round, responses, &context)
        case (.deciding(let round, let proposal, let responses, _), .decision, _):
            if let decision = proposal.chosen(by: result) { return .decided(round, decision, responses) }
            phase = .deciding(
                round, proposal, responses, retryMs: context.nowMs + context.limits.transactions.retryPauseMs)
            return nil
        default: return nil
        }
    }

    func tick(_ context: inout NodeContext) -> End? {
        switch phase {
        case .awaitingID: return plan(&context)
        case .voting(let round, let responses): return conclude(round, responses, &context)
        case .deciding(let round, let proposal, let responses, let retryMs?) where context.nowMs >= retryMs:
            return propose(proposal, round, responses, &context)
        default: return nil
        }
    }

    /// Goes on if it has waited for the ballot ceiling.
    func resume(_ context: inout NodeContext) -> End? { if case .awaitingID = phase { plan(&context) } else { nil } }

    // MARK: Reads

    private func requester(_ step: Step) -> Requester { .transaction(.attempt(number, step)) }

    /// The read of one copy waits for a write lock there, so a rival's commit wakes it.
    private func read(_ step: Step, _ context: inout NodeContext) {
        outstanding += 1
        switch step {
        case .copy(let key):
            let (nodes, own) = (context.replicaSet(of: key).nodes, context.identity.id)
            let near = nodes.first { context.peers.isAvailable($0) && !context.peers.isTrailing($0) }
            let request = Message.replicaRead(ReadRequest(key: key, consistency: .local))
            context.call(
                nodes.contains(own) ? own : near ?? nodes.first ?? own, request, about: key, for: requester(step))
        case .quorumRead(let key), .confirmation(let key): context.start(.read(.quorum), key: key, for: requester(step))
        case .vote, .decision: break
        }
    }

    private func collect(_ cell: FoundCell, of key: Key, _ context: inout NodeContext) -> End? {
        if !group.isShared, let idempotency = group.first.body.idempotency, idempotency.key == key,
            let stored = cell.value
        {
            guard readAtQuorum.contains(key) else {
                read(.quorumRead(key), &context)
                return nil
            }
            return .answered([StoredOutcome.replay(stored, digest: idempotency.digest)])
        }
        bytes += cell.cell.contentBytes - (found.updateValue(cell, forKey: key)?.cell.contentBytes ?? 0)
        do throws(TransactionError) {
            try TransactionError.limit(bytes, to: WireLimits.transactionReadBytesMax, "bytes in the keys that it uses")
        } catch { return .refused(error.message) }
        return outstanding == 0 ? plan(&context) : nil
    }

    /// Returns false if there is none to read.
    private func readAtQuorum(_ keys: [Key], _ context: inout NodeContext) -> Bool {
        phase = .reading
        for key in keys { read(.quorumRead(key), &context) }
        return !keys.isEmpty
    }

    // MARK: The plan

    private func plan(_ context: inout NodeContext) -> End? {
        for cell in found.values { context.witness(cell.ballot.time) }
        guard let id = mayVote ? drawID(&context) : Ballot(time: context.stamp(), node: context.identity.id) else {
            phase = .awaitingID
            return nil
        }
        let expected = group.keys.all.map { found[$0]?.ballot ?? .zero }
        for key in group.keys.all { found[key]?.judge(atMs: id.time.milliseconds) }
        // A change that found a value alive may still be on its way. The quorum read of such a key is serial, and shuts that out.
        let inDoubt = group.keys.all.filter {
            found[$0]?.isExpiryInDoubt == true && !VoteMutation.planTrustsExpiry.isOn
        }
        if readAtQuorum(inDoubt, &context) { return nil }
        do throws(TransactionError) {
            let evaluation = try GroupEvaluation(
                group,
                found: found.mapValues { FoundCell(cell: $0.cell, endMs: $0.endMs, ballot: id, stampMs: $0.stampMs) },
                attempt: id, outcomeTtlMs: context.limits.transactions.outcomeTtlMs)
            let locksReads = mayVote && group.first.hasMetRival && group.keys.all.count > 1 && context.space.isAmple
            guard evaluation.hasEffects || locksReads else { return confirm(evaluation.responses, &context) }
            if let refusal = spaceRefusal(of: evaluation.cells, &context) { return refusal }
            let entries = zip(group.keys.all, expected).map { key, ballot in
                VotePlan.Entry(
                    key: key, expected: ballot, isAlive: found[key]?.value != nil, cell: evaluation.cells[key])
            }
            let batches = evaluation.batches.map { planned in
                var planned = planned
                (planned.batch.epoch, planned.batch.appendedMs) = (0, id.time.milliseconds)
                return planned
            }
            try requestVotes(
                on: VotePlan(id: id, epoch: context.epoch, sets: [], keys: entries, batches: batches),
                evaluation.responses, &context)
            return nil
        } catch { return .refused(error.message) }
    }

    private func drawID(_ context: inout NodeContext) -> Ballot? {
        var best: (id: Ballot, missing: Int)?
        guard context.hasLostPeers || !context.peers.suspects.isEmpty else { return context.freshBallot() }
        for _ in 0..<Self.drawsMax where best?.missing != 0 {
            guard let id = context.freshBallot() else { break }
            let missing = context.replicaSet(of: VoteDecision.key(of: id)).nodes.count {
                !context.peers.isAvailable($0)
            }
            if missing < best?.missing ?? .max { best = (id, missing) }
            if context.ring.map({ $0.allMembers.count <= $0.replicas }) == true { break }
        }
        return best?.id
    }

    /// If a second round of quorum reads finds what the first did, all keys were so at one moment between them.
    private func confirm(_ responses: [Message], _ context: inout NodeContext) -> End? {
        if VoteMutation.answerUnconfirmed.isOn { return .answered(responses) }
        if readAtQuorum(group.keys.all.filter { !readAtQuorum.contains($0) }, &context) { return nil }
        guard group.keys.all.count > 1 else { return .answered(responses) }
        phase = .confirming(responses)
        for key in group.keys.all { read(.confirmation(key), &context) }
        return nil
    }

    /// Replays never get here, so a stored outcome is returned whatever the budget says.
    private func spaceRefusal(of cells: [Key: Cell], _ context: inout NodeContext) -> End? {
        guard !context.space.isAmple else { return nil }
        guard !group.isShared else { return .refused(ErrorMessage(code: .overloaded, detail: "disk space is short")) }
        return context.outcomeRefusal(of: group.first.body, writing: cells, among: group.turnKeys).map {
            .refused($0)
        }
    }

    // MARK: Votes

    private func requestVotes(on slowPlan: VotePlan, _ responses: [Message], _ context: inout NodeContext)
        throws(TransactionError)
    {
        var plan = slowPlan
        let (keys, limits) = (plan.votedKeys, context.limits.transactions)
        let electorate = Electorate(of: keys, context)
        if let ring = context.ring, electorate.nodes.count <= limits.fastVotersMax,
            !electorate.isJoint || VoteMutation.jointFastPath.isOn,
            electorate.nodes.allSatisfy({ context.peers.isAvailable($0) && !context.peers.isTrailing($0) })
        {
            plan.sets = Electorate.sets(of: keys, in: ring)
        }
        if plan.bytes > WireLimits.valueBytesMax / 2 {
            let stored = StoredVote(plan: plan, isCopy: false, owned: plan.keys.map { _ in true })
            try TransactionError.limit(stored.encoded.count, to: WireLimits.valueBytesMax, "bytes of effects")
        }
        let turnMs = limits.patienceMs + 4 * roundMs
        let request = VoteRequest(
            plan: plan, sinceMs: group.members.map(\.sinceMs).min() ?? 0, turnMs: UInt32(min(turnMs, limits.overdueMs)))
        phase = .voting(VoteRound(plan, among: electorate, nowMs: context.nowMs), responses)
        for node in electorate.nodes {
            context.call(node, .voteRequest(request), about: keys[0], for: requester(.vote(node)))
        }
    }

    private func conclude(_ round: VoteRound, _ responses: [Message], _ context: inout NodeContext) -> End? {
        var round = round
        switch round.conclude(context) {
        case nil:
            phase = .voting(round, responses)
            return nil
        case .committed: return .decided(round, nil, responses)
        case .aborted: return .decided(round, VoteDecision(finishingCommit: false), responses)
        case .propose(let isCommit):
            return propose(VoteDecision(proposingCommit: isCommit, of: round.plan), round, responses, &context)
        }
    }

    /// A proposal that came much later could find an abort expired.
    private func propose(
        _ proposal: VoteDecision, _ round: VoteRound, _ responses: [Message], _ context: inout NodeContext
    ) -> End? {
        guard context.nowMs < round.startedMs + context.limits.operationTimeoutMs else { return .unknown }
        phase = .deciding(round, proposal, responses, retryMs: nil)
        proposal.store(for: round.plan.id, if: .absent, requester(.decision), &context)
        return nil
    }
}

extension FoundCell {
    /// See `AcceptedCell.isExpiryInDoubt`.
    fileprivate var isExpiryInDoubt: Bool {
        guard case .value = cell.content, let endMs else { return false }
        return endMs <= stampMs && ballot.time.milliseconds < endMs
    }

    /// A ballot from after the expiry shows that a reader may have seen the value gone, whatever this clock says.
    fileprivate mutating func judge(atMs nowMs: UInt64) { stampMs = max(stampMs, nowMs, ballot.time.milliseconds) }
}
