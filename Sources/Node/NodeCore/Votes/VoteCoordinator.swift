import Wire

/// Runs clients' transactions by votes, attempt after attempt until their deadline, and settles the attempts that other nodes have
/// left (docs/internals/transactions.md).
struct VoteCoordinator {
    private typealias Request = TransactionRequest

    /// What waits for a settlement's records.
    private struct Publication {
        var requests: [UInt64] = []
        /// The next attempt on these keys would be refused until then, so their turn lasts for a while.
        var turn: (keys: [Key], untilMs: UInt64)?
    }

    /// What a request and each of its keys count for beside their values, in bytes. This also bounds their operations.
    private static let overheadBytes = 4 << 10

    private var requests: [UInt64: Request] = [:]
    private var attempts: [UInt64: VoteAttempt] = [:]
    /// A coordinator's settlement has the number of its attempt.
    private var settlements: [UInt64: VoteSettlement] = [:]
    private var publications: [UInt64: Publication] = [:]
    /// The attempts that this node is settling for its own votes or clients.
    private var settling: Set<Ballot> = []
    /// The settlements whose result a copier waits for.
    private var awaitedByCopier: Set<UInt64> = []
    private var lastNumber: UInt64 = 0
    private var lastRoundMs: UInt64 = 0
    private var memory: MemoryShare
    private var turns = KeyTurns()
    /// The requests whose turn has begun, and whose attempts are yet to start.
    private var ready: [UInt64] = []
    private var primaries = PrimaryCalls()
    private(set) var migration = SlotMigration()

    init(limits: CoreLimits.Transactions) { memory = MemoryShare(bytesMax: limits.bytesMax) }

    var isBusy: Bool { !requests.isEmpty }

    var isIdle: Bool { requests.isEmpty && attempts.isEmpty && settlements.isEmpty }

    var gauges: [NodeStatistics.Item] { [Statistic.transactionsInFlight.item(requests.count)] }

    /// The client's request that waits for a step, for its trace.
    func client(of step: TransactionStep) -> (channel: ChannelID, request: RequestID)? {
        let request: Request? =
            switch step {
            case .outcome(let id), .health(let id, _), .replay(let id): requests[id]
            case .attempt(let number, _): attempts[number]?.group.first
            case .settlement(let number, .publish): publications[number]?.requests.first.flatMap { requests[$0] }
            default: nil
            }
        if case .primary(let call) = step, case .transaction(let asking) = call.requester { return client(of: asking) }
        return request.flatMap { request in request.replyTo.map { (request.channel, $0) } }
    }

    // MARK: Inputs

    mutating func transact(
        _ body: Transact, waitsForRecords: Bool, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) {
        guard context.admits(body, from: channel, id, memory) else { return }
        do throws(TransactionError) {
            lastNumber += 1
            let request = try Request(id: lastNumber, body, channel, id, context)
            request.waitsForRecords = waitsForRecords
            requests[request.id] = request
            account(request, foundBytes: 0)
            begin(request, &context)
        } catch { context.reply(channel, id, .error(error.message)) }
        startReady(&context)
    }

    mutating func handle(
        _ step: TransactionStep, _ result: OperationResult, stampMs: UInt64, _ context: inout NodeContext
    ) {
        switch step {
        case .attempt(let number, let step):
            conclude(attempts[number]?.handle(step, result, stampMs: stampMs, &context), of: number, &context)
        case .settlement(let number, let step):
            settlements[number]?.handle(step, result, primaries, &context)
            review(settlement: number, &context)
        case .replay(let id): if let request = requests[id] { continueReplay(of: request, result, &context) }
        case .health(let id, let failures):
            guard let request = requests[id], request.failures == failures, case .awaitingPrimaries = request.phase
            else { break }
            request.primariesLeft -= 1
            if let error = result.error {
                retry(request, after: error, &context)
            } else if request.primariesLeft == 0 {
                enqueue(request)
            }
        case .outcome(let id):
            guard let request = requests[id] else { break }
            request.record(outcome: result, atMs: stampMs, context)
            if case .refusing(let error) = request.phase { finish(request, .error(error), &context) }
        case .configuration(let call): primaries.send(call, byConfiguration: result, &context)
        case .primary(let call): primaries.finish(call, result, &context)
        case .oldDecision(let id): context.askForVotes(on: id, after: result)
        case .remainingVotes(let id, let isCommit): context.finishDecision(of: id, isCommit: isCommit, after: result)
        case .migration(let step): migration.handle(step, result, primaries, &context)
        }
        startReady(&context)
    }

    /// Settles an attempt for this node's replica, which asks again if need be.
    mutating func recover(_ plan: VotePlan, as role: VoteSettlement.Role, _ context: inout NodeContext) {
        lastNumber += 1
        if case .copier = role {
            awaitedByCopier.insert(lastNumber)
        } else {
            guard settlements.count - publications.count < context.limits.transactions.recoveriesMax,
                context.hasRoomForBackgroundWork, settling.insert(plan.id).inserted
            else { return }
        }
        let settlement = VoteSettlement(plan, number: lastNumber, role: role, context)
        settlements[lastNumber] = settlement
        settlement.beginRecovery(primaries, &context)
        review(settlement: lastNumber, &context)
    }

    mutating func dropUnusedPrimaries(_ context: NodeContext) { primaries.dropUnused(context) }

    /// Goes on with the attempts that have waited for the ballot ceiling.
    mutating func resumeAttempts(_ context: inout NodeContext) {
        guard !attempts.isEmpty else { return }
        for number in attempts.keys.sorted() { conclude(attempts[number]?.resume(&context), of: number, &context) }
        startReady(&context)
    }

    mutating func tick(_ context: inout NodeContext) {
        migration.tick(&context)
        guard !isIdle else { return }
        for number in settlements.keys.sorted() {
            settlements[number]?.tick(primaries, &context)
            review(settlement: number, &context)
        }
        for number in attempts.keys.sorted() { conclude(attempts[number]?.tick(&context), of: number, &context) }
        startReady(&context)
        for id in requests.keys.sorted() {
            if let request = requests[id] { tick(request, &context) }
            startReady(&context)
        }
    }

    // MARK: Before an attempt

    /// Votes on a key without a majority could not be decided, and would lock the attempt's other keys.
    private mutating func begin(_ request: Request, _ context: inout NodeContext) {
        if let replay = request.replay { return finish(request, replay, &context) }
        guard context.areSlotsFinished || context.ring == nil || TransactionMutation.transactionPassesSlots.isOn else {
            let detail =
                "\(context.identity.name) is finishing the transactions of the earlier release: run 'stormo status'"
            (request.lastFailure, request.phase) = (
                ErrorMessage(code: .overloaded, detail: detail), .pausing(untilMs: context.nowMs)
            )
            return
        }
        let partitions = request.body.batches.map(\.partition)
        if context.hasLostPeers, case let keys = request.keys.all + partitions.map(PartitionConfiguration.key),
            let key = keys.first(where: { context.hasLostQuorum(of: $0) })
        {
            let error = ErrorMessage(
                code: .noQuorum, detail: "\(context.identity.name) reaches too few replicas of \(key.label)")
            return context.isOutOfReach(key) && !LinkMutation.coordinatorWaitsAcrossCut.isOn
                ? giveUp(request, error, &context) : retry(request, after: error, &context)
        }
        let isInDoubt = request.lastFailure.map { $0.code != .contended } ?? false
        let unproven = partitions.filter { isInDoubt || !primaries.isProven($0, context) }
        (request.phase, request.primariesLeft) = (.awaitingPrimaries, unproven.count)
        for partition in unproven {
            primaries.askHealth(
                of: partition, for: .transaction(.health(request: request.id, failures: request.failures)), &context)
        }
        if unproven.isEmpty { enqueue(request) }
    }

    /// Refuses a request before its deadline, so that its client has the time to try a node with other connections.
    private mutating func giveUp(_ request: Request, _ error: ErrorMessage, _ context: inout NodeContext) {
        guard request.body.idempotency != nil else { return finish(request, .error(error), &context) }
        request.phase = .refusing(error)
        request.readOutcome(&context)
    }

    /// After a conflict a request also takes turns on the keys that it only reads.
    private mutating func enqueue(_ request: Request) {
        request.turnKeys = request.keys.all.filter { request.keys[$0] == .written || request.hasMetRival }
        request.phase = .awaitingTurn
        if turns.enter(request.id, keys: request.turnKeys) { ready.append(request.id) }
    }

    private mutating func endTurn(on keys: [Key]) { ready += turns.leave(keys) }

    // MARK: Attempts

    private mutating func startReady(_ context: inout NodeContext) {
        while !ready.isEmpty {
            guard let request = requests[ready.removeFirst()] else { continue }
            var group = TransactionGroup(request)
            // While space is short, each request is admitted by its own effects.
            if !request.runsAlone, context.space.isAmple {
                turns.share(request.turnKeys, countMax: context.limits.transactions.groupMembersMax - 1) {
                    [requests] in
                    requests[$0].map { group.add($0) } ?? false
                }
            }
            context.counters[.transactionsShared] += UInt64(group.members.count - 1)
            lastNumber += 1
            let attempt = VoteAttempt(of: group, number: lastNumber, roundMs: lastRoundMs, nowMs: context.nowMs)
            attempts[lastNumber] = attempt
            for member in group.members { (member.phase, member.attempt) = (.attempting, lastNumber) }
            conclude(attempt.start(&context), of: lastNumber, &context)
        }
    }

    private mutating func conclude(_ end: VoteAttempt.End?, of number: UInt64, _ context: inout NodeContext) {
        guard let attempt = attempts[number], let end = end ?? memoryRefusal(of: attempt) else { return }
        attempts[number] = nil
        let group = attempt.group
        if case .decided(let round, let decision, let responses) = end {
            return settle(round, after: decision, responses, of: attempt, number, &context)
        }
        endTurn(on: group.turnKeys)
        if case .failed(_, let key?) = end { group.isolateUsers(of: key) }
        for (index, request) in group.members.enumerated() {
            switch end {
            case _ where request.replyTo == nil: close(request, .done, &context)
            case .answered(let responses): finish(request, responses[index], &context)
            case .failed(let error, _): retry(request, after: error, &context)
            case .refused(let error) where !group.isShared: finish(request, .error(error), &context)
            case .refused:
                request.runsAlone = true
                retry(
                    request, after: ErrorMessage(code: .contended, detail: "other transactions use the same keys"),
                    &context)
            case .unknown, .decided: finish(request, .error(Self.unknownOutcome), &context)
            }
        }
    }

    /// Any other code would make the client repeat the request.
    private static var unknownOutcome: ErrorMessage {
        ErrorMessage(
            code: TransactionMutation.unknownCommitRetried.isOn ? .noQuorum : .outcomeUnknown,
            detail: "the transaction may or may not take effect: its votes were not decided in time")
    }

    private mutating func settle(
        _ round: VoteRound, after decision: VoteDecision?, _ responses: [Message], of attempt: VoteAttempt,
        _ number: UInt64,
        _ context: inout NodeContext
    ) {
        let (group, limits) = (attempt.group, context.limits.transactions)
        let settlement = VoteSettlement(round.plan, number: number, role: .coordinator, context)
        settlements[number] = settlement
        settling.insert(round.plan.id)
        lastRoundMs = context.nowMs - round.startedMs
        settlement.begin(after: decision, primaries, &context)
        let turnMs = min(max(limits.turnAfterCommitMs, 2 * (context.nowMs - attempt.startedMs)), limits.overdueMs)
        var publication = Publication(turn: (group.turnKeys, context.nowMs + turnMs))
        var failed: [Request] = []
        for (request, response) in zip(group.members, responses) {
            if request.replyTo == nil {
                close(request, .done, &context)
            } else if decision?.isCommit == false {
                failed.append(request)
            } else if case .transacted(var outcome) = response, !request.body.batches.isEmpty, outcome.failures.isEmpty,
                !outcome.isReplayed
            {
                request.phase = .publishing(outcome)
                outcome.isPending = true
                if request.waitsForRecords {
                    publication.requests.append(request.id)
                } else {
                    finish(request, .transacted(outcome), &context)
                }
            } else {
                finish(request, response, &context)
            }
        }
        publications[number] = publication
        review(settlement: number, &context)
        for request in failed {
            request.staleKeys = round.staleKeys.filter { request.keys[$0] != nil }
            retry(request, after: round.failure, &context)
        }
    }

    /// Acts on what a settlement has reached.
    private mutating func review(settlement number: UInt64, _ context: inout NodeContext) {
        guard let settlement = settlements[number] else { return }
        let isPublished = settlement.published == settlement.plan.allBatches
        if let turn = publications[number]?.turn, isPublished || settlement.isOver || context.nowMs >= turn.untilMs {
            publications[number]?.turn = nil
            endTurn(on: turn.keys)
        }
        if isPublished, let waiting = publications[number]?.requests, !waiting.isEmpty {
            publications[number]?.requests = []
            for case let request? in waiting.map({ requests[$0] }) {
                if case .publishing(let response) = request.phase { finish(request, .transacted(response), &context) }
            }
        }
        if case .copier(let transfer) = settlement.role {
            if settlement.isSettled || settlement.isOver, awaitedByCopier.remove(number) != nil {
                context.post(
                    .voteCopied(
                        settlement.plan, transfer: transfer,
                        published: settlement.isSettled ? settlement.published : nil))
            }
        } else if settlement.isGone {
            settling.remove(settlement.plan.id)
        }
        guard settlement.isGone else { return }
        if case .voter = settlement.role, let isCommit = settlement.isCommit {
            context.counters[isCommit ? .transactionsRecovered : .transactionsAborted] += 1
        }
        (settlements[number], publications[number]) = (nil, nil)
    }

    private mutating func retry(_ request: Request, after error: ErrorMessage, _ context: inout NodeContext) {
        switch request.recordFailure(error, amongRequests: requests.count, &context) {
        case .refuse(let error): finish(request, .error(error), &context)
        case .giveUp: giveUp(request, error, &context)
        case .retryNow: begin(request, &context)
        case .pause: break
        }
    }

    /// Waiting ends before attempts do, and those before votes, so that work which begins has the time to end.
    private mutating func tick(_ request: Request, _ context: inout NodeContext) {
        let sixteenths = request.sixteenths(context)
        // A retry must learn of a commit even while no attempt can run, as when a partition is down.
        if sixteenths >= 2, !request.hasReadOutcome { request.readOutcome(&context) }
        func timeout(_ code: ErrorCode, _ detail: String) -> Message {
            .error(request.lastFailure ?? ErrorMessage(code: code, detail: detail))
        }
        switch request.phase {
        case .pausing(let untilMs) where sixteenths < 12: if context.nowMs >= untilMs { begin(request, &context) }
        case .replaying(let response, let nextMs?) where sixteenths < 15:
            if context.nowMs >= nextMs { askForRecords(of: request, response, &context) }
        case _ where sixteenths < 12: break
        case .pausing, .awaitingPrimaries:
            finish(request, timeout(.noQuorum, "a quorum or a partition's primary did not answer"), &context)
        case .refusing(let error): finish(request, .error(error), &context)
        case .awaitingTurn:
            turns.withdraw(request.id, keys: request.turnKeys)
            finish(request, timeout(.contended, "too many transactions wait for the same keys"), &context)
        case .attempting where attempts[request.attempt]?.hasSentVotes == false:
            guard sixteenths >= 14, !request.hasLeftGroup, let group = attempts[request.attempt]?.group else { break }
            // Under a backlog every group has a member near its deadline, so ending their attempt would let none commit.
            request.leaveGroup(with: timeout(.contended, "the keys are locked, or their replicas are slow"), &context)
            if group.members.allSatisfy(\.hasLeftGroup) { conclude(.unknown, of: request.attempt, &context) }
        case _ where sixteenths < 15: break
        case .attempting: request.reply(.error(Self.unknownOutcome), &context)
        case .publishing(var response), .replaying(var response, _):
            response.isPending = true
            close(request, .transacted(response), &context)
        }
    }

    // MARK: Replays

    /// A majority of the outcome's replicas includes one of its voters, which keeps the vote open until the records are published.
    private func askForRecords(of request: Request, _ response: Transacted, _ context: inout NodeContext) {
        guard let key = request.body.idempotency?.key else { return }
        request.phase = .replaying(response, nextQuestionMs: nil)
        let question = Message.horizonRequest(HorizonRequest(key: key))
        context.start(
            .fanOut(question, context.replicaSet(of: key)), key: key,
            for: .transaction(.replay(request: request.id)))
    }

    private mutating func continueReplay(of request: Request, _ result: OperationResult, _ context: inout NodeContext) {
        guard case .replaying(var response, _) = request.phase else { return }
        response.isPending = !context.areSlotsFinished || result.horizons?.contains(where: \.hasOpen) ?? true
        guard response.isPending, request.waitsForRecords else {
            return close(request, .transacted(response), &context)
        }
        request.phase = .replaying(response, nextQuestionMs: context.nowMs + context.limits.transactions.retryPauseMs)
    }

    // MARK: Memory and responses

    private mutating func account(_ request: Request, foundBytes: Int) {
        let bytes = (1 + request.keys.all.count) * Self.overheadBytes + foundBytes + request.bodyBytes
        memory.add(bytes - exchange(&request.heldBytes, with: bytes), for: request.channel)
    }

    /// Ends an attempt whose large values exceed the share of its first member's client.
    private mutating func memoryRefusal(of attempt: VoteAttempt) -> VoteAttempt.End? {
        guard attempt.bytes > Self.overheadBytes else { return nil }
        let (request, before) = (attempt.group.first, attempt.group.first.heldBytes)
        account(request, foundBytes: attempt.bytes)
        guard request.heldBytes > before, !attempt.hasSentVotes, !memory.admits(request.channel) else { return nil }
        return .refused(
            ErrorMessage(code: .overloaded, detail: "this client's transactions hold too many large values"))
    }

    private mutating func finish(_ request: Request, _ response: Message, _ context: inout NodeContext) {
        var response = response
        if case .error(let error) = response, error.code != .outcomeUnknown { response = request.replay ?? response }
        guard case .transacted(let outcome) = response, outcome.isReplayed, outcome.failures.isEmpty,
            !request.body.batches.isEmpty
        else { return close(request, response, &context) }
        askForRecords(of: request, outcome, &context)
    }

    private mutating func close(_ request: Request, _ response: Message, _ context: inout NodeContext) {
        requests[request.id] = nil
        memory.add(-request.heldBytes, for: request.channel)
        request.reply(response, &context)
    }
}

extension OperationResult {
    /// The responses of a majority to a `horizonRequest`; nil if there was none.
    var horizons: [Horizon]? {
        guard case .answers(let answers) = self else { return nil }
        return answers.compactMap { if case .horizon(let horizon)? = $0 { horizon } else { nil } }
    }
}
