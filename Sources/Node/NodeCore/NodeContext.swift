import DequeModule
import Membership
import QueueCore
import Wire

/// What the parts of a node share: who it is, the time, its peers, the ring in force, its ballots, its store, and what is to
/// be done. Each part gets it with every call, and none ever sees another part.
struct NodeContext {
    /// This node as its peers know it.
    let identity: PeerIdentity
    /// The cluster's name.
    let clusterName: String
    let limits: CoreLimits
    /// Where the state is kept.
    let store: any NodeStore
    /// When the node started, by the monotonic clock.
    let startedMs: UInt64

    /// The time of the input that is being handled.
    private(set) var time: NodeTime
    private var hasKnownTime = false
    var clockHistory = ClockHistory()
    /// The cluster's clock as this node has it.
    var clock: HybridClock
    /// Spreads the pauses of colliding proposers.
    var random: SplitMix64
    /// The ring in force.
    private(set) var ring: Ring? { didSet { epoch = ring?.epoch ?? .none } }
    /// Its epoch, which goes into every frame; `none` without a ring.
    private(set) var epoch = Epoch.none
    /// Whether another ring has come in force that the parts have not heard of yet.
    private var isRingNew = false
    var peers: Peers
    var links = CutLinks()
    var space = ClusterSpace()
    var signals = SignalBoard()
    /// Keeps ballots from being used twice.
    var ceiling: BallotCeiling
    var promises: UnstoredPromises
    var voteTurns = VoteTurns()
    /// Whether the transactions of earlier releases are known to be finished.
    var areSlotsFinished: Bool
    var syncs: SyncSchedule
    /// Holds back what must not leave before the disk has it.
    var gate = DurabilityGate()
    /// Steps that wait for reads from the disk.
    var parked: ParkedSteps
    var counters = CounterTable<CoreCounter>()
    /// Register operations that the coordinator has in flight.
    var operationsInFlight = 0
    /// Whether the own replica answers for all that it owns, but for single registers that are being recovered.
    var isReplicaReady = true
    /// Whether the node has just started and may still learn that its disk is an older image. It neither votes nor leads.
    var isAwaitingMarks = false
    /// Whether a backup reads the logs, so that retention and compaction have to wait.
    var areLogsPinned = false
    /// The keys of the `collect` request under way whose tombstones this node's partitions still have to read.
    var awaitedTombstones: [Key] = []
    /// What the shell is to do.
    var outputs: [NodeOutput] = []
    private var inbox: Deque<InternalMessage> = []

    init(
        identity: PeerIdentity, clusterName: String, limits: CoreLimits, store: any NodeStore, time: NodeTime,
        randomSeed: UInt64
    ) {
        self.identity = identity
        self.clusterName = clusterName
        self.limits = limits
        self.store = store
        self.time = time
        startedMs = time.monotonicMs
        clock = HybridClock(driftMaxMs: limits.clockDriftMaxMs)
        random = SplitMix64(seed: randomSeed)
        peers = Peers(own: identity.id)
        areSlotsFinished = !limits.transactions.searchesUnasked || store.fact(.slotsFinished) == [1]
        parked = ParkedSteps(limits: limits.loads)
        ceiling = BallotCeiling(recovered: store.fact(.ballotCeiling))
        promises = UnstoredPromises(fact: store.fact(.unstoredPromises), ceiling: store.fact(.ballotCeiling))
        syncs = SyncSchedule(limits: limits.disk)
        ring = store.fact(.ring).flatMap { Ring(encoded: $0) }
        epoch = ring?.epoch ?? .none
    }

    // MARK: Time

    /// Milliseconds by a clock that only goes forward; for deadlines.
    var nowMs: UInt64 { time.monotonicMs }

    /// The cluster's time, in milliseconds since 1970.
    var wallMs: UInt64 { time.wallMs }

    /// The time by which timers fire, in milliseconds since 1970. Unlike the cluster's time, it follows clocks that are set back.
    var timeOfDayMs: UInt64 { time.wallMs.less(time.settledLeadMs) }

    /// Every comparison with a cell's expiry goes through these.
    var steps: TimeSteps { clockHistory.steps }

    /// The next input comes at this time. Stamps from before the cluster's time was known are void: no ballot has used them.
    mutating func advance(to time: NodeTime) {
        hasKnownTime = hasKnownTime || self.time.standing.isKnown
        if !hasKnownTime { clock = HybridClock(driftMaxMs: limits.clockDriftMaxMs) }
        self.time = time
    }

    /// A stamp of the cluster's clock, greater than every earlier one.
    mutating func stamp() -> HybridTime { clock.now(physicalMs: wallMs) }

    /// Takes in a stamp of another node; says whether it was acceptable.
    @discardableResult
    mutating func witness(_ stamp: HybridTime) -> Bool { clock.merge(stamp, physicalMs: wallMs) }

    /// A ballot never used before and above everything this node has seen; nil while none may be given out.
    mutating func freshBallot() -> Ballot? {
        let time = stamp()
        if Mutation.ballotsReused.isOn { return Ballot(time: time, node: identity.id) }
        ceiling.usedMs = nowMs
        raiseCeiling(for: time)
        if ceiling.allows(time) { return Ballot(time: time, node: identity.id) }
        syncs.endDeferral()
        return nil
    }

    /// Keeps the ceiling ahead of a ballot that is given out or promised.
    mutating func raiseCeiling(for time: HybridTime) {
        guard ceiling.isDue(time, leadMs: limits.ballotCeilingLeadMs), self.time.standing.isKnown else { return }
        let target = ceiling.target(time, leadMs: limits.ballotCeilingLeadMs)
        let sequence = applyDeferred(.fact(.ballotCeiling, BallotCeiling.encoded(target)))
        ceiling.raise(to: target, at: sequence)
    }

    // MARK: Peers and ring

    /// Whether a node is taken for dead: the membership says so, or has not met it in all the time since this node
    /// started, as when the whole cluster stopped and not every node came back.
    func isDead(_ node: NodeID) -> Bool {
        switch peers.state(of: node) {
        case .dead, .left: true
        case .alive, .suspect: false
        case nil: node != identity.id && nowMs >= startedMs + limits.unseenMemberMs
        }
    }

    /// A node's name for people.
    func name(of node: NodeID) -> String {
        if node == identity.id { return identity.name }
        return ring?.member(node)?.name ?? peers.members.first { $0.identity.id == node }?.identity.name
            ?? node.description
    }

    /// The nodes that decide about a key under the ring in force. The ring's own registers have the acceptors that it names.
    @inline(__always)
    func replicaSet(of key: Key) -> ReplicaSet {
        guard let ring else { return .empty }
        if RingRegister.isOne(key) { return ReplicaSet(ring.acceptors, quorum: ring.acceptors.count / 2 + 1) }
        return ReplicaSet(ring, token: key.token)
    }

    /// Puts a ring in force. What was to leave under the epoch before must not leave under this one.
    mutating func install(_ ring: Ring) {
        outputs.removeAll { output in if case .send(_, _, let message) = output { message.isOfEpoch } else { false } }
        inbox.removeAll { message in if case .ask(_, let message) = message { message.isOfEpoch } else { false } }
        // Nothing is answered under an epoch that a crash could take back: the one before would be served again.
        gate.holdAnswers(until: store.apply(.fact(.ring, ring.encoded)))
        isRingNew = true
        self.ring = ring
        outputs.append(.ring(ring))
    }

    /// Whether the parts are to hear that another ring is in force; true once for each.
    mutating func takeInstalledRing() -> Bool {
        defer { isRingNew = false }
        return isRingNew
    }

    // MARK: Work for other parts

    /// Why new writes of keys are refused for a moment: the disk has not kept up with the others. Nil while they are taken.
    @inline(__always)
    var overloadReason: String? {
        store.backlogBytes < limits.backlogBytesMax
            ? nil : "\(identity.name)'s journal is behind: try again after a pause"
    }

    /// Whether there is room for register operations that can wait: clients have a share too.
    var hasRoomForBackgroundWork: Bool { operationsInFlight < limits.operationsMax / 2 }

    /// Whether the disk takes writes that can wait. Half of the journal's backlog is reserved for clients.
    var hasRoomForBackgroundWrites: Bool {
        store.readOnlyReason == nil && store.backlogBytes < limits.backlogBytesMax / 2
    }

    /// Whether the disk takes changes of logs that can wait. Half of their backlog is reserved for publishers.
    var hasRoomForBackgroundLogWrites: Bool {
        store.readOnlyReason == nil && store.logBacklogBytes < limits.backlogBytesMax / 2
    }

    /// Files a register operation; its result comes back to the requester.
    mutating func start(_ goal: Operation.Goal, key: Key, for requester: Requester) {
        post(.start(goal, key, requester))
    }

    mutating func post(_ message: InternalMessage) { inbox.append(message) }

    /// Tells the parts that follow timers and queues of a register that the replica has stored.
    @inline(__always)
    mutating func reportStored(_ key: Key, _ state: RegisterState) {
        guard key.isSystem else { return }
        if key.bytes.starts(with: TimerKey.prefix), let cell = state.accepted?.cell, case .value = cell.content {
            post(.timerStored(key, TimerPart(of: key, cell, among: TimerDivision(self))))
        } else if let version = state.accepted?.cell.version {
            signals.record(version, of: key)
        }
    }

    mutating func nextMessage() -> InternalMessage? { inbox.popFirst() }

    /// Reports that reading the store has failed; says whether the reason is damage, which other replicas can repair.
    mutating func noticeDamage(_ error: StoreError) -> Bool {
        guard case .corrupt(_, let key) = error else { return false }
        post(.damaged(key, error))
        return true
    }

    // MARK: What is to be done

    /// Sends a message to a node, which may be this one.
    mutating func send(_ message: Message, to node: NodeID, _ request: RequestID = .oneWay) {
        if node == identity.id { post(.message(message)) } else { outputs.append(.send(node, request, message)) }
    }

    /// Sends a message once an entry of the journal is durable.
    mutating func send(_ message: Message, to node: NodeID, after sequence: JournalSequence) {
        if sequence > gate.durable {
            gate.hold(.output(.send(node, .oneWay, message)), until: sequence)
        } else {
            send(message, to: node)
        }
    }

    /// Answers a request, unless it was a one-way message.
    mutating func reply(_ channel: ChannelID, _ request: RequestID, _ message: Message) {
        guard request != .oneWay else { return }
        guard channel != .own else { return post(.answer(request, message)) }
        outputs.append(.reply(channel, request, message))
    }

    mutating func refuse(_ channel: ChannelID, _ request: RequestID, _ code: ErrorCode, _ detail: String) {
        reply(channel, request, .error(ErrorMessage(code: code, detail: detail)))
    }

    /// Refuses a request that exceeds a bound, and counts the refusal.
    mutating func refuseAsOverloaded(_ channel: ChannelID, _ request: RequestID, _ reason: String) {
        counters[.overloaded] += 1
        refuse(channel, request, .overloaded, "\(reason): try again after a pause")
    }

    /// Something an operator should read.
    mutating func note(_ level: NoteLevel, _ text: String) { outputs.append(.note(level, text)) }

    // MARK: Answers of the own replica

    /// Answers another node as a replica, once everything that the answer was computed from is durable.
    mutating func answerAsReplica(
        _ reply: Message, needing sequence: JournalSequence?, to channel: ChannelID, _ request: RequestID
    ) {
        guard request != .oneWay else { return }
        if let sequence = gate.needed(by: reply, sequence) {
            gate.hold(.output(.reply(channel, request, reply)), until: sequence)
        } else {
            outputs.append(.reply(channel, request, reply))
        }
    }

    /// Answers this node's own coordinator by the same rule.
    mutating func answerOwnCoordinator(_ reply: Message, needing sequence: JournalSequence?, _ request: RequestID) {
        if let sequence = gate.needed(by: reply, sequence) {
            gate.hold(.own(request, reply), until: sequence)
        } else {
            post(.answer(request, reply))
        }
    }
}

extension NodeContext {
    var gauges: [NodeStatistics.Item] {
        [
            Statistic.repliesWaitingForDisk.item(gate.count),
            Statistic.stepsWaitingForReads.item(parked.count),
            Statistic.ringEpoch.item(epoch.rawValue),
            Statistic.ringJoint.item(ring?.next != nil ? 1 : 0),
            Statistic.databasesLost.item(era),
            Statistic.graceMs.item(limits.graceMs),
            Statistic.operationTimeoutMs.item(limits.operationTimeoutMs),
            Statistic.clockDriftMaxMs.item(limits.clockDriftMaxMs),
            Statistic.linksCut.item(peers.members.count { links.isCut(identity.id, $0.identity.id) }),
        ] + signals.statistics
    }
}
