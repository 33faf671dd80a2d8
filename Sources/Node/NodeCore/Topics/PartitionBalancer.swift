import Wire

/// One node looks every now and then where the replicas of all partitions are, and says where they should be; the primaries
/// move them there. It is nobody's right: whoever does it, each change is a compare-and-set of the partition's register.
struct PartitionBalancer {
    /// What is being waited for.
    enum Step {
        /// A page of topics.
        case topics
        /// A page of partitions.
        case partitions
        /// A target that was written, for the partition's primary to hear of.
        indirect case target(MoveQueue.Move)
        /// The configuration of a partition that moves.
        case progress(PartitionID)
    }

    /// A partition that was found.
    struct Found {
        var id: PartitionID
        var configuration: PartitionConfiguration
        var version: Ballot
    }

    /// When the next look begins.
    var nextMs: UInt64 = 0
    /// Whether one is under way.
    var isLooking = false
    /// Copies that each topic should have.
    var factors: [TopicID: Int] = [:]
    /// The partitions so far.
    var found: [Found] = []
    var moves = MoveQueue()
    /// The ring under which the moves were planned.
    var plannedEpoch = Epoch.none
    /// Looks that are left out under that ring, because the last one found many partitions and nothing to do.
    var looksToSkip = 0

    /// One look is left out per page of partitions, up to this number.
    static let skipsMax = 5
}

extension TopicAdmin {
    /// Whether planned moves wait, so that the node needs every tick.
    var hasWaitingMoves: Bool { balancer.moves.hasWaiting }

    /// Continues the planned moves, and begins a look when it is this node's turn. No move starts during a look, which would miss it.
    mutating func tickBalancer(_ context: inout NodeContext) {
        guard let ring = context.ring, limits.balanceIntervalMs > 0, !balancer.isLooking else { return }
        guard context.nowMs >= balancer.nextMs else { return advanceMoves(&context) }
        guard !balancer.moves.isBusy else { return }
        let isFirst = balancer.nextMs == 0
        balancer.nextMs = context.nowMs + limits.balanceIntervalMs
        // Not at once: nodes that start together come and go.
        guard !isFirst else { return }
        let first = ring.members.first { $0.id == context.identity.id || context.peers.state(of: $0.id) == .alive }
        guard first?.id == context.identity.id else { return balancer.moves.dropWaiting() }
        if balancer.looksToSkip > 0, balancer.plannedEpoch == context.epoch {
            balancer.looksToSkip -= 1
            return
        }
        guard context.hasRoomForBackgroundWork else { return }
        balancer.isLooking = true
        balancer.factors = [:]
        balancer.found = []
        listForBalance(TopicRegister.keyPrefix, after: [], .topics, &context)
    }

    private mutating func listForBalance(
        _ prefix: [UInt8], after: [UInt8], _ step: PartitionBalancer.Step, _ context: inout NodeContext
    ) {
        let scan = ScanRequest(prefix: prefix, after: after, limit: UInt32(WireLimits.scanItemsMax), keysOnly: false)
        context.start(.scan(scan), key: Key(prefix), for: .balance(step))
    }

    mutating func balanceStepDone(
        _ step: PartitionBalancer.Step, _ result: OperationResult, _ context: inout NodeContext
    ) {
        switch (step, result) {
        case (.topics, .scanned(let page)):
            for item in page.items {
                guard case .value(let bytes) = item.cell.content, let topic = TopicRegister(bytes) else { continue }
                balancer.factors[topic.id] = Int(topic.configuration.replicationFactor)
            }
            if let after = page.resumeAfter {
                return listForBalance(TopicRegister.keyPrefix, after: after, .topics, &context)
            }
            listForBalance(PartitionConfiguration.keyPrefix(nil), after: [], .partitions, &context)
        case (.partitions, .scanned(let page)):
            for item in page.items {
                guard let id = PartitionConfiguration.partition(of: item.key),
                    let configuration = PartitionConfiguration(in: item.cell), balancer.factors[id.topic] != nil
                else { continue }
                balancer.found.append(
                    PartitionBalancer.Found(id: id, configuration: configuration, version: item.cell.version))
            }
            if let after = page.resumeAfter {
                return listForBalance(PartitionConfiguration.keyPrefix(nil), after: after, .partitions, &context)
            }
            setTargets(&context)
        case (.target(let move), .written(let answer)): finishTarget(of: move, answer, &context)
        case (.target(let move), _): balancer.moves.checkLater(move.partition.id, nowMs: context.nowMs)
        case (.progress(let id), .read(let found))
        where PartitionConfiguration(in: found?.cell)?.isMoving(context) != true:
            balancer.moves.finish(id)
            if context.nowMs < balancer.nextMs { advanceMoves(&context) }
        case (.progress(let id), _): balancer.moves.checkLater(id, nowMs: context.nowMs)
        default:
            // Too few nodes answered: another time.
            balancer.isLooking = false
        }
    }

    private mutating func setTargets(_ context: inout NodeContext) {
        balancer.isLooking = false
        let found = balancer.found
        balancer.found = []
        let present = found.map { entry in
            PartitionPlacement.Present(
                id: entry.id, replicas: entry.configuration.wanted, factor: balancer.factors[entry.id.topic] ?? 1,
                primary: entry.configuration.primary)
        }
        let moving = found.filter { !$0.configuration.target.isEmpty }
        // Their primaries may not have heard of it: the news was lost, or there was another primary then.
        for entry in moving {
            context.send(.reconfigured(Reconfigured(partition: entry.id)), to: entry.configuration.primary)
        }
        // A replica that restarted knows only of partitions that it has records of.
        let leaderless = found.filter { $0.configuration.epoch == 0 || context.cannotLead($0.configuration.primary) }
        for entry in leaderless { context.post(.callForPrimary(entry.id, entry.configuration)) }
        let plan = PartitionPlacement.plan(
            for: present, over: places(context),
            isDead: { context.isDead($0) && !LinkMutation.levelsOntoDeadNode.isOn },
            hasCuts: { context.links.hasCuts(at: $0) && !LinkMutation.levelsAcrossCut.isOn })
        let changes = Dictionary(plan.changes) { first, _ in first }
        let planned = found.compactMap { entry in
            changes[entry.id].map { MoveQueue.Move(partition: entry, replicas: $0) }
        }
        // A running move has its place already, and may never end without its new target.
        for move in planned where move.partition.configuration.isMoving(context) { writeTarget(of: move, &context) }
        balancer.moves = MoveQueue(
            waiting: planned.filter { !$0.partition.configuration.isMoving(context) },
            running: moving.filter { $0.configuration.isMoving(context) }.map(\.id), nowMs: context.nowMs)
        balancer.plannedEpoch = context.epoch
        let isSettled = planned.isEmpty && moving.isEmpty && leaderless.isEmpty && plan.impaired.isEmpty
        balancer.looksToSkip = isSettled ? min(found.count / WireLimits.scanItemsMax, PartitionBalancer.skipsMax) : 0
        advanceMoves(&context)
        if hasWaitingMoves { balancer.nextMs = context.nowMs + limits.balanceIntervalMs }
    }

    private mutating func advanceMoves(_ context: inout NodeContext) {
        if hasWaitingMoves, balancer.plannedEpoch != context.epoch {
            balancer.moves.dropWaiting()
            balancer.nextMs = context.nowMs
        }
        while let move = balancer.moves.startNext(movesMax: limits.partitionMovesMax, nowMs: context.nowMs) {
            let present = move.partition.configuration
            let needed = move.replicas.filter { !present.replicas.contains($0) } + [present.primary]
            // Moves that wait for a dead node would all begin at its return. A later look plans them again.
            if needed.contains(where: context.isDead) {
                balancer.moves.finish(move.partition.id)
            } else {
                writeTarget(of: move, &context)
            }
        }
        guard hasWaitingMoves else { return }
        for id in balancer.moves.takeDueChecks(nowMs: context.nowMs) {
            context.readConfiguration(of: id, for: .balance(.progress(id)))
        }
    }

    private mutating func writeTarget(of move: MoveQueue.Move, _ context: inout NodeContext) {
        var configuration = move.partition.configuration
        configuration.target = move.replicas == configuration.replicas ? [] : move.replicas
        context.counters[.partitionTargetsSet] += 1
        context.write(configuration, of: move.partition.id, over: move.partition.version, for: .balance(.target(move)))
    }

    private mutating func finishTarget(of move: MoveQueue.Move, _ answer: WriteAnswer, _ context: inout NodeContext) {
        let (id, planned) = (move.partition.id, move.partition.configuration)
        if answer.applied { context.announceConfiguration(of: id, to: [planned.primary]) }
        guard !answer.applied, let cell = answer.current, let present = PartitionConfiguration(in: cell),
            present.target.isEmpty, present.replicas == planned.wanted
        else { return balancer.moves.checkLater(id, nowMs: context.nowMs) }
        // Only the primary or the in-sync set has changed since the look, so the plan still holds.
        balancer.moves.finish(id)
        let partition = PartitionBalancer.Found(id: id, configuration: present, version: cell.version)
        balancer.moves.append(MoveQueue.Move(partition: partition, replicas: move.replicas))
    }

    /// The nodes that may have replicas: those that are in the ring and stay in it.
    private func places(_ context: NodeContext) -> [PartitionPlacement.Place] {
        guard let ring = context.ring else { return [] }
        return ring.layout.partitionPlaces.filter {
            ring.next?.member($0.node) != nil || ring.next == nil
        }
    }
}

extension PartitionConfiguration {
    /// Whether a move is under way that counts against the limit. One that only waits for dead nodes must not hold up the others.
    fileprivate func isMoving(_ context: NodeContext) -> Bool {
        guard !target.isEmpty, !context.isDead(primary) else { return false }
        let behind = target.filter { node in !inSync.contains { $0.node == node } }
        return behind.isEmpty || !behind.allSatisfy(context.isDead)
    }
}
