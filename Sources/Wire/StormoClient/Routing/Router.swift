import Logging
import NIOCore
import NIOPosix
import Synchronization
import Wire
import WireTransport

/// What `StormoClient` is made of: operations go to the engine on its event loop, topics have their own parts.
final class Router: Sendable {
    let engine: RouterEngine
    let topicDirectory: TopicDirectory
    let queues = QueueEngines()
    let signals: QueueSignals
    let scheduledCounts = ScheduledCounts()
    let busyKeys = Mutex(BusyKeys())
    /// `node.grace` as a node has reported it, and when, by the monotonic clock.
    let grace = Mutex<(ms: UInt64, askedMs: UInt64)?>(nil)
    let executor: LoopExecutor
    let publisher: Publisher
    let fetcher: Fetcher

    init(configuration: ClientConfiguration, logger: Logger) {
        engine = RouterEngine(
            configuration: configuration, logger: logger, eventLoop: MultiThreadedEventLoopGroup.singleton.next())
        executor = LoopExecutor(engine.eventLoop)
        signals = QueueSignals(router: engine)
        topicDirectory = TopicDirectory(engine: engine)
        publisher = Publisher(engine: engine, directory: topicDirectory, executor: executor)
        fetcher = Fetcher(engine: engine, directory: topicDirectory)
    }

    /// The answer was of another kind than the request asks for: the node speaks another version.
    static let unexpectedAnswer = ClientError.refused(
        .internalError, "the node answered with a message of another kind: run the same release everywhere")

    /// See `StormoClient.run`.
    func run() async throws {
        let engine = engine
        guard try await engine.eventLoop.submit({ engine.start() }).get() else {
            throw ClientError.refused(.invalid, "the client is running already: run() is called once")
        }
        while !Task.isCancelled { try? await Task.sleep(for: .seconds(3_600)) }
        try await engine.eventLoop.submit { engine.stop() }.get()
    }

    /// See `StormoClient.waitUntilReady`.
    func waitUntilReady(timeoutMs: UInt64) async throws(ClientError) {
        let engine = engine
        let error: ClientError? = await withCheckedContinuation { continuation in
            engine.eventLoop.execute { engine.whenReady(timeoutMs: timeoutMs, continuation) }
        }
        if let error { throw error }
    }

    /// Sends a request and gives its answer, never an `error` message.
    func send(_ message: Message, to route: Route, safety: Safety) async throws(ClientError) -> Message {
        try await engine.send(message, to: route, safety: safety)
    }

    /// The ring and the members as last heard.
    var cluster: ClusterState? { engine.cluster.withLock { $0 } }

    /// See `StormoClient.answeringNodes`.
    func answeringNodes() async -> Set<NodeID> {
        let engine = engine
        return (try? await engine.eventLoop.submit { engine.answering }.get()) ?? []
    }

    /// The client's own counters.
    var statistics: [NodeStatistics.Item] {
        engine.counters.items + [Statistic.clientTracesSkipped.item(engine.spans.skipped)]
    }

    /// The client's clock, in milliseconds since 1970: not behind what any node has reported.
    var nowMs: UInt64 { engine.clock.now().milliseconds }

    // MARK: Topics

    func topic(_ name: String, creating configuration: TopicConfiguration?) async throws(ClientError) -> TopicInfo? {
        try await topicDirectory.topic(name, creating: configuration)
    }

    func alterTopic(_ name: String, _ configuration: TopicConfiguration) async throws(ClientError) -> TopicInfo {
        try await topicDirectory.alter(name, configuration)
    }

    func deleteTopic(_ name: String) async throws(ClientError) { try await topicDirectory.delete(name) }

    /// Takes a time in the query as a time of day. The times of the response are the cluster's.
    func find(
        _ topic: String, partition: UInt32, _ query: OffsetQuery, incarnation: TopicID? = nil
    ) async throws(ClientError) -> OffsetAnswer {
        var query = query
        if case .time(let dayMs) = query { query = .time(engine.clock.leads.clusterMs(ofTimeOfDayMs: dayMs)) }
        return try await fetcher.find(topic, partition: partition, query, incarnation: incarnation)
    }

    func fetch(
        _ topic: String, partition: UInt32, offset: Offset, bytesMax: Int, waitMs: UInt32, incarnation: TopicID? = nil
    ) async throws(ClientError) -> FetchedRecords {
        try await fetcher.fetch(
            topic, partition: partition, offset: offset, bytesMax: bytesMax, waitMs: waitMs, incarnation: incarnation)
    }

    func batches(
        _ topic: TopicInfo, partition: UInt32, from offset: Offset, bytesMax: Int = ClientLimits.batchFetchBytes
    ) async throws(ClientError) -> [RecordBatch] {
        try await fetcher.batches(topic, partition: partition, from: offset, bytesMax: UInt32(bytesMax))
    }

    func append(_ batch: RecordBatch, topic: String, partition: PartitionID) async throws(ClientError) -> Offset {
        try await publisher.append(batch, topic, partition)
    }

    /// See `Fetcher.distrustPrimaries`.
    func distrustPrimaries(before epoch: LogEpoch, of partition: PartitionID) {
        fetcher.distrustPrimaries(before: epoch, of: partition)
    }
}

extension RouterEngine {
    /// The same for callers without a task: `completion` gets the result once, on the client's event loop, which it must not hold
    /// up.
    func send(
        _ message: Message, to route: Route, safety: Safety, trace: TraceContext?, within window: WriteWindow? = nil,
        permit: WritePermit? = nil, completion: @escaping @Sendable (Result<Message, ClientError>) -> Void
    ) {
        send(message, to: route, safety: safety, trace: trace, within: window, permit: permit, .engine(completion))
    }

    func send(
        _ message: Message, to route: Route, safety: Safety, trace: TraceContext?, within window: WriteWindow? = nil,
        permit: WritePermit? = nil, _ completion: Operation.Completion
    ) {
        do throws(ClientError) { try RequestCheck.check(message) } catch { return completion.deliver(.failure(error)) }
        let timeoutMs = configuration.operationTimeoutMs
        submit(
            Operation(
                message: message, route: route, safety: safety, timeoutMs: timeoutMs,
                attemptMs: ClientLimits.attemptMs(timeoutMs),
                traced: TracedOperation(spans, place: configuration.name, in: trace), window: window, permit: permit,
                completion: completion))
    }

    /// Sends a request and gives its answer, never an `error` message. `waitMs` is what the request asks the node to
    /// wait; `timeoutMs` is the operation's time without it, that of the configuration when nil. A repeatable request
    /// whose task is cancelled ends with `closed`; one that is not goes on, since its outcome would be unknown.
    /// - Parameter isBounded: sets that flag on a serial read or a transaction.
    func send(
        _ message: Message, to route: Route, safety: Safety, timeoutMs: UInt64? = nil, waitMs: UInt64 = 0,
        within window: WriteWindow? = nil, isBounded: Bool = false
    ) async throws(ClientError) -> Message {
        try RequestCheck.check(message)
        let timeoutMs = timeoutMs ?? configuration.operationTimeoutMs
        let attemptMs = ClientLimits.attemptMs(timeoutMs) + waitMs
        // A long poll is not traced, because nodes would list its span as slow.
        let traced = waitMs == 0 ? TracedOperation(spans, place: configuration.name) : nil
        let permit = message.isChange ? WritePermit.current : nil
        let make = { (continuation: CheckedContinuation<Result<Message, ClientError>, Never>) in
            let operation = Operation(
                message: message, route: route, safety: safety, timeoutMs: timeoutMs + waitMs, attemptMs: attemptMs,
                traced: traced, window: window, permit: permit, completion: .caller(continuation))
            if isBounded, message.type == .transact {
                operation.declinesWait = true
            } else if isBounded {
                operation.isBounded = true
            }
            return operation
        }
        // Only long polls are worth a handler for cancellation; everything else ends soon by itself.
        guard waitMs > 0 else {
            return try await withCheckedContinuation { submit(make($0)) }.get()
        }
        let cancellable = CancellableOperation()
        return try await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let operation = make(continuation)
                submit(operation)
                cancellable.set(operation, on: self)
            }
        } onCancel: {
            cancellable.cancel(on: self)
        }.get()
    }
}
