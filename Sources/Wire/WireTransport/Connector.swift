package import NIOCore
import NIOPosix
package import Wire

/// Makes outgoing connections.
package enum Connector {
    /// Connects to `host:port` and shakes hands. The future fails with a `TransportError`.
    package static func connect(
        to address: String, purpose: ConnectionPurpose, configuration: TransportConfiguration,
        delegate: any ConnectionDelegate, eventLoop: any EventLoop
    ) -> EventLoopFuture<Connection> {
        let outcome = FutureConnection(address: address, promise: eventLoop.makePromise())
        connect(
            to: address, purpose: purpose, configuration: configuration, delegate: delegate, owner: outcome,
            eventLoop: eventLoop)
        return outcome.promise.futureResult
    }

    /// Connects on behalf of `owner`, which hears of the outcome exactly once at first: `opened` or `failed`. `attempt` is
    /// what gives it up before.
    static func connect(
        to address: String, purpose: ConnectionPurpose, configuration: TransportConfiguration,
        delegate: any ConnectionDelegate, owner: any ConnectionOwner, eventLoop: any EventLoop,
        attempt: ConnectionAttempt = ConnectionAttempt()
    ) {
        let target: HostPort
        do throws(TransportError) { target = try HostPort(address) } catch {
            let reason = CloseReason.failed(SocketFailure.text(of: error))
            return eventLoop.execute { owner.failed(reason) }
        }
        guard eventLoop.inEventLoop else {
            return eventLoop.execute {
                connect(
                    to: address, purpose: purpose, configuration: configuration, delegate: delegate, owner: owner,
                    eventLoop: eventLoop, attempt: attempt)
            }
        }
        let resolver = configuration.resolver
        let lookup = HostLookup(target, by: resolver, on: eventLoop)
        attempt.lookup = lookup
        lookup.start(timeoutMs: configuration.lookupTimeoutMs) { outcome in
            let addresses: [SocketAddress]
            switch outcome {
            case .success(let found): addresses = found
            case .failure(let failure):
                // The handshake proves who answers, so an address that may be out of date is safe to try.
                addresses = resolver.lastAddresses(of: target)
                if resolver.claimReport(for: target.host) {
                    let outcome = addresses.isEmpty ? "cannot connect to" : "using the last known address of"
                    delegate.lookupFailed("\(outcome) \(address): \(failure)")
                }
                guard !addresses.isEmpty else { return owner.failed(.failed("\(failure)")) }
            }
            connect(
                to: target, at: addresses, purpose: purpose, configuration: configuration, delegate: delegate,
                owner: owner, eventLoop: eventLoop, attempt: attempt)
        }
    }

    private static func connect(
        to target: HostPort, at addresses: [SocketAddress], purpose: ConnectionPurpose,
        configuration: TransportConfiguration, delegate: any ConnectionDelegate, owner: any ConnectionOwner,
        eventLoop: any EventLoop, attempt: ConnectionAttempt
    ) {
        var bootstrap = ClientBootstrap(group: eventLoop)
            .connectTimeout(.milliseconds(configuration.connectTimeoutMs))
            .channelOption(.autoRead, value: false)
            .channelOption(.writeBufferWaterMark, value: SocketOptions.waterMark(configuration))
            .channelOption(.recvAllocator, value: SocketOptions.allocator(bytesMax: configuration.readBytesMax))
            .channelInitializer { channel in
                attempt.sockets.append(channel)
                return channel.eventLoop.makeSucceededVoidFuture()
            }
        for (option, value) in SocketOptions.tcp(configuration) {
            bootstrap = bootstrap.channelOption(option, value: value)
        }
        let connected: EventLoopFuture<any Channel>
        if let only = addresses.first, addresses.count == 1 {
            connected = bootstrap.connect(to: only)
        } else {
            connected = bootstrap.resolver(KnownAddresses(addresses, on: eventLoop))
                .connect(host: target.host, port: target.port)
        }
        // The handler is put in once the socket is connected, since of the addresses of a name several are tried and one
        // is used. Until then nothing is read.
        let credentials = configuration.credentials.current
        let identity = attempt.isWithoutTLS ? nil : credentials.tls
        var owner = owner
        if identity != nil, credentials.isTLSOptional {
            owner = TLSFallback(owner) { [owner] in
                attempt.isWithoutTLS = true
                connect(
                    to: target, at: addresses, purpose: purpose, configuration: configuration, delegate: delegate,
                    owner: owner, eventLoop: eventLoop, attempt: attempt)
            }
        }
        connected.flatMapThrowing { [owner] channel in
            let tls = identity.map { TLSNegotiation.connecting(to: target.host, $0) }
            let handler = ConnectionHandler(
                configuration: configuration, delegate: delegate, owner: owner, purpose: purpose, tls: tls)
            // TLS first: the handler speaks as soon as it is added.
            try tls?.install(in: channel)
            try channel.pipeline.syncOperations.addHandler(handler)
            attempt.handler = handler
            try channel.syncOptions?.setOption(.autoRead, value: true)
        }.whenFailure { [owner] error in owner.failed(attempt.cancelled ?? .failed(SocketFailure.text(of: error))) }
    }
}

/// An attempt to connect that is under way. Confined to its event loop.
final class ConnectionAttempt: @unchecked Sendable {
    /// The search for the host's addresses, which comes first.
    fileprivate(set) var lookup: HostLookup?
    /// One for each address that is tried.
    fileprivate var sockets: [any Channel] = []
    /// The handshake, once a socket is connected.
    fileprivate var handler: ConnectionHandler?
    /// Whether the other side was found to speak no TLS, where that is allowed.
    fileprivate var isWithoutTLS = false
    fileprivate private(set) var cancelled: CloseReason?
    private let startedAt = NIODeadline.now()

    /// When the other side was heard last, or else when the attempt began.
    var heardAt: NIODeadline { handler?.heardAt ?? startedAt }

    /// Gives it up: its owner hears that it failed.
    func cancel(_ reason: CloseReason) {
        if let handler { return handler.cut(reason) }
        // While a name is being resolved there is nothing to give up.
        guard !sockets.isEmpty else { return }
        cancelled = reason
        for socket in sockets { socket.close(promise: nil) }
    }
}

/// Connects once more without TLS when the other side speaks none.
private final class TLSFallback: ConnectionOwner {
    private let owner: any ConnectionOwner
    private let connectWithout: @Sendable () -> Void

    init(_ owner: any ConnectionOwner, connectWithout: @escaping @Sendable () -> Void) {
        self.owner = owner
        self.connectWithout = connectWithout
    }

    func opened(_ connection: Connection) { owner.opened(connection) }
    func closed(_ connection: Connection, reason: CloseReason) { owner.closed(connection, reason: reason) }

    func failed(_ reason: CloseReason) {
        if case .refused(let error) = reason, error.code == .tlsRequired { return connectWithout() }
        owner.failed(reason)
    }
}

/// One attempt whose outcome a future waits for.
private final class FutureConnection: ConnectionOwner {
    let address: String
    let promise: EventLoopPromise<Connection>

    init(address: String, promise: EventLoopPromise<Connection>) {
        self.address = address
        self.promise = promise
    }

    func opened(_ connection: Connection) { promise.succeed(connection) }
    func closed(_ connection: Connection, reason: CloseReason) {}
    func failed(_ reason: CloseReason) { promise.fail(TransportError.connecting(address, reason)) }
}

extension TransportError {
    /// The error of an outgoing connection that ended before it was open.
    static func connecting(_ address: String, _ reason: CloseReason) -> TransportError {
        if case .failed(let why) = reason { return .unreachable(address, reason: why) }
        return .handshakeFailed(address, reason)
    }
}
