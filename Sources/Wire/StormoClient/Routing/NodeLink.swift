import Logging
import NIOCore
import Wire
import WireTransport

/// One node as the client reaches it: the link, the requests in flight on its connection, and what is thought of it.
/// Confined to the event loop.
final class NodeLink: ConnectionDelegate, @unchecked Sendable {
    /// Where it is, `host:port`.
    let address: String
    /// The node of the open connection.
    private(set) var nodeID: NodeID?
    /// Its name, for errors; the address before the first connection.
    private(set) var name: String
    /// The open connection.
    private(set) var connection: Connection?
    /// What was asked of it and not answered yet.
    var requests: RequestTable
    /// Whether it left a request unanswered for long and has said nothing since: others are preferred.
    var isSilent = false
    /// Whether the membership takes it for dead, suspect or gone.
    var isDoubted = false {
        didSet { if isDoubted != oldValue { hasAnsweredInDoubt = false } }
    }
    private var hasAnsweredInDoubt = false
    /// Whether it has lately sent a request about a key elsewhere, as a withdrawn node does: others are preferred.
    private var isAvoided = false
    /// Whether it has lately delayed a write beyond its bound. The next ones go without, so that they need not be sent twice.
    private var isPastBounds = false
    /// Whether its clock and this host's are known to agree: false until its first answer on a connection, and again once
    /// either side has refused the other's time.
    private(set) var isClockRight = false
    /// Whether the cluster finds it far from a quorum: other replicas coordinate its keys.
    var isDistant = false
    /// Whether it shuts down: it is asked nothing new, and the connection ends when it has answered what is in flight.
    var isLeaving = false
    /// Whether neither a seed nor the members lead to it any more.
    var isUnwanted = false
    /// Whether large writes wait for room in its connection. Later ones queue behind them.
    var hasHeldWrites = false
    /// Whether it rests because another address leads to the same node.
    private(set) var isAlias = false
    /// The cluster that the node has shown on this connection; `.none` while it has joined none.
    var shownClusterID = ClusterID.none {
        didSet { hasReportedStranger = false }
    }

    private let engine: RouterEngine
    private let createdAt = NIODeadline.now()
    private var hasReportedStranger = false
    private var hasReportedForwarding = false
    private var link: PeerLink?
    private var lastLogged: String?
    private var clockProbe = ClockProbe()
    private(set) var timingProbe = TimingProbe()
    private var silence = SilenceWatch()
    /// The count of received frames, and the sweep that first saw it.
    private var heard = (frames: UInt64(0), at: NIODeadline.uptimeNanoseconds(0))

    init(address: String, engine: RouterEngine, configuration: TransportConfiguration) {
        self.address = address
        self.engine = engine
        name = address
        requests = RequestTable(max: engine.configuration.inFlightMax)
        link = PeerLink(
            address: address, purpose: .client, configuration: configuration, delegate: self,
            eventLoop: engine.eventLoop)
    }

    /// Why there is no connection, for people.
    var status: String {
        if connection != nil { return "connected" }
        if isAlias { return "leads to a node that is connected under another address" }
        if let failure = link?.lastFailure { return failure.reason }
        return link?.unresolvedHost.map { "the DNS lookup of '\($0)' has got no answer yet" } ?? "no answer yet"
    }

    /// Whether the first attempt to connect is still under way.
    var isNew: Bool { connection == nil && !isAlias && link.map { $0.lastFailure == nil } ?? false }

    /// Whether the first attempt to connect is so young that waiting for it beats a detour through another node.
    func isAboutToOpen(at now: NIODeadline) -> Bool {
        isNew && now - createdAt < .milliseconds(ClientLimits.directConnectionWaitMs)
    }

    /// Whether the node is known to be in the client's cluster. One that has joined none may bootstrap another at any moment.
    var isInCluster: Bool { shownClusterID == engine.clusterID }

    /// Why it has refused this side, or been refused, when only another setting removes the reason.
    var refusal: ErrorCode? { connection == nil ? link?.lastFailure?.permanentRefusal : nil }

    /// Connects, and again after every loss.
    func start() {
        isAlias = false
        link?.start()
    }

    /// Tries at once to connect: the members say that the node is back.
    func tryNow() { link?.tryNow() }

    /// Closes for good. What is in flight ends when the connection does.
    func stop() {
        link?.stop()
        link = nil
    }

    /// Closes the connection; it is tried again after a pause.
    func disconnect() { connection?.close(.local("'\(name)' is shutting down")) }

    /// Closes until `start`: another address leads to the same node.
    func rest() {
        isAlias = true
        link?.stop()
    }

    /// Closes the connection to a node of another cluster, and logs that once.
    func rejectStranger() {
        if !hasReportedStranger { engine.logger.error("\(engine.seedCheck.report(ofStranger: address))") }
        hasReportedStranger = true
        connection?.close(.local("it belongs to another cluster"))
    }

    /// Logs, once for each outage, that requests for this node take a detour.
    func reportForwarding(to name: String) {
        guard !hasReportedForwarding, connection == nil else { return }
        hasReportedForwarding = true
        engine.logger.warning(
            "no connection to '\(name)' at \(address) (\(status)): other nodes forward requests to it")
    }

    /// Whether a large write may be sent now.
    var takesLargeWrite: Bool { !hasHeldWrites && requests.largeBytes < ClientLimits.largeBytesInFlightMax }

    var distance: LinkDistance { clockProbe.distance }

    /// Whether there is no reason to prefer another node.
    var isGood: Bool { !isSilent && !isDoubted && !isAvoided && isClockRight }

    /// Whether it responds to this client. One that the others miss may work on the far side of a split network.
    var isHeard: Bool { !isSilent && (!isDoubted || hasAnsweredInDoubt) }

    /// Whether neither this client nor gossip hears the node.
    var isPresumedGone: Bool { isSilent && isDoubted }

    var silenceReport: String { "'\(name)' at \(address) does not respond, and other nodes miss it too" }

    /// Called at each sweep, which spares the path of responses a reading of the clock.
    func recordFrames(at now: NIODeadline) {
        if let frames = connection?.framesIn, frames != heard.frames { heard = (frames, now) }
    }

    /// Whether any frame has arrived lately. Known only while requests are in flight.
    func hasResponded(withinMs: Int64, at now: NIODeadline) -> Bool { now - heard.at < .milliseconds(withinMs) }

    /// The next step for the writes that wait for the node.
    func examineSilence(at now: NIODeadline) -> SilenceWatch.Step {
        guard let connection else { return .wait }
        let nowMs = now.uptimeNanoseconds / 1_000_000
        let step = silence.step(framesIn: connection.framesIn, isSuspected: isDoubted, nowMs: nowMs)
        if step == .giveUp { isSilent = true }
        return isPresumedGone ? .giveUp : step
    }

    /// Whether overwrites are sent to it with a bound on their versions.
    var takesBoundedWrites: Bool { !isPastBounds }

    /// Draws the consequences of a refusal for this operation and the next ones.
    func recordRefusal(_ code: ErrorCode, of operation: Operation) {
        if code == .notReady, case .key = operation.route { isAvoided = true }
        guard code == .boundPassed else { return }
        (operation.mayBeBounded, isPastBounds) = (false, true)
        operation.forgetTried()
    }

    /// Lets the next request find out whether the node still refuses.
    func forgetRefusals() { (isAvoided, isPastBounds) = (false, false) }

    /// Gives the node what this process has to add to traces; false without a connection.
    func take(_ spans: SpanReporter) -> Bool {
        guard let connection else { return false }
        let waiting = spans.take()
        guard !waiting.isEmpty else { return true }
        connection.send(.spans(Spans(spans: waiting)), requestID: .oneWay, answer: false)
        connection.flush()
        return true
    }

    /// Asks the node for the cluster's time. Returns false if it cannot be asked.
    func askForTime() -> Bool {
        guard let connection, clockProbe.send(on: connection) else { return false }
        connection.flush()
        return true
    }

    /// Notes what an answer of it says about the two clocks.
    private func judgeClock(_ answer: Message) {
        if case .error(let error) = answer {
            if error.code == .clockDrift || error.code == .tooOld { isClockRight = false }
        } else if !isClockRight {
            isClockRight = true
            engine.counters.count(.admissions)
        }
    }

    // MARK: ConnectionDelegate

    func stamp() -> (time: HybridTime, epoch: Epoch) { (engine.clock.now(), engine.epoch) }

    var clusterID: ClusterID { engine.clusterID }

    func admit(_ hello: Hello) -> ErrorMessage? {
        ErrorMessage(code: .protocolViolation, detail: "a client takes no connections")
    }

    func connectionOpened(_ connection: Connection) {
        self.connection = connection
        nodeID = connection.peer.id
        name = connection.peer.name
        lastLogged = nil
        hasReportedForwarding = false
        isSilent = false
        silence = SilenceWatch()
        isClockRight = false
        _ = engine.clock.merge(connection.peerTime, from: connection.peer.id)
        // The node answers in order, so the time is known before the ring.
        clockProbe = ClockProbe()
        if engine.configuration.findsLostWrites { timingProbe.send(on: connection) }
        _ = askForTime()
        engine.opened(self)
    }

    func connection(_ connection: Connection, received frame: Frame) {
        if clockProbe.receive(frame, correcting: engine.clock) { return }
        if timingProbe.receive(frame, raising: engine.timing) { return }
        if let aheadMs = engine.clock.merge(frame.header.time, from: connection.peer.id) {
            return drifted(connection, aheadMs)
        }
        (isSilent, hasAnsweredInDoubt) = (false, isDoubted)
        if frame.header.flags.contains(.answer) { judgeClock(frame.message) }
        engine.received(frame, on: self)
    }

    func connection(_ connection: Connection, receivedBatch frames: [Frame]) {
        var merged: HybridTime?
        for frame in frames where connection.isOpen {
            // A batch has no errors, so a frame with the time of the previous one says nothing new about the node.
            if frame.header.time == merged {
                engine.received(frame, on: self)
            } else {
                self.connection(connection, received: frame)
            }
            merged = frame.header.time
        }
    }

    func connectionReadCompleted(_ connection: Connection) { engine.flush() }

    func connectionClosed(_ connection: Connection, reason: CloseReason) {
        self.connection = nil
        let node = nodeID
        nodeID = nil
        let wasLeaving = isLeaving
        isLeaving = false
        if !wasLeaving { log("connection to \(name) at \(address) ended: \(reason)") }
        engine.lost(self, node: node, requests.removeAll(), reason)
    }

    func handshakeFailed(with remoteAddress: String, isOutgoing: Bool, reason: CloseReason) {
        // It was reported already, by the node that shuts down itself.
        if case .refusedByPeer(let error) = reason, error.code == .draining { return }
        if reason.permanentRefusal == .wrongCluster, engine.clusterID != .none {
            return rejectStranger()
        }
        // A command ends with it, and says so then.
        if reason.permanentRefusal != nil, engine.configuration.role == .tool { return }
        log("no connection to \(address): \(reason)")
    }

    func lookupFailed(_ line: String) { log(line) }

    private func drifted(_ connection: Connection, _ aheadMs: UInt64) {
        guard connection.isOpen else { return }
        engine.counters.count(.clockDrifts)
        connection.close(
            .local(
                "the clock of '\(name)' is \(aheadMs) ms ahead of this host's, at most \(engine.configuration.clockDriftMaxMs) ms "
                    + "are allowed: set the clocks right (NTP)"))
    }

    /// Says something once, not at every attempt.
    private func log(_ line: String) {
        guard line != lastLogged, engine.isRunning, !isAlias, link != nil else { return }
        lastLogged = line
        engine.logger.warning("\(line)")
    }
}

extension [NodeLink] {
    /// Measures one link, and those whose distance is unknown. The same requests keep the client's clock.
    func measureDistances() {
        _ = shuffled().first { $0.askForTime() }
        for link in self where link.distance.roundTripMs == nil { _ = link.askForTime() }
    }

    /// Nodes that are alive again are connected to at once, not after the pause that has grown while they were away.
    func tryReturned(_ state: ClusterState, since previous: ClusterState?) {
        let away = Set((previous?.members ?? []).lazy.filter { $0.state != .alive }.map(\.identity.id))
        guard !away.isEmpty else { return }
        for member in state.members where member.state == .alive && away.contains(member.identity.id) {
            for link in self where link.address == member.identity.address { link.tryNow() }
        }
    }

    /// Why all refuse this side: what the first one says, since the others say the same of themselves.
    var refusal: (code: ErrorCode, words: String)? {
        guard let first, let code = first.refusal, allSatisfy({ $0.refusal != nil }) else { return nil }
        let others = count > 2 ? "; so do the \(count - 1) others" : count == 2 ? "; so does the other one" : ""
        return (code, "\(first.address) \(first.status)\(others)")
    }

    /// Why there are no connections, for people. What holds of several is said once.
    var report: String {
        var reasons: [(status: String, addresses: [String])] = []
        for link in self {
            if let index = reasons.firstIndex(where: { $0.status == link.status }) {
                reasons[index].addresses.append(link.address)
            } else {
                reasons.append((link.status, [link.address]))
            }
        }
        return reasons.map { "\($0.addresses.joined(separator: ", ")): \($0.status)" }.joined(separator: "; ")
    }
}

extension TransportConfiguration {
    /// The settings of a client's links. Each call makes a new incarnation.
    init(of client: ClientConfiguration) {
        self.init(
            clusterName: client.clusterName, credentials: client.credentials,
            identity: PeerIdentity(
                role: client.role, id: .none, name: client.name, incarnation: SystemClock.wallMs, address: ""))
        reconnectPauseMs = client.reconnectPauseMs
        if !client.isPartOfCluster { versionMin = Handshake.clientVersion }
    }
}
