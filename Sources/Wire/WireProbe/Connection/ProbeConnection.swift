import NIOCore
import NIOPosix
package import Wire
package import WireTransport

/// A connection to one node, on which messages are sent as they are: without routing, retries or a second node.
package struct ProbeConnection: Sendable {
    /// An answer, with the time that it took.
    package struct Answer: Sendable {
        package let header: FrameHeader
        package let message: Message
        /// Since the request was sent, in microseconds.
        package let afterUs: UInt64
    }

    /// Who answers.
    package let peer: PeerIdentity
    /// How long the connection and its handshake took, in microseconds.
    package let openedAfterUs: UInt64
    private let link: ProbeLink

    /// Connects to `host:port`. Throws `TransportError`.
    package static func open(
        _ address: String, _ configuration: TransportConfiguration
    ) async throws(TransportError) -> ProbeConnection {
        let link = ProbeLink(MultiThreadedEventLoopGroup.singleton.next())
        let startNs = SystemClock.monotonicNs
        let connecting = link.eventLoop.flatSubmit {
            Connector.connect(
                to: address, purpose: .client, configuration: configuration, delegate: link, eventLoop: link.eventLoop)
        }
        do {
            return try await connecting.map { connection in
                ProbeConnection(
                    peer: connection.peer,
                    openedAfterUs: (SystemClock.monotonicNs - startNs) / 1_000, link: link)
            }.get()
        } catch let error as TransportError { throw error } catch {
            throw .unreachable(address, reason: SocketFailure.text(of: error))
        }
    }

    /// Sends a message and waits for its answer, which may be an `error`. Throws ``MessageError`` when there is none in
    /// time, or the connection ends.
    package func ask(
        _ message: Message, waitMs: UInt64, trace: TraceContext? = nil
    ) async throws(MessageError) -> Answer {
        let link = link
        do {
            return try await link.eventLoop.flatSubmit { link.ask(message, waitMs: waitMs, trace: trace) }.get()
        } catch let error as MessageError { throw error } catch { throw MessageError(SocketFailure.text(of: error)) }
    }

    /// Sends a message that has no answer. Throws ``MessageError`` when the connection has ended.
    package func tell(_ message: Message, trace: TraceContext? = nil) async throws(MessageError) {
        let link = link
        do {
            try await link.eventLoop.flatSubmit { link.tell(message, trace: trace) }.get()
        } catch let error as MessageError { throw error } catch { throw MessageError(SocketFailure.text(of: error)) }
    }

    /// Ends the connection.
    package func close() async {
        let link = link
        try? await link.eventLoop.submit { link.connection?.close(.local("done")) }.get()
    }
}

/// The part of a probe that lives on its event loop.
final class ProbeLink: ConnectionDelegate, @unchecked Sendable {
    private struct Waiting {
        let promise: EventLoopPromise<ProbeConnection.Answer>
        let sentNs: UInt64
    }

    let eventLoop: any EventLoop
    private(set) var connection: Connection?
    private var name = "the node"
    private var waiting: [RequestID: Waiting] = [:]
    private var lastRequest: UInt32 = 0
    private var epoch = Epoch.none
    // Frames bear the time of the node, whatever this host's clock shows.
    private var peerMs: UInt64 = 0
    private var peerHeardMs: UInt64 = 0

    init(_ eventLoop: any EventLoop) { self.eventLoop = eventLoop }

    func ask(_ message: Message, waitMs: UInt64, trace: TraceContext?) -> EventLoopFuture<ProbeConnection.Answer> {
        let promise = eventLoop.makePromise(of: ProbeConnection.Answer.self)
        guard let connection, connection.isOpen else {
            promise.fail(MessageError("the connection to \(name) has ended"))
            return promise.futureResult
        }
        lastRequest = lastRequest == .max ? 1 : lastRequest + 1
        let request = RequestID(lastRequest)
        waiting[request] = Waiting(promise: promise, sentNs: SystemClock.monotonicNs)
        connection.send(message, requestID: request, answer: false, trace: trace)
        connection.flush()
        let timer = eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(Int64(clamping: waitMs))) { [self] in
            waiting.removeValue(forKey: request)?.promise.fail(
                MessageError("\(name) has not answered within \(waitMs) ms"))
        }
        promise.futureResult.whenComplete { _ in timer.cancel() }
        return promise.futureResult
    }

    func tell(_ message: Message, trace: TraceContext?) -> EventLoopFuture<Void> {
        guard let connection, connection.isOpen else {
            return eventLoop.makeFailedFuture(MessageError("the connection to \(name) has ended"))
        }
        connection.send(message, requestID: .oneWay, answer: false, trace: trace)
        connection.flush()
        return eventLoop.makeSucceededVoidFuture()
    }

    func stamp() -> (time: HybridTime, epoch: Epoch) {
        let nowMs = SystemClock.monotonicMs
        let ms = peerMs == 0 ? SystemClock.wallMs : peerMs + nowMs - min(nowMs, peerHeardMs)
        return (HybridTime(milliseconds: ms), epoch)
    }

    var clusterID: ClusterID { .none }

    func admit(_ hello: Hello) -> ErrorMessage? {
        ErrorMessage(code: .protocolViolation, detail: "a tool takes no connections")
    }

    private func hear(_ time: HybridTime) {
        peerMs = time.milliseconds
        peerHeardMs = SystemClock.monotonicMs
    }

    func connectionOpened(_ connection: Connection) {
        self.connection = connection
        name = connection.peer.name
        hear(connection.peerTime)
    }

    func connection(_ connection: Connection, received frame: Frame) {
        hear(frame.header.time)
        epoch = frame.header.epoch
        guard frame.header.flags.contains(.answer), let asked = waiting.removeValue(forKey: frame.header.requestID)
        else { return }
        asked.promise.succeed(
            .init(
                header: frame.header, message: frame.message, afterUs: (SystemClock.monotonicNs - asked.sentNs) / 1_000)
        )
    }

    func connectionReadCompleted(_ connection: Connection) {}

    func connectionClosed(_ connection: Connection, reason: CloseReason) {
        self.connection = nil
        let error = MessageError("the connection to \(name) ended: \(reason)")
        for asked in waiting.values { asked.promise.fail(error) }
        waiting = [:]
    }
}
