import Wire

/// How a ring that has been decided reaches every node: frames carry their sender's epoch, and whoever sees a lower one
/// sends its own ring, whoever sees a higher one asks for it.
struct RingExchange {
    /// When the ring was last sent to a node, or requested from it.
    var lastMs: [NodeID: UInt64] = [:]
    /// When the next node is greeted, so that idle ones hear of it too.
    var nextGreetingMs: UInt64 = 0
    /// Whose turn that is.
    var turn = 0
}

struct RingManager {
    let limits: CoreLimits.Ring
    var bootstrap = Bootstrap()
    var exchange = RingExchange()
    var transition = RingTransition()
    var spreading = RingSpreading()

    /// Takes up the ring that the store has found on disk.
    init(_ context: inout NodeContext) {
        limits = context.limits.ring
        if let ring = context.ring {
            transition = RingTransition(ring)
            context.outputs.append(.ring(ring))
        } else if context.store.fact(.ring) != nil {
            bootstrap.isBarred = true
            context.note(
                .error,
                "\(context.identity.name) cannot read the ring on its disk, which another version wrote: it asks the other nodes for it"
            )
        }
    }

    /// Compares the sender's epoch with this node's.
    mutating func compareEpochs(_ header: FrameHeader, with node: NodeID, _ context: inout NodeContext) {
        let own = context.epoch
        guard header.epoch != own, node != .none, node != context.identity.id else { return }
        if let last = exchange.lastMs[node], context.nowMs < last + limits.ringExchangePauseMs { return }
        exchange.lastMs[node] = context.nowMs
        if header.epoch < own {
            context.send(.ringState(RingState(ring: context.ring)), to: node)
        } else {
            context.send(.ringRequest, to: node)
        }
    }

    /// Greets one reachable node after the other, so that epochs are compared though nothing else is said.
    mutating func tickExchange(_ context: inout NodeContext) {
        guard context.ring != nil, context.nowMs >= exchange.nextGreetingMs, !context.peers.connected.isEmpty else {
            return
        }
        exchange.nextGreetingMs = context.nowMs + limits.ringGreetingMs
        exchange.turn = (exchange.turn + 1) % context.peers.connected.count
        let node = context.peers.connected[exchange.turn]
        if node != context.identity.id { context.send(.ringRequest, to: node) }
    }

    /// Another node asks for the ring; its own epoch has been compared already when it is another one.
    mutating func answerRingRequest(
        _ header: FrameHeader, to channel: ChannelID, _ request: RequestID, _ context: inout NodeContext
    ) {
        guard request != .oneWay else { return }
        context.reply(channel, request, .ringState(RingState(ring: context.ring)))
    }

    /// Another node has sent its ring.
    mutating func receive(_ state: RingState, from node: NodeID, _ context: inout NodeContext) {
        guard let received = state.ring, !received.members.isEmpty else { return }
        guard let ring = context.ring else { return install(received, &context) }
        guard received.clusterID == ring.clusterID else {
            return context.note(
                .error,
                "\(context.name(of: node)) belongs to cluster \(received.clusterID), \(context.identity.name) to \(ring.clusterID): check --cluster, --seeds and the data directory of the wrong one"
            )
        }
        if received.epoch > ring.epoch { install(received, &context) }
    }

    /// Sends the ring to every node that can be reached.
    mutating func broadcastRing(_ context: inout NodeContext) {
        for node in context.peers.connected where node != context.identity.id {
            context.send(.ringState(RingState(ring: context.ring)), to: node)
        }
    }

    /// Puts a ring in force.
    mutating func install(_ ring: Ring, _ context: inout NodeContext) {
        let previous = context.ring
        context.install(ring)
        transition = RingTransition(ring)
        describe(ring, after: previous, &context)
        if let previous { forgetRingRegisters(from: previous.epoch, to: ring.epoch, context) }
    }

    private mutating func describe(_ ring: Ring, after previous: Ring?, _ context: inout NodeContext) {
        let names = ring.members.map(\.name).joined(separator: ", ")
        if let next = ring.next {
            context.note(
                .info,
                "ring epoch \(ring.epoch): from \(names) to \(next.members.map(\.name).joined(separator: ", ")), \(next.replicas) replicas"
            )
        } else {
            context.note(
                .info,
                "cluster \(context.clusterName) (\(ring.clusterID)): ring epoch \(ring.epoch) of \(names), \(ring.replicas) replicas"
            )
        }
        if ring.member(context.identity.id) == nil {
            if previous?.member(context.identity.id) != nil {
                context.note(
                    .warning,
                    "\(context.identity.name) was removed from the ring and holds no data any more: it may be stopped, or added again"
                )
            } else if !bootstrap.hasNotedOutsider {
                bootstrap.hasNotedOutsider = true
                context.note(
                    .warning,
                    "\(context.identity.name) is not a member of ring epoch \(ring.epoch) of \(names) and holds no data: \(NodeNames.advice(to: context.identity, outside: ring))"
                )
            }
        }
    }

    /// The registers of decided epochs have done their work: nobody asks for them any more.
    private mutating func forgetRingRegisters(from previous: Epoch, to epoch: Epoch, _ context: NodeContext) {
        let oldest = max(previous.rawValue, epoch.rawValue > 64 ? epoch.rawValue - 64 : 0)
        for number in oldest...epoch.rawValue where number <= epoch.rawValue {
            let key = RingRegister.key(Epoch(number))
            // A register that is damaged, or only on disk, need not be read to be dropped.
            if context.store.isInMemory(.register(key)), (try? context.store.register(key)) == .empty { continue }
            _ = context.store.apply(.forget(key))
        }
    }
}

extension Message {
    /// Whether it must run in the epoch under which it was made.
    var isOfEpoch: Bool {
        switch self {
        case .prepare, .accept, .replicaRead, .replicaScan, .liveScan, .rangeRequest, .treeRequest, .collect: true
        default: isAboutVotes
        }
    }
}

extension RingManager {
    /// Time has passed.
    mutating func tick(_ context: inout NodeContext) {
        tickBootstrap(&context)
        tickExchange(&context)
        tickTransition(&context)
    }
}
