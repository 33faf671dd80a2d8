import Logging
import NIOCore
import Synchronization
import Wire
import WireTransport

/// The part of the client that lives on an event loop: links to the nodes, requests in flight, retries, and what is
/// known of the cluster. Everything but `submit` and the constants is confined to the loop.
final class RouterEngine: @unchecked Sendable {
    let configuration: ClientConfiguration
    let logger: Logger
    let eventLoop: any EventLoop
    let clock: ClientClock
    let timing: NodeTiming
    let counters = ClientCounters()
    let contact = ClusterContact()
    /// This process's parts of traces.
    let spans = SpanReporter()
    /// The cluster as last heard, for every thread.
    let cluster = Mutex<ClusterState?>(nil)

    private enum Lifecycle {
        case idle
        case running
        case closed
    }

    private let inbox = LoopInbox<Operation>()
    private var lifecycle = Lifecycle.idle
    private(set) var links: [NodeLink] = []
    private(set) var open = OpenLinks()
    private(set) var seedCheck = SeedCheck()
    private var ring: KnownRing?
    private var book: AddressBook
    private var waiting: [Operation] = []
    private var readyWaiters = ReadyWaiters()
    private var waitsForNodes = true
    private var unflushed: [Connection] = []
    private var sweep: Scheduled<Void>?
    private var refreshTimer: RepeatedTask?
    private lazy var refresher = ClusterRefresher(engine: self)
    private var random = SystemRandomNumberGenerator()
    private let transport: TransportConfiguration

    init(configuration: ClientConfiguration, logger: Logger, eventLoop: any EventLoop) {
        self.configuration = configuration
        self.logger = logger
        self.eventLoop = eventLoop
        clock = ClientClock(driftMaxMs: configuration.clockDriftMaxMs)
        timing = NodeTiming(configuration)
        book = AddressBook(seeds: configuration.seeds)
        transport = TransportConfiguration(of: configuration)
    }

    var isRunning: Bool { lifecycle == .running }

    /// The ring that is known; `.none` before.
    var epoch: Epoch { ring?.epoch ?? .none }

    /// The cluster's id once known.
    var clusterID: ClusterID { seedCheck.clusterID }

    // MARK: Any thread

    /// Takes an operation.
    func submit(_ operation: Operation) {
        counters.count(.operations)
        if inbox.add(operation) { eventLoop.execute { self.drain() } }
    }

    // MARK: Life

    /// Connects to the seeds. Returns false when it runs already.
    func start() -> Bool {
        guard lifecycle != .running else { return false }
        lifecycle = .running
        updateLinks()
        let interval = TimeAmount.milliseconds(Int64(configuration.refreshIntervalMs))
        refreshTimer = eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { [weak self] _ in
            guard let self else { return }
            if !refresher.isAsking { refresher.refresh() }
            for link in links { link.forgetRefusals() }
            timing.takesBoundedWrites = true
            // A flush may deliver frames that change `open`, so this works on a copy of the list.
            let measured = open.all
            measured.measureDistances()
            open.reviewDistances()
            if open.spanSites { refresher.askForDistantNodes() }
            refresher.probeDoubtful()
            giveSpans()
        }
        spans.whenWaiting { [weak self, eventLoop] in
            _ = eventLoop.scheduleTask(in: .milliseconds(ClientLimits.spansMs)) { [weak self] in self?.giveSpans() }
        }
        return true
    }

    /// Gives a node what this process has to add to traces.
    private func giveSpans() { _ = open.all.first { $0.take(spans) } }

    /// Ends every operation and closes the connections: writes that a node may have taken with `outcomeUnknown`, all else
    /// with `closed`.
    func stop() {
        lifecycle = .closed
        refreshTimer?.cancel()
        refreshTimer = nil
        sweep?.cancel()
        sweep = nil
        let requests = links.flatMap { $0.requests.removeAll() }
        let unsent = waiting
        waiting = []
        for link in links { link.stop() }
        links = []
        open = OpenLinks()
        for operation in requests where operation.isOnce && !operation.isDone {
            counters.count(.outcomesUnknown)
            operation.complete(.failure(.outcomeUnknown("the client was closed before a node answered")))
        }
        for operation in requests + unsent { operation.complete(.failure(.closed)) }
        readyWaiters.resume(returning: .closed)
        refresher.reset()
    }

    /// See `StormoClient.stopWaitingForNodes`.
    func stopWaitingForNodes() { waitsForNodes = false }

    /// Resumes with nil when there are a ring and a node, with an error at the deadline.
    func whenReady(timeoutMs: UInt64, _ continuation: CheckedContinuation<ClientError?, Never>) {
        if lifecycle == .closed { return continuation.resume(returning: .closed) }
        if isReady { return continuation.resume(returning: nil) }
        readyWaiters.add(continuation, timeoutMs: timeoutMs)
        armSweep()
    }

    private var hasRingAndNode: Bool { ring != nil && !open.isEmpty }

    private var isReady: Bool {
        guard hasRingAndNode else { return false }
        // The first one that answers may be cut off from the others: those are heard too, unless they cannot be reached from here either.
        guard cluster.withLock({ $0?.isSeenAlone ?? false }) else { return true }
        return links.allSatisfy { !$0.isNew && ($0.connection == nil || $0.isClockRight || $0.isSilent) }
    }

    /// The nodes that answer at present, whatever the others think of them.
    var answering: Set<NodeID> { open.answering }

    /// Whether no address has answered, and one has not refused either.
    var areSeedsSilent: Bool { open.isEmpty && links.contains(where: \.isNew) }

    /// What every address says, for people.
    private var report: String {
        if lifecycle == .idle { return "the client is not running" }
        let isFormed = ring != nil || open.isEmpty
        let ring = isFormed ? "" : "the cluster waits for its initial members, see the logs of its nodes; "
        return ring + (links.isEmpty ? "no seeds are configured" : links.report)
    }

    // MARK: Operations

    private func drain() {
        let (operations, now, time) = (inbox.takeAll(), NIODeadline.now(), clock.now())
        for operation in operations { dispatch(operation, now, stamped: time) }
        flush()
        armSweep()
    }

    /// Sends one of the client's own operations at once.
    func send(_ operation: Operation) {
        dispatch(operation, .now())
        flush()
        armSweep()
    }

    /// Sends what was encoded, one write for each connection.
    func flush() {
        while let connection = unflushed.popLast() { connection.flush() }
    }

    private func dispatch(_ operation: Operation, _ now: NIODeadline, stamped time: HybridTime? = nil) {
        guard lifecycle != .closed else { return operation.complete(.failure(.closed)) }
        guard !operation.isDone else { return }
        if let refusal = operation.finalOverload(at: now) { return fail(operation, refusal) }
        let direct = open.choose(for: operation, in: ring)
        let target = direct == nil ? forwardingTarget(of: operation, now) : nil
        guard let link = target == nil ? direct : open.chooseForwarder(for: operation),
            let connection = link.connection, let node = link.nodeID
        else { return noNode(operation, now) }
        if link.isPresumedGone, case .primary = operation.route, operation.isRepeatedByCaller {
            return fail(operation, .unreachable(silenceReport(for: operation, at: link, now)))
        }
        let time = time ?? clock.now()
        if let refusal = operation.refusal(on: link, stamped: time) { return fail(operation, refusal) }
        guard operation.largeBytes == 0 || link.takesLargeWrite else { return hold(operation, for: link, now) }
        if operation.awaitsTiming(of: link) { return noNode(operation, now) }
        if let permit = operation.permit,
            !permit.admitWrite(settledAtMs: time.milliseconds + operation.lifetimeMs(on: link, self))
        {
            return renew(permit, for: operation)
        }
        guard let id = link.requests.insert(operation) else {
            counters.count(.overloaded)
            return fail(
                operation,
                .overloaded("\(link.requests.count) requests are in flight to '\(link.name)', the most there may be"))
        }
        operation.inFlight += 1
        operation.traced?.addAsked(link.name)
        operation.noteTried(node)
        operation.attemptDeadline = now + .milliseconds(operation.attemptMs)
        if operation.isOnce, configuration.findsLostWrites { operation.recordSent(to: link, at: time) }
        operation.forwardedTo = target
        let message = target.map { .forward(Forward(operation.message, to: $0.id)) } ?? operation.message
        connection.send(
            message, requestID: id, answer: false, trace: operation.traced?.context,
            isBounded: operation.hasBoundFlag,
            stamp: (time, epoch))
        if !exchange(&connection.awaitsFlush, with: true) { unflushed.append(connection) }
    }

    private func renew(_ permit: WritePermit, for operation: Operation) {
        permit.renew { error in
            self.eventLoop.execute {
                if let error { return self.fail(operation, error) }
                operation.restartTimeout()
                self.send(operation)
            }
        }
    }

    /// Keeps a large write out of a full connection. Here `finalOverload` can refuse it, whereas in the socket it could time out.
    private func hold(_ operation: Operation, for link: NodeLink, _ now: NIODeadline) {
        let refusal = ClientError.overloaded(
            "the write was not sent, because earlier large writes wait for '\(link.name)'")
        guard waiting.count < ClientLimits.waitingMax else {
            counters.count(.overloaded)
            return fail(operation, refusal)
        }
        link.hasHeldWrites = true
        (operation.lastError, operation.retryAt) = (refusal, now)
        waiting.append(operation)
    }

    /// Empties the list for a pass in order of arrival, which holds again the writes that still find no room.
    private func takeWaiting() -> [Operation] {
        for link in links { link.hasHeldWrites = false }
        defer { waiting.removeAll(keepingCapacity: true) }
        return waiting
    }

    private func noNode(_ operation: Operation, _ now: NIODeadline) {
        guard operation.inFlight == 0 else { return }
        if case .conflict(let text) = seedCheck.verdict { return fail(operation, .refused(.wrongCluster, text)) }
        if case .primary(let id) = operation.route, !isBeingReached(id) {
            return operation.complete(
                .failure(operation.lastError ?? .unreachable("node \(id) is not connected: \(report)")))
        }
        guard waiting.count < ClientLimits.waitingMax else {
            counters.count(.overloaded)
            return fail(
                operation, .overloaded("\(waiting.count) operations wait for a node to become reachable: \(report)"))
        }
        operation.forgetTried()
        operation.retryAt = now + .milliseconds(Int64(operation.backoff.pause(jitter: random.next())))
        waiting.append(operation)
    }

    private func fail(_ operation: Operation, _ error: ClientError) {
        guard operation.inFlight == 0 else {
            operation.lastError = error
            return
        }
        operation.complete(.failure(error))
    }

    /// An answer, or news that came without a request.
    func received(_ frame: Frame, on link: NodeLink) {
        defer {
            // Unless the frame contained the ring itself.
            if frame.header.epoch > epoch { refresher.refresh(from: link.nodeID) }
            closeIfOver(link)
        }
        guard frame.header.flags.contains(.answer) else {
            if case .error(let error) = frame.message { complained(error, link) }
            if case .writeAnswer(let proposal) = frame.message, let version = proposal.version {
                link.requests[frame.header.requestID]?.announced.append(version)
            }
            return
        }
        guard let operation = link.requests.remove(frame.header.requestID) else { return counters.count(.lateAnswers) }
        operation.inFlight -= 1
        guard !operation.isDone else { return counters.count(.lateAnswers) }
        if case .error(let error) = frame.message { return refused(operation, error, by: link) }
        if let target = operation.forwardedTo {
            counters.count(.forwarded)
            links.first { $0.address == target.address }?.reportForwarding(to: target.name)
        }
        operation.complete(.success(clock.expiryScale.map(frame.message.withExpiries) ?? frame.message))
    }

    private func complained(_ error: ErrorMessage, _ link: NodeLink) {
        if error.code == .draining { return leave(link) }
        logger.warning("'\(link.name)' reports an error (\(error.code)): \(error.detail)")
    }

    private func refused(_ operation: Operation, _ error: ErrorMessage, by link: NodeLink) {
        operation.search = nil
        if error.code == .staleEpoch || error.code == .notPrimary { refresher.refresh(from: link.nodeID) }
        if error.code == .draining { leave(link) }
        link.recordRefusal(error.code, of: operation)
        if !link.takesBoundedWrites { timing.takesBoundedWrites = false }
        if error.code == .clockDrift || error.code == .tooOld { counters.count(.clockDrifts) }
        let refusal = Refusal(error, of: operation.safety, from: link.name)
        if case .outcomeUnknown = refusal.error { counters.count(.outcomesUnknown) }
        if case .final(let error) = refusal { return operation.complete(.failure(error)) }
        if error.code == .noQuorum, !open.isWorthRepeating(operation, in: ring, cluster.withLock({ $0 }), at: .now()) {
            return fail(operation, refusal.error)
        }
        operation.lastError = refusal.error
        if let target = operation.forwardedTo {
            // Only after `notReady` may another forwarder do better: any other refusal is the target's own.
            if error.code == .notReady {
                operation.lastError = .unreachable("no connection to '\(target.name)', and \(error.detail)")
            } else {
                operation.noteTried(target.id)
            }
        }
        again(operation)
    }

    /// Another node, unless one is still being waited for.
    private func again(_ operation: Operation) {
        guard operation.inFlight == 0 else { return }
        counters.count(.retries)
        dispatch(operation, .now())
        armSweep()
    }

    /// The connection of a link ended with these requests in flight.
    func lost(_ link: NodeLink, node: NodeID?, _ requests: [Operation], _ reason: CloseReason) {
        let wasInUse = open.remove(link, to: node)
        if open.isEmpty { contact.reset() }
        guard lifecycle == .running else { return }
        if wasInUse {
            // Another address may lead to the same node.
            for other in links where other.isAlias { other.start() }
            refresher.refresh()
        }
        for operation in requests {
            operation.inFlight -= 1
            guard !operation.isDone else { continue }
            let detail = "the connection to '\(link.name)' at \(link.address) was lost before it answered: \(reason)"
            if operation.isOnce {
                LostWriteSearch.begin(for: operation, closedFor: reason, .outcomeUnknown(detail), self)
            } else {
                operation.lastError = .unreachable(detail)
                again(operation)
            }
        }
        flush()
    }

    /// The node shuts down, or is no member any more: nothing new is asked of it, reads in flight are asked elsewhere, and
    /// the connection ends when the writes in flight have been answered.
    private func leave(_ link: NodeLink) {
        guard !link.isLeaving, let node = link.nodeID else { return }
        link.isLeaving = true
        logger.debug("'\(link.name)' at \(link.address) is shutting down")
        open.remove(link, to: node)
        var movable: [Operation] = []
        link.requests.removeAll { operation in
            if !operation.isDone, operation.isOnce { return false }
            movable.append(operation)
            return true
        }
        for operation in movable {
            operation.inFlight -= 1
            operation.lastError = .refused(.draining, "'\(link.name)' at \(link.address) is shutting down")
            if !operation.isDone { again(operation) }
        }
        if !link.isUnwanted { refresher.refresh() }
        closeIfOver(link)
    }

    /// Ends the connection to a node that is left, once it has answered everything.
    private func closeIfOver(_ link: NodeLink) {
        guard link.isLeaving, link.requests.count == 0 else { return }
        if link.isUnwanted { return drop(link) }
        link.disconnect()
    }

    private func drop(_ link: NodeLink) {
        link.stop()
        links.removeAll { $0 === link }
        // Another address may lead to the same node.
        for other in links where other.isAlias { other.start() }
    }

    // MARK: Deadlines

    private func armSweep() {
        guard sweep == nil, lifecycle != .closed else { return }
        let isWaiting = !waiting.isEmpty || !readyWaiters.isEmpty || seedCheck.isCountingDown
        guard isWaiting || links.contains(where: { $0.requests.count > 0 }) else { return }
        sweep = eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(ClientLimits.sweepMs)) { [weak self] in
            self?.sweep = nil
            self?.lookOver()
        }
    }

    /// One pass over everything that waits. The requests of a link are looked over first and ended after: what ends one
    /// may send the next.
    private func lookOver() {
        if seedCheck.isCountingDown { checkSeeds() }
        let now = NIODeadline.now()
        for link in links where link.requests.count > 0 {
            link.recordFrames(at: now)
            let (over, silent, hasWrites) = link.requests.sweep(at: now)
            for operation in over { end(operation, at: link, now) }
            for operation in silent { askAnother(operation, than: link, now) }
            if hasWrites || link.isPresumedGone { examineSilence(of: link, now) }
        }
        for operation in takeWaiting() where !operation.isDone {
            if now >= operation.deadline || !waitsForNodes && open.isEmpty {
                counters.count(.timeouts)
                operation.complete(.failure(operation.lastError ?? .unreachable(report)))
            } else if now >= operation.retryAt {
                dispatch(operation, now)
            } else {
                waiting.append(operation)
            }
        }
        for link in links where link.isLeaving { closeIfOver(link) }
        settleReady(now)
        flush()
        armSweep()
    }

    /// Stops waiting for a node that says nothing and that gossip suspects, wherever a repetition is fenced against its waking.
    private func examineSilence(of link: NodeLink, _ now: NIODeadline) {
        switch link.examineSilence(at: now) {
        case .wait: break
        case .ping: refresher.probe(link, timeoutMs: configuration.refreshIntervalMs)
        case .askOthers: refresher.probeAnother(than: link)
        case .giveUp:
            for operation in link.requests.all where !operation.isDone && operation.search == nil {
                let detail = silenceReport(for: operation, at: link, now)
                if operation.isRepeatedByCaller {
                    counters.count(.silences)
                    operation.complete(.failure(operation.isOnce ? .outcomeUnknown(detail) : .unreachable(detail)))
                } else if operation.isOnce {
                    LostWriteSearch.begin(forUnanswered: operation, .outcomeUnknown(detail), self)
                }
            }
        }
    }

    /// Ends an operation in flight whose time is up.
    private func end(_ operation: Operation, at link: NodeLink, _ now: NIODeadline) {
        operation.inFlight -= 1
        guard !operation.isDone else { return }
        counters.count(.timeouts)
        link.isSilent = true
        let detail = timeoutReport(for: operation, at: link, "in time", now)
        if operation.isOnce {
            counters.count(.outcomesUnknown)
            operation.complete(.failure(.outcomeUnknown(detail)))
        } else {
            operation.complete(.failure(operation.lastError ?? .unreachable(detail)))
        }
    }

    /// A node has not answered a read for long: it is avoided, and another one is asked too.
    private func askAnother(_ operation: Operation, than link: NodeLink, _ now: NIODeadline) {
        guard !operation.isDone else { return }
        counters.count(.silences)
        link.isSilent = true
        operation.attemptDeadline = .distantFuture
        if case .primary = operation.route {
            let detail = timeoutReport(for: operation, at: link, "for \(operation.attemptMs) ms", now)
            return operation.complete(.failure(.unreachable(detail)))
        }
        counters.count(.retries)
        dispatch(operation, now)
    }

    private func settleReady(_ now: NIODeadline) {
        guard !readyWaiters.isEmpty else { return }
        if isReady { return readyWaiters.resume(returning: nil) }
        // A wrong secret stays wrong, however long one waits.
        var refusal = links.refusal
        if case .conflict(let text) = seedCheck.verdict { refusal = (.wrongCluster, text) }
        if let refusal { return readyWaiters.resume(returning: .refused(refusal.code, refusal.words)) }
        // A frozen node's handshake can outlast the deadline, and the node that has answered is then all there is.
        readyWaiters.resume(dueBy: now, returning: hasRingAndNode ? nil : .unreachable(report))
    }

    // MARK: The cluster

    /// A link's connection opened.
    func opened(_ link: NodeLink) {
        guard lifecycle == .running, let connection = link.connection else { return link.stop() }
        counters.count(.connects)
        seedCheck.record(connection.peerClusterID, at: link.address, nowMs: SystemClock.monotonicMs)
        if seedCheck.verdict == .passed { use(link) } else { checkSeeds() }
        wake()
    }

    /// Puts the connections to the seeds into use, once it is clear that they lead to one cluster.
    private func checkSeeds() {
        let previous = seedCheck.verdict
        seedCheck.decide(isAwaitingSeeds: links.contains(where: \.isNew), nowMs: SystemClock.monotonicMs)
        guard seedCheck.verdict != previous else { return }
        // A command ends with the conflict as its error.
        if case .conflict(let text) = seedCheck.verdict, configuration.role != .tool { logger.error("\(text)") }
        if seedCheck.verdict == .passed { for link in links { use(link) } }
    }

    private func use(_ link: NodeLink) {
        guard let connection = link.connection, connection.isOpen, !link.isLeaving else { return }
        guard confirm(connection.peerClusterID, of: link) else { return }
        let node = connection.peer.id
        if let other = open[node], other !== link { return link.rest() }
        open.add(link, to: node)
        refresher.probe(link, timeoutMs: configuration.operationTimeoutMs)
    }

    /// Records the cluster that a node has shown. Returns false, and closes the connection, when it is not this client's.
    private func confirm(_ id: ClusterID, of link: NodeLink) -> Bool {
        guard seedCheck.accept(id, at: link.address) else {
            open.remove(link, to: link.nodeID)
            link.rejectStranger()
            return false
        }
        link.shownClusterID = id
        return true
    }

    /// Tries everything that waits now instead of after its pause.
    private func wake() {
        let now = NIODeadline.now()
        for operation in takeWaiting() { dispatch(operation, now) }
        settleReady(now)
        flush()
        armSweep()
    }

    /// Takes in a node's view of the ring and the members.
    func apply(_ state: ClusterState) {
        if let received = state.ring {
            if let link = open[state.answeredBy], !confirm(received.clusterID, of: link) { return }
            guard received.clusterID == clusterID, received.epoch >= epoch else { return }
            ring = KnownRing(received)
        } else if ring != nil {
            return
        }
        contact.record(hasRing: ring != nil)
        for (node, isDoubted) in state.doubts { open[node]?.isDoubted = isDoubted }
        let previous = cluster.withLock { $0 }
        // Who is cut off is not believed while somebody answers who sees more of the cluster.
        if let previous, state.isSeenAlone, !previous.isSeenAlone, previous.answeredBy != state.answeredBy,
            previous.ring?.epoch == state.ring?.epoch, answering.contains(previous.answeredBy)
        {
            return wake()
        }
        cluster.withLock { $0 = state }
        book.learn(state)
        updateLinks()
        links.tryReturned(state, since: previous)
        wake()
    }

    /// One link for every address in the book; the others are dropped.
    private func updateLinks() {
        let wanted = book.addresses
        for link in links {
            link.isUnwanted = !wanted.contains(link.address)
            if link.isUnwanted, link.connection == nil { drop(link) } else if link.isUnwanted { leave(link) }
        }
        for address in wanted where !links.contains(where: { $0.address == address }) {
            let link = NodeLink(address: address, engine: self, configuration: transport)
            links.append(link)
            link.start()
        }
    }
}
