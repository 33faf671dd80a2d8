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
        case target(PartitionID, primary: NodeID)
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
}

extension TopicAdmin {
    /// Begins a look when it is this node's turn.
    mutating func tickBalancer(_ context: inout NodeContext) {
        guard let ring = context.ring, limits.balanceIntervalMs > 0, !balancer.isLooking,
            context.nowMs >= balancer.nextMs
        else {
            return
        }
        let isFirst = balancer.nextMs == 0
        balancer.nextMs = context.nowMs + limits.balanceIntervalMs
        // Not at once: nodes that start together come and go.
        guard !isFirst else { return }
        let first = ring.members.first { $0.id == context.identity.id || context.peers.state(of: $0.id) == .alive }
        guard first?.id == context.identity.id, context.hasRoomForBackgroundWork else { return }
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
        case (.target(let id, let primary), .written(let answer)):
            if answer.applied { context.send(.reconfigured(Reconfigured(partition: id)), to: primary) }
        default:
            // Too few nodes answered: another time.
            if case .target = step { return }
            balancer.isLooking = false
        }
    }

    private mutating func setTargets(_ context: inout NodeContext) {
        balancer.isLooking = false
        let found = balancer.found
        balancer.found = []
        let present = found.map { entry in
            PartitionPlacement.Present(
                id: entry.id, replicas: entry.configuration.wanted, factor: balancer.factors[entry.id.topic] ?? 1)
        }
        let moving = found.filter { !$0.configuration.target.isEmpty }
        let movesMax = limits.partitionMovesMax - min(limits.partitionMovesMax, moving.count)
        // Their primaries may not have heard of it: the news was lost, or there was another primary then.
        for entry in moving {
            context.send(.reconfigured(Reconfigured(partition: entry.id)), to: entry.configuration.primary)
        }
        // A replica that restarted knows only of partitions that it has records of.
        for entry in found { context.post(.callForPrimary(entry.id, entry.configuration)) }
        let changes = PartitionPlacement.changes(of: present, over: places(context), movesMax: movesMax)
        for change in changes {
            guard let entry = found.first(where: { $0.id == change.id }) else { continue }
            var configuration = entry.configuration
            configuration.target = change.replicas == configuration.replicas ? [] : change.replicas
            counters.targetsSet += 1
            context.write(
                configuration, of: change.id, over: entry.version,
                for: .balance(.target(change.id, primary: configuration.primary)))
        }
    }

    /// The nodes that may have replicas: those that are in the ring and stay in it.
    private func places(_ context: NodeContext) -> [PartitionPlacement.Place] {
        guard let ring = context.ring else { return [] }
        return PartitionPlacement.places(of: ring.layout).filter {
            ring.next?.member($0.node) != nil || ring.next == nil
        }
    }
}
