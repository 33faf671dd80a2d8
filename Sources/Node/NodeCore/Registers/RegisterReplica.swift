import Wire

/// This node as a replica: it answers for its own copies, and no answer leaves before what it was computed from is
/// durable.
struct RegisterReplica {
    let limits: CoreLimits.Replica
    /// Who hears of changed keys.
    var subscriptions = Subscriptions()
    /// What a change of the ring gives this node.
    var transfer = RangeTransfer()
    /// Token ranges for which it does not answer, since it may still have cells of an earlier time there.
    var unservedRanges: [TokenRange] = []
    /// A ballot that counts as promised for every key.
    var promiseFloor: PromiseFloor
    /// Damaged registers, which it does not answer for until they are recovered.
    var damaged = DamagedRegisters()
    /// Set while this node recovers from the loss of all its registers.
    var stateLoss: StateLoss?
    /// The ranges that it was a replica of then, with their other replicas.
    var rebuild = RangeTransfer()
    var voter: Voter
    private var coordination: CoordinationAllowance
    var transactions: TransactionAllowance

    /// The replica over what the store has found on disk.
    init(_ context: inout NodeContext) {
        limits = context.limits.replica
        coordination = CoordinationAllowance(growthBytesMax: limits.fullDiskGrowthBytesMax)
        transactions = TransactionAllowance(growthBytesMax: limits.fullDiskGrowthBytesMax)
        promiseFloor = PromiseFloor(recovered: context.store.fact(.promiseFloor))
        voter = Voter(context)
        loadVotes(&context)
        detectStateLoss(&context)
        if context.ring != nil { beginTransfer(&context) }
    }

    /// Answers another node's register message.
    mutating func answer(
        _ message: Message, _ header: FrameHeader, of peer: NodeID, to channel: ChannelID, _ context: inout NodeContext
    ) {
        let step = { ParkedStep.request(channel, peer: peer, header, message) }
        guard let (reply, sequence) = reply(to: message, of: peer, orPark: step, &context) else { return }
        context.answerAsReplica(reply, needing: sequence, to: channel, header.requestID)
    }

    /// Answers this node's own coordinator.
    mutating func answerOwn(_ message: Message, _ header: FrameHeader, _ context: inout NodeContext) {
        let step = { ParkedStep.ownRequest(header, message) }
        guard let (reply, sequence) = reply(to: message, of: context.identity.id, orPark: step, &context) else {
            return
        }
        context.answerOwnCoordinator(reply, needing: sequence, header.requestID)
    }

    /// Returns the reply with the entry that it must wait for, or nil after parking the step.
    private mutating func reply(
        to message: Message, of peer: NodeID, orPark step: () -> ParkedStep, _ context: inout NodeContext
    ) -> (Message, JournalSequence?)? {
        if !voter.table.isEmpty || !context.voteTurns.isEmpty, holdIfLocked(message, step, &context) { return nil }
        if case .accept(let accept) = message, !accept.key.isLocal || RingRegister.isOne(accept.key),
            !isRecovering(accept.key, context), acceptsUnread(accept, context)
        {
            let state = promiseFloor.applied(to: .empty)
            return persist(Acceptor.accept(state, accept), accept.key, from: state, &context)
        }
        return isLoaded(message, orPark: step(), &context) ? replicaAnswer(message, of: peer, &context) : nil
    }

    /// Whether `replicaAnswer` finds all that it reads for a message in memory. Parks the step if not.
    private mutating func isLoaded(
        _ message: Message, orPark step: @autoclosure () -> ParkedStep, _ context: inout NodeContext
    ) -> Bool {
        let key = message.registerKey
        // A refusal reads nothing, and the coordinator should turn to another replica at once.
        if isRecovering(key, context) { return true }
        if let key { return context.isLoaded(.register(key), orPark: step()) }
        if let scan = message.scan(context.limits) { return context.isLoaded(.registers(scan.query), orPark: step()) }
        switch message {
        case .rangeRequest(let request): return context.isLoaded(.registers(RegisterQuery(request)), orPark: step())
        case .collect(let request): return context.areLoaded(request.items.map { .register($0.key) }, orPark: step())
        default: return true
        }
    }

    private mutating func replicaAnswer(_ message: Message, of peer: NodeID, _ context: inout NodeContext) -> (
        Message, JournalSequence?
    ) {
        do throws(StoreError) {
            if let key = message.registerKey, key.isLocal, !RingRegister.isOne(key) {
                return (
                    .error(ErrorMessage(code: .invalid, detail: "a key that is local to \(context.identity.name)")), nil
                )
            }
            switch message {
            case .subscribe(let request): return (subscribe(request, for: peer, &context), nil)
            case .collect(let request):
                if let refusal = refusalIfRecovering(nil, &context) { return (refusal, nil) }
                return try collect(request, &context)
            case .prepare(let prepare):
                if let refusal = refusalIfRecovering(prepare.key, &context) { return (refusal, nil) }
                return try promise(prepare, &context)
            case .accept(let accept):
                if let refusal = refusalIfRecovering(accept.key, &context) { return (refusal, nil) }
                let state = try acceptorState(accept.key, context)
                return persist(Acceptor.accept(state, accept), accept.key, from: state, &context)
            case .replicaRead(let read):
                if let refusal = refusalIfRecovering(read.key, &context) { return (refusal, nil) }
                let state = try acceptorState(read.key, context)
                return (
                    .replicaState(ReplicaState(accepted: state.accepted, promised: state.promised)),
                    context.gate.needed(for: read.key)
                )
            case .rangeRequest(let request):
                if let refusal = refusalIfRecovering(nil, &context) { return (refusal, nil) }
                return try page(for: request, &context)
            default:
                guard let scan = message.scan(context.limits) else {
                    return (.error(ErrorMessage(code: .invalid, detail: "a \(message.type) is not for a replica")), nil)
                }
                if let refusal = refusalIfRecovering(nil, &context) { return (refusal, nil) }
                return try page(for: scan.query, keysOnly: scan.keysOnly, &context)
            }
        } catch {
            context.counters[.storeErrors] += 1
            if Mutation.failedReadIsEmpty.isOn, case .io = error, case .replicaRead = message {
                return (.replicaState(ReplicaState(accepted: nil, promised: .zero)), nil)
            }
            if noticeDamage(message.registerKey, error, &context) { return (recovering(&context), nil) }
            context.note(.error, "\(context.identity.name) cannot answer for a key: \(error)")
            return (.error(ErrorMessage(code: .internalError, detail: "\(context.identity.name): \(error)")), nil)
        }
    }

    private mutating func promise(_ prepare: Prepare, _ context: inout NodeContext) throws(StoreError) -> (
        Message, JournalSequence?
    ) {
        let stored = try storedState(prepare.key, context)
        let state = stored.promising(context.promises.promised(for: prepare.key))
        let decision = Acceptor.prepare(state, ballot: prepare.ballot)
        if decision.state != nil, let needed = context.promiseFromMemory(prepare.ballot, for: prepare.key, over: stored)
        {
            return (decision.reply, needed)
        }
        return persist(decision, prepare.key, from: state, &context)
    }

    private func page(for query: RegisterQuery, keysOnly: Bool, _ context: inout NodeContext)
        throws(StoreError) -> (Message, JournalSequence?)
    {
        let page = try context.store.registers(query)
        // The own coordinator takes the latest stamp for the time of this page.
        _ = context.stamp()
        let items = page.items.compactMap { item -> ReplicaPage.Item? in
            guard var accepted = item.state.accepted else { return nil }
            accepted.cell = listedCell(accepted, promised: item.state.promised, context)
            if keysOnly, accepted.cell.content != .tombstone { accepted.cell.content = .value([]) }
            return ReplicaPage.Item(key: item.key, accepted: accepted)
        }
        // A repair may just have written one of the omitted registers.
        let needed = query.omission == nil ? context.gate.needed(for: page) : context.gate.neededForAllKeys
        let listed = ReplicaPage(items: items, hasMore: page.hasMore)
        return (
            .replicaPage(
                voter.table.isEmpty ? listed : markingLocks(in: listed, of: query, endingWith: page.items.last?.key)),
            needed
        )
    }

    /// A page cannot list the unstored promises of absent keys. A new owner covers them by the time of the response instead, which
    /// therefore has to be later than all of them.
    private mutating func page(for request: RangeRequest, _ context: inout NodeContext)
        throws(StoreError) -> (Message, JournalSequence?)
    {
        if context.ring?.next != nil, context.stamp() < context.promises.floor.time {
            return (recovering(&context), nil)
        }
        let page = try context.store.registers(RegisterQuery(request))
        let items = page.items.map { RangePage.Item(key: $0.key, state: promiseFloor.applied(to: $0.state)) }
        return (.rangePage(RangePage(items: items, hasMore: page.hasMore)), context.gate.needed(for: page))
    }

    /// A cell as a page shows it. An expired value is a tombstone if this replica has taken part in no change that found it alive,
    /// and never will: it has promised nothing since the value, and every later promise carries a time after the expiry, even after
    /// a restart on a clock that is behind. Only a majority of such tombstones settles the expiry.
    private func listedCell(_ accepted: AcceptedCell, promised: Ballot, _ context: NodeContext) -> Cell {
        guard accepted.cell.intent == nil else { return accepted.cell }
        let isUnpromised = max(promised, promiseFloor.ballot) <= accepted.ballot
        guard isUnpromised || Mutation.expiryListedDespitePromise.isOn else { return accepted.cell }
        return accepted.cell.judged(
            atMs: context.wallMs - min(context.wallMs, 2 * context.limits.clockDriftMaxMs), context.steps)
    }

    /// Why this node does not answer for a key (nil: for a range): its own copy is lost, damaged, or being cleared.
    private mutating func refusalIfRecovering(_ key: Key?, _ context: inout NodeContext) -> Message? {
        isRecovering(key, context) ? recovering(&context) : nil
    }

    @inline(__always)
    func isRecovering(_ key: Key?, _ context: NodeContext) -> Bool {
        if stateLoss != nil || context.isAwaitingMarks { return true }
        guard let key else { return !unservedRanges.isEmpty }
        return damaged.holds(key) || !key.isLocal && unservedRanges.contains { $0.contains(key.token) }
    }

    mutating func recovering(_ context: inout NodeContext) -> Message {
        context.counters[.recoveringRefused] += 1
        return .error(
            ErrorMessage(code: .recovering, detail: "\(context.identity.name) is still recovering this key range")
        )
    }

    private mutating func persist(
        _ decision: Acceptor.Decision, _ key: Key, from previous: RegisterState, _ context: inout NodeContext
    ) -> (Message, JournalSequence?) {
        guard let state = decision.state else {
            if Mutation.duplicateBeforeDurable.isOn, case .accepted = decision.reply { return (decision.reply, nil) }
            return (decision.reply, context.gate.needed(for: key))
        }
        // The allowance is asked first, so that it also counts what a released lock frees.
        if let reason = context.store.readOnlyReason,
            !coordination.spend(on: key, from: previous, to: state, in: context.store),
            !transactions.spend(on: key, from: previous, to: state, context),
            !context.store.acceptsWhenFull(key, from: previous, to: state)
        {
            return (
                .error(ErrorMessage(code: .readOnly, detail: "\(context.identity.name) takes no writes: \(reason)")),
                nil
            )
        }
        if let reason = context.overloadReason {
            context.counters[.overloaded] += 1
            return (.error(ErrorMessage(code: .overloaded, detail: reason)), nil)
        }
        // A node that loses its promises knows by the ceiling how high they may have been.
        context.raiseCeiling(for: state.promised.time)
        context.ceiling.usedMs = context.nowMs
        let sequence = context.store.apply(.register(key, state))
        context.gate.wrote(key, sequence)
        context.gatherIfDecision(key, state, at: sequence)
        let isAccepted = if case .accepted = decision.reply { true } else { false }
        report(state, of: key, from: previous, isAccepted: isAccepted, &context)
        return (decision.reply, sequence)
    }

    /// Tells the promises, timers, signals, the census and watches of a state that is in the journal.
    @inline(__always)
    mutating func report(
        _ state: RegisterState, of key: Key, from previous: RegisterState, isAccepted: Bool,
        _ context: inout NodeContext
    ) {
        context.promises.remove(key)
        context.reportStored(key, state)
        context.space.recordStored(key, from: previous, to: state)
        if !subscriptions.isEmpty, !key.isLocal, isAccepted {
            subscriptions.changed(key, keysMax: context.limits.watchStatesMax)
        }
    }
}

extension RegisterQuery {
    fileprivate init(_ scan: ScanRequest, _ limits: CoreLimits) {
        self.init(
            .keys(prefix: scan.prefix, after: scan.after, isDescending: scan.isDescending), limit: Int(scan.limit),
            bytesMax: limits.memory.pageBytes)
    }

    fileprivate init(_ scan: LiveScan, _ limits: CoreLimits) {
        self.init(
            .keys(prefix: scan.prefix, after: scan.after, isDescending: scan.isDescending), limit: Int(scan.limit),
            bytesMax: limits.memory.pageBytes)
        omission = Omission(deadBeforeMs: scan.deadBeforeMs, countMax: limits.replica.omittedRegistersMax)
    }

    fileprivate init(_ request: RangeRequest) {
        self.init(.tokens(request.range, after: request.after), limit: Int(request.limit))
    }
}

extension Message {
    /// The page that either kind of scan asks for; nil for any other message.
    fileprivate func scan(_ limits: CoreLimits) -> (query: RegisterQuery, keysOnly: Bool)? {
        switch self {
        case .replicaScan(let scan): (RegisterQuery(scan, limits), scan.keysOnly)
        case .liveScan(let scan): (RegisterQuery(scan, limits), scan.keysOnly)
        default: nil
        }
    }

    /// The register that a replica is asked about.
    var registerKey: Key? {
        switch self {
        case .prepare(let prepare): prepare.key
        case .accept(let accept): accept.key
        case .replicaRead(let read): read.key
        default: nil
        }
    }
}

extension RegisterReplica {
    /// Whether it answers for all that it owns, but for single registers that are being recovered.
    var isReady: Bool { stateLoss == nil && unservedRanges.isEmpty }

    /// Whether it has nothing to clear or to recover.
    var isIdle: Bool { isReady && transfer.toClear.isEmpty && damaged.isEmpty && voter.isIdle }

    /// Another ring is in force: this node may own other keys.
    mutating func ringChanged(_ context: inout NodeContext) {
        beginTransfer(&context)
    }

    /// Time has passed.
    mutating func tick(_ context: inout NodeContext) {
        if context.store.readOnlyReason == nil {
            coordination.reset()
            transactions.reset()
        }
        tickTransfer(&context)
        tickSubscriptions(&context)
        tickDamaged(&context)
        tickVotes(&context)
        tickStateLoss(&context)
    }

    /// How whole this node's copies are.
    func gauges(_ context: NodeContext) -> [NodeStatistics.Item] {
        let isJoint = context.ring?.next != nil
        return [
            Statistic.transferRangesTotal.item(isJoint ? UInt64(transfer.segments.count) : 0),
            Statistic.transferRangesDone.item(isJoint ? UInt64(transfer.done) : 0),
            Statistic.transferLeftMs.item(isJoint ? transfer.leftMs(nowMs: context.nowMs) : 0),
            Statistic.watchSubscriptions.item(subscriptions.count),
            Statistic.registersDamaged.item(damaged.count),
            Statistic.recovering.item(stateLoss == nil ? 0 : 1),
            Statistic.recoveryRangesTotal.item(rebuild.segments.count),
            Statistic.recoveryRangesDone.item(stateLoss == nil ? 0 : UInt64(rebuild.done)),
            Statistic.rangesRecovering.item(unservedRanges.count),
        ]
    }
}
