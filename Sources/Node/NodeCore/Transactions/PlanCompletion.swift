import Wire

/// Carries out a committed plan: it publishes, releases the keys, and frees the slot. Every step may be repeated, by any node.
///
/// The keys stay held until all records are committed, so the next transaction on them publishes later.
struct PlanCompletion {
    private enum Stage { case publishing, releasing, freeing }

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
    private let plan: TransactionPlan
    private let deadlineMs: UInt64
    private var stages: ArraySlice<Stage> = [.publishing, .releasing, .freeing]
    /// The items of the first stage that have not succeeded, and those among them that wait for their retry.
    private var open: [Int] = []
    private var failed: [Int] = []
    private var retryMs: UInt64 = 0
    private var freeVersion: Ballot?

    init(id: UInt64, slot: Key, version: Ballot, _ decision: TransactionSlot, deadlineMs: UInt64) {
        self.id = id
        self.slot = slot
        self.version = version
        self.deadlineMs = deadlineMs
        attempt = decision.attempt
        plan = decision.plan ?? TransactionPlan()
        if TransactionMutation.releaseBeforePublish.isOn { stages.swapAt(0, 1) }
        if TransactionMutation.slotFreedBeforeRelease.isOn { stages.swapAt(1, 2) }
    }

    var isPublished: Bool { !stages.contains(.publishing) }

    var partitions: [PartitionID] { plan.publishes.map(\.partition) }

    var unpublished: [PartitionID] { stages.first == .publishing ? open.map { plan.publishes[$0].partition } : [] }

    /// Begins the first stage that has work.
    mutating func start(_ primaries: PrimaryCalls, _ context: inout NodeContext) -> End? {
        while let stage = stages.first {
            open = Array(
                stage == .publishing ? plan.publishes.indices : stage == .releasing ? plan.releases.indices : 0..<1)
            for item in open { send(item, primaries, &context) }
            guard open.isEmpty else { return nil }
            stages.removeFirst()
        }
        return .finished(version: freeVersion)
    }

    mutating func handle(
        _ item: Int, _ result: OperationResult, _ primaries: PrimaryCalls, _ context: inout NodeContext
    )
        -> End?
    {
        if let error = result.error, error.code != .unknownTopic {
            if failed.isEmpty { retryMs = context.nowMs + context.limits.transactions.retryPauseMs }
            failed.append(item)
            return nil
        }
        if case .written(let answer) = result { freeVersion = answer.version }
        open.removeAll { $0 == item }
        guard open.isEmpty else { return nil }
        stages.removeFirst()
        return start(primaries, &context)
    }

    /// Time ends only retries, so a slow cluster still gets through all stages.
    mutating func tick(_ primaries: PrimaryCalls, _ context: inout NodeContext) -> End? {
        guard !failed.isEmpty, context.nowMs >= retryMs else { return nil }
        guard context.nowMs < deadlineMs else { return .timedOut }
        for item in exchange(&failed, with: []) { send(item, primaries, &context) }
        return nil
    }

    private func send(_ item: Int, _ primaries: PrimaryCalls, _ context: inout NodeContext) {
        let requester = Requester.transaction(.completion(id, item: item))
        switch stages.first {
        case .publishing:
            let publish = plan.publishes[item]
            primaries.send(
                .init(partition: publish.partition, message: .publishTagged(publish), requester: requester), &context)
        case .releasing:
            context.callFirstReplica(of: plan.releases[item].key, .release(plan.releases[item]), for: requester)
        case .freeing, nil:
            context.setSlot(slot, to: TransactionSlot(attempt: attempt, plan: nil).encoded, if: version, for: requester)
        }
    }
}
