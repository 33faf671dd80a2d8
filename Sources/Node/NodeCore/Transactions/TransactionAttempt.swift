import Wire

/// One try of a group of requests: it holds or reads every key, plans, reads all keys again, and commits the plan.
///
/// If the second round confirms the first, all keys were as seen at one moment between the rounds. The transaction takes effect at that
/// moment, so an overwrite after it is simply later. A member with one held key needs no second round: the hold is its moment.
struct TransactionAttempt {
    /// How an attempt ends. Its keys are released in the first four cases.
    enum End {
        /// The members' responses need no commit.
        case answered([Message])
        /// Nothing was done, and another attempt may succeed. `key` is the one whose step has failed.
        case failed(ErrorMessage, key: Key? = nil)
        case refused(ErrorMessage)
        /// The partition has deferred batches, which must be published first.
        case barred(PartitionID)
        /// `version` is the slot's; nil if another node has finished the plan already.
        case committed(TransactionSlot, version: Ballot?, [Message])
        /// Other nodes may find the plan and finish it, so nothing may be released or repeated.
        case unknown(ErrorMessage)
    }

    /// The slot and the intent of an attempt that holds or publishes.
    let claim: (slot: SlotPool.Slot, intent: Intent)?
    /// Whether the slot's version may have changed.
    private(set) var isCommitting = false
    /// Bytes of the values found.
    private(set) var bytes = 0

    let group: TransactionGroup
    private let id: TransactionStep.Attempt
    /// The keys that may carry the intent.
    private var held: [Key]
    private var found: [Key: FoundCell] = [:]
    /// The keys that are read a second time.
    private let validated: [Key]
    private var confirmed = 0
    private var responses: [Message] = []
    private var decision: TransactionSlot?

    init(of group: TransactionGroup, claim: (slot: SlotPool.Slot, intent: Intent)?) {
        id = group.first.attemptID
        held = group.keysToHold
        validated = group.keysToValidate
        self.group = group
        self.claim = claim
    }

    private var keys: TransactionKeys { group.keys }

    /// A hold that carries a release runs on this node, so that the rounds of all such keys share their messages and syncs.
    mutating func start(carrying releases: [ReleaseKey], _ context: inout NodeContext) -> End? {
        for key in keys.all {
            if let intent = intent(on: key), let release = releases.first(where: { $0.key == key }) {
                context.start(.hold(intent, carrying: release), key: key, for: .transaction(.hold(id, key, intent)))
            } else if let intent = intent(on: key) {
                let hold = Message.hold(HoldKey(key: key, intent: intent))
                context.callFirstReplica(of: key, hold, for: .transaction(.hold(id, key, intent)))
            } else {
                context.start(.read(.quorum), key: key, for: .transaction(.read(id, key)))
            }
        }
        guard keys.all.isEmpty else { return nil }
        readBarriers(&context)
        return commitIfConfirmed(&context)
    }

    mutating func handle(
        _ step: TransactionStep, _ result: OperationResult, stampMs: UInt64, _ context: inout NodeContext
    )
        -> End?
    {
        switch (step, result, result.response) {
        case (.hold(_, let key, _), _, .held(let answer)?):
            return collect(FoundCell(answer.accepted, stampMs: answer.stampMs, context.steps), of: key, &context)
        case (.read(_, let key), .read(let accepted), _):
            return collect(FoundCell(accepted, stampMs: stampMs, context.steps), of: key, &context)
        case (.validation(_, let key), .read(let accepted), _):
            let second = FoundCell(accepted, stampMs: stampMs, context.steps)
            guard let first = found[key], second.confirms(first, intent: intent(on: key), isLock: keys[key] == .lock)
            else {
                return .failed(
                    ErrorMessage(code: .contended, detail: "other writers keep changing \(key.label)"), key: key)
            }
            confirmed += 1
            return commitIfConfirmed(&context)
        case (.barrier(_, let partition), .read(let accepted), _):
            guard accepted?.cell.value(atMs: 0) == nil || TransactionMutation.barrierIgnored.isOn else {
                return .barred(partition)
            }
            confirmed += 1
            return commitIfConfirmed(&context)
        case (.commit, .written(let answer), _):
            guard answer.applied, let decision else {
                return .failed(
                    ErrorMessage(code: .contended, detail: "another node aborted the transaction as overdue"))
            }
            return .committed(decision, version: answer.version, responses)
        case (.commit, .failed(.outcomeUnknown, let detail), _):
            if TransactionMutation.unknownCommitReleases.isOn { release(&context) }
            return .unknown(ErrorMessage(code: .outcomeUnknown, detail: detail))
        case (.hold(_, let key, _), .failed(.contended, _), _): held.removeAll { $0 == key }
        default: break
        }
        let error = result.error ?? ErrorMessage(code: .internalError, detail: "a node sent an unexpected response")
        return .failed(error, key: step.key)
    }

    /// Gives the keys back unchanged, with one try each. The next operation on a key removes an intent that stays.
    func release(_ context: inout NodeContext) {
        guard let intent = claim?.intent else { return }
        for key in held { context.callFirstReplica(of: key, .release(ReleaseKey(key, of: intent)), for: .nobody) }
    }

    private func intent(on key: Key) -> Intent? { keys[key] == .written || held.contains(key) ? claim?.intent : nil }

    private mutating func collect(_ cell: FoundCell, of key: Key, _ context: inout NodeContext) -> End? {
        if !group.isShared, let idempotency = group.first.body.idempotency, idempotency.key == key,
            let stored = cell.value
        {
            return .answered([StoredOutcome.replay(stored, digest: idempotency.digest, isPending: false)])
        }
        found[key] = cell
        bytes += cell.cell.contentBytes
        do throws(TransactionError) {
            try TransactionError.limit(bytes, to: WireLimits.transactionReadBytesMax, "bytes in the keys that it uses")
        } catch { return .refused(error.message) }
        let isLast = found.count == keys.all.count
        let due =
            TransactionMutation.validationStartsEarly.isOn ? validated.filter { $0 == key } : isLast ? validated : []
        for key in due { context.start(.read(.quorum), key: key, for: .transaction(.validation(id, key))) }
        guard isLast else { return nil }
        readBarriers(&context)
        return commitIfConfirmed(&context)
    }

    /// A transaction raises its barriers before it releases its keys, so they are read only after all keys.
    private func readBarriers(_ context: inout NodeContext) {
        for partition in group.partitions {
            let barrier = DeferredKeys.barrier(of: partition)
            context.start(.read(.quorum), key: barrier, for: .transaction(.barrier(id, partition)))
        }
    }

    private mutating func commitIfConfirmed(_ context: inout NodeContext) -> End? {
        guard found.count == keys.all.count, confirmed == validated.count + group.partitions.count else { return nil }
        // Waiting for a primary with the keys held would spread its failure. The next attempt waits before it holds them.
        guard group.first.watermarksLeft == 0 else {
            return .failed(ErrorMessage(code: .noQuorum, detail: "a partition's primary did not answer"))
        }
        return commit(&context)
    }

    /// Replays never get here, so a stored outcome is returned whatever the budget says.
    private func spaceRefusal(of cells: [Key: Cell], in slot: Key, _ context: inout NodeContext) -> End? {
        guard !context.space.isAmple else { return nil }
        guard !group.isShared else { return .refused(ErrorMessage(code: .overloaded, detail: "disk space is short")) }
        let request = group.first.body
        if let error = context.outcomeRefusal(of: request, writing: cells, among: held) { return .refused(error) }
        return request.storesNoData ? nil : context.readOnlyRefusal(of: slot).map { .failed($0) }
    }

    private mutating func commit(_ context: inout NodeContext) -> End? {
        do throws(TransactionError) {
            let attempt = claim?.intent.attempt ?? .zero
            let evaluation = try GroupEvaluation(
                group, found: found, attempt: attempt, outcomeTtlMs: context.limits.transactions.outcomeTtlMs)
            guard evaluation.hasEffects, let slot = claim?.slot else {
                return .answered(evaluation.responses)
            }
            if let refusal = spaceRefusal(of: evaluation.cells, in: slot.key, &context) { return refusal }
            var plan = TransactionPlan()
            plan.releases = held.map { ReleaseKey(key: $0, attempt: attempt, planned: evaluation.cells[$0]) }
            plan.publishes = evaluation.publishes
            decision = TransactionSlot(attempt: attempt, plan: plan)
            responses = evaluation.responses
            if TransactionMutation.outcomeStoredAfterwards.isOn {
                plan.releases.removeAll { SystemKeys($0.key) == .outcome }
            }
            let value = TransactionSlot(attempt: attempt, plan: plan).encoded
            try TransactionError.limit(value.count, to: WireLimits.valueBytesMax, "bytes of effects")
            for publish in plan.publishes where TransactionMutation.publishBeforeCommit.isOn {
                PrimaryCalls().send(
                    .init(partition: publish.partition, message: .publishTagged(publish), requester: .nobody), &context)
            }
            isCommitting = true
            if TransactionMutation.commitUnconditional.isOn {
                let change = RegisterChange.put(value: value, ttlMs: nil, condition: .none)
                context.start(.write(change, .quorum), key: slot.key, for: .transaction(.commit(id)))
            } else {
                context.setSlot(slot.key, to: value, if: slot.version, for: .transaction(.commit(id)))
            }
            return nil
        } catch { return .refused(error.message) }
    }
}
