import Wire

/// Takes an attempt from its votes to its end: it finds the verdict, has the cells synced and the batches published, and lets the
/// voters drop their votes. Every step may be repeated, by any node and at any time. A class: it changes in place in its table.
final class VoteSettlement {
    /// Why this node settles the attempt.
    enum Role {
        case coordinator
        /// `published` is nil unless the voter knows of the commit.
        case voter(published: UInt32?)
        /// It needs a stored decision, and the cells at the majorities of the ring in force.
        case copier(transfer: UInt64)
    }

    enum Step {
        case question(NodeID)
        case decision
        case commit(NodeID)
        case serialRead(Key)
        case publish(Int)
        case drop(NodeID)
        case finish
    }

    private enum Stage {
        case asking
        /// Without a proposal it only reads the decision.
        case deciding(VoteDecision?)
        case committing
        case aborting
        case finishing(VoteDecision)
        case over
    }

    let plan: VotePlan
    let role: Role
    /// Nil until it is known.
    private(set) var isCommit: Bool?
    /// One bit for each batch that needs no publishing any more.
    private(set) var published: UInt32 = 0
    private let number: UInt64
    private let deadlineMs: UInt64
    private var stage = Stage.asking
    private var stageMs: UInt64
    /// Whether a decision may be stored, which has to be marked as finished.
    private var hasDecision = true
    /// The nodes of the present stage, those that have yet to respond, and what the others have said.
    private var electorate: Electorate
    private var outstanding = 0
    private var commitsOutstanding = 0
    private var agreeing: [NodeID] = []
    private var isLacking = false
    /// The written keys that no majority is known to have synced.
    private var unstored: [Key] = []
    private var hasBegunReads = false
    private var failed: [Step] = []
    private var retryMs: UInt64 = 0

    init(_ plan: VotePlan, number: UInt64, role: Role, _ context: NodeContext) {
        (self.plan, self.number, self.role) = (plan, number, role)
        (stageMs, deadlineMs) = (context.nowMs, context.nowMs + context.limits.operationTimeoutMs)
        electorate = Electorate(named: plan)
    }

    var isOver: Bool { if case .over = stage { true } else { false } }

    /// It stays for the last responses to its commit, which tell a coordinator who lacks the cells.
    var isGone: Bool { isOver && commitsOutstanding == 0 }

    /// Whether the verdict is known and, after a commit, majorities have the cells.
    var isSettled: Bool { isCommit != nil && unstored.isEmpty }

    /// Begins with the verdict that the coordinator has reached. Without a stored decision that is a unanimous commit.
    func begin(after decision: VoteDecision?, _ primaries: PrimaryCalls, _ context: inout NodeContext) {
        hasDecision = decision != nil
        if let decision { follow(decision, primaries, &context) } else { commit(primaries, &context) }
    }

    /// Begins by finding the verdict, unless this node's vote shows it.
    func beginRecovery(_ primaries: PrimaryCalls, _ context: inout NodeContext) {
        if case .voter(let known?) = role {
            published = known
            return commit(primaries, &context)
        }
        guard let ring = context.ring, plan.isProvableByVotes(in: ring) else {
            return propose(commit: false, primaries, &context)
        }
        enter(.asking, asking: electorate, Step.question, primaries, &context)
    }

    func handle(_ step: Step, _ result: OperationResult, _ primaries: PrimaryCalls, _ context: inout NodeContext) {
        let outcome =
            if case .voteAnswer(let answer)? = result.response { answer.outcome } else { VoteAnswer.Outcome?.none }
        if case .commit = step { commitsOutstanding -= 1 }
        switch (stage, step) {
        case (.asking, .question(let node)):
            outstanding -= 1
            if outcome == .voted { agreeing.append(node) }
            isLacking = isLacking || outcome == .late
            judgeAnswers(isOutOfTime: false, primaries, &context)
        case (.deciding(let proposal), .decision):
            var stored = proposal?.chosen(by: result)
            if case .read(let accepted) = result { stored = VoteDecision(accepted?.cell) }
            // A commit may be proposed only right after its votes were counted, so a failure ends this recovery.
            guard let stored else {
                stage = .over
                return
            }
            follow(stored, primaries, &context)
        case (.committing, .commit(let node)): record(outcome, ofCommitAt: node, primaries, &context)
        case (.finishing, .commit(let node)), (.over, .commit(let node)):
            if outcome != .voted { sendCells(to: node, isReachable: outcome != nil, &context) }
        case (.committing, .serialRead(let key)) where result.error == nil:
            unstored.removeAll { $0 == key }
            finishIfDone(primaries, &context)
        case (.committing, .publish(let index)) where result.error == nil || result.error?.code == .unknownTopic:
            published |= 1 << index
            finishIfDone(primaries, &context)
            if case .over = stage { break }
            announce(.committed, &context)
        case (.aborting, .drop(let node)):
            outstanding -= 1
            if outcome != nil { agreeing.append(node) }
            if electorate.isBlocked(by: agreeing) { return finish(commit: false, primaries, &context) }
            if outstanding == 0 { stage = .over }
        case (.finishing(let decision), .finish) where result.error == nil: follow(decision, primaries, &context)
        case (.committing, .serialRead), (.committing, .publish), (.finishing, .finish):
            if failed.isEmpty { retryMs = context.nowMs + context.limits.transactions.retryPauseMs }
            failed.append(step)
        default: break
        }
    }

    /// Time ends only retries, so a slow cluster still gets through all stages.
    func tick(_ primaries: PrimaryCalls, _ context: inout NodeContext) {
        let overdueMs = context.limits.transactions.overdueMs
        switch stage {
        case .asking where context.nowMs >= stageMs + overdueMs / 4:
            judgeAnswers(isOutOfTime: true, primaries, &context)
        case .committing where context.nowMs >= stageMs + overdueMs: readUnstoredKeys(primaries, &context)
        default: break
        }
        guard !failed.isEmpty, context.nowMs >= retryMs else { return }
        guard context.nowMs < deadlineMs else {
            stage = .over
            return
        }
        for step in exchange(&failed, with: []) { send(step, primaries, &context) }
    }

    // MARK: The verdict

    /// A unanimous vote may have committed without a decision, so an abort needs a voter that lacks the vote for good.
    private func judgeAnswers(isOutOfTime: Bool, _ primaries: PrimaryCalls, _ context: inout NodeContext) {
        let isProven =
            VoteMutation.recoveryNeedsAllVotes.isOn
            ? agreeing.count == electorate.nodes.count
            : electorate.hasMajorityOfEach(agreeing) || VoteMutation.recoveryCommitsMinority.isOn && !agreeing.isEmpty
        if isProven { return propose(commit: true, primaries, &context) }
        if isLacking || VoteMutation.recoveryNeedsAllVotes.isOn, outstanding == 0 || isOutOfTime {
            return propose(commit: false, primaries, &context)
        }
        guard outstanding == 0 else { return }
        stage = .deciding(nil)
        send(.decision, primaries, &context)
    }

    private func propose(commit isCommit: Bool, _ primaries: PrimaryCalls, _ context: inout NodeContext) {
        let proposal = VoteDecision(proposingCommit: isCommit, of: plan)
        if VoteMutation.recoverySkipsDecision.isOn { return follow(proposal, primaries, &context) }
        stage = .deciding(proposal)
        send(.decision, primaries, &context)
    }

    private func follow(_ decision: VoteDecision, _ primaries: PrimaryCalls, _ context: inout NodeContext) {
        guard decision.isFinished else {
            return decision.isCommit ? commit(primaries, &context) : abort(primaries, &context)
        }
        (isCommit, published, unstored, failed, stage) = (decision.isCommit, plan.allBatches, [], [], .over)
        announce(decision.isCommit ? .finished : .aborted, &context)
    }

    /// The decision has to stay while the remaining votes could prove a commit.
    private func abort(_ primaries: PrimaryCalls, _ context: inout NodeContext) {
        (isCommit, published) = (false, plan.allBatches)
        if VoteMutation.abortFinishedEarly.isOn { return finish(commit: false, primaries, &context) }
        enter(.aborting, asking: Electorate(named: plan), Step.drop, primaries, &context)
        if !electorate.nodes.contains(context.identity.id) {
            context.tell(replica: context.identity.id, update(.aborted))
        }
    }

    // MARK: The commit

    private func commit(_ primaries: PrimaryCalls, _ context: inout NodeContext) {
        isCommit = true
        unstored = VoteMutation.finishBeforeStored.isOn ? [] : plan.keys.filter { $0.cell != nil }.map(\.key)
        enter(.committing, asking: Electorate(of: plan.votedKeys, context), Step.commit, primaries, &context)
        // Under another ring a voter may own keys that it has not locked.
        if plan.epoch != context.epoch { readUnstoredKeys(primaries, &context) }
        for index in plan.batches.indices where published & 1 << index == 0 {
            send(.publish(index), primaries, &context)
        }
        finishIfDone(primaries, &context)
    }

    private func record(
        _ outcome: VoteAnswer.Outcome?, ofCommitAt node: NodeID, _ primaries: PrimaryCalls, _ context: inout NodeContext
    ) {
        if outcome == .voted {
            agreeing.append(node)
        } else {
            sendCells(to: node, isReachable: outcome != nil, &context)
        }
        if plan.epoch == context.epoch {
            unstored.removeAll { [context, agreeing] key in
                let set = context.replicaSet(of: key)
                return set.isQuorum(set.bits(agreeing.contains))
            }
        }
        if commitsOutstanding == 0 { readUnstoredKeys(primaries, &context) }
        finishIfDone(primaries, &context)
    }

    /// A serial read waits for the voters' locks, and leaves the cell or a later one at a majority.
    private func readUnstoredKeys(_ primaries: PrimaryCalls, _ context: inout NodeContext) {
        guard !exchange(&hasBegunReads, with: true) else { return }
        for key in unstored { send(.serialRead(key), primaries, &context) }
    }

    /// A replica without the cells would refuse every later vote on their keys. Only a coordinator's cells are recent enough to send.
    private func sendCells(to node: NodeID, isReachable: Bool, _ context: inout NodeContext) {
        guard case .coordinator = role, context.wallMs < plan.id.time.milliseconds + context.limits.operationAgeMaxMs
        else { return }
        for entry in plan.keys {
            guard let cell = entry.cell, context.replicaSet(of: entry.key).nodes.contains(node) else { continue }
            let accept = Accept(key: entry.key, ballot: plan.id, cell: cell, next: nil)
            if isReachable { context.tell(replica: node, .accept(accept)) } else { context.post(.missed(node, accept)) }
        }
    }

    private func finishIfDone(_ primaries: PrimaryCalls, _ context: inout NodeContext) {
        guard unstored.isEmpty, published == plan.allBatches || VoteMutation.finishBeforePublished.isOn else { return }
        finish(commit: true, primaries, &context)
    }

    private func finish(commit isCommit: Bool, _ primaries: PrimaryCalls, _ context: inout NodeContext) {
        let decision = VoteDecision(finishingCommit: isCommit)
        guard hasDecision else { return follow(decision, primaries, &context) }
        (stage, failed) = (.finishing(decision), [])
        send(.finish, primaries, &context)
    }

    // MARK: Messages

    private func enter(
        _ next: Stage, asking asked: Electorate, _ step: (NodeID) -> Step, _ primaries: PrimaryCalls,
        _ context: inout NodeContext
    ) {
        (stage, stageMs, electorate, outstanding, agreeing) = (next, context.nowMs, asked, asked.nodes.count, [])
        for node in asked.nodes { send(step(node), primaries, &context) }
    }

    private func update(_ verdict: VoteUpdate.Verdict) -> Message {
        .voteUpdate(VoteUpdate(id: plan.id, verdict: verdict, published: published))
    }

    /// This node may hold a vote although it is no voter any more.
    private func announce(_ verdict: VoteUpdate.Verdict, _ context: inout NodeContext) {
        let (nodes, own) = (Electorate(of: plan.votedKeys, context).nodes, context.identity.id)
        for node in nodes.contains(own) ? nodes : nodes + [own] { context.tell(replica: node, update(verdict)) }
    }

    private func send(_ step: Step, _ primaries: PrimaryCalls, _ context: inout NodeContext) {
        let requester = Requester.transaction(.settlement(number, step))
        let subject = plan.keys.first?.key ?? SystemKeys.decision.key()
        switch (step, stage) {
        case (.question(let node), _):
            context.call(node, .voteQuery(VoteQuery(id: plan.id)), about: subject, for: requester)
        case (.commit(let node), _):
            commitsOutstanding += 1
            context.call(node, update(.committed), about: subject, for: requester)
        case (.drop(let node), _): context.call(node, update(.aborted), about: subject, for: requester)
        case (.serialRead(let key), _): context.start(.read(.serial), key: key, for: requester)
        case (.publish(let index), _):
            let publish = plan.publish(index)
            primaries.send(
                .init(partition: publish.partition, message: .publishTagged(publish), requester: requester), &context)
        case (.decision, .deciding(let proposal?)): proposal.store(for: plan.id, if: .absent, requester, &context)
        case (.decision, _): context.start(.read(.quorum), key: VoteDecision.key(of: plan.id), for: requester)
        case (.finish, .finishing(let decision)): decision.store(for: plan.id, if: .none, requester, &context)
        case (.finish, _): break
        }
    }
}
