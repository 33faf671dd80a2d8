package import Logging
import NIOCore
import NIOHTTP1
import NIOPosix
import ServiceLifecycle
package import WireTransport

/// `GET /metrics` of a process that is no gateway: an HTTP listener that does nothing else.
package struct MetricsEndpoint: Service {
    /// A connection without a request for this long is closed.
    private static let idleSeconds: Int64 = 60

    private let host: String
    private let port: Int
    private let https: Credentials?
    private let logger: Logger
    private let onListening: @Sendable (_ port: Int) -> Void
    private let text: @Sendable () async -> String

    /// Why it cannot listen.
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    /// An endpoint that answers with what `text` says then; by HTTPS when `https` has a certificate.
    package init(
        host: String, port: Int, https: Credentials? = nil, logger: Logger,
        onListening: @escaping @Sendable (_ port: Int) -> Void = { _ in },
        text: @escaping @Sendable () async -> String
    ) {
        self.host = host
        self.port = port
        self.https = https
        self.logger = logger
        self.onListening = onListening
        self.text = text
    }

    /// Listens until the task is cancelled or a graceful shutdown is asked for. Throws ``Failure``.
    package func run() async throws {
        let (text, https) = (text, https)
        let bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try HTTPSNegotiation.install(in: channel, by: https)
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline(withErrorHandling: true)
                    try channel.pipeline.syncOperations.addHandlers([
                        IdleStateHandler(readTimeout: .seconds(Self.idleSeconds)), MetricsHandler(text: text),
                    ])
                }
            }
        let channel: any Channel
        do { channel = try await bootstrap.bind(host: host, port: port).get() } catch {
            throw Failure(
                description:
                    "cannot listen for metrics on \(host):\(port): \(SocketFailure.text(of: error)); choose another --metrics address"
            )
        }
        let taken = channel.localAddress?.port ?? port
        logger.info("metrics at \(https == nil ? "http" : "https")://\(host):\(taken)/metrics")
        onListening(taken)
        try await withTaskCancellationOrGracefulShutdownHandler {
            try await channel.closeFuture.get()
        } onCancelOrGracefulShutdown: {
            channel.close(promise: nil)
        }
    }
}

/// Answers the requests of one connection.
private final class MetricsHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private let text: @Sendable () async -> String
    private var head: HTTPRequestHead?

    init(text: @escaping @Sendable () async -> String) { self.text = text }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head): self.head = head
        case .body: break
        case .end:
            guard let head else { return }
            self.head = nil
            answer(head, context)
        }
    }

    private func answer(_ head: HTTPRequestHead, _ context: ChannelHandlerContext) {
        let path = head.uri.prefix { $0 != "?" }
        guard path == "/metrics" else {
            return write("there is only /metrics here\n", .notFound, "text/plain", head, context)
        }
        guard head.method == .GET || head.method == .HEAD else {
            return write("only GET is possible\n", .methodNotAllowed, "text/plain", head, context)
        }
        let promise = context.eventLoop.makePromise(of: String.self)
        let text = text
        promise.completeWithTask { await text() }
        promise.futureResult.assumeIsolated().whenSuccess { [weak self] text in
            self?.write(text, .ok, "text/plain; version=0.0.4; charset=utf-8", head, context)
        }
    }

    private func write(
        _ text: String, _ status: HTTPResponseStatus, _ type: String, _ head: HTTPRequestHead,
        _ context: ChannelHandlerContext
    ) {
        let body = ByteBuffer(string: text)
        var response = HTTPResponseHead(version: head.version, status: status)
        response.headers.add(name: "Content-Type", value: type)
        response.headers.add(name: "Content-Length", value: "\(body.readableBytes)")
        context.write(wrapOutboundOut(.head(response)), promise: nil)
        if head.method != .HEAD { context.write(wrapOutboundOut(.body(.byteBuffer(body))), promise: nil) }
        let end = context.writeAndFlush(wrapOutboundOut(.end(nil)))
        if !head.isKeepAlive { end.assumeIsolated().whenComplete { _ in context.close(promise: nil) } }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is IdleStateHandler.IdleStateEvent { context.close(promise: nil) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}
