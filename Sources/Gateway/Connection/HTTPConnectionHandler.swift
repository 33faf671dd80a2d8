import HTTPTypes
import NIOCore
import WireTransport

/// Carries out the actions of an ``HTTPConnection`` on its channel. Confined to the channel's event loop.
final class HTTPConnectionHandler: ChannelDuplexHandler, @unchecked Sendable {
    typealias InboundIn = Never
    typealias OutboundIn = ByteBuffer

    private let channel: any Channel
    private let executor: LoopExecutor
    private let pipeline: CurrentPipeline
    private var connection: HTTPConnection
    /// The present request, from its head until its response begins.
    private var exchange: Exchange?
    private var stream: Task<Void, Never>?
    /// Fires at or before the connection's deadline. It is moved only to an earlier time, so most requests do not touch it.
    private var timer: (task: Scheduled<Void>, atMs: UInt64)?
    /// Ends the wait of the present request's handler; see ``LongWait``.
    private var interrupt: ((_ hasClientLeft: Bool) -> Void)?
    private var spareBuffer: ByteBuffer?
    private var isPlain = false
    private var isReadHeld = false
    private var isAdvancing = false

    private init(_ channel: any Channel, _ executor: LoopExecutor, _ pipeline: CurrentPipeline) {
        self.channel = channel
        self.executor = executor
        self.pipeline = pipeline
        connection = HTTPConnection(limits: pipeline.value.configuration.limits, nowMs: SystemClock.monotonicMs)
    }

    /// Serves HTTP on a new connection.
    static func install(in channel: any Channel, executor: LoopExecutor, pipeline: CurrentPipeline) throws {
        let handler = HTTPConnectionHandler(channel, executor, pipeline)
        let peer = ConnectionPeer(from: channel.remoteAddress, to: channel.localAddress)
        let decoder = RequestDecoder(authenticator: pipeline.value.authenticator, peer: peer) {
            handler.connection.receive($0)
        }
        try channel.pipeline.syncOperations.addHandlers(decoder.handlers + [handler])
        try HTTPSNegotiation.install(in: channel, by: pipeline.value.configuration.https)
        handler.isPlain = pipeline.value.configuration.https == nil
    }

    /// Calls `interrupt` once, on the channel's event loop, if the client stops sending or the connection drains before the present
    /// request has its response.
    static func onInterruption(
        of channel: any Channel, _ interrupt: @escaping @Sendable (_ hasClientLeft: Bool) -> Void
    ) {
        channel.pipeline.handler(type: HTTPConnectionHandler.self).whenComplete { found in
            // A closed channel has no handlers.
            guard let handler = try? found.get() else { return interrupt(true) }
            handler.advance { handler.interrupt = interrupt }
        }
    }

    // MARK: Events of the channel

    func channelActive(context: ChannelHandlerContext) { advance() }

    func channelReadComplete(context: ChannelHandlerContext) { advance() }

    func channelWritabilityChanged(context: ChannelHandlerContext) { advance() }

    func channelInactive(context: ChannelHandlerContext) { advance { connection.disconnect() } }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { advance { connection.closeInput() } }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is ChannelShouldQuiesceEvent { advance { connection.drain() } }
        if event as? ChannelEvent == .inputClosed { advance { connection.closeInput() } }
    }

    func read(context: ChannelHandlerContext) {
        if connection.wantsInput { context.read() } else { isReadHeld = true }
    }

    // MARK: Actions

    /// Applies an event, then performs actions until the connection has to wait. A nested call only applies its event: a write can
    /// report events of the channel at once, and pipelined requests that are answered on the spot must not deepen the stack.
    private func advance(after event: () -> Void = {}) {
        guard !isAdvancing else { return event() }
        isAdvancing = true
        event()
        let nowMs = SystemClock.monotonicMs
        while let action = connection.nextAction(nowMs: nowMs, isWritable: channel.isWritable) { perform(action) }
        isAdvancing = false
        if connection.isInputClosed || connection.isDraining { interrupt.take()?(connection.isInputClosed) }
        updateTimer(nowMs: nowMs)
        if isReadHeld, connection.wantsInput {
            isReadHeld = false
            channel.read()
        }
    }

    private func perform(_ action: HTTPConnection.Action?) {
        switch action {
        case nil: break
        case .admit(let head):
            exchange = Exchange(head, channel: channel, pipeline: pipeline.value)
            admit(caller: nil)
        case .askForBody: ResponseWriter.writeContinue(to: channel)
        case .collect(let buffer): do { try exchange?.collect(buffer) } catch { respond(.failure(error)) }
        case .handle: exchange?.handle(on: executor) { self.complete($0) }
        case .refuse(let problem):
            count(problem)
            guard exchange == nil else { return respond(.failure(problem)) }
            write(problem.response(instance: "urn:stormo:request:unread"), pipeline.value)
        case .abandon(let problem): count(problem)
        case .cancelStream: stream?.cancel()
        case .flush:
            channel.writeAndFlush(ByteBuffer()).whenComplete { [self] _ in
                advance { perform(connection.flushed(nowMs: SystemClock.monotonicMs)) }
            }
        case .closeOutput: channel.close(mode: .output, promise: nil)
        case .close:
            timer?.task.cancel()
            channel.close(promise: nil)
        }
    }

    private func admit(caller: Result<Caller, any Error>?) {
        guard let exchange else { preconditionFailure("a request waits for its admission") }
        do {
            switch try exchange.admit(caller: caller?.get()) {
            case .admitted(let readsBody):
                perform(connection.admitted(readsBody: readsBody, nowMs: SystemClock.monotonicMs))
            case .answered(let response): respond(.success(response))
            case .needsLookup:
                exchange.lookUpCaller(on: executor) { [self] caller in
                    executor.run { [self] in advance { admit(caller: caller) } }
                }
            }
        } catch { respond(.failure(error)) }
    }

    /// Accepts the result of a route's handler, on any thread.
    private func complete(_ result: Result<Response, any Error>) {
        guard executor.isCurrent else { return executor.run { self.complete(result) } }
        advance { respond(result) }
    }

    private func respond(_ result: Result<Response, any Error>) {
        guard let exchange = exchange.take() else { preconditionFailure("a request has one response") }
        interrupt = nil
        write(exchange.finish(result), exchange.pipeline)
    }

    private func write(_ response: Response, _ pipeline: Pipeline) {
        // While draining, close keep-alive connections, so that shutdown does not interrupt their next request.
        let framing = connection.beginResponse(isStream: response.stream != nil, isLast: pipeline.draining.isSet)
        let writer = ResponseWriter(channel: channel, framing: framing, isPlain: isPlain)
        writer.write(response, commonHeaders: pipeline.commonHeaders, reusing: &spareBuffer)
        guard let body = response.stream else {
            return connection.endResponse(isComplete: true, nowMs: SystemClock.monotonicMs)
        }
        stream = Task(executorPreference: executor) { [self] in
            let isComplete = await writer.stream(body)
            executor.run { [self] in
                stream = nil
                advance { connection.endResponse(isComplete: isComplete, nowMs: SystemClock.monotonicMs) }
            }
        }
        if framing.omitsBody { stream?.cancel() }
    }

    private func count(_ problem: Problem) {
        pipeline.value.metrics.count(problem.status == .requestTimeout ? .requestsTooSlow : .requestsMalformed)
    }

    private func updateTimer(nowMs: UInt64) {
        guard let atMs = connection.deadlineMs, atMs < timer?.atMs ?? .max else { return }
        timer?.task.cancel()
        let task = channel.eventLoop.scheduleTask(in: .milliseconds(Int64(atMs) - Int64(nowMs))) { [self] in
            timer = nil
            advance()
        }
        timer = (task, atMs)
    }
}
