import Logging
import QueueCore
import Wire
import WireTransport

/// Runs the `QueueScheduler` of one queue: it holds the callers' continuations, and a task for each request.
actor QueueEngine {
    private struct TransactionCaller: Sendable {
        let trace: TraceContext?
        /// Gets nil if the transaction has had no effect and will get no turn.
        let continuation: CheckedContinuation<Result<Transacted, ClientError>?, Never>
    }

    nonisolated let name: String
    /// The queue's incarnation, which its receipts name.
    nonisolated let id: UInt64
    private let client: StormoClient
    private let tuning: QueueTuning
    private var scheduler: QueueScheduler
    private var queue: OpenQueue

    private var lastRequest: UInt64 = 0
    private var receives: [UInt64: CheckedContinuation<Result<[QueueBatch], QueueFault>, Never>] = [:]
    private var settlements: [UInt64: (Result<[Int], QueueFault>) -> Void] = [:]
    private var transactions: [UInt32: WaitingTransactions<TransactionCaller>] = [:]
    private var transactionCount = 0
    private var timer: Task<Void, Never>?
    /// The engine's number in `QueueSignals` while it gets signals.
    private var follower: UInt64?

    init(_ queue: OpenQueue) {
        (self.queue, name, id, client) = (queue, queue.name, queue.definition.id, queue.client)
        tuning = QueueTuning(patienceMs: 2 * client.configuration.operationTimeoutMs)
        scheduler = QueueScheduler(
            queue.runningDefinition, partitions: queue.topic.partitions.count, tuning: tuning,
            seed: .random(in: 0 ... .max),
            at: client.queueTime)
    }

    /// Sets the timer, so that the engine closes even if it is never used.
    func start() {
        configure()
        handle(.tick)
    }

    // MARK: Operations

    /// See `StormoClient.receive`. If the acks fail, it takes no messages.
    func receive(
        _ demand: QueueDemand, acknowledging receipts: [QueueReceipt] = []
    ) async throws(QueueError) -> (messages: [QueueMessage], stale: [QueueReceipt]) {
        try await check(receipts)
        if let ackWaitMs = demand.ackWaitMs {
            try QueueLimits.check(ackWaitMs: ackWaitMs, ownsTopic: queue.definition.policy.ownsTopic)
        }
        let batching = QueueBatching(
            perKeyMax: demand.perKeyMax, isolatesSuspects: demand.isolatesSuspects)
        guard !Task.isCancelled else { throw .cancelled }
        let number = try admit(waiting: receives.count, "receives")
        var ack: (input: QueueScheduler.Input, result: AsyncStream<Result<[Int], QueueFault>>)?
        if !receipts.isEmpty {
            let ackNumber = try admit(waiting: settlements.count, "settlements")
            let (results, sink) = AsyncStream.makeStream(of: Result<[Int], QueueFault>.self)
            settlements[ackNumber] = { result in
                sink.yield(result)
                if case .failure = result { Task { self.handle(.cancel(number)) } }
            }
            ack = (.settle(ackNumber, receipts.map { ($0.partition, $0.delivery) }, .ack), results)
        }
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                receives[number] = continuation
                handle(
                    .receive(
                        number, max: demand.max, waitMs: demand.waitMs, ackWaitMs: demand.ackWaitMs,
                        batching: batching),
                    with: ack?.input)
            }
        } onCancel: {
            Task { await self.handle(.cancel(number)) }
        }
        let runMsMax = scheduler.definition.policy.runMsMax
        let messages = ((try? result.get()) ?? []).flatMap { batch in
            batch.handouts.map { QueueMessage($0, in: batch.partition, ofQueue: id, runMsMax: runMsMax) }
        }
        do throws(QueueFault) {
            let stale = try await ack?.result.first { @Sendable _ in true }?.get() ?? []
            _ = try result.get()
            guard !Task.isCancelled else { throw .cancelled }
            return (messages, stale.map { receipts[$0] })
        } catch {
            release(messages)
            throw explain(error)
        }
    }

    /// Applies a verdict, waits for the dead letters and copies that follow from it, and returns the stale receipts.
    func settle(
        _ receipts: [QueueReceipt], as verdict: @Sendable (QueueDefinition) -> QueueVerdict
    ) async throws(QueueError) -> [QueueReceipt] {
        try await check(receipts)
        guard !receipts.isEmpty else { return [] }
        let verdict = verdict(queue.definition)
        return try await submit { .settle($0, receipts.map { ($0.partition, $0.delivery) }, verdict) }.map {
            receipts[$0]
        }
    }

    /// Gives back messages that no caller will see. If that fails, they come back at their deadline.
    func release(_ messages: [QueueMessage]) {
        guard !messages.isEmpty else { return }
        lastRequest += 1
        handle(.settle(lastRequest, messages.map { ($0.receipt.partition, $0.receipt.delivery) }, .release))
    }

    /// Puts messages back into a partition, and closes their letters in the same commit.
    func redrive(_ messages: [QueueRedrive], in partition: UInt32, closing closure: LetterClosure)
        async throws(QueueError)
    {
        if Int(partition) >= scheduler.partitions, let failure = await verify() { throw failure }
        for _ in 0..<QueueLimits.conflictsMax where Int(partition) < scheduler.partitions {
            if try await submit({ .redrive($0, partition: partition, messages, closing: closure) }).isEmpty { return }
        }
        throw explain(.late)
    }

    /// Drops the unsettled messages of each partition, up to its end in `ends` at least.
    func purge(ends: [Offset]) async throws(QueueError) { _ = try await submit { .purge($0, ends: ends) } }

    /// Sends a transaction that acknowledges messages of a partition, in that partition's next turn.
    func transact(_ request: Transact, in partition: UInt32) async throws(ClientError) -> Transacted {
        guard Int(partition) < scheduler.partitions, scheduler.closure == nil else {
            return try await client.sendOnce(request)
        }
        do throws(QueueError) { _ = try admit(waiting: transactionCount, "transactions") } catch {
            throw TransactionError.queue(entry: "acks[0]", error).clientError
        }
        transactionCount += 1
        defer { transactionCount -= 1 }
        let result = await withCheckedContinuation { continuation in
            let caller = TransactionCaller(trace: Tracing.current, continuation: continuation)
            let deadlineMs = SystemClock.monotonicMs + tuning.patienceMs
            transactions[partition, default: .init()].add(
                .init(request: request, caller: caller, deadlineMs: deadlineMs))
            handle(.transactionWaits(partition: partition))
        }
        if let result { return try result.get() }
        // The queue may be gone, but a node may still have the outcome of an earlier try.
        guard scheduler.closure == nil else { return try await client.sendOnce(request) }
        client.router.engine.counters.count(.overloaded)
        throw .overloaded("the transaction got no turn in partition \(partition) of queue '\(name)'")
    }

    private func check(_ receipts: [QueueReceipt]) async throws(QueueError) {
        for (index, receipt) in receipts.enumerated() {
            let isIssued = receipt.isIssued(by: id)
            // Another client may know of an added partition already.
            if isIssued, Int(receipt.partition) >= scheduler.partitions, let failure = await verify() { throw failure }
            guard isIssued, Int(receipt.partition) < scheduler.partitions else {
                throw .invalidReceipt(queue: name, index: index)
            }
        }
    }

    /// Returns the number of a new request.
    private func admit(waiting: Int, _ kind: StaticString) throws(QueueError) -> UInt64 {
        guard waiting < QueueLimits.waitingMax else {
            throw client.overloadedQueue("\(waiting) \(kind) wait for queue '\(name)' already")
        }
        lastRequest += 1
        return lastRequest
    }

    private func submit(_ input: (UInt64) -> QueueScheduler.Input) async throws(QueueError) -> [Int] {
        let number = try admit(waiting: settlements.count, "settlements")
        let result = await withCheckedContinuation { continuation in
            settlements[number] = { continuation.resume(returning: $0) }
            handle(input(number))
        }
        return try result.mapError(explain).get()
    }

    private func explain(_ fault: QueueFault) -> QueueError {
        switch fault {
        case .failed(let error), .unknown(let error):
            error as? QueueError ?? .cluster(error as? ClientError ?? .refused(.internalError, "\(error)"))
        case .partial(let cause): explain(cause).afterPartialEffect
        case .unreadable(let error): .cluster(QueueDirectory.unreadable(name, error))
        case .late: client.overloadedQueue("queue '\(name)' was not changed in time")
        case .full: client.overloadedQueue("too many redriven or delayed messages wait in queue '\(name)'")
        case .gone: .unknownQueue(name)
        case .cancelled: .cancelled
        }
    }

    // MARK: Outputs

    private func handle(_ input: QueueScheduler.Input, with settlement: QueueScheduler.Input? = nil) {
        let time = client.queueTime
        scheduler.hearsEveryQuorum = client.router.signals.hearsEveryQuorum
        for output in scheduler.handle(input, with: settlement, at: time) {
            switch output {
            case .received(let number, let result): receives.removeValue(forKey: number)?.resume(returning: result)
            case .settled(let number, let result): settlements.removeValue(forKey: number)?(result)
            case .request(let partition, let request):
                Task {
                    guard let response = await perform(request, in: partition) else { return }
                    let losingRounds = scheduler.losingRounds(in: partition)
                    handle(.response(partition: partition, response))
                    if scheduler.losingRounds(in: partition) > losingRounds {
                        await queue.partition(partition).reportLoss()
                    }
                }
            case .verify:
                Task {
                    await verify()
                    handle(.verified)
                }
            case .follow(let isNeeded): setFollowing(isNeeded)
            case .wake(let atMs):
                let next = Task {
                    try? await Task.sleep(for: .milliseconds(atMs - min(atMs, time.localMs)))
                    guard !Task.isCancelled else { return }
                    dismissTransactions()
                    handle(.tick)
                }
                exchange(&timer, with: next)?.cancel()
            case .closed:
                client.router.queues.remove(self)
                timer?.cancel()
                setFollowing(false)
                dismissTransactions()
            }
        }
    }

    private func perform(_ request: QueueRequest, in index: UInt32) async -> QueueResponse? {
        let partition = queue.partition(index)
        if case let epoch = scheduler.cutEpoch(of: index), epoch > 0 {
            client.router.distrustPrimaries(before: epoch, of: PartitionID(topic: queue.topic.id, index: index))
        }
        switch request {
        case .round(let round): return .round(await attempt { try await send(round, to: partition) })
        case .readState: return .state(await attempt { try await client.cell(of: partition.key) })
        case .fetch(let offset, let bytesMax):
            return .fetched(await attempt { try await partition.fetch(from: offset, bytesMax: bytesMax) })
        case .load(let attachments): return .loaded(await attempt { try await partition.load(attachments) })
        case .delete(let attachments):
            await partition.delete(attachments)
            return nil
        case .chore(let number, let chore, let cached):
            let result = await attempt { try await QueueChores.perform(chore, in: partition, cached: cached) }
            if case .failure(let fault) = result, case .publish = chore, scheduler.closure == nil {
                client.router.engine.logger.warning(
                    "dead letters of queue '\(name)' wait for topic '\(queue.definition.deadLetterTopic)': \(explain(fault))"
                )
            }
            return .chore(number: number, result)
        case .transact(let turn):
            await sendTransactions(in: index)
            return .transacted(turn)
        }
    }

    private func attempt<Value: Sendable>(_ body: () async throws -> Value) async -> Result<Value, QueueFault> {
        do { return .success(try await body()) } catch {
            switch error as? ClientError {
            case .outcomeUnknown: return .failure(.unknown(error))
            case .closed: handle(.close(.failed(error)))
            case .refused(.unknownTopic, _), .refused(.partitionOutOfRange, _): await verify()
            default: break
            }
            return .failure(.failed(error))
        }
    }

    private func send(_ request: QueueRound.Request, to partition: QueuePartition) async throws(ClientError)
        -> QueueRegister.Outcome
    {
        let outcome: QueueRegister.Outcome
        let wasAbsent: Bool
        switch request {
        case .read: return .found(try await client.cell(of: partition.key))
        case .redrive(let commit): (outcome, wasAbsent) = (try await partition.commit(commit), commit.base == nil)
        case .write(let value, let condition):
            let answer = try await client.compareAndSet(partition.key, value, if: condition)
            outcome = answer.applied ? .applied(answer.version) : .found(answer.current)
            wasAbsent = condition == .absent
        }
        // The register may have been absent because the queue was deleted. Its messages must not be delivered again.
        if wasAbsent, case .applied = outcome, let failure = await verify() {
            if case .unknownQueue = failure { await QueueDirectory(client: client).deleteOrphanedStates(of: name) }
            throw .outcomeUnknown("\(failure)")
        }
        return outcome
    }

    // MARK: Transactions

    private func sendTransactions(in partition: UInt32) async {
        guard let group = transactions[partition]?.removeGroup() else { return }
        requestTurn(in: partition)
        let traces = group.members.compactMap(\.caller.trace)
        let response: Result<Transacted, ClientError> = await Tracing.$current.withValue(
            traces.first(where: \.isSampled) ?? traces.first
        ) {
            do throws(ClientError) { return .success(try await client.sendOnce(group.combined.request())) } catch {
                return .failure(error)
            }
        }
        for (caller, result) in transactions[partition]?.end(group, response) ?? [] {
            caller.continuation.resume(returning: result)
        }
        dismissTransactions()
        requestTurn(in: partition)
    }

    private func requestTurn(in partition: UInt32) {
        if transactions[partition]?.isEmpty == false { handle(.transactionWaits(partition: partition)) }
    }

    /// Ends the waiting transactions that are overdue, or all of them when the engine has closed.
    private func dismissTransactions() {
        let nowMs = scheduler.closure == nil ? SystemClock.monotonicMs : .max
        for partition in Array(transactions.keys) {
            for caller in transactions[partition]?.removeOverdue(nowMs: nowMs) ?? [] {
                caller.continuation.resume(returning: nil)
            }
        }
    }

    // MARK: The queue and its topic

    /// Reads the queue's settings and its topic again. Returns why they could not be confirmed.
    @discardableResult
    func verify() async -> QueueError? {
        if let closure = scheduler.closure { return explain(closure) }
        do throws(QueueError) {
            let found = try await OpenQueue(name, client: client, known: queue.past)
            // A restore keeps the queue's id and changes the topic's.
            guard found.definition.id == id, found.topic.id == queue.topic.id else { throw .unknownQueue(name) }
            if found.version >= queue.version { queue = found }
            configure()
            if client.router.queues.beginSweep(of: id) {
                Task {
                    await QueueSweep(client: client, name: name, definition: found.definition).run(
                        nowMs: client.router.nowMs)
                }
            }
            return nil
        } catch {
            switch error {
            case .unknownQueue, .topicDeleted, .cluster(.closed): handle(.close(.failed(error)))
            default: break
            }
            return error
        }
    }

    private func configure() {
        var definition = queue.runningDefinition
        definition.policy.protectDelays(from: queue.topic.configuration)
        definition.policy.copyLaggards(in: queue.topic.configuration)
        handle(.configure(definition, partitions: queue.topic.partitions.count))
    }

    // MARK: Signals

    private func setFollowing(_ isNeeded: Bool) {
        if let follower = follower.take() { client.router.signals.unfollow(follower) }
        guard isNeeded else { return }
        let subjects = SignalSubject.all(ofQueue: name, topic: queue.topic.name, id: queue.topic.id)
        follower = client.router.signals.follow(subjects, for: self)
    }

    /// Returns false if the queue or its topic has changed, and could not be read.
    func observe(_ signals: Signals) async -> Bool {
        for end in signals.ends where end.partition.topic == queue.topic.id {
            await observe(.highWatermark(end.highWatermark), in: end.partition.index)
        }
        var hasChanged = false
        for entry in signals.versions {
            switch QueueKey(entry.key) {
            case .state(_, id, let partition): await observe(.version(entry.version), in: partition)
            case .definition: hasChanged = hasChanged || entry.version > queue.version
            case .state, .letters, .loss, .drops: break
            // The topic's register.
            case nil: hasChanged = true
            }
        }
        return hasChanged ? await verify() == nil : true
    }

    private func observe(_ signal: QueueSignal, in partition: UInt32) async {
        guard partition < WireLimits.partitionsMax else { return }
        if Int(partition) >= scheduler.partitions { await verify() }
        handle(.signal(partition: partition, signal))
    }

    /// Reads what signals would have told. Returns whether that has succeeded.
    func catchUp(readsLogs: Bool) async -> Bool {
        guard await verify() == nil else { return false }
        let keys = queue.topic.partitions.map { queue.partition($0.index).key }
        let states = await client.getEach(keys)
        var signals = Signals(
            versions: zip(keys, states).compactMap { key, state in
                (try? state.get()).map { .init(key: key, version: $0.version) }
            })
        // A state without its majority does not change, and the return of a node causes another catch-up.
        let isComplete = states.allSatisfy { if case .failure(let error) = $0 { error.lacksQuorum } else { true } }
        // The next poll makes up for a primary that does not respond.
        if readsLogs, let topic = try? await client.topic(queue.topic.name) {
            signals.ends = topic.partitions.map {
                .init(
                    partition: PartitionID(topic: topic.id, index: $0.index),
                    highWatermark: $0.extent?.highWatermark ?? 0)
            }
        }
        return await observe(signals) && isComplete
    }
}

extension StormoClient {
    fileprivate var queueTime: QueueTime { QueueTime(localMs: SystemClock.monotonicMs, clusterMs: router.nowMs) }
}
