import Logging
import NIOCore
import NIOPosix
import Wire
import WireTransport

/// The listening socket of a gateway and its open connections.
struct HTTPListener: Sendable {
    private let socket: any Channel
    private let connections: OpenConnections

    /// Listens on the configured address.
    /// - Parameter clientLoop: the event loop of the gateway's client.
    init(_ pipeline: CurrentPipeline, clientLoop: any EventLoop) async throws {
        let configuration = pipeline.value.configuration
        let loops = Self.loops(beside: clientLoop)
        let executors = Dictionary(
            uniqueKeysWithValues: loops.makeIterator().map { (ObjectIdentifier($0), LoopExecutor($0)) })
        let connections = OpenConnections(
            max: configuration.limits.connectionsMax, metrics: pipeline.value.metrics, logger: pipeline.value.logger)
        self.connections = connections
        socket = try await ServerBootstrap(group: loops)
            .serverChannelOption(.backlog, value: 4_096)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { socket in
                socket.eventLoop.makeCompletedFuture {
                    try socket.pipeline.syncOperations.addHandlers(AcceptBackoffHandler(), connections)
                }
            }
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelInitializer { channel in
                let loop = channel.eventLoop
                return loop.makeCompletedFuture {
                    let executor = executors[ObjectIdentifier(loop)] ?? LoopExecutor(loop)
                    try HTTPConnectionHandler.install(in: channel, executor: executor, pipeline: pipeline)
                }
            }
            .bind(host: configuration.host, port: configuration.port).get()
    }

    /// The event loops that serve connections. Of two CPUs the gateway can seldom have both, so it keeps every request on its client's
    /// loop: a second loop would add two thread changes per request, and halve the batches that go to the nodes.
    private static func loops(beside clientLoop: any EventLoop) -> any EventLoopGroup {
        let all = MultiThreadedEventLoopGroup.singleton
        return Array(all.makeIterator()).count > 2 ? all : clientLoop
    }

    var port: Int? { socket.localAddress?.port }

    func stopAccepting() { socket.close(promise: nil) }

    /// Waits for ``stopAccepting()``.
    func waitUntilStopped() async { try? await socket.closeFuture.get() }

    /// Closes all connections, including those with a request in flight.
    func closeConnections() {
        socket.eventLoop.execute { for channel in Array(connections.channels.values) { channel.close(promise: nil) } }
    }

    /// Waits for ``stopAccepting()``, then lets requests in flight finish for at most `graceMs`. Cancellation does not shorten this.
    func waitUntilDrained(graceMs: UInt64) async {
        let loop = socket.eventLoop
        await waitUntilStopped()
        let open = (try? await loop.submit { Array(connections.channels.values) }.get()) ?? []
        for channel in open { channel.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent()) }
        let drained = loop.makePromise(of: Void.self)
        EventLoopFuture.andAllComplete(open.map(\.closeFuture), promise: drained)
        let timeout = loop.scheduleTask(in: .milliseconds(Int64(graceMs))) {
            for channel in open { channel.close(promise: nil) }
            drained.succeed()
        }
        try? await drained.futureResult.get()
        timeout.cancel()
    }
}

/// Tracks accepted connections. At the limit it stops accepting, and new connections wait in the socket's backlog. Confined to the event
/// loop of the listening socket.
private final class OpenConnections: ChannelDuplexHandler, @unchecked Sendable {
    typealias InboundIn = any Channel
    typealias OutboundIn = Never

    private let max: Int
    private let metrics: GatewayMetrics
    private let logger: Logger
    private(set) var channels: [ObjectIdentifier: any Channel] = [:]
    private var isAcceptHeld = false
    private var lines = LogPause()

    init(max: Int, metrics: GatewayMetrics, logger: Logger) {
        self.max = max
        self.metrics = metrics
        self.logger = logger
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let (channel, socket) = (unwrapInboundIn(data), context.channel)
        let id = ObjectIdentifier(channel)
        channels[id] = channel
        if channels.count == max { reportLimit() }
        channel.closeFuture.hop(to: context.eventLoop).whenComplete { [self] _ in
            channels[id] = nil
            if exchange(&isAcceptHeld, with: false) { socket.read() }
        }
        context.fireChannelRead(data)
    }

    func read(context: ChannelHandlerContext) {
        if channels.count < max { context.read() } else { isAcceptHeld = true }
    }

    private func reportLimit() {
        metrics.count(.connectionsFull)
        guard let skipped = lines.next(nowMs: NIODeadline.now().uptimeNanoseconds / 1_000_000) else { return }
        logger.warning(
            "the connection limit is reached: new connections wait until one closes",
            metadata: ["limit": "\(max)", "since the last line": "\(skipped + 1) times"])
    }
}
