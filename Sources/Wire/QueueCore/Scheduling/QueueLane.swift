import Wire

/// The writes of a client to one partition. A round folds everything that waits into one compare-and-set. Times are local.
struct QueueLane {
    /// A command that waits for a round.
    private struct Pending {
        let command: QueueCommand
        let settlement: UInt64?
        /// The index in the caller's request of each delivery; none if the caller does not care which are stale.
        let places: [Int]
        let deadlineMs: UInt64
        /// The failure of an earlier round that may have applied the command.
        var doubt: QueueFault?
    }

    /// The round under way, with the waiter of each claim.
    private struct Flight {
        let round: QueueRound
        var commands: [Pending]
        let takers: [(waiter: UInt64, handouts: [QueueHandout])]
        /// The shelves that the round may make unnecessary.
        let shelves: [UInt64]
        let startedMs: UInt64
    }

    /// A chore under way, and the settlement that waits for it.
    private struct Errand {
        let chore: QueueChore
        var settlement: UInt64?
        var places: [Int] = []
        /// The nack that was put off for its copies.
        var nack: Pending?
    }

    /// The search for chores of `QueueUpkeep`, of which one runs at a time.
    private enum Upkeep: Equatable {
        /// No plan or setting has come since the last search.
        case done
        case due
        case running(chore: UInt64)
        /// A chore has failed.
        case paused(untilMs: UInt64)

        var isRunning: Bool { if case .running = self { true } else { false } }

        mutating func request() { if self == .done { self = .due } }
    }

    let index: UInt32
    private(set) var cache: QueueCache
    private var commands: [Pending] = []
    private var flight: Flight?
    private var turns = TransactionTurns()
    private var writesInARow = 0
    /// No round starts before this time.
    private var resumeMs: UInt64 = 0
    private var backoff = Backoff(pauseMs: QueueTuning.retryPauseMs)

    private var chores: [UInt64: Errand] = [:]
    private var lastChore: UInt64 = 0
    /// Chores up to this one began before a cut of the log, so their results are void.
    private var lastOutdatedChore: UInt64 = 0
    private var upkeep = Upkeep.done
    /// Confirmed rounds that counted messages as lost.
    private(set) var losingRounds = 0

    init(index: UInt32, _ definition: QueueDefinition) {
        self.index = index
        cache = QueueCache(initial: definition.initialState(of: index), cuts: definition.cuts[index] ?? LogCuts())
    }

    // MARK: Inputs

    mutating func configure(cacheBytesMax: Int, cuts: LogCuts) {
        cache.observe(cuts)
        cache.bytesMax = cacheBytesMax
        upkeep.request()
        cache.invalidate()
    }

    mutating func requestTurn() { turns.request() }

    mutating func observe(_ signal: QueueSignal) { cache.observe(signal) }

    mutating func enqueue(
        _ command: QueueCommand, for id: UInt64?, places: [Int] = [], doubt: QueueFault? = nil,
        _ context: inout QueueContext
    ) {
        context.beginPart(of: id)
        let deadlineMs = context.nowMs + context.tuning.patienceMs
        commands.append(Pending(command: command, settlement: id, places: places, deadlineMs: deadlineMs, doubt: doubt))
    }

    /// Gives back messages that no caller will see.
    mutating func release(_ handouts: [QueueHandout], _ context: inout QueueContext) {
        enqueue(.settle(.release, handouts.map(\.delivery)), for: nil, &context)
    }

    /// Redriven messages arrive on a shelf, because the window may have no room for them.
    mutating func redrive(
        _ messages: [QueueRedrive], closing closure: LetterClosure, for id: UInt64, _ context: inout QueueContext
    ) {
        let state = cache.register.state
        guard state.shelves.count < QueuePolicy.shelvesMax else {
            return context.outputs.append(.settled(id, .failure(.full)))
        }
        let shelf = QueueShelf(messages.map { $0.entry(context.definition.policy) })
        let shelving = QueueShelving(
            id: context.random.next() | 1, shelf: shelf, previousID: state.lastShelfID, closure: closure)
        start(Errand(chore: .shelve(shelving), settlement: id, places: [0]), &context)
    }

    mutating func handle(_ response: QueueResponse, _ context: inout QueueContext) {
        switch response {
        case .round(let outcome): endRound(outcome, &context)
        case .state(let cell):
            if let next = cache.insert(state: cell, &context) { send(next, &context) }
        case .fetched(let fetched): cache.insert(fetched, &context)
        case .loaded(let attachments): cache.insert(attachments: attachments, &context)
        case .chore(let number, let result): endChore(number, result, &context)
        case .transacted(let turn): turns.end(turn, at: context.time)
        }
    }

    /// Fails the waiting commands whose deadline is at most `dueByMs`.
    mutating func failCommands(dueByMs: UInt64, with fault: QueueFault, _ context: inout QueueContext) {
        let count = commands.prefix { $0.deadlineMs <= dueByMs }.count
        for pending in commands[..<count] { context.endPart(of: pending.settlement, fault: pending.doubt ?? fault) }
        commands.removeFirst(count)
    }

    // MARK: Advancing

    /// Starts the next round, transaction or chore if the partition is free. Returns whether a waiter gets messages.
    mutating func startWrites(mayDeal: Bool, _ context: inout QueueContext) -> Bool {
        if !commands.isEmpty { failCommands(dueByMs: context.nowMs, with: cache.fault ?? .late, &context) }
        guard flight == nil else { return false }
        if cache.forgetCutLog() { dropOutdatedWork(&context) }
        if turns.isDue { startTransactions(&context) }
        if cache.hasAllShelves {
            startUpkeep(&context)
            startRound(mayDeal: mayDeal, &context)
            if flight == nil { startUpkeep(&context) }
        }
        if flight == nil { startTransactions(&context) }
        writesInARow = flight == nil ? 0 : writesInARow + 1
        // A full window has room again after its upkeep.
        if !upkeep.isRunning || cache.register.state.window.count < context.definition.policy.windowMax {
            cache.endSweep()
        }
        return flight?.takers.isEmpty == false
    }

    private mutating func dropOutdatedWork(_ context: inout QueueContext) {
        lastOutdatedChore = lastChore
        for pending in commands where pending.command.dependsOnLog {
            context.endPart(of: pending.settlement, fault: pending.doubt ?? .late)
        }
        commands.removeAll { $0.command.dependsOnLog }
    }

    /// Starts the next read, and returns when the partition needs a tick.
    mutating func startReads(for demand: QueueContext.Demand, _ context: inout QueueContext) -> UInt64 {
        if let read = cache.nextRead(for: demand, isWriting: flight != nil, context) { send(read, &context) }
        let isAwaited = demand.isHungry || !commands.isEmpty
        let upkeepMs = if case .paused(let untilMs) = upkeep, untilMs > context.nowMs { untilMs } else { UInt64.max }
        return min(
            upkeepMs, turns.wakeMs(after: context.nowMs), resumeMs > context.nowMs ? resumeMs : .max,
            commands.first?.deadlineMs ?? .max, isAwaited ? cache.wakeMs(context.time) : .max)
    }

    private func send(_ request: QueueRequest, _ context: inout QueueContext) {
        context.outputs.append(.request(partition: index, request))
    }

    private mutating func startTransactions(_ context: inout QueueContext) {
        if let turn = turns.begin(nowMs: context.nowMs) { send(.transact(turn), &context) }
    }

    // MARK: Rounds

    private mutating func startRound(mayDeal: Bool, _ context: inout QueueContext) {
        let nowMs = context.nowMs
        let mustWrite = !commands.isEmpty || cache.register.isInDoubt
        guard nowMs >= resumeMs, !turns.blocksRounds(nowMs: nowMs),
            mustWrite || cache.mayHaveMessages(at: context.time)
        else { return }
        let claims = mayDeal && cache.isLoaded ? context.claims(in: index) : []
        guard mustWrite || !claims.isEmpty else { return }
        let round = cache.plan(commands.map(\.command), claims.map(\.claim), context)
        upkeep.request()
        let takers = zip(claims, round.deal.handouts).map { (waiter: $0.waiter, handouts: $1) }.filter { !$1.isEmpty }
        for (waiter, handouts) in takers { context.updateWaiter(waiter) { $0.beginRound(handouts, nowMs: nowMs) } }
        for (waiter, _) in claims.prefix(round.deal.current) { context.updateWaiter(waiter) { $0.stopGathering() } }
        guard let request = round.request else { return }
        var shelves = cache.register.state.shelves.map(\.id)
        for case .shelve(let shelving) in commands.lazy.map(\.command) { shelves.append(shelving.id) }
        flight = Flight(
            round: round, commands: exchange(&commands, with: []), takers: takers, shelves: shelves,
            startedMs: nowMs)
        send(.round(request), &context)
    }

    private mutating func endRound(_ outcome: Result<QueueRegister.Outcome, QueueFault>, _ context: inout QueueContext)
    {
        guard var flight = exchange(&flight, with: nil) else { return }
        if case .redrive = flight.round.request, case .failure(let fault) = outcome, case .failed = fault {
            // The round's other commands need no transaction, so they do not fail with it.
            for pending in flight.commands where pending.command.closure != nil {
                context.endPart(of: pending.settlement, fault: pending.doubt ?? fault)
            }
            flight.commands.removeAll { $0.command.closure != nil }
            _ = try? cache.conclude(flight.round, outcome)
            return retry(flight, after: nil, &context)
        }
        do throws(QueueFault) {
            guard try cache.conclude(flight.round, outcome) else { return retry(flight, after: nil, &context) }
            confirm(flight, &context)
        } catch {
            retry(flight, after: error, &context)
            cache.fail(error, &context)
            resumeMs = context.nowMs + backoff.pause(jitter: context.random.next())
        }
    }

    private mutating func confirm(_ flight: Flight, _ context: inout QueueContext) {
        let round = flight.round
        if round.addsLoss { losingRounds += 1 }
        for (pending, result) in zip(flight.commands, round.results) { finish(pending, result, &context) }
        for (waiter, handouts) in flight.takers {
            let batch = QueueBatch(partition: index, handouts: handouts)
            if !context.updateWaiter(waiter, { $0.confirmRound(batch) }) { release(handouts, &context) }
        }
        if !round.deal.letters.isEmpty { start(Errand(chore: .publish(round.deal.letters)), &context) }
        let unused = flight.shelves.filter { round.state.shelf($0) == nil }
        if !unused.isEmpty { send(.delete(unused.map(QueueAttachment.shelf)), &context) }
        backoff.reset()
        turns.endRound()
        // Another client learns the version from its refusal, and needs one more round trip to use it.
        if writesInARow > QueueTuning.writesInARowMax {
            resumeMs = context.nowMs + 1 + 2 * (context.nowMs - flight.startedMs)
        }
    }

    /// Starts the chores that follow from a confirmed command, and reports its result.
    private mutating func finish(_ pending: Pending, _ result: QueueCommandResult, _ context: inout QueueContext) {
        let id = pending.settlement
        guard result.copies.isEmpty else {
            start(Errand(chore: .copy(result.copies), settlement: id, places: pending.places, nack: pending), &context)
            return context.endPart(of: id)
        }
        if !result.letters.isEmpty { start(Errand(chore: .publish(result.letters), settlement: id), &context) }
        if !result.reasons.isEmpty, case .nack(_, let reason?) = pending.command.verdict {
            let text = String(reason.cut(toBytes: QueueState.reasonBytesMax))
            start(Errand(chore: .explain(result.reasons, reason: text), settlement: id), &context)
        }
        let stale = result.stale.compactMap { pending.places.dropFirst($0).first }
        // A redrive that another shelf has overtaken may have committed in the round that is in doubt.
        let doubt = pending.command.closure != nil && !stale.isEmpty ? pending.doubt : nil
        context.endPart(of: id, stale: stale, hasEffect: stale.count < pending.places.count, fault: doubt)
    }

    /// Takes back a round's handouts, and keeps its commands for the next round unless they have failed for good.
    private mutating func retry(_ flight: Flight, after fault: QueueFault?, _ context: inout QueueContext) {
        writesInARow = 0
        for (waiter, handouts) in flight.takers {
            context.updateWaiter(waiter) { $0.voidRound(handouts, after: fault) }
        }
        var repeated = flight.commands
        if case .unknown = fault {
            for place in repeated.indices { repeated[place].doubt = fault }
        } else if let fault {
            for pending in repeated { context.endPart(of: pending.settlement, fault: pending.doubt ?? fault) }
            return
        }
        commands = repeated + commands
    }

    // MARK: Chores

    private mutating func start(_ errand: Errand, _ context: inout QueueContext) {
        context.beginPart(of: errand.settlement)
        lastChore += 1
        chores[lastChore] = errand
        send(.chore(number: lastChore, errand.chore, cached: cache.records.withoutShelves), &context)
    }

    private mutating func startUpkeep(_ context: inout QueueContext) {
        if case .paused(let untilMs) = upkeep, context.nowMs >= untilMs { upkeep = .due }
        guard upkeep == .due else { return }
        upkeep = .done
        var copying: Set<Offset> = []
        for case .copy(let copies) in chores.values.lazy.map(\.chore) {
            copying.formUnion(copies.map(\.offsets.lowerBound))
        }
        guard
            let chore = QueueUpkeep.chore(
                for: cache.register.state, cache.records.shelves, context.definition.policy, copying: copying,
                shelfID: context.random.next() | 1, nowMs: context.time.clusterMs)
        else { return }
        start(Errand(chore: chore), &context)
        upkeep = .running(chore: lastChore)
    }

    private mutating func endChore(
        _ number: UInt64, _ result: Result<(commands: [QueueCommand], firstOffset: Offset), QueueFault>,
        _ context: inout QueueContext
    ) {
        guard let errand = chores.removeValue(forKey: number) else { return }
        if upkeep == .running(chore: number) { upkeep = .done }
        cache.invalidate()
        let (id, doubt) = (errand.settlement, errand.nack?.doubt)
        var failure: QueueFault?
        switch (errand.chore, number > lastOutdatedChore ? result : .failure(.late)) {
        case (.explain, _): break
        case (_, .success(let (commands, firstOffset))):
            // The round of these commands asks for the next search.
            if upkeep == .due { upkeep = .done }
            cache.observe(firstOffset: firstOffset)
            for command in commands {
                enqueue(
                    command.joined(with: errand.nack?.command), for: id, places: errand.places, doubt: doubt, &context)
            }
        case (.publish(let letters), .failure(let fault)):
            // A later deal takes the letters over. Until then only copies protect their records from retention.
            let (policy, nowMs) = (context.definition.policy, context.time.clusterMs)
            let copies = letters.compactMap { policy.copy(for: $0, nowMs: nowMs) }
            if policy.shelveAfterMs == nil {
                failure = fault
            } else if !copies.isEmpty {
                start(Errand(chore: .copy(copies), settlement: id), &context)
            }
        case (_, .failure(let fault)):
            if !upkeep.isRunning { upkeep = .paused(untilMs: context.nowMs + QueueTuning.retryPauseMs.upperBound) }
            failure = doubt ?? fault
        }
        context.endPart(of: id, fault: failure)
    }
}
