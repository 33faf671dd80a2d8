import Certificates
import Logging
import Membership
import NIOCore
import NodeCore
import NodeStorage
import Wire
import WireTransport

/// Drives a node's core and membership: hands them what arrives, does what they say. It decides nothing. Confined to the
/// node's event loop, where all of its connections live, so a request enters, is decided and leaves without a hop.
final class NodeDriver: ConnectionDelegate, @unchecked Sendable {
    let eventLoop: any EventLoop
    private let logger: Logger
    let observer: NodeObserver
    let storage: StorageEngine
    let transport: TransportConfiguration
    private let directory: String
    private var identity: NodeIdentity
    private(set) var core: Node
    var clock: NodeClock
    private(set) var swim: Swim
    // These hold the driver until `stop`. A weak reference would make every retain and release of it take the runtime's slow path.
    private var wake: Scheduled<Void>?
    private var ticker: Ticker?
    private var bootstrapReports: RepeatedTask?
    private var nextMaintenanceMs: UInt64 = 0
    private let syncs: SyncStarter
    private(set) var traffic = Traffic()
    private(set) var unread: UnreadAnswers
    private(set) var clocks = PeerClocks()
    private var memberNews = MemberNews()
    private var departed = DepartedMembers()
    private var revoked: RevokedCertificates
    private var withdrawn = WithdrawnConnections()
    private var isDraining = false
    private var isStopped = false
    private var isTurnEndDue = false
    private var arePeersUnsaved = false
    private var nextMemberReviewMs: UInt64 = 0

    // Incoming connections by number.
    private(set) var channels: [ChannelID: Connection] = [:]
    private var channelIDs: [ObjectIdentifier: ChannelID] = [:]
    private var nextChannel: UInt64 = 0

    let links: PeerLinks
    /// The open outgoing bulk connections.
    private(set) var bulk: [NodeID: Connection] = [:]
    /// Who answers at the seeds, as the core knows it; of no interest any more once there is a ring.
    private var seedMembers: [NodeID]?
    private var seedCheck = OwnSeedCheck()
    private var hasRing = false
    private(set) var handshakes: HandshakeFailures
    private var inbound: InboundWatch
    private var spareOutputs: [NodeOutput] = []
    private var prefetcher = KeyPrefetcher()
    private var unflushed = UnflushedConnections()

    /// Where others connect to; given once it listens.
    weak var listener: Listener?

    /// Called when the node cannot go on.
    var onFailure: ((NodeError) -> Void)?

    init(
        eventLoop: any EventLoop, configuration: NodeConfiguration, transport: TransportConfiguration,
        identity: NodeIdentity,
        storage: StorageEngine, knownPeers: [String], logger: Logger
    ) {
        self.eventLoop = eventLoop
        self.transport = transport
        self.identity = identity
        self.storage = storage
        self.logger = logger
        directory = configuration.storage.directory
        revoked = RevokedCertificates(directory: directory, credentials: transport.credentials)
        handshakes = HandshakeFailures(givesUpAfterMs: SystemClock.monotonicMs + configuration.refusedTimeoutMs)
        inbound = InboundWatch(own: transport.identity)
        links = PeerLinks(transport: transport, eventLoop: eventLoop)
        syncs = SyncStarter(eventLoop: eventLoop, storage: storage)
        unread = UnreadAnswers(bytesMax: configuration.unreadBytesMax, nodeName: configuration.name)
        var random = SystemRandomNumberGenerator()
        observer = NodeObserver(of: configuration, logger: logger, seed: random.next())
        core = Node(
            identity: transport.identity, clusterName: configuration.clusterName, limits: configuration.core,
            store: storage,
            time: NodeTime(wallMs: SystemClock.wallMs, monotonicMs: SystemClock.monotonicMs, standing: .awaited),
            randomSeed: random.next(), origin: configuration.origin)
        clock = NodeClock(of: core, storage: storage)
        swim = Swim(
            local: transport.identity, configuration: configuration.membership, seeds: configuration.seeds,
            knownPeers: knownPeers,
            randomSeed: random.next())
    }

    // MARK: Life

    /// Begins to work.
    func start() {
        eventLoop.assertInEventLoop()
        // Whoever was killed and is back at once was missed by nobody.
        observer.note(.info, "\(transport.identity.name) has started")
        hasRing = core.ring != nil
        if let ignored = core.ring?.ignoredZone(of: transport.identity) { observer.note(.warning, ignored) }
        // A node never dials its advertised address. The lookup runs during the search for an existing ring, before any vote.
        if !hasRing, let seed = swim.ownSeeds.first, let own = HostPort(parsing: seed) {
            transport.resolver.prefetch(own)
        }
        noteSeeds()
        core.handle(.member(MemberInfo(identity: transport.identity, state: .alive)), at: updateTime())
        tick()
        gossip(.tick)
        ticker = Ticker(eventLoop: eventLoop) { [self] in tickAll() }
        planTick()
        bootstrapReports = eventLoop.scheduleRepeatedTask(
            initialDelay: BootstrapWait.silence, delay: BootstrapWait.pause
        ) { [self] task in
            guard !isStopped, core.ring == nil else { return task.cancel() }
            if let text = seedCheck.refusal { return observer.note(.error, "\(transport.identity.name) \(text)") }
            let wait = BootstrapWait(transport.identity, expected: core.limits.bootstrapExpect, swim) {
                self.links.controlFailure(at: $0)
            }
            observer.note(.info, wait.text)
        }
    }

    private func tickAll() {
        let nowMs = SystemClock.monotonicMs
        tickObserver()
        if nowMs >= nextMemberReviewMs {
            // Both compare every member with every other, so a large cluster does them less often.
            nextMemberReviewMs = nowMs + UInt64(swim.members.count * swim.members.count / 8)
            noteSeeds()
            if arePeersUnsaved { rememberPeers() }
        }
        tick()
        if nowMs >= nextMaintenanceMs, !isDraining {
            nextMaintenanceMs = nowMs + 50
            storage.maintain(nowMs: nowMs)
            for line in storage.takeWarnings() { observer.note(.warning, "\(transport.identity.name) \(line)") }
            if let damage = storage.damage { onFailure?(.storage(.corrupt(damage))) }
            if let refusal = handshakes.fatalRefusal { onFailure?(.refused(refusal)) }
            if let line = inbound.warning(nowMs: nowMs) { observer.note(.warning, line) }
            if inbound.isUnreached != core.isUnreached { handle(.unreached(inbound.isUnreached)) }
            if withdrawn.isDue(nowMs: nowMs) { reviewCredentials(nowMs: nowMs) }
            for node in departed.due(among: swim.members, ring: core.ring, nowMs: nowMs) { gossip(.forget(node)) }
        }
        planTick()
    }

    /// Closes the connections whose credentials no longer hold, and reads the revoked certificates while a quorum is in reach.
    private func reviewCredentials(nowMs: UInt64) {
        let open = (Array(channels.values) + bulk.values + links.controlConnections).filter(\.isOpen)
        for (connection, reason) in withdrawn.review(
            open, by: transport.credentials, in: core.ring, as: transport.identity.id, nowMs: nowMs)
        {
            logger.notice("the connection of \(connection.auditName) is closed: \(reason)")
            connection.close(.local(reason))
        }
        guard reachesMajority, !isStarting, let id = revoked.beginRead(nowMs: nowMs) else { return }
        let (time, epoch) = stamp()
        let header = FrameHeader(type: .readRequest, requestID: id, time: time, epoch: epoch)
        let request = ReadRequest(key: CertificateList.revokedKey, consistency: .quorum)
        handle(.request(RevokedCertificates.channel, peer: .none, header, .readRequest(request)))
    }

    private func planTick() {
        guard let ticker else { return }
        ticker.plan(dueMs: observer.needsTicks ? 0 : core.nextTickMs)
        if let plannedMs = ticker.plannedMs { observer.expectTick(atMs: plannedMs) }
    }

    /// Lets the core know who may found the first ring.
    private func noteSeeds() {
        guard !hasRing else { return }
        let resolver = transport.resolver
        seedCheck.review(swim.ownSeeds, resolve: { resolver.lastAddresses(of: $0) }, isOfThisHost: { $0.isOfThisHost })
        let found = swim.seedMembers.filter { $0 != transport.identity.id || seedCheck.refusal == nil }
        guard found != seedMembers else { return }
        seedMembers = found
        handle(.seeds(found))
    }

    /// Says goodbye to the members and to the clients, who then ask it nothing new and close when all is answered.
    func leave() {
        eventLoop.assertInEventLoop()
        isDraining = true
        if arePeersUnsaved { rememberPeers() }
        // Whoever is to lead next is named before anybody has to find out.
        handle(.leaving)
        tick()
        gossip(.leave)
        for connection in links.controlConnections { connection.flush() }
        for connection in channels.values where connection.purpose == .client {
            connection.send(.error(goingDown), requestID: .oneWay, answer: false)
            connection.flush()
        }
    }

    private var goingDown: ErrorMessage {
        ErrorMessage(code: .draining, detail: "\(transport.identity.name) is shutting down: ask another node")
    }

    private var justStarted: ErrorMessage {
        ErrorMessage(
            code: .notReady,
            detail: "\(transport.identity.name) has just started and waits for the other nodes: ask another one")
    }

    /// Whether clients are still connected.
    var hasClients: Bool { channels.values.contains { $0.purpose == .client } }

    /// Whether this node and its connected peers are a majority of the ring.
    var reachesMajority: Bool {
        core.ring.map { $0.members.count(where: { bulk[$0.id] != nil }) >= $0.members.count / 2 } ?? false
    }

    /// Whether requests are being worked on.
    var isBusy: Bool { core.isBusy || core.leadsWithOthers }

    /// Stops all timers and links; nothing is handled afterwards.
    func stop() {
        eventLoop.assertInEventLoop()
        isStopped = true
        ticker.take()?.stop()
        syncs.cancelPause()
        wake.take()?.cancel()
        bootstrapReports.take()?.cancel()
        links.stop()
    }

    /// The journal has everything up to `sequence`, and the reader threads may have finished loads.
    func durable(_ sequence: JournalSequence) {
        guard !isStopped else { return }
        observer.durable(sequence)
        storage.deliverLoads { id in
            core.handle(.loaded(id), at: updateTime())
            perform()
        }
        handle(.durable(sequence))
    }

    // MARK: The core

    /// Reads the clocks for the next input. If the part of the time that is in doubt has changed, this first stores it in the journal
    /// and hands it to the core.
    private func updateTime() -> NodeTime {
        let time = clock.now()
        if let history = clock.takeChangedHistory(storingIn: storage) { core.handle(.clockHistory(history), at: time) }
        return time
    }

    /// Whether clients are sent elsewhere: requests that came now would wait for a round to time out.
    private var isStarting: Bool { hasRing && clock.standing == .awaited || core.isAwaitingMarks }

    /// Time has passed.
    private func tick() {
        if let (level, text) = clock.review(storing: storage, of: transport.identity.name) { note(level, text) }
        for node in clock.beginPoll(among: bulk.keys) {
            if let connection = bulk[node] { askForClocks(on: connection) }
        }
        handle(.tick)
    }

    private func askForClocks(on connection: Connection) {
        guard let (message, id) = clock.beginRequest(on: connection) else { return }
        connection.send(message, requestID: id, answer: false)
        unflushed.add(connection)
    }

    private func handle(_ input: NodeInput) {
        guard !isStopped else { return }
        core.handle(input, at: updateTime())
        perform()
        // The task that ends a turn with reads is already queued, and then serves both.
        if !isTurnEndDue { finishTurn() }
    }

    /// Does what the core has said. Frames are only encoded here; they leave with the end of the turn.
    private func perform() {
        // Two buffers in turn: clearing one that is still being looked at would allocate a new one for every frame.
        var outputs: [NodeOutput] = []
        swap(&outputs, &spareOutputs)
        while true {
            outputs.removeAll(keepingCapacity: true)
            core.takeOutputs(into: &outputs)
            guard !outputs.isEmpty else { break }
            observer.beginOutputs()
            lazy var stamp = self.stamp()
            // A round sends the same accept to each replica, under one request id.
            var round: (request: RequestID, body: FrameEncoder.CompressedBody)?
            for output in outputs {
                switch output {
                case .send(let node, let request, let message):
                    guard let connection = bulk[node] else { continue }
                    let client = request == .oneWay ? nil : core.client(of: request)
                    let trace = observer.sending(message, to: node, request, for: client)
                    let body = connection.send(
                        message, requestID: request, answer: false, trace: trace, stamp: stamp,
                        compressed: round?.request == request ? round?.body : nil)
                    if let body, request != .oneWay, message.type == .accept { round = (request, body) }
                    unflushed.add(connection)
                case .reply(RevokedCertificates.channel, _, let answer):
                    for line in revoked.apply(answer) { observer.note(.info, "\(transport.identity.name) \(line)") }
                case .reply(let channel, let request, let answer):
                    let message = unread.admit(answer, to: channel, among: channels)
                    observer.replying(message, to: channel, request) { name(of: $0) }
                    guard let connection = channels[channel] else { continue }
                    connection.send(message, requestID: request, answer: true, stamp: stamp)
                    unflushed.add(connection)
                case .announce(let channel, let request, let version):
                    guard let client = channels[channel], client.takesAnnouncements else { continue }
                    client.send(.announcement(of: version), requestID: request, answer: false, stamp: stamp)
                    unflushed.add(announcingTo: client)
                case .load(let id, let reads): storage.load(id, reads)
                case .ring(let ring): join(ring)
                case .note(let level, let text): note(level, text)
                }
            }
        }
        swap(&outputs, &spareOutputs)
    }

    /// A node's name for people.
    private func name(of node: NodeID) -> String {
        core.ring?.member(node)?.name ?? bulk[node]?.peer.name ?? "\(node)"
    }

    /// The end of a turn of the loop: one journal job and one write for each connection, whatever has accumulated.
    private func finishTurn() {
        isTurnEndDue = false
        syncs.commit(core.syncDemand())
        storage.submitLoads()
        while let connection = unflushed.next() { connection.flush() }
        planTick()
    }

    private func note(_ level: NoteLevel, _ text: String) {
        switch level {
        case .info: observer.note(.info, text)
        case .warning: observer.note(.warning, text)
        case .error: observer.note(.error, text)
        }
    }

    private func tickObserver() {
        while let line = memberNews.next(nowMs: SystemClock.monotonicMs) { note(line.level, line.text) }
        for connection in observer.tick({ statistics }, { core.counters }) { connection.flush() }
    }

    private func join(_ ring: Ring) {
        hasRing = true
        clock.follow(ring)
        do throws(StorageOpenError) { try identity.join(ring.clusterID, in: directory) } catch {
            onFailure?(.storage(error))
        }
        for member in ring.allMembers {
            // The ring keeps the addresses of the time when it was decided.
            let known = swim.members.first { $0.identity.id == member.id }?.identity.address
            links.linkBulk(to: member.id, at: known ?? member.address, for: self)
        }
    }

    // MARK: Membership

    private func gossip(_ input: Swim.Input) { _ = refusal(of: input) }

    /// Gives an input to the membership and does what it says. Returns why a member is not forgotten, when that was asked.
    func refusal(of input: Swim.Input) -> ForgetRefusal? {
        guard !isStopped else { return nil }
        var found: ForgetRefusal?
        for output in swim.handle(input, nowMs: SystemClock.monotonicMs) {
            switch output {
            case .send(let address, let bytes): links.sendGossip(bytes, to: address, for: self)
            case .changed(let member, let previous): changed(member, from: previous)
            case .conflict(let line): observer.note(.error, line)
            case .forgotten(let member): forgotten(member)
            case .forgetRefused(_, let refusal):
                observer.note(.warning, "\(refusal)")
                found = refusal
            case .wakeAt(let atMs): scheduleWake(atMs)
            }
        }
        return found
    }

    private func scheduleWake(_ atMs: UInt64) {
        wake?.cancel()
        let nowMs = SystemClock.monotonicMs
        let delay = TimeAmount.milliseconds(Int64(atMs > nowMs ? atMs - nowMs : 0))
        wake = eventLoop.assumeIsolated().scheduleTask(in: delay) { [self] in tickMembership() }
    }

    private func tickMembership() {
        if let member = swim.memberToVerify, links.isRefused(at: member.address) {
            gossip(.connectionRefused(member.id))
            // The link's growing pauses would let the evidence outlive a short outage.
            links.retryControl(at: member.address)
        }
        gossip(.tick)
    }

    private func changed(_ member: MembershipMember, from previous: MemberState?) {
        let hasStopped = member.state == .dead && swim.refusesConnections(member.identity.id)
        if member.identity.id != transport.identity.id, previous != member.state,
            let line = memberNews.change(member, nowMs: SystemClock.monotonicMs)
        {
            if hasStopped { note(.info, "\(member.identity.name) at \(member.identity.address) refuses connections") }
            note(line.level, line.text)
        }
        if member.identity.role == .node, member.identity.id != transport.identity.id {
            clocks.know(member.identity.id, at: SystemClock.now)
            if previous == nil || member.state == .alive {
                links.linkBulk(to: member.identity.id, at: member.identity.address, for: self)
            }
            arePeersUnsaved = true
        }
        handle(.member(MemberInfo(identity: member.identity, state: member.state)))
        if hasStopped { handle(.peerStopped(member.identity.id)) }
    }

    /// Keeps no link to a member that is no more, nor its address.
    private func forgotten(_ member: MembershipMember) {
        let identity = member.identity
        observer.note(
            .info,
            "\(identity.name) (\(identity.id)) at \(identity.address), \(member.state), is removed from the members")
        memberNews.forget(identity.id)
        links.unlinkBulk(to: identity.id)
        clocks.forget(identity.id)
        // Another member may have its address now.
        if !swim.members.contains(where: { $0.identity.address == identity.address }) {
            links.unlinkControl(at: identity.address)
        }
        rememberPeers()
        handle(.forgotten(identity.id))
    }

    /// Keeps the other nodes' addresses, so that a restart finds them when the seeds are gone.
    private func rememberPeers() {
        arePeersUnsaved = false
        let previous = storage.fact(.peers) ?? []
        let addresses = KnownPeers.addresses(
            of: swim.members, besides: transport.identity.id, in: core.ring, previous: KnownPeers.decode(previous))
        let bytes = KnownPeers.encode(addresses)
        guard previous != bytes else { return }
        _ = storage.apply(.fact(.peers, bytes))
    }

    // MARK: Connections

    func stamp() -> (time: HybridTime, epoch: Epoch) { core.stamp() }

    var hostTime: HybridTime { HybridTime(milliseconds: SystemClock.wallMs) }

    var clusterID: ClusterID { core.ring?.clusterID ?? identity.clusterID ?? .none }

    /// Refuses a node that would stand in for one that is there already.
    func admit(_ hello: Hello) -> ErrorMessage? {
        let peer = hello.identity
        guard peer.role == .node else { return isDraining ? goingDown : isStarting ? justStarted : nil }
        return DuplicateNode.refusal(of: peer, among: swim.members)
    }

    func connectionOpened(_ connection: Connection) {
        traffic.opened(connection)
        inbound.count(connection.peer, isOutgoing: connection.isOutgoing, isOpen: true)
        links.retry(connection.peer)
        switch (connection.purpose, connection.isOutgoing) {
        case (.control, let isOutgoing):
            handshakes.recordSuccess(with: connection.remoteAddress)
            let dialled = isOutgoing ? links.dialledAddress(of: connection) : nil
            gossip(.connected(connection.peer, address: dialled ?? connection.peer.address))
        case (.bulk, true):
            guard links.leadsToItsNode(connection) else {
                return connection.close(.local("\(connection.peer.name) answers at another node's address"))
            }
            bulk[connection.peer.id] = connection
            askForClocks(on: connection)
            handle(.peerUp(connection.peer.id))
        default:
            nextChannel += 1
            let channel = ChannelID(nextChannel)
            channels[channel] = connection
            channelIDs[ObjectIdentifier(connection)] = channel
        }
    }

    /// A batch is one step of the core, at one reading of the clocks.
    func connection(_ connection: Connection, receivedBatch frames: [Frame]) {
        guard let last = frames.last?.header, !isStopped, !isDraining, connection.purpose != .control else {
            for frame in frames where connection.isOpen { self.connection(connection, received: frame) }
            return
        }
        let (peer, written) = (connection.peer.id, storage.latest)
        if last.flags.contains(.answer) {
            observer.begin(answers: frames, of: peer, &core)
            core.handle(.answers(from: peer, frames), at: updateTime())
        } else if let channel = channelIDs[ObjectIdentifier(connection)] {
            prefetcher.prefetch(for: frames, from: storage)
            observer.begin(requests: frames, on: channel, from: connection)
            core.handle(.requests(channel, peer: peer, frames), at: updateTime())
        }
        if storage.latest != written { observer.wrote(upTo: storage.latest) }
        perform()
        observer.end()
    }

    func connection(_ connection: Connection, received frame: Frame) {
        guard !isStopped else { return }
        if connection.purpose == .control {
            guard case .gossip(let bytes) = frame.message else {
                return connection.close(.local("a \(frame.message.type) on a control connection"))
            }
            clocks.hear(connection.peer.id, stamp: frame.header.time, at: SystemClock.now)
            inbound.recordGossip(from: connection.peer)
            return gossip(.received(from: connection.peer.id, bytes: bytes))
        }
        let peer = connection.peer.id
        let written = storage.latest
        if frame.header.flags.contains(.answer) {
            if case .pong = frame.message { return observer.ponged(peer, frame.header.requestID) }
            switch clock.receive(frame, on: connection) {
            case .otherFrame: break
            case .untimed: return
            case .timed(let roundTripMs):
                inbound.recordResponse(from: connection.peer, nowMs: SystemClock.monotonicMs)
                return handle(.roundTrip(to: peer, ms: roundTripMs))
            }
            observer.begin(answerOf: peer, frame.header.requestID, for: core.client(of: frame.header.requestID))
            core.handle(.answer(from: peer, frame.header, frame.message), at: updateTime())
        } else if isDraining, connection.purpose == .client {
            connection.send(.error(goingDown), requestID: frame.header.requestID, answer: true)
        } else {
            if connection.purpose == .client { observer.audit(frame.message, from: connection) { name(of: $0) } }
            if answer(frame, on: connection) { return }
            guard let channel = channelIDs[ObjectIdentifier(connection)] else { return }
            observer.begin(channel, peer, frame)
            core.handle(.request(channel, peer: peer, frame.header, frame.message), at: updateTime())
        }
        if storage.latest != written { observer.wrote(upTo: storage.latest) }
        perform()
        observer.end()
    }

    var frameObserver: (any FrameObserver)? { observer.taps.next() }

    var defersFlushes: Bool { true }

    /// The loop runs its tasks after reading every socket that was ready, so those reads share one commit and one write per peer.
    func connectionReadCompleted(_ connection: Connection) {
        unflushed.add(connection)
        guard !exchange(&isTurnEndDue, with: true) else { return }
        eventLoop.execute { [self] in if isTurnEndDue, !isStopped { finishTurn() } }
    }

    func connectionClosed(_ connection: Connection, reason: CloseReason) {
        traffic.closed(connection)
        inbound.count(connection.peer, isOutgoing: connection.isOutgoing, isOpen: false)
        guard !isStopped else { return }
        logger.debug("connection to \(connection.peer.name) (\(connection.remoteAddress)) ended: \(reason)")
        unflushed.remove(connection)
        observer.taps.forget(connection)
        clock.forget(connection)
        if connection.purpose == .control { return gossip(.disconnected(connection.peer.id)) }
        if bulk[connection.peer.id] === connection {
            bulk[connection.peer.id] = nil
            handle(.peerDown(connection.peer.id))
        } else if let channel = channelIDs.removeValue(forKey: ObjectIdentifier(connection)) {
            channels[channel] = nil
            observer.forget(channel)
            handle(.channelClosed(channel))
        }
    }

    func handshakeFailed(with remoteAddress: String, isOutgoing: Bool, reason: CloseReason) {
        let isExpected = isOutgoing || isDraining || isStarting
        let line = handshakes.record(
            reason, with: remoteAddress, isExpected: isExpected, nowMs: SystemClock.monotonicMs)
        if let (level, text) = line { note(level, text) }
    }

    func lookupFailed(_ line: String) { observer.note(.warning, line) }
}
