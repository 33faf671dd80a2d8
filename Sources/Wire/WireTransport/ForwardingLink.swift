import NIOCore
import Wire

/// The connection over which a node forwards requests to one other node. It closes when it is idle. Confined to its event loop.
final class ForwardingLink: ConnectionDelegate, @unchecked Sendable {
    /// Where the response to a forwarded request goes.
    struct Origin {
        let client: Connection
        let requestID: RequestID

        func respond(_ message: Message) {
            client.send(message, requestID: requestID, answer: true)
            client.flush()
        }

        func refuse(_ code: ErrorCode, _ detail: String) { respond(.error(ErrorMessage(code: code, detail: detail))) }
    }

    private struct Pending {
        let origin: Origin
        let isWrite: Bool
        let sentAt = NIODeadline.now()
    }

    /// Requests that may wait for the target: a publish and a fetch for each partition of four of the largest topics.
    private static let pendingMax = 8 * WireLimits.partitionsMax
    /// Bytes that may wait for the target to read them: four of the largest batches.
    private static let bufferedBytesMax = 4 * WireLimits.batchBytesMax
    /// How long a request may stay unanswered, and the link unused: longer than the longest fetch.
    private static let patience = TimeAmount.milliseconds(Int64(Fetch.waitMsMax) + 5_000)
    private static let sweepInterval = TimeAmount.seconds(5)

    private(set) var isClosed = false
    private let target: PeerIdentity
    private let name: String
    private let node: any ConnectionDelegate
    private var link: PeerLink?
    private var sweeper: RepeatedTask?
    private var pending: [RequestID: Pending] = [:]
    private var lastID: UInt32 = 0
    private var usedAt = NIODeadline.now()
    /// Whether the target shuts down: it gets no new requests, and the link closes when its writes are answered.
    private var isDraining = false

    /// Starts to connect.
    init(
        to target: PeerIdentity, configuration: TransportConfiguration, node: any ConnectionDelegate,
        eventLoop: any EventLoop
    ) {
        self.target = target
        self.node = node
        name = configuration.identity.name
        var configuration = configuration
        configuration.identity = PeerIdentity(
            role: .agent, id: .none, name: String("forwarded by \(name)".cut(toBytes: WireLimits.nameBytesMax)),
            incarnation: configuration.identity.incarnation, address: "")
        link = PeerLink(
            address: target.address, purpose: .client, configuration: configuration, delegate: self,
            eventLoop: eventLoop)
        link?.start()
        sweeper = eventLoop.scheduleRepeatedTask(initialDelay: Self.sweepInterval, delay: Self.sweepInterval) {
            [weak self] _ in self?.sweep()
        }
    }

    func send(_ request: Message, trace: TraceContext?, for origin: Origin) {
        usedAt = .now()
        guard let connection = link?.connection, connection.isOpen, !isDraining else {
            let reason = isDraining ? "it is shutting down" : link?.lastFailure?.reason ?? "it is being connected"
            return origin.refuse(.notReady, "'\(name)' cannot forward to '\(target.name)': \(reason)")
        }
        guard pending.count < Self.pendingMax, connection.bufferedBytes < Self.bufferedBytesMax else {
            return origin.refuse(
                .overloaded, "'\(name)' has \(pending.count) forwarded requests waiting for '\(target.name)'")
        }
        // The sweep ends a request long before its number comes round again.
        repeat { lastID &+= 1 } while RequestID(lastID) == .oneWay
        pending[RequestID(lastID)] = Pending(origin: origin, isWrite: request.type == .produce)
        connection.send(request, requestID: RequestID(lastID), answer: false, trace: trace)
        connection.flush()
    }

    /// Closes for good; pending requests fail.
    func close() {
        isClosed = true
        sweeper?.cancel()
        sweeper = nil
        link?.stop()
        link = nil
        fail(because: "the connection between them was closed") { _ in true }
    }

    private func sweep() {
        let now = NIODeadline.now()
        fail(because: "it did not answer in time") { now - $0.sentAt > Self.patience }
        if now - usedAt > Self.patience { close() }
    }

    private func fail(because reason: String, where isOver: (Pending) -> Bool) {
        let detail = "'\(name)' forwarded the request to '\(target.name)', and \(reason)"
        for (id, request) in pending where isOver(request) {
            pending[id] = nil
            request.origin.refuse(request.isWrite ? .outcomeUnknown : .notReady, detail)
        }
    }

    /// A client takes these codes as statements about the node that it is connected to, which is not the one that made them.
    private static func response(to answer: Message) -> Message {
        guard case .error(let error) = answer, [.draining, .clockDrift, .tooOld].contains(error.code) else {
            return answer
        }
        return .error(ErrorMessage(code: .notReady, detail: error.detail))
    }

    // MARK: ConnectionDelegate

    func stamp() -> (time: HybridTime, epoch: Epoch) { node.stamp() }

    var clusterID: ClusterID { node.clusterID }

    func admit(_ hello: Hello) -> ErrorMessage? {
        ErrorMessage(code: .protocolViolation, detail: "a forwarding link takes no connections")
    }

    func connectionOpened(_ connection: Connection) {
        if connection.peer.id != target.id { connection.close(.local("another node answers at this address")) }
    }

    func connection(_ connection: Connection, received frame: Frame) {
        if frame.header.flags.contains(.answer) {
            pending.removeValue(forKey: frame.header.requestID)?.origin.respond(Self.response(to: frame.message))
        } else if case .error(let error) = frame.message, error.code == .draining {
            isDraining = true
        }
        if isDraining, !pending.values.contains(where: \.isWrite) { close() }
    }

    func connectionReadCompleted(_ connection: Connection) {}

    func connectionClosed(_ connection: Connection, reason: CloseReason) {
        isDraining = false
        fail(because: "the connection between them ended (\(reason))") { _ in true }
    }
}
