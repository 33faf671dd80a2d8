import Wire

/// Runs clients' transactions, attempt after attempt until their deadline, and finishes the plans that other nodes have left
/// (docs/internals/transactions.md).
struct TransactionCoordinator {
    private typealias Request = TransactionRequest

    private struct Completion {
        var work: PlanCompletion
        /// Nil for the plan of another node or run.
        var own: SlotPool.Slot?
        /// The requests whose responses wait for the records.
        var waiting: [UInt64] = []
        /// The keys whose turn lasts until they are released, or until this time.
        var turn: (keys: [Key], untilMs: UInt64)?
    }

    /// What a request and each of its keys count for beside their values, in bytes. This also bounds their operations.
    private static let overheadBytes = 4 << 10

    private var requests: [UInt64: Request] = [:]
    /// A group's completion has the id of its first request.
    private var completions: [UInt64: Completion] = [:]
    private var lastID: UInt64 = 0
    private var memory: MemoryShare
    private var turns = KeyTurns()
    private var streaks = KeyStreaks()
    private var slots: SlotPool
    private var primaries = PrimaryCalls()
    private var sweep: SlotSweep
    private var deferred = DeferredBatches()
    /// Partitions with a batch that could be neither published nor deferred, and until when they get no further ones: each would pin a slot.
    private var stalledUntilMs: [PartitionID: UInt64] = [:]

    init(limits: CoreLimits.Transactions) {
        memory = MemoryShare(bytesMax: limits.bytesMax)
        slots = SlotPool(count: limits.slots)
        sweep = SlotSweep(limits: limits)
    }

    var isBusy: Bool { !requests.isEmpty }

    var isIdle: Bool { requests.isEmpty && completions.isEmpty && streaks.isEmpty && sweep.isIdle && deferred.isIdle }

    func gauges(_ context: NodeContext) -> [NodeStatistics.Item] {
        [Statistic.transactionsInFlight.item(requests.count)] + sweep.gauges(context)
            + deferred.gauges(context)
    }

    /// The client's request that waits for a step, for its trace.
    func client(of step: TransactionStep) -> (channel: ChannelID, request: RequestID)? {
        guard let id = step.request, let request = requests[id], let replyTo = request.replyTo else { return nil }
        return (request.channel, replyTo)
    }

    // MARK: Inputs

    mutating func transact(
        _ body: Transact, waitsForRecords: Bool, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) {
        guard context.admits(body, from: channel, id, memory) else { return }
        do throws(TransactionError) {
            lastID += 1
            let request = try Request(id: lastID, body, channel, id, context)
            (request.waitsForRecords, requests[request.id]) = (waitsForRecords, request)
            account(request)
            begin(request, &context)
        } catch { context.reply(channel, id, .error(error.message)) }
        startWaiting(&context)
    }

    mutating func handle(
        _ step: TransactionStep, _ result: OperationResult, stampMs: UInt64, _ context: inout NodeContext
    ) {
        switch step {
        case .watermark(let id, let batch):
            if let request = self[id] { record(watermark: result, of: batch, for: request, &context) }
        case .outcome(let id):
            guard let request = requests[id] else { break }
            request.record(outcome: result, atMs: stampMs, context)
            if case .refusing(let error) = request.phase { finish(request, .error(error), &context) }
        case .note(let id), .notedBatch(let id):
            if let request = requests[id] { continueReplay(of: request, after: step, result, &context) }
        case .drain(let partition, let step): deferred.handle(step, of: partition, result, primaries, &context)
        case .ownSlot(let number): slots.finishRead(of: number, result, context)
        case .hold(let id, let key, let intent) where self[id] == nil:
            // The attempt has failed, and its release may have overtaken this hold.
            guard result.response != nil else { break }
            context.callFirstReplica(of: key, .release(ReleaseKey(key, of: intent)), for: .nobody)
        case .hold(let id, _, _), .read(let id, _), .validation(let id, _), .barrier(let id, _), .commit(let id):
            guard let turn = self[id]?.turn else { break }
            conclude(turn.attempt.handle(step, result, stampMs: stampMs, &context), of: turn, &context)
        case .completion(let id, let stage, let item):
            conclude(
                completions[id]?.work.handle(item, of: stage, result, primaries, &context), ofCompletion: id, &context)
        case .recall(let key): endStreaks(of: [key], &context)
        case .overdueSlot(let key): recover(key, result, &context)
        case .configuration(let call): primaries.send(call, byConfiguration: result, &context)
        case .primary(let call): primaries.finish(call, result, &context)
        case .vote: break
        }
        startWaiting(&context)
    }

    mutating func dropUnusedPrimaries(_ context: NodeContext) { primaries.dropUnused(context) }

    mutating func tick(_ context: inout NodeContext) {
        guard !isIdle else { return }
        send(streaks.expire(nowMs: context.nowMs), &context)
        sweep.tick(&context)
        deferred.tick(primaries, &context)
        for id in completions.keys.sorted() {
            conclude(completions[id]?.work.tick(primaries, &context), ofCompletion: id, &context)
        }
        for id in requests.keys.sorted() {
            if let request = requests[id] { tick(request, &context) }
            startWaiting(&context)
        }
        stalledUntilMs = stalledUntilMs.filter { [nowMs = context.nowMs] in $0.value > nowMs }
    }

    mutating func record(slot: Key, plannedBy attempt: Ballot?, _ context: NodeContext) {
        guard let partition = DeferredKeys.partition(of: slot) else {
            return sweep.record(slot, plannedBy: attempt, context)
        }
        deferred.record(slot, of: partition, isStored: attempt != nil, context)
    }

    mutating func resumeSearch(_ context: inout NodeContext) { sweep.search(&context) }

    /// Starts the attempts that have their turn, a slot and a ballot.
    mutating func startWaiting(_ context: inout NodeContext) {
        while let (id, slot, attempt) = slots.grant(&context), let request = requests[id] {
            start(
                request, claim: (slot, Intent(attempt: attempt, slot: slot.number, sinceMs: request.sinceMs)), &context)
        }
    }

    // MARK: Before an attempt

    private subscript(id: TransactionStep.Attempt) -> Request? {
        requests[id.request].flatMap { $0.failures == id.number ? $0 : nil }
    }

    private mutating func begin(_ request: Request, _ context: inout NodeContext) {
        if let replay = request.replay { return finish(request, replay, &context) }
        let partitions = request.body.batches.map(\.partition)
        if context.hasLostPeers,
            let key = (request.keys.all + partitions.map(DeferredKeys.barrier)).first(where: context.isOutOfReach),
            !LinkMutation.coordinatorWaitsAcrossCut.isOn
        {
            let detail = "\(context.identity.name) reaches too few replicas of \(key.label)"
            return giveUp(request, ErrorMessage(code: .noQuorum, detail: detail), &context)
        }
        if let stalled = partitions.first(where: { stalledUntilMs[$0] ?? 0 > context.nowMs || deferred.isDraining($0) })
        {
            return retry(request, behind: stalled, &context)
        }
        guard !partitions.isEmpty else { return enqueue(request, &context) }
        request.phase = .awaitingWatermarks
        (request.watermarks, request.watermarksLeft) = (partitions.map { _ in 0 }, partitions.count)
        for (index, partition) in partitions.enumerated() {
            primaries.askWatermark(
                of: partition, for: .transaction(.watermark(request.attemptID, batch: index)), &context)
        }
        if request.failures == 0, partitions.allSatisfy({ primaries.isPrompt($0, context) }) {
            enqueue(request, &context)
        }
    }

    /// Refuses a request before its deadline, so that its client has the time to try a node with other connections.
    private mutating func giveUp(_ request: Request, _ error: ErrorMessage, _ context: inout NodeContext) {
        guard request.body.idempotency != nil else { return finish(request, .error(error), &context) }
        request.phase = .refusing(error)
        request.readOutcome(&context)
    }

    private mutating func record(
        watermark result: OperationResult, of batch: Int, for request: Request, _ context: inout NodeContext
    ) {
        let isWaiting = if case .awaitingWatermarks = request.phase { true } else { false }
        guard case .offsetAnswer(let answer)? = result.response else {
            // An attempt that has begun fails before its commit.
            guard isWaiting else { return }
            return retry(
                request, after: result.error ?? ErrorMessage(code: .noQuorum, detail: "no primary answered"), &context)
        }
        request.watermarks[batch] = answer.highWatermark
        request.watermarksLeft -= 1
        if isWaiting, request.watermarksLeft == 0 { enqueue(request, &context) }
    }

    /// After a conflict a request also holds the keys that it only reads, so that other transactions cannot starve it.
    private mutating func enqueue(_ request: Request, _ context: inout NodeContext) {
        let holdsReads = request.lastFailure?.code == .contended && !TransactionMutation.retryHoldsNoReads.isOn
        let keys = request.keys
        request.keysToHold = keys.all.filter { keys[$0] == .written || holdsReads && keys[$0] == .read }
        guard !request.keysToHold.isEmpty || request.body.hasEffects else {
            return start(request, claim: nil, &context)
        }
        request.phase = .awaitingTurn
        if turns.enter(request.id, keys: request.keysToHold) { awaitSlot(request.id) }
    }

    private mutating func awaitSlot(_ id: UInt64) {
        requests[id]?.phase = .awaitingSlot
        slots.enqueue(id)
    }

    private mutating func endTurn(on keys: [Key]) {
        for next in turns.leave(keys) { awaitSlot(next) }
    }

    // MARK: Attempts

    private mutating func start(_ request: Request, claim: (SlotPool.Slot, Intent)?, _ context: inout NodeContext) {
        var group = TransactionGroup(request)
        // While space is short, each request is admitted by its own effects.
        if !request.runsAlone, request.watermarksLeft == 0, context.space.isAmple {
            turns.share(request.keysToHold, countMax: context.limits.transactions.groupMembersMax - 1) { [requests] in
                requests[$0].map { group.add($0) } ?? false
            }
        }
        context.counters[.transactionsShared] += UInt64(group.members.count - 1)
        let turn = TransactionTurn(
            TransactionAttempt(of: group, claim: claim), carrying: streaks.takeReleases(of: group.keysToHold, context),
            atMs: context.nowMs)
        for member in group.members {
            member.phase = .attempting
            member.turn = turn
        }
        endStreaks(of: group.keys.all.filter { group.keys[$0] != .written }, &context)
        conclude(turn.attempt.start(carrying: turn.carried.map(\.release), &context), of: turn, &context)
    }

    private mutating func conclude(
        _ end: TransactionAttempt.End?, of turn: TransactionTurn, _ context: inout NodeContext
    ) {
        if turn.attempt.isCommitting { confirmReleases(carriedBy: turn, &context) }
        guard let end = end ?? memoryRefusal(of: turn) else { return }
        let attempt = turn.attempt
        let group = attempt.group
        for member in group.members { member.turn = nil }
        if TransactionMutation.failedHoldCountsAsRelease.isOn { confirmReleases(carriedBy: turn, &context) }
        send(exchange(&turn.carried, with: []), &context)
        if !attempt.isCommitting { endStreaks(of: group.keysToHold, &context) }
        if case .committed(let decision, let version?, let responses) = end, let slot = attempt.claim?.slot {
            return complete(decision, in: slot, version: version, for: turn, responses, &context)
        }
        endTurn(on: group.keysToHold)
        switch end {
        case .committed, .unknown: break
        case .answered, .refused, .failed: attempt.release(&context)
        case .barred(let partition):
            attempt.release(&context)
            deferred.drain(partition, primaries, &context)
        }
        if group.first.watermarksLeft > 0, case .failed = end { primaries.recordDelay(of: group.partitions, context) }
        if case .failed(_, let key?) = end { group.isolateUsers(of: key) }
        for index in group.members.indices { finishOrRetry(member: index, of: group, after: end, &context) }
        guard let slot = attempt.claim?.slot else { return }
        // The next slot may have other replicas, whose disks have room.
        if attempt.isCommitting || group.first.lastFailure?.code == .readOnly {
            slots.putBackUnknown(slot.number)
        } else {
            slots.putBack(slot)
        }
    }

    private mutating func finishOrRetry(
        member index: Int, of group: TransactionGroup, after end: TransactionAttempt.End, _ context: inout NodeContext
    ) {
        let request = group.members[index]
        switch end {
        case _ where request.hasLeftGroup: close(request, .done, &context)
        case .committed(_, _, let responses), .answered(let responses): finish(request, responses[index], &context)
        case .unknown(let error): finish(request, .error(error), &context)
        case .refused(let error) where !group.isShared: finish(request, .error(error), &context)
        case .failed(let error, _): retry(request, after: error, &context)
        case .barred(let partition) where request.body.batches.contains { $0.partition == partition }:
            retry(request, behind: partition, &context)
        case .refused, .barred:
            request.runsAlone = true
            retry(
                request, after: ErrorMessage(code: .contended, detail: "other transactions use the same keys"), &context
            )
        }
    }

    private mutating func retry(_ request: Request, behind partition: PartitionID, _ context: inout NodeContext) {
        let detail = "partition \(partition) has not taken the records of earlier transactions: run 'stormo doctor'"
        retry(request, after: ErrorMessage(code: .noQuorum, detail: detail), &context)
    }

    private mutating func retry(_ request: Request, after error: ErrorMessage, _ context: inout NodeContext) {
        switch request.recordFailure(error, amongRequests: requests.count, &context) {
        case .refuse(let error): finish(request, .error(error), &context)
        case .giveUp: giveUp(request, error, &context)
        case .retryNow: begin(request, &context)
        case .pause: break
        }
    }

    /// Waiting ends before attempts do, and those before commits, so that work which begins has the time to end.
    private mutating func tick(_ request: Request, _ context: inout NodeContext) {
        let sixteenths = request.sixteenths(context)
        // A retry must learn of a commit even while no attempt can run, as when a partition is down.
        if sixteenths >= 2, !request.hasReadOutcome { request.readOutcome(&context) }
        func timeout(_ code: ErrorCode, _ detail: String) -> ErrorMessage {
            request.lastFailure ?? ErrorMessage(code: code, detail: detail)
        }
        switch request.phase {
        case .pausing(let untilMs) where sixteenths < 12: if context.nowMs >= untilMs { begin(request, &context) }
        case _ where sixteenths < 12: break
        case .pausing, .awaitingWatermarks:
            finish(request, .error(timeout(.noQuorum, "a quorum or a partition's primary did not answer")), &context)
        case .refusing(let error): finish(request, .error(error), &context)
        case .awaitingTurn:
            turns.withdraw(request.id, keys: request.keysToHold)
            finish(request, .error(timeout(.contended, "too many transactions wait for the same keys")), &context)
        case .awaitingSlot:
            slots.withdraw(request.id)
            endTurn(on: request.keysToHold)
            let error =
                slots.failure ?? timeout(.overloaded, "\(context.identity.name) has no free slot for a transaction")
            finish(request, .error(error), &context)
        case .attempting where request.turn?.attempt.isCommitting == false:
            guard sixteenths >= 14, !request.hasLeftGroup, let turn = request.turn else { break }
            refuse(request, in: turn, timeout(.contended, "the keys are held, or their replicas are slow"), &context)
        case _ where sixteenths < 15: break
        case .attempting:
            let detail = "the transaction may or may not take effect: no quorum confirmed its commit in time"
            // Any other code would make the client repeat the request.
            let code: ErrorCode = TransactionMutation.unknownCommitRetried.isOn ? .noQuorum : .outcomeUnknown
            request.reply(.error(ErrorMessage(code: code, detail: detail)), &context)
        case .publishing(var response), .replaying(var response, _):
            response.isPending = true
            finish(request, .transacted(response), &context)
        }
    }

    /// Ends a member alone. Under a backlog every group has a member near its deadline, so ending their attempt would let none commit.
    private mutating func refuse(
        _ request: Request, in turn: TransactionTurn, _ error: ErrorMessage, _ context: inout NodeContext
    ) {
        let group = turn.attempt.group
        guard group.members.contains(where: { $0 !== request && !$0.hasLeftGroup }) else {
            return conclude(group.isShared ? .failed(error) : .refused(error), of: turn, &context)
        }
        request.leaveGroup(with: .error(error), &context)
    }

    // MARK: Streaks

    /// A commit proves that all holds have succeeded. The earlier plans free their slots only now, in the commit's sync.
    private mutating func confirmReleases(carriedBy turn: TransactionTurn, _ context: inout NodeContext) {
        for kept in exchange(&turn.carried, with: []) {
            context.counters[.releasesCarried] += 1
            let end = completions[kept.completion]?.work.handle(
                kept.item, of: .releasing, .answers([.done]), primaries, &context)
            conclude(end, ofCompletion: kept.completion, &context)
        }
    }

    private mutating func endStreaks(of keys: [Key], _ context: inout NodeContext) {
        let releases = keys.compactMap { streaks.end($0) }
        send(releases, &context)
    }

    private func send(_ releases: [KeyStreaks.KeptRelease], _ context: inout NodeContext) {
        for kept in releases { completions[kept.completion]?.work.sendRelease(kept.item, &context) }
    }

    // MARK: Committed plans

    private mutating func recover(_ slot: Key, _ result: OperationResult, _ context: inout NodeContext) {
        guard case .read(let accepted?) = result, let decision = try? TransactionSlot(accepted.cell),
            decision.plan != nil
        else { return sweep.endRecovery(of: slot, context) }
        lastID += 1
        let work = PlanCompletion(
            id: lastID, slot: slot, version: accepted.cell.version, decision, keeping: [], context)
        start(Completion(work: work), id: lastID, &context)
    }

    private mutating func complete(
        _ decision: TransactionSlot, in slot: SlotPool.Slot, version: Ballot, for turn: TransactionTurn,
        _ responses: [Message], _ context: inout NodeContext
    ) {
        let group = turn.attempt.group
        let id = group.first.id
        let limits = context.limits.transactions
        var kept: [Int] = []
        if limits.slots - slots.unusedCount <= limits.streakSlotsMax, let plan = decision.plan {
            kept = streaks.extend(by: plan, completion: id, context)
        }
        var completion = Completion(
            work: PlanCompletion(id: id, slot: slot.key, version: version, decision, keeping: kept, context), own: slot)
        for (request, response) in zip(group.members, responses) {
            guard case .transacted(var outcome) = response, !request.body.batches.isEmpty, outcome.failures.isEmpty,
                !outcome.isReplayed
            else {
                finish(request, response, &context)
                continue
            }
            guard request.waitsForRecords else {
                outcome.isPending = true
                finish(request, .transacted(outcome), &context)
                continue
            }
            request.phase = .publishing(outcome)
            completion.waiting.append(request.id)
        }
        // Without records the next hold follows the release at once, or carries it.
        // With records it would meet this plan's intent and yield, so the turn lasts as long as the rounds are likely to.
        let turnMs = min(max(limits.turnAfterCommitMs, 2 * (context.nowMs - turn.startedMs)), limits.overdueMs)
        let untilMs = completion.work.partitions.isEmpty ? 0 : context.nowMs + turnMs
        completion.turn = (group.keysToHold, untilMs)
        start(completion, id: id, &context)
    }

    private mutating func start(_ completion: Completion, id: UInt64, _ context: inout NodeContext) {
        completions[id] = completion
        conclude(completions[id]?.work.start(primaries, &context), ofCompletion: id, &context)
    }

    private mutating func conclude(_ end: PlanCompletion.End?, ofCompletion id: UInt64, _ context: inout NodeContext) {
        guard let index = completions.index(forKey: id) else { return }
        if let turn = completions.values[index].turn,
            end != nil || context.nowMs >= turn.untilMs || !completions.values[index].work.holdsKeys
        {
            completions.values[index].turn = nil
            endTurn(on: turn.keys)
        }
        if !completions.values[index].waiting.isEmpty, completions.values[index].work.isPublished {
            for member in exchange(&completions.values[index].waiting, with: []) {
                guard let request = requests[member], case .publishing(let response) = request.phase else { continue }
                finish(request, .transacted(response), &context)
            }
        }
        guard let end else { return }
        let completion = completions.remove(at: index).value
        let work = completion.work
        if !stalledUntilMs.isEmpty { for partition in work.partitions { stalledUntilMs[partition] = nil } }
        for partition in work.unpublished {
            stalledUntilMs[partition] = context.nowMs + context.limits.operationTimeoutMs * 3 / 2
        }
        switch (completion.own, end) {
        case (var slot?, .finished(let version?)):
            slot.version = version
            slots.putBack(slot)
        case (let slot?, _): slots.putBackUnknown(slot.number)
        case (nil, _):
            if case .finished(.some) = end { context.counters[.transactionsRecovered] += 1 }
            sweep.endRecovery(of: work.slot, context)
        }
        guard let startedMs = completion.waiting.compactMap({ requests[$0]?.startedMs }).max(),
            let rest = work.remainder(untilMs: startedMs + context.limits.operationTimeoutMs)
        else { return }
        start(Completion(work: rest, waiting: completion.waiting), id: id, &context)
    }

    /// Records count as pending unless the reads prove that none is deferred.
    private mutating func continueReplay(
        of request: Request, after step: TransactionStep, _ result: OperationResult, _ context: inout NodeContext
    ) {
        guard case .replaying(var response, var left) = request.phase else { return }
        let value = if case .read(let found) = result { found?.cell.value(atMs: 0) } else { [UInt8]?.none }
        if case .note = step, let value, let batches = try? DeferredKeys.batches(inNote: value) {
            for key in batches {
                context.start(.read(.quorum), key: key, for: .transaction(.notedBatch(request: request.id)))
            }
            left += batches.count
        } else {
            response.isPending = value != nil || result.error != nil
        }
        request.phase = .replaying(response, readsLeft: left - 1)
        if left == 1 || response.isPending { close(request, .transacted(response), &context) }
    }

    // MARK: Memory and responses

    private mutating func account(_ request: Request) {
        let bytes =
            (1 + request.keys.all.count) * Self.overheadBytes + (request.turn?.attempt.bytes ?? 0) + request.bodyBytes
        memory.add(bytes - exchange(&request.heldBytes, with: bytes), for: request.channel)
    }

    /// Ends an attempt whose large values exceed the share of its first member's client.
    private mutating func memoryRefusal(of turn: TransactionTurn) -> TransactionAttempt.End? {
        guard turn.attempt.bytes > Self.overheadBytes, !turn.attempt.isCommitting else { return nil }
        let request = turn.attempt.group.first
        let before = request.heldBytes
        account(request)
        guard request.heldBytes > before, !memory.admits(request.channel) else { return nil }
        return .refused(
            ErrorMessage(code: .overloaded, detail: "this client's transactions hold too many large values"))
    }

    private mutating func finish(_ request: Request, _ response: Message, _ context: inout NodeContext) {
        var response = response
        if case .error(let error) = response, error.code != .outcomeUnknown { response = request.replay ?? response }
        guard case .transacted(let outcome) = response, outcome.isReplayed, !outcome.isPending,
            outcome.failures.isEmpty,
            !request.body.batches.isEmpty, let key = request.body.idempotency?.key,
            !TransactionMutation.replayIgnoresDeferred.isOn
        else { return close(request, response, &context) }
        // Late results of its attempt must not find the request any more.
        request.failures += 1
        request.phase = .replaying(outcome, readsLeft: 1)
        context.start(.read(.quorum), key: DeferredKeys.note(on: key), for: .transaction(.note(request: request.id)))
    }

    private mutating func close(_ request: Request, _ response: Message, _ context: inout NodeContext) {
        requests[request.id] = nil
        memory.add(-request.heldBytes, for: request.channel)
        request.reply(response, &context)
    }
}
