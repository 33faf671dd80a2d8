import Membership
package import NodeCore
package import Wire

/// Whole nodes of the production core on virtual time, connected by messages that a test may delay, lose, repeat or
/// cut off. Nothing here waits: the clock jumps from one event to the next.
package final class VirtualCluster {
    /// What a client heard.
    package struct Answer: Hashable {
        /// The client's number.
        package let client: Int
        /// The answer.
        package let message: Message
        /// When it came, in virtual milliseconds.
        package let atMs: UInt64
    }

    private enum Event {
        /// A frame arrives. `from` is -1 for clients. `fromRun` is checked when the frame dies with its sender, `toRun`
        /// when it dies with its receiver; -1 stands for any run.
        case frame(to: Int, toRun: Int, from: Int, fromRun: Int, NodeInput)
        /// An end of a connection notices something about the other one.
        case notice(at: Int, run: Int, NodeInput)
        /// A node's reader threads have finished a load.
        case loaded(at: Int, run: Int, LoadID)
        case answer(Answer)
        case plan(Int)
    }

    private struct RequestPlace: Hashable {
        let channel: ChannelID
        let request: RequestID
        let node: Int
    }

    let virtualNodes: [VirtualNode]
    /// The true time.
    package private(set) var nowMs = startMs
    /// Everything that clients have heard, in order, unless a driver hears it.
    package private(set) var answers: [Answer] = []
    /// The versions that nodes have announced to each client.
    private(set) var announced: [Int: [Ballot]] = [:]
    /// Every message since it was last cleared, when tracing.
    package private(set) var trace: [String] = []
    /// What the nodes have reported to their operators.
    package private(set) var notes: [String] = []
    /// The bounds of all nodes.
    package let limits: CoreLimits
    /// How the network treats messages.
    package var weather = Weather()
    /// How far the nodes' time is ahead of the time of day of dated timers.
    package var leadMs: Int64 = 0
    /// Time of a sync, in milliseconds.
    package var syncMs: ClosedRange<UInt64> = 1...2
    /// Whether a starting node hears of nodes that are down; after a whole cluster has stopped nobody can report it.
    package var reportsTheDead = true
    /// Whether idle nodes get only the ticks that they ask for, as in production.
    package var skipsIdleTicks = false
    /// What each node's place adds to its round trips. Nodes measure them only once one is set.
    var roundTripsMs: [Int: UInt64] = [:]
    /// The time between two measurements of a link, which is a multiple of a tick.
    var roundTripIntervalMs: UInt64 = 1_000
    /// See `Scenario.batchesFrames`.
    var batchesFrames = false
    /// Whether every message is written down.
    package var isTracing = false
    /// Whether lines of the trace begin with the time and messages show their ballots.
    var tracesDetails = false
    /// Returns the milliseconds for which a request between nodes stands still, or nil to lose it.
    var stall: (_ from: Int, _ to: Int, RequestID, Message) -> UInt64? = { _, _, _, _ in 0 }
    /// Who follows it.
    weak var observer: (any ClusterObserver)?
    weak var driver: (any ClusterDriver)?
    /// The ids of the attempts that have got a vote. Each is the ballot of several keys, and was never prepared.
    private(set) var attempts: Set<Ballot> = []
    /// What was counted.
    private(set) var counts = NetworkCounts()
    /// A digest of everything that has arrived anywhere, in order: equal runs have equal digests.
    private(set) var digest: UInt64 = 0

    /// A node that never compacts, so that its batches differ from those of the others.
    private let uncompactedNode: Int?
    private var queue = EventQueue<Event>()
    private(set) var cuts = NodePairs()
    /// Both directions of those whose connection is up or being noticed.
    private var connections = NodePairs()
    /// When an end's last notice about another one arrives: notices stay in order.
    private var noticedMs: [Int: UInt64] = [:]
    private var requests: [RequestPlace: AskedRequest] = [:]
    private var spareOutputs: [NodeOutput] = []
    private var network: SplitMix64
    private var entropy: SplitMix64

    /// The true time at the start, in milliseconds.
    static let startMs: UInt64 = 1_000_000
    /// The wall clock of the true time 0, in milliseconds since 1970.
    static let wallOffsetMs: UInt64 = 1_700_000_000_000
    // Channels of clients have this bit and the client's number; those of nodes say who asks and in which run.
    private static let clientBit: UInt64 = 1 << 63

    /// At most 63 nodes start at once, and the first `initialMembers` of them found the cluster. `seed` decides what the network does.
    init(_ nodes: [VirtualNode], initialMembers: Int, seed: UInt64, limits: CoreLimits, uncompactedNode: Int? = nil) {
        (virtualNodes, self.uncompactedNode) = (nodes, uncompactedNode)
        network = SplitMix64(seed: seed)
        entropy = SplitMix64(seed: ~seed)
        var limits = limits
        limits.bootstrapExpect = initialMembers
        self.limits = limits
        for index in virtualNodes.indices { boot(index) }
    }

    /// The true time as a wall clock shows it, in milliseconds since 1970.
    package var wallMs: UInt64 { nowMs + Self.wallOffsetMs }

    /// A node's wall clock.
    func wallMs(of index: Int) -> UInt64 { time(index).wallMs }

    /// The nodes; nil for one that is down.
    package var nodes: [Node?] { virtualNodes.map(\.node) }

    /// What is on their disks.
    package var stores: [MemoryStore] { virtualNodes.map(\.store) }

    // MARK: Faults

    /// A node stops, and its disk forgets what was not synced, except the first `keeping` entries of it.
    package func crash(_ index: Int, keeping: Int = 0) {
        let virtual = virtualNodes[index]
        guard virtual.isUp else { return }
        note("n\(index + 1) crashes")
        counts.crashes += 1
        virtual.replaceCore(by: nil)
        virtual.store = virtual.store.afterCrash(keeping: keeping)
        virtual.sync = nil
        virtual.pausedUntilMs = 0
        virtual.arrivals = []
        observer?.happened(.crashed(index))
        for other in virtualNodes.indices where other != index && connections.remove(both: index, other) {
            notice(other, .peerDown(virtual.identity.id))
        }
    }

    /// A node that was down starts again.
    package func restart(_ index: Int, origin: DirectoryOrigin = .unstated) {
        guard !virtualNodes[index].isUp else { return }
        note("n\(index + 1) \(virtualNodes[index].run == 0 ? "starts" : "restarts")")
        boot(index, origin: origin)
    }

    /// A node that was down has lost its database: it finds the facts about itself, and no register.
    func lose(_ index: Int) {
        let store = virtualNodes[index].store
        let keys = store.registers.keys.sorted()
        note("n\(index + 1) has lost its database")
        store.lose()
        observer?.happened(.lost(index, keys))
    }

    /// Rows of a node fail their checksum from now on.
    func damage(_ index: Int, _ keys: [Key]) {
        guard !keys.isEmpty else { return }
        note("n\(index + 1)'s rows of \(keys) are damaged")
        virtualNodes[index].store.damaged.formUnion(keys)
        observer?.happened(.lost(index, keys))
    }

    /// A node's wall clock differs from the true time from now on.
    package func setSkew(of index: Int, toMs milliseconds: Int64) { virtualNodes[index].skewMs = milliseconds }

    /// What the membership says of a node, to one node or to all living ones.
    package func announce(_ index: Int, _ state: MemberState, to listener: Int? = nil) {
        let member = NodeInput.member(MemberInfo(identity: virtualNodes[index].identity, state: state))
        for other in virtualNodes.indices where other != index && (listener ?? other) == other {
            arrive(other, member)
        }
    }

    /// Every other node loses its connection to a node, and finds it stopped. If the node runs, the evidence is false: it goes on
    /// serving its clients, and is cut off from the other nodes until `heal`.
    package func announceStop(_ index: Int) {
        let others = virtualNodes.indices.filter { $0 != index }
        for other in others where virtualNodes[index].isUp {
            cut(index, other)
            cut(other, index)
            disconnect(index, other)
        }
        announce(index, .dead)
        for other in others { notice(other, .peerStopped(virtualNodes[index].identity.id)) }
    }

    /// Cuts messages in one direction; connections stay up, as with dropped packets.
    package func cut(_ from: Int, _ to: Int) { cuts.insert(from, to) }

    /// Ends the cut of one direction.
    func heal(_ from: Int, _ to: Int) {
        cuts.remove(from, to)
        connect(from, to)
    }

    /// Ends all cuts.
    package func heal() {
        cuts = NodePairs()
        for a in virtualNodes.indices { for b in virtualNodes.indices where a < b { connect(a, b) } }
    }

    /// The connection of two nodes breaks, and each notices; it comes back by `connect`.
    func disconnect(_ a: Int, _ b: Int) {
        guard connections.remove(both: a, b) else { return }
        notice(a, .peerDown(virtualNodes[b].identity.id))
        notice(b, .peerDown(virtualNodes[a].identity.id))
    }

    /// Two nodes that can reach each other and are not connected become so.
    func connect(_ a: Int, _ b: Int) {
        guard a != b, virtualNodes[a].isUp, virtualNodes[b].isUp, !cuts.contains(a, b), !cuts.contains(b, a),
            !connections.contains(a, b)
        else { return }
        connections.insert(a, b)
        connections.insert(b, a)
        notice(a, .peerUp(virtualNodes[b].identity.id))
        notice(b, .peerUp(virtualNodes[a].identity.id))
    }

    /// Sets how long a node's syncs take from now on, the one under way included; nil restores the cluster's time.
    package func setSync(of index: Int, toMs milliseconds: UInt64?) {
        let virtual = virtualNodes[index]
        virtual.syncMs = milliseconds.map { $0...$0 }
        virtual.sync?.untilMs = nowMs + (milliseconds ?? 1)
    }

    /// Whether a node reports that it has withdrawn.
    package func isWithdrawn(_ index: Int) -> Bool {
        virtualNodes[index].node?.gauges.contains { $0.name == "withdrawn" && $0.value == 1 } ?? false
    }

    /// A node's process stands still for a while.
    func pause(_ index: Int, forMs milliseconds: UInt64) {
        virtualNodes[index].pausedUntilMs = max(virtualNodes[index].pausedUntilMs, nowMs + milliseconds)
    }

    // MARK: Clients

    /// Sends a client's request to a node; the answer comes under the client's number. `stampMs` is the time on the
    /// client's clock, `epoch` the ring that it knows.
    package func request(
        _ client: Int, to index: Int, _ message: Message, stampMs: UInt64? = nil, epoch: Epoch = Epoch(1),
        flags: FrameHeader.Flags = []
    ) {
        let header = FrameHeader(
            type: message.type, flags: flags, requestID: RequestID(UInt32(client)),
            time: HybridTime(milliseconds: stampMs ?? nowMs + Self.wallOffsetMs - 200), epoch: epoch)
        trace("c\(client) → n\(index + 1) \(text(message))")
        guard !chance(weather.clientLoss) else { return }
        queue.push(
            .frame(
                to: index, toRun: virtualNodes[index].run, from: -1, fromRun: -1,
                .request(ChannelID(Self.clientBit | UInt64(client)), peer: .none, header, message)),
            atMs: nowMs + pick(weather.clientDelayMs))
    }

    /// What a client heard last.
    package func answer(of client: Int) -> Message? { answers.last { $0.client == client }?.message }

    // MARK: Time

    /// Runs until `condition` holds; says whether it did within `milliseconds`.
    @discardableResult
    package func run(forMs milliseconds: UInt64, until condition: () -> Bool = { false }) -> Bool {
        let end = nowMs + milliseconds
        while true {
            if condition() { return true }
            guard step(notBeyond: end) else { return condition() }
        }
    }

    /// The driver hears of `plan` after `milliseconds`.
    func plan(_ plan: Int, inMs milliseconds: UInt64) { queue.push(.plan(plan), atMs: nowMs + milliseconds) }

    /// Goes to the next time at which something happens and does what is due then; false when there is none up to `end`,
    /// where the clock stands then.
    private func step(notBeyond end: UInt64) -> Bool {
        var next = queue.nextMs ?? .max
        for virtual in virtualNodes { next = min(next, virtual.nextMs(after: nowMs) ?? .max) }
        guard next <= end else {
            nowMs = end
            return false
        }
        nowMs = max(nowMs, next)
        for (index, virtual) in virtualNodes.enumerated() where !virtual.arrivals.isEmpty {
            guard virtual.pausedUntilMs <= nowMs else { continue }
            for arrival in exchange(&virtual.arrivals, with: []) { arrive(index, arrival) }
        }
        while let event = queue.pop(dueBy: nowMs) { perform(event) }
        for (index, virtual) in virtualNodes.enumerated() where virtual.pausedUntilMs <= nowMs {
            while let batch = virtual.batches.next() { input(index, batch) }
            if let sync = virtual.sync, sync.untilMs <= nowMs {
                virtual.sync = nil
                virtual.store.lastSyncUs = 1_000 * (sync.untilMs - min(sync.sinceMs, sync.untilMs))
                let durable = virtual.store.sync(through: sync.through)
                observer?.happened(.synced(index))
                input(index, .durable(durable))
            }
            if virtual.tickedMs != nowMs, nowMs % VirtualNode.tickMs == virtual.tickPhaseMs {
                virtual.tickedMs = nowMs
                if !roundTripsMs.isEmpty, nowMs % roundTripIntervalMs == virtual.tickPhaseMs { measureLinks(of: index) }
                if !skipsIdleTicks || nowMs >= virtual.node?.nextTickMs ?? 0 { input(index, .tick) }
            }
        }
        return true
    }

    private func perform(_ event: Event) {
        switch event {
        case .frame(let to, let toRun, let from, let fromRun, let arrival):
            let virtual = virtualNodes[to]
            guard virtual.isUp, toRun == -1 || toRun == virtual.run,
                fromRun == -1 || from < 0 || virtualNodes[from].run == fromRun && virtualNodes[from].isUp
            else { return }
            arrive(to, arrival)
        case .notice(let at, let run, let arrival):
            let virtual = virtualNodes[at]
            guard virtual.isUp, virtual.run == run else { return }
            arrive(at, arrival)
        case .loaded(let at, let run, let id): if virtualNodes[at].run == run { arrive(at, .loaded(id)) }
        case .answer(let answer): hear(answer)
        case .plan(let plan): driver?.due(plan)
        }
    }

    /// Hands a frame or a notice to a node, as soon as its process moves.
    private func arrive(_ index: Int, _ arrival: NodeInput) {
        let virtual = virtualNodes[index]
        guard virtual.isUp else { return }
        guard virtual.pausedUntilMs <= nowMs else { return virtual.arrivals.append(arrival) }
        digest(index, arrival)
        if !batchesFrames || !virtual.batches.add(arrival) { input(index, arrival) }
    }

    private func recordArrival(of frame: Frame, on channel: ChannelID, from peer: NodeID, at index: Int) {
        guard observer != nil, peer != .none, frame.header.requestID != .oneWay else { return }
        let place = RequestPlace(channel: channel, request: frame.header.requestID, node: index)
        let arrival = (virtualNodes[index].node?.ring?.epoch ?? .none, time(index).wallMs)
        if requests[place]?.header == frame.header {
            requests[place]?.arrivals.append(arrival)
        } else {
            requests[place] = AskedRequest(
                header: frame.header, message: frame.message, arrivedMs: nowMs, arrivals: [arrival])
        }
    }

    // MARK: Nodes

    private func boot(_ index: Int, origin: DirectoryOrigin = .unstated) {
        let virtual = virtualNodes[index]
        virtual.run += 1
        (virtual.loads, virtual.batches) = ([:], FrameBatches())
        virtual.tickedMs = nowMs
        var limits = limits
        if index == uncompactedNode { limits.partitions.compactionBytesMin = .max }
        let core = Node(
            identity: virtual.identity, clusterName: "test", limits: limits, store: virtual.store, time: time(index),
            randomSeed: entropy.next(), origin: origin)
        virtual.replaceCore(by: core)
        observer?.happened(.started(index))
        perform(index, after: .start)
        for (other, peer) in virtualNodes.enumerated() where peer.run > 0 && (reportsTheDead || peer.isUp) {
            input(index, .member(MemberInfo(identity: peer.identity, state: peer.isUp ? .alive : .dead)))
            connect(other, index)
        }
        announce(index, .alive)
    }

    private func notice(_ index: Int, _ arrival: NodeInput) {
        let virtual = virtualNodes[index]
        guard virtual.isUp else { return }
        let about: NodeID
        switch arrival {
        case .peerUp(let node), .peerDown(let node), .peerStopped(let node): about = node
        default: return
        }
        let place = index * NodePairs.nodesMax + Int(about.rawValue)
        // What was noticed before comes first, also when notices were slower then.
        let atMs = max(nowMs + pick(weather.noticeMs), noticedMs[place] ?? 0)
        // Nor may it overtake one that is due at this very moment.
        guard atMs > nowMs || noticedMs[place] == nowMs else { return arrive(index, arrival) }
        noticedMs[place] = atMs
        queue.push(.notice(at: index, run: virtual.run, arrival), atMs: atMs)
    }

    private func time(_ index: Int) -> NodeTime {
        NodeTime(
            wallMs: UInt64(Int64(nowMs + Self.wallOffsetMs) + virtualNodes[index].skewMs), monotonicMs: nowMs,
            settledLeadMs: leadMs)
    }

    /// Something happens to a node that is up.
    package func input(_ index: Int, _ arrival: NodeInput) {
        let virtual = virtualNodes[index]
        guard virtual.isUp else { return }
        switch arrival {
        case .request(let channel, let peer, let header, let message):
            recordArrival(of: Frame(header: header, message: message), on: channel, from: peer, at: index)
        case .requests(let channel, let peer, let frames):
            for frame in frames { recordArrival(of: frame, on: channel, from: peer, at: index) }
        default: break
        }
        let before = virtual.store.applied
        if let read = virtual.handle(arrival, at: time(index)) {
            note("n\(index + 1) blocks on \(read)")
            observer?.happened(.blocked(index, read))
        }
        perform(index, after: before)
    }

    /// Does what a node's core has put out, and begins to sync what it has applied behind `before`.
    private func perform(_ index: Int, after before: JournalSequence) {
        let virtual = virtualNodes[index]
        if let observer, virtual.store.applied > before {
            for entry in virtual.store.entries(after: before) {
                if case .register(let key, let state) = entry, key.bytes.starts(with: StoredVote.keyPrefix) {
                    attempts.insert(state.promised)
                }
                observer.happened(.applied(index, entry))
            }
        }
        var outputs = spareOutputs
        spareOutputs = []
        virtual.node?.takeOutputs(into: &outputs)
        virtual.stamp = nil
        for output in outputs { perform(index, output) }
        outputs.removeAll(keepingCapacity: true)
        spareOutputs = outputs
        virtual.planSync(nowMs: nowMs) { pick(virtual.syncMs ?? syncMs) }
    }

    private func perform(_ index: Int, _ output: NodeOutput) {
        switch output {
        case .send(let node, let request, let message):
            let to = Int(node.rawValue) - 1
            if message.isTraced { trace("n\(index + 1) → n\(to + 1) \(text(message))") }
            guard let header = header(index, message, request, answer: false) else { return }
            observer?.happened(.sent(by: index, to: node, message))
            let channel = ChannelID(UInt64(virtualNodes[index].run) << 32 | UInt64(index) << 16 | UInt64(to))
            guard !weather.lostTypes.contains(message.type), let stallMs = stall(index, to, request, message) else {
                return
            }
            // Marks describe the moment of a connection, and no connection outlives its ends.
            let outlives = weather.outlivesEnds && message.type != .marks
            transmit(
                from: index, to: to, toRun: outlives ? -1 : virtualNodes[to].run,
                mayRepeat: message.isIdempotent, stallMs: stallMs,
                .request(channel, peer: virtualNodes[index].identity.id, header, message))
        case .reply(let channel, let request, let message):
            if channel.rawValue & Self.clientBit != 0 {
                trace("n\(index + 1) → c\(request.rawValue) \(text(message))")
                answer(Int(channel.rawValue & ~Self.clientBit), message)
            } else {
                let to = Int(channel.rawValue >> 16 & 0xFFFF)
                if message.isTraced { trace("n\(index + 1) → n\(to + 1) \(text(message))") }
                guard let header = header(index, message, request, answer: true) else { return }
                if let observer,
                    let asked = requests[RequestPlace(channel: channel, request: request, node: index)]
                {
                    observer.happened(.replied(by: index, request: asked, reply: message))
                }
                // An answer belongs to the run that asked: the next run numbers its requests again.
                transmit(
                    from: index, to: to, toRun: Int(channel.rawValue >> 32), mayRepeat: true,
                    .answer(from: virtualNodes[index].identity.id, header, message))
            }
        case .load(let id, let reads):
            let virtual = virtualNodes[index]
            virtual.loads[id] = reads
            let delayMs = virtual.store.coldReads?.nextLoadMs() ?? 0
            if tracesDetails { note("n\(index + 1) loads \(reads.count) reads in \(delayMs) ms") }
            queue.push(.loaded(at: index, run: virtual.run, id), atMs: nowMs + delayMs)
        case .announce(_, let request, let version): announced[Int(request.rawValue), default: []].append(version)
        case .ring: break
        case .note(_, let text):
            notes.append(text)
            if tracesDetails { note("n\(index + 1) notes: \(text)") }
        }
    }

    // MARK: The network

    private func header(_ index: Int, _ message: Message, _ request: RequestID, answer: Bool) -> FrameHeader? {
        guard let stamp = virtualNodes[index].stamp ?? virtualNodes[index].node?.stamp() else { return nil }
        if batchesFrames { virtualNodes[index].stamp = stamp }
        return FrameHeader(
            type: message.type, flags: answer ? .answer : [], requestID: request, time: stamp.time, epoch: stamp.epoch)
    }

    private func transmit(from: Int, to: Int, toRun: Int, mayRepeat: Bool, stallMs: UInt64 = 0, _ arrival: NodeInput) {
        counts.sent += 1
        guard virtualNodes[to].isUp, !cuts.contains(from, to) else {
            counts.cut += 1
            return
        }
        guard !chance(weather.loss) else {
            counts.lost += 1
            return
        }
        let event = Event.frame(
            to: to, toRun: toRun, from: from, fromRun: weather.outlivesEnds ? -1 : virtualNodes[from].run, arrival)
        if chance(weather.lateness) {
            counts.late += 1
            queue.push(event, atMs: nowMs + pick(weather.lateMs))
        } else {
            queue.push(event, atMs: nowMs + stallMs + roundTripMs(from, to) / 2 + pick(weather.delayMs))
        }
        guard mayRepeat else { return }
        if chance(weather.duplication) {
            counts.repeated += 1
            queue.push(event, atMs: nowMs + pick(weather.delayMs) * 5)
        }
        if chance(weather.lateCopies) {
            counts.repeatedLate += 1
            queue.push(event, atMs: nowMs + pick(weather.lateCopyMs))
        }
    }

    private func answer(_ client: Int, _ message: Message) {
        guard !chance(weather.clientLoss) else { return }
        let delayMs = pick(weather.clientDelayMs)
        let answer = Answer(client: client, message: message, atMs: nowMs + delayMs)
        if delayMs > 0 { queue.push(.answer(answer), atMs: answer.atMs) } else { hear(answer) }
    }

    private func hear(_ answer: Answer) {
        if let driver { driver.heard(answer) } else { answers.append(answer) }
    }

    private func pick(_ range: ClosedRange<UInt64>) -> UInt64 {
        range.lowerBound == range.upperBound ? range.lowerBound : UInt64.random(in: range, using: &network)
    }

    private func chance(_ probability: Double) -> Bool {
        probability > 0 && Double.random(in: 0..<1, using: &network) < probability
    }

    private func digest(_ index: Int, _ arrival: NodeInput) {
        let header: FrameHeader
        switch arrival {
        case .request(_, _, let frame, _), .answer(_, let frame, _): header = frame
        default: return
        }
        counts.delivered += 1
        for value in [
            nowMs, UInt64(index), header.time.rawValue, UInt64(header.type.rawValue), UInt64(header.epoch.rawValue),
            UInt64(header.requestID.rawValue),
        ] {
            digest = (digest ^ value) &* 0x9E37_79B9_7F4A_7C15
            digest ^= digest >> 29
        }
    }

    // MARK: The trace

    private func text(_ message: Message) -> String { Trace.text(message, withBallots: tracesDetails) }

    private func trace(_ line: @autoclosure () -> String) { if isTracing { note(line()) } }

    /// Writes a line into the trace.
    func note(_ line: @autoclosure () -> String) {
        if isTracing { trace.append(tracesDetails ? "\(nowMs) \(line())" : line()) }
    }

    /// Forgets the trace so far.
    package func clearTrace() { trace = [] }
}

extension Message {
    /// Greetings and progress marks pass all the time, and would bury the messages that a trace is read for.
    fileprivate var isTraced: Bool { type != .ringRequest && type != .marks }

    /// Whether the rules between nodes allow for a second delivery. What is passed on for a client comes once: the
    /// connection sees to that.
    fileprivate var isIdempotent: Bool {
        switch self {
        case .readRequest, .writeRequest, .scanRequest, .createTopic, .deleteTopic, .produce, .changeRing,
            .forgetMember:
            false
        default: true
        }
    }
}
