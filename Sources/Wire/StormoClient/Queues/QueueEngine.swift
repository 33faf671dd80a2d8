import QueueCore
import Wire
import WireTransport

/// Serves all receives and settlements of one queue in one client.
///
/// Every event ends in `advance()`, which starts the rounds and reads that are needed, returns the receives that are due, and sets
/// the one timer. Waiters are served in order of arrival, and partitions in rotation.
actor QueueEngine {
    /// Waiters that one deal serves, so that its cost does not grow with their number.
    private static let takersMax = 256

    nonisolated let name: String
    nonisolated let definition: QueueDefinition
    nonisolated let client: StormoClient

    private(set) var lanes: [QueueLane] = []
    /// Set when the engine closes; every later operation fails with it.
    private(set) var closure: QueueError?
    /// The id of the newest waiter, and so the newest ticket.
    private(set) var lastWaiterID: UInt64 = 0
    private var waiters: [QueueWaiter] = []
    private var settlements = 0
    /// The partition that deals first.
    private var rotation = 0

    // Times are monotonic, in milliseconds.
    private var usedMs = SystemClock.monotonicMs
    private var timer: (task: Task<Void, Never>, atMs: UInt64)?
    /// The watch of the queue's registers, and when a patient waiter last needed it.
    private var watch: (task: Task<Void, Never>, neededMs: UInt64)?
    private var verifiedMs = SystemClock.monotonicMs
    private var verifiedTicket: UInt64 = 0
    private var isVerifying = false

    init(name: String, definition: QueueDefinition, partitions: Int, client: StormoClient) {
        self.name = name
        self.definition = definition
        self.client = client
        lanes = (0..<UInt32(partitions)).map { QueueLane(index: $0, queue: name, definition: definition) }
    }

    /// Sets the timer, so that the engine closes even if it is never used.
    func start() { advance() }

    /// How long a command is retried, and how long a receive waits for its sweep, in milliseconds.
    var patienceMs: UInt64 { 2 * client.configuration.operationTimeoutMs }

    // MARK: Operations

    /// See `StormoClient.receive`.
    func receive(max: Int, waitMs: UInt64, ackWaitMs: UInt64?) async throws(QueueError) -> [QueueMessage] {
        try admit(waiting: waiters.count, "receives")
        guard !Task.isCancelled else { throw .cancelled }
        lastWaiterID += 1
        let id = lastWaiterID
        let result: Result<[QueueMessage], QueueError> = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                waiters.append(
                    QueueWaiter(
                        id: id, needsSweep: watch == nil, max: max, waitMs: waitMs,
                        ackWaitMs: ackWaitMs ?? definition.ackWaitMs, nowMs: usedMs, continuation: continuation))
                advance()
            }
        } onCancel: {
            Task { await self.cancelWaiter(id) }
        }
        let messages = try result.get()
        guard Task.isCancelled else { return messages }
        release(messages)
        advance()
        throw .cancelled
    }

    /// Applies a verdict, publishes the dead letters that follow from it, and returns the stale receipts.
    func settle(_ receipts: [QueueReceipt], as verdict: QueueVerdict) async throws(QueueError) -> [QueueReceipt] {
        if let index = receipts.firstIndex(where: { Int($0.partition) >= lanes.count }) {
            // Another client may know of an added partition already.
            if let failure = await verify() { throw failure }
            guard receipts.allSatisfy({ Int($0.partition) < lanes.count }) else {
                throw .invalidReceipt(queue: name, index: index)
            }
        }
        try admit(waiting: settlements, "settlements")
        guard !receipts.isEmpty else { return [] }
        settlements += 1
        defer { settlements -= 1 }
        let outcome = await withCheckedContinuation { continuation in
            enqueue(receipts, as: verdict, continuation)
            advance()
        }
        let publications = outcome.letters.map { startPublishing($0.letters, of: $0.partition) }
        for publication in publications { await publication.value }
        if let failure = outcome.failure { throw failure }
        return outcome.stale.sorted().map { receipts[$0] }
    }

    /// Sends a transaction that acknowledges messages of a partition, in that partition's next turn.
    func transact(_ request: Transact, in partition: UInt32) async throws(ClientError) -> Transacted {
        guard Int(partition) < lanes.count, closure == nil else { return try await client.sendOnce(request) }
        do throws(QueueError) { try admit(waiting: settlements, "settlements") } catch {
            throw TransactionError.queue(entry: "acks[0]", error).clientError
        }
        settlements += 1
        defer { settlements -= 1 }
        let result = await withCheckedContinuation { continuation in
            let caller = TransactionCaller(trace: Tracing.current, continuation: continuation)
            let deadlineMs = usedMs + patienceMs
            lanes[Int(partition)].turns.add(.init(request: request, caller: caller, deadlineMs: deadlineMs))
            advance()
        }
        if let result { return try result.get() }
        // The queue may be gone, but a node may still have the outcome of an earlier try.
        guard closure == nil else { return try await client.sendOnce(request) }
        client.router.engine.counters.overloaded.count()
        throw .overloaded("the transaction got no turn in partition \(partition) of queue '\(name)'")
    }

    private func admit(waiting: Int, _ kind: StaticString) throws(QueueError) {
        if let closure { throw closure }
        guard waiting < QueueLimits.waitingMax else {
            throw client.overloadedQueue("\(waiting) \(kind) wait for queue '\(name)' already")
        }
        usedMs = SystemClock.monotonicMs
    }

    /// Adds a command to each partition that the receipts name. There must be at least one receipt.
    func enqueue(
        _ receipts: [QueueReceipt], as verdict: QueueVerdict,
        _ continuation: CheckedContinuation<QueueSettlement.Outcome, Never>?
    ) {
        let byPartition = Dictionary(grouping: receipts.indices) { receipts[$0].partition }
        let settlement = continuation.map { QueueSettlement(partitions: byPartition.count, continuation: $0) }
        let deadlineMs = SystemClock.monotonicMs + patienceMs
        for (partition, places) in byPartition {
            let command = QueueCommand(verdict, places.map { receipts[$0].delivery })
            lanes[Int(partition)].commands.append(
                QueueLane.Pending(command: command, settlement: settlement, places: places, deadlineMs: deadlineMs))
        }
    }

    /// Gives back messages that no caller will see.
    func release(_ messages: [QueueMessage]) {
        if !messages.isEmpty { enqueue(messages.map(\.receipt), as: .release, nil) }
    }

    private func cancelWaiter(_ id: UInt64) {
        guard let index = waiters.firstIndex(where: { $0.id == id }) else { return }
        let waiter = waiters.remove(at: index)
        waiter.resume(with: .failure(.cancelled))
        release(waiter.messages)
        advance()
    }

    // MARK: Advancing

    func advance() {
        guard closure == nil else { return }
        let nowMs = SystemClock.monotonicMs
        let clusterMs = client.router.nowMs
        var takers = Array(waiters.lazy.filter { $0.wantsMessages(nowMs: nowMs) }.prefix(Self.takersMax))
        let first = rotation
        for step in lanes.indices {
            let index = (first + step) % lanes.count
            if lanes[index].turns.isDue { startTransactions(in: lanes[index], nowMs: nowMs) }
            guard startRound(in: lanes[index], for: takers, nowMs: nowMs, clusterMs: clusterMs) else { continue }
            rotation = index + 1
            takers.removeAll { !$0.hasRoom }
        }
        let demand = returnDueWaiters(nowMs: nowMs)
        var wakeMs = min(demand.nextDueMs, nowMs + QueueLimits.upkeepMs)
        for lane in lanes {
            dismissTransactions(of: lane, dueByMs: nowMs)
            startTransactions(in: lane, nowMs: nowMs)
            wakeMs = min(wakeMs, lane.turns.wakeMs(after: nowMs))
            startReads(in: lane, for: demand, nowMs: nowMs)
            if lane.roundsResumeMs > nowMs { wakeMs = min(wakeMs, lane.roundsResumeMs) }
            guard demand.isHungry else { continue }
            if lane.readsResumeMs > nowMs { wakeMs = min(wakeMs, lane.readsResumeMs) }
            if let dueMs = lane.exhaustion?.nextDueMs, dueMs > clusterMs {
                wakeMs = min(wakeMs, nowMs + (dueMs - clusterMs))
            }
        }
        keepUp(demand, nowMs: nowMs)
        setTimer(atMs: wakeMs, nowMs: nowMs)
    }

    /// What the remaining waiters need.
    struct Demand {
        /// Whether a waiter wants more messages.
        var isHungry = false
        /// Whether such a waiter has a long wait.
        var isPatient = false
        /// The newest ticket of such a waiter.
        var ticket: UInt64 = 0
        var nextDueMs = UInt64.max
    }

    private func returnDueWaiters(nowMs: UInt64) -> Demand {
        var demand = Demand()
        guard !waiters.isEmpty else { return demand }
        usedMs = nowMs
        let sweep = QueueWaiter.Sweep(
            drainedTicket: lanes.reduce(verifiedTicket) { min($0, $1.drainedTicket) }, timeoutMs: patienceMs)
        let laneFailure = lanes.first { $0.failure != nil }?.failure
        waiters.removeAll { waiter in
            let dueMs = waiter.dueMs(sweep)
            guard dueMs > nowMs else {
                // An empty list would claim that there is no message, which is not known while a partition fails.
                let late = waiter.isInRound ? ClientError.overloaded("queue '\(name)' was not changed in time") : nil
                let failure = waiter.messages.isEmpty ? waiter.failure ?? laneFailure ?? late : nil
                waiter.resume(with: failure.map { .failure(.cluster($0)) } ?? .success(waiter.messages))
                return true
            }
            demand.nextDueMs = min(demand.nextDueMs, dueMs)
            if waiter.wantsMessages(nowMs: nowMs) {
                demand.isHungry = true
                demand.isPatient = demand.isPatient || waiter.isPatient
                demand.ticket = max(demand.ticket, waiter.ticket)
            }
            return false
        }
        return demand
    }

    /// Starts and stops the watch, checks the queue and its topic, and closes the engine when it is idle.
    private func keepUp(_ demand: Demand, nowMs: UInt64) {
        let isDrained = lanes.contains(where: \.isDrained)
        if demand.isPatient, isDrained {
            watch = (watch?.task ?? Task { await watchRegisters() }, nowMs)
        } else if let (task, neededMs) = watch, nowMs > neededMs + QueueLimits.followMs {
            task.cancel()
            watch = nil
        }
        let isOverdue = usedMs >= verifiedMs + QueueLimits.upkeepMs
        if !isVerifying, isOverdue || isDrained && demand.ticket > verifiedTicket {
            isVerifying = true
            Task {
                await verify()
                isVerifying = false
                advance()
            }
        }
        if nowMs > usedMs + QueueLimits.idleMs, settlements == 0 { close(.unknownQueue(name)) }
    }

    private func setTimer(atMs: UInt64, nowMs: UInt64) {
        guard closure == nil, atMs < timer?.atMs ?? .max else { return }
        timer?.task.cancel()
        let task = Task {
            try? await Task.sleep(for: .milliseconds(atMs - nowMs))
            guard !Task.isCancelled else { return }
            timer = nil
            advance()
        }
        timer = (task, atMs)
    }

    // MARK: The queue and its topic

    /// Checks that the queue and its topic still exist, and adds new partitions. Returns why that could not be confirmed.
    @discardableResult
    func verify() async -> QueueError? {
        guard closure == nil else { return closure }
        let ticket = lastWaiterID
        defer {
            verifiedTicket = max(verifiedTicket, ticket)
            verifiedMs = SystemClock.monotonicMs
        }
        let directory = QueueDirectory(client: client)
        do throws(QueueError) {
            // A restore keeps the id and changes the topic's, so the whole definition is compared.
            guard try await directory.definition(of: name)?.value == definition else { throw .unknownQueue(name) }
            let topic = try await directory.topic(of: name, definition)
            while lanes.count < topic.partitions.count {
                lanes.append(QueueLane(index: UInt32(lanes.count), queue: name, definition: definition))
            }
            return nil
        } catch {
            switch error {
            case .unknownQueue, .topicDeleted, .cluster(.closed): close(error)
            default: break
            }
            return error
        }
    }

    /// Ends all operations that are not in a round, and all reads.
    func close(_ error: QueueError) {
        guard closure == nil else { return }
        closure = error
        client.router.queues.remove(self)
        timer?.task.cancel()
        watch?.task.cancel()
        for waiter in waiters { waiter.resume(with: .failure(error)) }
        waiters = []
        for lane in lanes {
            lane.poll?.cancel()
            dismissTransactions(of: lane, dueByMs: .max)
            failCommands(of: lane, with: error)
        }
    }

    func failCommands(of lane: QueueLane, with error: QueueError) {
        for pending in lane.commands { pending.settlement?.finish(lane.index, places: pending.places, .failure(error)) }
        lane.commands = []
    }
}
