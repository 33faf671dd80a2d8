import DequeModule
import Wire

/// What a replica keeps for transactions.
struct Voter {
    var table = VoteTable()
    var considered: ConsideredAttempts
    var transfer = VoteTransfer()
    /// Responses that wait for a sync without starting one, which would delay the next vote.
    fileprivate var lazyResponses: Deque<(step: ParkedStep, answer: VoteAnswer, needs: JournalSequence)> = []
    var nextReviewMs: UInt64 = 0

    init(_ context: NodeContext) { considered = ConsideredAttempts(context) }

    var isIdle: Bool { table.isEmpty && lazyResponses.isEmpty }
}

/// This node as a voter (docs/internals/transactions.md).
extension RegisterReplica {
    /// Responds to a request about votes, or parks it until its keys are loaded.
    mutating func answerAboutVotes(_ message: Message, _ step: ParkedStep, _ context: inout NodeContext) {
        guard stateLoss == nil, !context.isAwaitingMarks else { return context.respond(to: step, recovering(&context)) }
        do throws(StoreError) {
            switch message {
            case .voteRequest(let request): try vote(on: request, step, &context)
            case .voteQuery(let query): answer(query, step, &context)
            case .voteUpdate(let update): try apply(update, step, &context)
            case .horizonRequest(let request): answer(request, step, &context)
            case .votesRequest(let request): context.respond(to: step, .votesPage(page(after: request.after, context)))
            default: preconditionFailure("a \(message.type) is not about votes")
            }
        } catch {
            context.counters[.storeErrors] += 1
            _ = noticeDamage(nil, error, &context)
            let detail = "\(context.identity.name) cannot read a transaction's keys: \(error)"
            context.respond(to: step, .error(ErrorMessage(code: .recovering, detail: detail)))
        }
    }

    mutating func sendLazyResponses(_ context: inout NodeContext) {
        for _ in voter.lazyResponses.indices {
            let next = voter.lazyResponses.removeFirst()
            respondLazily(to: next.step, next.answer, needing: next.needs, &context)
        }
    }

    // MARK: Voting

    private mutating func vote(on request: VoteRequest, _ step: ParkedStep, _ context: inout NodeContext)
        throws(StoreError)
    {
        let plan = request.plan
        guard plan.epoch == context.epoch else {
            return context.respond(
                to: step, .error(ErrorMessage(code: .staleEpoch, detail: "the ring has changed meanwhile")))
        }
        if let vote = voter.table[plan.id] {
            return context.respond(to: step, .voteAnswer(.init(outcome: .voted)), needing: vote.storedAt)
        }
        guard !voter.considered.contains(plan.id), plan.id > promiseFloor.ballot else {
            return context.respond(to: step, .voteAnswer(.init(outcome: .late)))
        }
        let keys = plan.votedKeys
        let isOwn = keys.map { context.isReplica(of: $0) }
        let own = zip(keys, isOwn).filter(\.1).map(\.0)
        guard !own.contains(where: { isRecovering($0, context) }) else {
            return context.respond(to: step, recovering(&context))
        }
        guard context.areLoaded(own.map(StoreRead.register), orPark: step) else { return }
        let stored = StoredVote(plan: plan, isCopy: false, owned: Array(isOwn.prefix(plan.keys.count)))
        let refusal = try refusal(of: request, stored, registers: own.dropFirst(stored.owned.count { $0 }), &context)
        let consideredAt = voter.considered.add(plan.id, &context)
        for (entry, isOwn) in zip(plan.keys, isOwn) where isOwn {
            context.voteTurns.claim(
                entry, for: request, isRefused: refusal?.outcome == .contended, nowMs: context.nowMs)
        }
        if let refusal { return context.respond(to: step, .voteAnswer(refusal), needing: consideredAt) }
        let vote = store(stored, &context)
        context.ceiling.usedMs = context.nowMs
        context.syncs.gatherInCrowd(around: vote.storedAt)
        context.respond(
            to: step, .voteAnswer(.init(outcome: .voted)),
            needing: VoteMutation.voteBeforeSync.isOn ? nil : vote.storedAt)
    }

    /// `registers` are those of the plan's partitions that this node is a replica of.
    private mutating func refusal(
        of request: VoteRequest, _ stored: StoredVote, registers: ArraySlice<Key>, _ context: inout NodeContext
    ) throws(StoreError) -> VoteAnswer? {
        let (plan, limits) = (request.plan, context.limits.transactions)
        var answer: VoteAnswer?
        var growthBytes = 0
        for (index, entry) in plan.keys.enumerated() where stored.owned[index] {
            let state = try acceptorState(entry.key, context)
            if let cell = entry.cell {
                growthBytes += TransactionAllowance.growth(of: entry.key, from: state, to: cell)
            }
            let isStale = !entry.expects(state.accepted)
            guard isStale || isContended(entry, state, by: request, context) else { continue }
            answer = VoteAnswer(outcome: .contended, stale: (answer?.stale ?? []) + (isStale ? [UInt16(index)] : []))
        }
        if let answer { return answer }
        for key in registers where !VoteMutation.voteIgnoresDeletedTopic.isOn {
            guard case .value? = try context.store.register(key).accepted?.cell.content else {
                return VoteAnswer(outcome: .partitionUnavailable)
            }
        }
        if plan.batches.contains(where: { voter.table.isBackedUp($0.partition, context) }) {
            return VoteAnswer(outcome: .partitionUnavailable)
        }
        guard voter.table.count < limits.votesMax, voter.table.bytes < limits.bytesMax, context.overloadReason == nil
        else {
            context.counters[.overloaded] += 1
            return VoteAnswer(outcome: .overloaded)
        }
        let hasRoom = context.store.readOnlyReason == nil || transactions.spend(growthBytes, on: plan, context)
        return hasRoom ? nil : VoteAnswer(outcome: .readOnly)
    }

    private func isContended(
        _ entry: VotePlan.Entry, _ state: RegisterState, by request: VoteRequest, _ context: NodeContext
    ) -> Bool {
        let (plan, writes) = (request.plan, entry.cell != nil)
        let isLocked = voter.table.lock(on: entry.key, forWriting: writes) != nil
        let endMs = state.accepted.flatMap { context.steps.endMs(of: $0.cell) } ?? .max
        return isLocked && !VoteMutation.voteIgnoresLock.isOn
            || writes && plan.id <= state.promised && !VoteMutation.voteIgnoresPromise.isOn
            // A scan may have shown the value as expired without a write.
            || entry.isAlive && endMs <= context.wallMs && !VoteMutation.voteIgnoresExpiry.isOn
            || !plan.batches.isEmpty && voter.table.hasOpenBatch(after: entry.key, among: plan.batches)
                && !VoteMutation.voteIgnoresKeyOrder.isOn
            // Overlapping read locks would otherwise starve a lease's renewal.
            || voter.table.hasParked(on: entry.key)
            || context.voteTurns.isReserved(entry, against: request, nowMs: context.nowMs)
    }

    mutating func store(_ stored: StoredVote, _ context: inout NodeContext) -> Vote {
        let vote = voter.table.add(
            stored, dueMs: context.nowMs + context.limits.transactions.overdueMs, nowMs: context.nowMs)
        vote.storedAt = context.store.apply(.register(StoredVote.key(vote.number), stored.state))
        return vote
    }

    // MARK: Questions

    private mutating func answer(_ query: VoteQuery, _ step: ParkedStep, _ context: inout NodeContext) {
        if let vote = voter.table[query.id] {
            return context.respond(to: step, .voteAnswer(.init(outcome: .voted)), needing: vote.storedAt)
        }
        let fencedAt = VoteMutation.questionSetsNoFence.isOn ? nil : voter.considered.add(query.id, &context)
        context.respond(to: step, .voteAnswer(.init(outcome: .late)), needing: fencedAt)
    }

    private mutating func answer(_ request: HorizonRequest, _ step: ParkedStep, _ context: inout NodeContext) {
        guard SystemKeys(request.key) == .partition, let partition = PartitionConfiguration.partition(of: request.key)
        else {
            let hasOpen = voter.table.hasOpenBatch(after: request.key) && !VoteMutation.replayIgnoresVotes.isOn
            return context.respond(to: step, .horizon(Horizon(hasOpen: hasOpen, beforeMs: 0)))
        }
        let fence = HybridTime(milliseconds: context.wallMs.less(Int64(context.limits.transactions.horizonAgeMs)))
        let fencedAt = VoteMutation.horizonSetsNoFence.isOn ? nil : voter.considered.raiseFloor(to: fence, &context)
        let oldest = VoteMutation.horizonIgnoresVotes.isOn ? nil : voter.table.oldestOpen(for: partition)
        let horizon = Horizon(hasOpen: oldest != nil, beforeMs: min(fence, oldest?.time ?? fence).milliseconds)
        context.respond(to: step, .horizon(horizon), needing: fencedAt)
    }

    private func page(after id: Ballot, _ context: NodeContext) -> VotesPage {
        let later = voter.table.all.map(\.plan).filter { $0.id > id }
        var bytes = 0
        let plans = later.prefix(min(Int(context.limits.copyPageKeys), WireLimits.scanItemsMax)).prefix { plan in
            defer { bytes += plan.bytes }
            return bytes < WireLimits.scanBytesMax
        }
        return VotesPage(plans: Array(plans), hasMore: plans.count < later.count, floor: voter.considered.floor.time)
    }

    // MARK: Verdicts

    /// Neither a commit nor a drop is refused for lack of space: a lock could block the deletion that makes room.
    private mutating func apply(_ update: VoteUpdate, _ step: ParkedStep, _ context: inout NodeContext)
        throws(StoreError)
    {
        guard context.store.acceptsDeletions else {
            return context.respond(
                to: step, .error(ErrorMessage(code: .readOnly, detail: "\(context.identity.name)'s disk has failed")))
        }
        let vote = voter.table[update.id]
        let skipsCells =
            update.verdict == .aborted || update.verdict == .finished && VoteMutation.finishWithoutCells.isOn
        if let vote, vote.committedMs == nil, !skipsCells {
            let written = vote.ownedEntries.filter { $0.cell != nil && !damaged.holds($0.key) }
            guard context.areLoaded(written.map { .register($0.key) }, orPark: step) else { return }
            try commit(vote, storing: written, &context)
        }
        if update.verdict != .aborted { context.voteTurns.endTurns(of: update.id) }
        if let vote {
            update.verdict == .committed ? voter.table.markPublished(update.published, of: vote) : drop(vote, &context)
        }
        if vote == nil { _ = voter.considered.add(update.id, &context) }
        let cellsAt = update.verdict == .committed ? vote?.cellsAt : nil
        // A replica without the vote need not wait to say so, unless that is to outlast a crash.
        let needs = cellsAt ?? (update.verdict == .aborted ? context.store.latest : .start)
        respondLazily(to: step, VoteAnswer(outcome: cellsAt == nil ? .late : .voted), needing: needs, &context)
    }

    /// The vote on the disk stands for the cells until they are synced, so reads need not wait for that.
    private mutating func commit(_ vote: Vote, storing entries: [VotePlan.Entry], _ context: inout NodeContext)
        throws(StoreError)
    {
        let id = vote.plan.id
        for entry in entries {
            let previous = try context.store.register(entry.key)
            guard let cell = entry.cell,
                previous.accepted?.ballot ?? .zero < id || VoteMutation.commitReplacesNewerCell.isOn
            else { continue }
            let promised = max(previous.promised, context.promises.listed(for: entry.key), id)
            let state = RegisterState(promised: promised, accepted: AcceptedCell(ballot: id, cell: cell))
            let sequence = context.applyDeferred(.register(entry.key, state))
            if vote.storedAt > context.gate.durable { context.gate.wrote(entry.key, sequence) }
            report(state, of: entry.key, from: previous, isAccepted: true, &context)
        }
        if entries.count == vote.ownedEntries.count(where: { $0.cell != nil }) { vote.cellsAt = context.store.latest }
        vote.committedMs = context.nowMs
        vote.dueMs = max(vote.dueMs, context.nowMs + context.limits.transactions.overdueMs)
        releaseRequests(behind: vote, &context)
    }

    mutating func drop(_ vote: Vote, _ context: inout NodeContext) {
        voter.table.remove(vote)
        _ = voter.considered.add(vote.plan.id, &context)
        let sequence = context.applyDeferred(.forget(StoredVote.key(vote.number)))
        // From now on nothing stands for cells that are not synced.
        if vote.cellsAt ?? .start > context.gate.durable {
            for entry in vote.ownedEntries where entry.cell != nil { context.gate.wrote(entry.key, sequence) }
        }
        if vote.committedMs == nil { releaseRequests(behind: vote, &context) }
    }

    private mutating func respondLazily(
        to step: ParkedStep, _ answer: VoteAnswer, needing sequence: JournalSequence, _ context: inout NodeContext
    ) {
        guard sequence > context.gate.durable else { return context.respond(to: step, .voteAnswer(answer)) }
        if step.replicaRequest?.id != .oneWay { voter.lazyResponses.append((step, answer, sequence)) }
    }
}

extension VotePlan.Entry {
    /// Versions would not do: a cell that was accepted again may have displaced a write that the plan never saw.
    fileprivate func expects(_ accepted: AcceptedCell?) -> Bool {
        if VoteMutation.voteComparesVersions.isOn { return (accepted?.cell.version ?? .zero) == cell?.base ?? expected }
        return accepted?.ballot ?? .zero == expected || VoteMutation.voteIgnoresCell.isOn
    }
}

extension NodeContext {
    func isReplica(of key: Key) -> Bool { replicaSet(of: key).nodes.contains(identity.id) }

    /// Responds to a request of this node or another, once an entry is durable.
    mutating func respond(to step: ParkedStep, _ reply: Message, needing sequence: JournalSequence? = nil) {
        guard let (_, channel, id) = step.replicaRequest, id != .oneWay else { return }
        if channel == .own {
            answerOwnCoordinator(reply, needing: sequence, id)
        } else {
            answerAsReplica(reply, needing: sequence, to: channel, id)
        }
    }

    /// Sends a message for a replica, which may be this node's, and expects no response.
    mutating func tell(replica node: NodeID, _ message: Message) {
        if node == identity.id {
            post(.ask(.oneWay, message))
        } else if peers.isConnected(node) {
            outputs.append(.send(node, .oneWay, message))
        }
    }
}

extension Message {
    @inline(__always)
    var isAboutVotes: Bool {
        switch self {
        case .voteRequest, .voteQuery, .voteUpdate, .horizonRequest, .votesRequest: true
        default: false
        }
    }
}
