import NIOCore
import NIOSSL
import Wire

/// Drives one socket: the handshake first, then frames. All frames of a read are decoded in one pass over its bytes and
/// delivered, and what they caused to be sent leaves in one write.
final class ConnectionHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum State {
        /// Indirect, because every frame reads the state and the machine is large.
        indirect case handshake(HandshakeMachine)
        case open(Connection)
        /// Ended by this side; what was written last is leaving.
        case closing(Connection?)
        case closed
    }

    private let configuration: TransportConfiguration
    private let delegate: any ConnectionDelegate
    private let owner: any ConnectionOwner
    private let purpose: ConnectionPurpose?
    private let tls: TLSNegotiation?
    /// What the other side wants of this one.
    private var peerPurpose: ConnectionPurpose?
    private var provedSecret: [UInt8]?
    private var state: State = .closed
    private var context: ChannelHandlerContext?
    private var remoteAddress = "unknown"
    private var handshakeTimer: Scheduled<Void>?
    private var closeTimer: Scheduled<Void>?
    private var closeReason: CloseReason?
    private var socketError: (any Error)?
    /// Received bytes that are no whole frame yet, and how many make one.
    private var pending = ByteBuffer()
    private var pendingNeeds = FrameHeader.size
    /// Storage for the next batch.
    private var spareFrames: [Frame] = []
    /// The rows that are prefetched for a batch must fit into the processor's cache.
    private static let batchFramesMax = 64
    private var handshakeBytes = 0
    private var needsFlush = false
    /// When the last whole message of the handshake came, or else when the socket was connected.
    private(set) var heardAt = NIODeadline.now()

    /// Drives a socket of the connecting side when `purpose` is given, of the listening side otherwise. `tls` stands before it
    /// when this side has a certificate.
    init(
        configuration: TransportConfiguration, delegate: any ConnectionDelegate, owner: any ConnectionOwner,
        purpose: ConnectionPurpose?, tls: TLSNegotiation?
    ) {
        self.configuration = configuration
        self.delegate = delegate
        self.owner = owner
        self.purpose = purpose
        self.tls = tls
    }

    var isOpen: Bool {
        if case .open = state { return true }
        return false
    }

    /// Whether the other side has sent a whole message of the handshake.
    var hasSpoken: Bool { handshakeBytes > 0 }

    // MARK: For the connection

    var socketBufferedBytes: Int {
        guard let options = context?.channel.syncOptions else { return 0 }
        return (try? options.getOption(.bufferedWritableBytes)) ?? 0
    }

    /// Whether the socket's queue is below its high watermark. This is cheaper to ask than `socketBufferedBytes`.
    var isWritable: Bool { context?.channel.isWritable ?? true }

    func write(_ bytes: [UInt8]) {
        needsFlush = true
        context?.write(wrapOutboundOut(bytes.withUnsafeBytes { ByteBuffer(bytes: $0) }), promise: nil)
    }

    func flush() {
        if exchange(&needsFlush, with: false) { context?.flush() }
    }

    /// Sends what waits and `lastWords`, then closes; cuts the connection when that takes too long. After last words the
    /// other side is left to close first: closing on bytes of its that are still on their way would reset the connection,
    /// and with it what it has not read yet.
    func finish(_ reason: CloseReason, lastWords: ErrorMessage? = nil) {
        guard let context else { return }
        var connection: Connection?
        switch state {
        case .closing: return
        // It has not begun yet, and will not.
        case .closed: return cut(reason)
        // Nothing waits to be sent that matters.
        case .handshake where lastWords == nil: return cut(reason)
        case .handshake: break
        case .open(let open): connection = open
        }
        connection?.handOver()
        // Handing over may itself have found that too much waits, and have ended the connection.
        guard closeReason == nil else { return }
        closeReason = reason
        state = .closing(connection)
        connection?.isOpen = false
        handshakeTimer?.cancel()
        pending = ByteBuffer()
        if case .slowPeer = reason { return closeSocket() }
        let written = context.eventLoop.makePromise(of: Void.self)
        let mode: CloseMode = lastWords == nil ? .all : .output
        written.futureResult.assumeIsolated().whenComplete { [weak self] _ in
            self?.closeSocket(mode: mode)
        }
        closeTimer = context.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(configuration.closeTimeoutMs)) {
            [weak self] in self?.closeSocket()
        }
        let lastFrame = encoded(lastWords.map { .error($0) })
        if let lastWords { showLastError(lastWords, as: lastFrame, on: connection) }
        context.writeAndFlush(wrapOutboundOut(lastFrame), promise: written)
    }

    /// The last error bypasses `Connection.send`, which shows every other frame. `connection` is nil during the handshake.
    private func showLastError(_ error: ErrorMessage, as frame: ByteBuffer, on connection: Connection?) {
        guard let observer = delegate.frameObserver else { return }
        frame.withUnsafeReadableBytes { (bytes: UnsafeRawBufferPointer) -> Void in
            if let connection {
                observer.passed(bytes, .error(error), isReceived: false, on: connection)
            } else {
                observer.passedInHandshake(bytes, error, isReceived: false, address: remoteAddress)
            }
        }
    }

    /// Closes at once, whatever waits to be sent, and gives the descriptor back before it returns.
    func cut(_ reason: CloseReason) {
        guard context != nil else { return }
        closeReason = closeReason ?? reason
        closeSocket()
    }

    private func closeSocket(mode: CloseMode = .all) {
        if let tls { tls.close(mode: mode) } else { context?.close(mode: mode, promise: nil) }
    }

    // MARK: Channel events

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        if context.channel.isActive { begin(context) }
    }

    func channelActive(context: ChannelHandlerContext) { begin(context) }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var incoming = unwrapInboundIn(data)
        switch state {
        case .closing, .closed: return
        case .handshake: break
        case .open(let connection): connection.bytesIn &+= UInt64(incoming.readableBytes)
        }
        guard pending.readableBytes > 0 else {
            decode(&incoming)
            if incoming.readableBytes > 0 { keep(incoming) }
            return
        }
        pending.writeBuffer(&incoming)
        guard pending.readableBytes >= pendingNeeds else { return }
        // Taken out while the delegate runs, which may end the connection and with it what is pending.
        var bytes = pending
        pending = ByteBuffer()
        decode(&bytes)
        if bytes.readableBytes > 0 { keep(bytes) }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        guard case .open(let connection) = state else { return }
        delegate.connectionReadCompleted(connection)
        if !delegate.defersFlushes { connection.flush() }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        let writable = context.channel.isWritable
        if !writable, case .open(let connection) = state { connection.readPauses += 1 }
        try? context.channel.syncOptions?.setOption(.autoRead, value: writable)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // Frames say how long they are: that no farewell of TLS came says nothing.
        if let error = error as? NIOSSLError, error == .uncleanShutdown { return }
        socketError = socketError ?? error
        if closeReason == nil, !isOpen, let refusal = tls?.refusal(after: error) { closeReason = .refused(refusal) }
        closeSocket()
    }

    func channelInactive(context: ChannelHandlerContext) { ended() }

    func handlerRemoved(context: ChannelHandlerContext) { ended() }

    // MARK: Life

    private func begin(_ context: ChannelHandlerContext) {
        guard case .closed = state, closeReason == nil else { return }
        if let address = context.remoteAddress { remoteAddress = Self.text(of: address) }
        var random = SystemRandomNumberGenerator()
        var terms = HandshakeMachine.Terms(
            clusterName: configuration.clusterName, clusterID: delegate.clusterID,
            secrets: configuration.credentials.current.secrets,
            identity: configuration.identity,
            nonce: (0..<Handshake.nonceBytes).map { _ in UInt8.random(in: .min ... .max, using: &random) })
        terms.versionMin = configuration.versionMin
        var machine = purpose.map { HandshakeMachine.connecting(terms, purpose: $0) } ?? .listening(terms)
        let first = machine.start()
        state = .handshake(machine)
        let timeoutMs = configuration.handshakeTimeoutMs
        handshakeTimer = context.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(timeoutMs)) { [weak self] in
            let error = ErrorMessage(
                code: .protocolViolation, detail: "the handshake was not finished within \(timeoutMs) ms")
            self?.finish(.handshakeTimeout(milliseconds: timeoutMs), lastWords: error)
        }
        if let first { context.writeAndFlush(wrapOutboundOut(encoded(first)), promise: nil) }
    }

    private func ended() {
        guard context != nil else { return }
        handshakeTimer?.cancel()
        closeTimer?.cancel()
        context = nil
        // A reset says no more than an end: the other side went away before it had read everything.
        let failure = socketError.flatMap { isOpen && SocketFailure.isReset($0) ? nil : $0 }
        let reason = closeReason ?? failure.map { .failed(SocketFailure.text(of: $0)) } ?? .remote
        closeReason = reason
        let last = state
        state = .closed
        switch last {
        case .open(let connection), .closing(let connection?):
            connection.detach()
            owner.closed(connection, reason: reason)
            delegate.connectionClosed(connection, reason: reason)
        case .handshake, .closing(nil), .closed:
            owner.failed(reason)
            delegate.handshakeFailed(with: remoteAddress, isOutgoing: purpose != nil, reason: reason)
        }
    }

    // MARK: Frames

    /// Keeps what is no whole frame yet.
    private func keep(_ bytes: ByteBuffer) {
        switch state {
        case .closing, .closed: return
        case .handshake:
            let received = handshakeBytes + bytes.readableBytes
            guard received <= WireLimits.handshakeBytesMax else {
                return violate(
                    .overLimit(
                        field: "bytes before the end of the handshake", found: received,
                        max: WireLimits.handshakeBytesMax))
            }
        case .open: break
        }
        pending.clear(minimumCapacity: min(pendingNeeds, configuration.readBytesMax))
        pending.writeImmutableBuffer(bytes)
    }

    /// Delivers every whole frame at the front of `bytes` and takes it away.
    private func decode(_ bytes: inout ByteBuffer) {
        let consumed = bytes.withUnsafeReadableBytes { whole -> Int in
            var offset = 0
            while true {
                let rest = UnsafeRawBufferPointer(rebasing: whole[offset...])
                do throws(WireError) {
                    switch state {
                    case .closing, .closed:
                        return whole.count
                    case .handshake(let machine):
                        guard case .frame(let frame, let taken) = try next(rest, WireLimits.handshakeBytesMax) else {
                            return offset
                        }
                        offset += taken
                        handshakeBytes += taken
                        heardAt = .now()
                        if case .error(let refusal) = frame.message {
                            delegate.frameObserver?.passedInHandshake(
                                UnsafeRawBufferPointer(rebasing: rest[..<taken]), refusal, isReceived: true,
                                address: remoteAddress)
                        }
                        advance(machine, frame)
                    case .open(let connection):
                        return offset + (try deliver(rest, to: connection))
                    }
                } catch {
                    if handshakeBytes == 0, !isOpen, TLSNegotiation.isTLS(rest) == true {
                        let refusal = ErrorMessage(
                            code: .tlsRequired,
                            detail: "you speak TLS, and this side has no certificate: give it --tls DIRECTORY"
                        )
                        finish(.refused(refusal), lastWords: refusal)
                    } else {
                        violate(error)
                    }
                    return whole.count
                }
            }
        }
        bytes.moveReaderIndex(forwardBy: consumed)
    }

    /// Delivers the whole frames at the front of `bytes` in their order, and returns the bytes taken. The frames before a malformed one
    /// are delivered before it throws.
    private func deliver(_ bytes: UnsafeRawBufferPointer, to connection: Connection) throws(WireError) -> Int {
        var batch = exchange(&spareFrames, with: [])
        var (end, holdsAnswers, goesOn) = (0, false, true)
        func deliverBatch() {
            guard !batch.isEmpty else { return }
            connection.framesIn &+= UInt64(batch.count)
            if goesOn { delegate.connection(connection, receivedBatch: batch) }
            batch.removeAll(keepingCapacity: true)
            goesOn = isOpen
        }
        defer {
            deliverBatch()
            spareFrames = batch
        }
        while goesOn {
            let rest = UnsafeRawBufferPointer(rebasing: bytes[end...])
            guard case .frame(let frame, let taken) = try next(rest, WireLimits.frameBytesMax) else { break }
            end += taken
            delegate.frameObserver?.passed(
                .init(rebasing: rest[..<taken]), frame.message, isReceived: true, on: connection)
            if connection.isObserver, !frame.message.isOpenToObservers {
                refuseObserver(frame.header, on: connection)
                goesOn = isOpen
                continue
            }
            // A compressed frame may be large in memory, so it is not kept.
            guard frame.header.type.isBatched, !frame.header.flags.contains(.compressed) else {
                deliverBatch()
                if goesOn { deliver(frame, to: connection) }
                goesOn = isOpen
                continue
            }
            let isAnswer = frame.header.flags.contains(.answer)
            if isAnswer != holdsAnswers || batch.count == Self.batchFramesMax { deliverBatch() }
            holdsAnswers = isAnswer
            batch.append(frame)
        }
        return end
    }

    private func refuseObserver(_ header: FrameHeader, on connection: Connection) {
        guard header.requestID != .oneWay, !header.flags.contains(.answer) else { return }
        let detail =
            "an observer's certificate permits status, doctor and trace, but not this \(header.type): use a client's"
        connection.send(
            .error(ErrorMessage(code: .badCertificate, detail: detail)), requestID: header.requestID, answer: true)
    }

    private func deliver(_ frame: Frame, to connection: Connection) {
        connection.framesIn &+= 1
        if case .forward(let forward) = frame.message {
            owner.forward(forward, frame.header, from: connection)
        } else {
            delegate.connection(connection, received: frame)
        }
    }

    private func next(_ bytes: UnsafeRawBufferPointer, _ max: Int) throws(WireError) -> FrameDecoder.Step {
        let step = try FrameDecoder.next(bytes, bodyBytesMax: max)
        if case .needsBytes(let count) = step { pendingNeeds = count }
        return step
    }

    private func advance(_ machine: HandshakeMachine, _ frame: Frame) {
        let hello: Hello? = if case .hello(let hello) = frame.message { hello } else { nil }
        peerPurpose = hello?.purpose ?? peerPurpose
        if let refusal = tls?.refusal ?? tls?.peerCertificate?.refusal(of: hello, by: configuration.credentials) {
            return finish(.refused(refusal), lastWords: refusal)
        }
        var machine = machine
        var action = machine.receive(frame.message)
        if case .askAdmission(let hello) = action {
            provedSecret = machine.provedSecret
            let error = owner.admit(hello) ?? delegate.admit(hello)
            action = error.map { machine.refuse($0) } ?? machine.admit()
        }
        state = .handshake(machine)
        switch action {
        case .send(let message): context?.writeAndFlush(wrapOutboundOut(encoded(message)), promise: nil)
        case .open(let agreement, let message): open(agreement, message, peerTime: frame.header.time)
        case .refuse(let error): finish(.refused(error), lastWords: error)
        case .refusedByPeer(let error): finish(.refusedByPeer(error))
        case .askAdmission: preconditionFailure("admission is decided above")
        }
    }

    private func open(_ agreement: HandshakeMachine.Agreement, _ message: Message?, peerTime: HybridTime) {
        guard let context else { return }
        handshakeTimer?.cancel()
        handshakeTimer = nil
        if let message { context.writeAndFlush(wrapOutboundOut(encoded(message)), promise: nil) }
        let connection = Connection(
            agreement: agreement, peerTime: peerTime, isOutgoing: purpose != nil, remoteAddress: remoteAddress,
            eventLoop: context.eventLoop, certificate: tls?.peerCertificate, provedSecret: provedSecret,
            configuration: configuration, delegate: delegate, handler: self)
        state = .open(connection)
        owner.opened(connection)
        delegate.connectionOpened(connection)
    }

    private func violate(_ error: WireError) {
        finish(.malformed(error), lastWords: ErrorMessage(code: .protocolViolation, detail: "\(error)"))
    }

    /// A frame of the handshake, or nothing.
    private func encoded(_ message: Message?) -> ByteBuffer {
        guard let message else { return ByteBuffer() }
        var encoder = FrameEncoder(capacity: 512)
        let stamp = delegate.stamp()
        let isBetweenNodes = (purpose ?? peerPurpose ?? .client) != .client
        encoder.append(
            message, requestID: .oneWay, time: isBetweenNodes ? delegate.hostTime : stamp.time, epoch: stamp.epoch)
        return ByteBuffer(bytes: encoder.output.bytes)
    }

    private static func text(of address: SocketAddress) -> String {
        guard let ip = address.ipAddress, let port = address.port else { return "\(address)" }
        return HostPort(host: ip, port: port).description
    }
}
