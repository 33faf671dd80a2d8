import Wire

/// Carries out a committed plan: it publishes, releases the keys, and frees the slot. Every step may be repeated, by any node.
///
/// The keys stay held until all records are committed, so the next transaction on them publishes later. If that takes too long, the
/// remaining batches are deferred, and their partitions' barriers keep that order in place of the keys.
struct PlanCompletion {
    enum Stage { case publishing, deferring, raisingBarriers, releasing, freeing, republishing }

    enum End {
        /// `version` is the slot's, if this completion has freed it and nothing has changed it since.
        case finished(version: Ballot?)
        /// Only a new read of the slot can tell whether the plan still needs work.
        case timedOut
    }

    let slot: Key
    private let id: UInt64
    private let version: Ballot
    private let attempt: Ballot
    private var plan: TransactionPlan
    private var deadlineMs: UInt64
    /// When the batches that are still open are deferred.
    private let deferralMs: UInt64
    /// Until when the plan may be published or deferred without a new read of its slot. Later another node may have finished it, and
    /// the log may have deleted the batch by which the primary would recognise a repetition.
    private let trustedUntilMs: UInt64
    private var tickedMs: UInt64
    /// After a stall of this node, the primaries get until this time to respond.
    private var graceEndMs: UInt64 = 0
    private var deferred: [PublishTagged] = []
    private var stages: ArraySlice<Stage> = [.publishing, .releasing, .freeing]
    /// The items of the first stage that have not succeeded, and those among them that wait for their retry.
    private var open: [Int] = []
    private var failed: [Int] = []
    private var retryMs: UInt64 = 0
    private var freeVersion: Ballot?
    /// The releases that `KeyStreaks` keeps. Each waits for `sendRelease`, or for the result of a hold that carries it.
    private let kept: [Int]

    init(
        id: UInt64, slot: Key, version: Ballot, _ decision: TransactionSlot, keeping kept: [Int], _ context: NodeContext
    ) {
        self.kept = kept
        self.id = id
        self.slot = slot
        self.version = version
        deadlineMs = context.nowMs + context.limits.operationTimeoutMs
        deferralMs =
            TransactionMutation.batchesNeverDeferred.isOn ? .max : context.nowMs + context.limits.transactions.overdueMs
        trustedUntilMs = context.nowMs + context.limits.transactions.overdueMs + 3 * context.limits.operationTimeoutMs
        tickedMs = context.nowMs
        attempt = decision.attempt
        plan = decision.plan ?? TransactionPlan()
        if TransactionMutation.releaseBeforePublish.isOn { stages.swapAt(0, 1) }
        if TransactionMutation.slotFreedBeforeRelease.isOn { stages.swapAt(1, 2) }
    }

    var isPublished: Bool { !stages.contains(.publishing) && !stages.contains(.republishing) && deferred.isEmpty }

    var holdsKeys: Bool { stages.contains(.releasing) }

    /// Goes on publishing the deferred batches for a client that still waits. Nil if there are none.
    func remainder(untilMs: UInt64) -> PlanCompletion? {
        guard !deferred.isEmpty else { return nil }
        var rest = self
        (rest.plan.publishes, rest.deferred, rest.stages) = (deferred, [], [.republishing])
        (rest.deadlineMs, rest.freeVersion, rest.failed) = (untilMs, nil, [])
        return rest
    }

    var partitions: [PartitionID] { plan.publishes.map(\.partition) }

    var unpublished: [PartitionID] { stages.first == .publishing ? open.map { plan.publishes[$0].partition } : [] }

    /// Begins the first stage that has work.
    mutating func start(_ primaries: PrimaryCalls, _ context: inout NodeContext) -> End? {
        while let stage = stages.first {
            if isOutdated(context) { return .timedOut }
            open = Array(0..<itemCount(of: stage))
            for item in open where stage != .releasing || !kept.contains(item) { send(item, primaries, &context) }
            guard open.isEmpty else { return nil }
            stages.removeFirst()
        }
        return .finished(version: freeVersion)
    }

    mutating func handle(
        _ item: Int, of stage: Stage, _ result: OperationResult, _ primaries: PrimaryCalls, _ context: inout NodeContext
    )
        -> End?
    {
        guard stage == stages.first else { return nil }
        if let error = result.error, error.code != .unknownTopic {
            if failed.isEmpty { retryMs = context.nowMs + context.limits.transactions.retryPauseMs }
            failed.append(item)
            return nil
        }
        if stage == .freeing, case .written(let answer) = result { freeVersion = answer.version }
        open.removeAll { $0 == item }
        guard open.isEmpty else { return nil }
        stages.removeFirst()
        return start(primaries, &context)
    }

    func sendRelease(_ item: Int, _ context: inout NodeContext) {
        let release = plan.releases[item]
        context.callFirstReplica(
            of: release.key, .release(release), for: .transaction(.completion(id, .releasing, item: item)))
    }

    /// Time ends only retries, so a slow cluster still gets through all stages.
    mutating func tick(_ primaries: PrimaryCalls, _ context: inout NodeContext) -> End? {
        if isOutdated(context) { return .timedOut }
        let stallMs = context.limits.transactions.overdueMs / 2
        if context.nowMs > exchange(&tickedMs, with: context.nowMs) + stallMs { graceEndMs = context.nowMs + stallMs }
        if stages.first == .publishing, isDeferralDue(primaries, context) {
            (deferred, failed) = (open.map { plan.publishes[$0] }, [])
            stages = [.deferring, .raisingBarriers] + stages.dropFirst()
            deadlineMs = context.nowMs + context.limits.operationTimeoutMs
            return start(primaries, &context)
        }
        guard !failed.isEmpty, context.nowMs >= retryMs else { return nil }
        let awaitsDeferral = stages.first == .publishing && deferralMs != .max
        guard context.nowMs < deadlineMs || awaitsDeferral else {
            if stages.first == .releasing { dropPublishesFromSlot(&context) }
            return .timedOut
        }
        for item in exchange(&failed, with: []) { send(item, primaries, &context) }
        return nil
    }

    /// A key may stay out of reach for longer than a log keeps a batch, so the next completion of this plan must not publish again.
    private func dropPublishesFromSlot(_ context: inout NodeContext) {
        guard !plan.publishes.isEmpty, !TransactionMutation.unreleasedPlanRepublishes.isOn else { return }
        var rest = plan
        rest.publishes = []
        context.setSlot(slot, to: TransactionSlot(attempt: attempt, plan: rest).encoded, if: version, for: .nobody)
    }

    private func isOutdated(_ context: NodeContext) -> Bool {
        context.nowMs > trustedUntilMs && [.publishing, .deferring, .republishing].contains(stages.first)
            && !TransactionMutation.wokenNodeRepublishes.isOn
    }

    /// A partition that is only busy gets more time: deferring would add to its load, and its barrier would refuse other transactions.
    private func isDeferralDue(_ primaries: PrimaryCalls, _ context: NodeContext) -> Bool {
        guard context.nowMs >= deferralMs else { return false }
        return context.nowMs - deferralMs >= 2 * context.limits.operationTimeoutMs
            || context.nowMs >= graceEndMs && !unpublished.allSatisfy { primaries.isAdvancing($0, context) }
    }

    private var outcomeKeys: [Key] { plan.releases.map(\.key).filter { SystemKeys($0) == .outcome } }

    private func itemCount(of stage: Stage) -> Int {
        switch stage {
        case .publishing, .republishing: plan.publishes.count
        case .deferring: TransactionMutation.deferredBatchNotStored.isOn ? 0 : deferred.count + outcomeKeys.count
        case .raisingBarriers: deferred.count
        case .releasing: plan.releases.count
        case .freeing: 1
        }
    }

    private func send(_ item: Int, _ primaries: PrimaryCalls, _ context: inout NodeContext) {
        guard let stage = stages.first else { return }
        let requester = Requester.transaction(.completion(id, stage, item: item))
        func put(_ value: [UInt8], to key: Key, ttlMs: UInt64? = nil) {
            context.start(.write(.put(value: value, ttlMs: ttlMs, condition: .none), .quorum), key: key, for: requester)
        }
        switch stage {
        case .deferring where item < deferred.count:
            var part = TransactionPlan()
            part.publishes = [deferred[item]]
            let key = DeferredKeys.batch(of: attempt, in: deferred[item].partition)
            put(TransactionSlot(attempt: attempt, plan: part).encoded, to: key)
        case .deferring:
            let note = DeferredKeys.noteValue(partitions.map { DeferredKeys.batch(of: attempt, in: $0) })
            let key = DeferredKeys.note(on: outcomeKeys[item - deferred.count])
            put(note, to: key, ttlMs: context.limits.transactions.outcomeTtlMs)
        case .raisingBarriers: put(DeferredKeys.barrierValue, to: DeferredKeys.barrier(of: deferred[item].partition))
        case .publishing, .republishing:
            let publish = plan.publishes[item]
            primaries.send(
                .init(partition: publish.partition, message: .publishTagged(publish), requester: requester), &context)
        case .releasing: sendRelease(item, &context)
        case .freeing:
            context.setSlot(slot, to: TransactionSlot(attempt: attempt, plan: nil).encoded, if: version, for: requester)
        }
    }
}
