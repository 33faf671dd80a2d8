import Settings
import StormoClient
package import Wire

/// Which keys, partitions and queues fail. Every view of the cluster reads this model; `without` asks it about a further failure.
package struct Availability: Sendable {
    /// How a partition is, from the best to the worst.
    package enum PartitionState: Comparable, Sendable {
        case ok, underReplicated
        /// Its primary may serve it, but has not said so.
        case unknown
        case notWritable
        /// It has no primary, and a replica can take over.
        case electing
        case unavailable

        /// Whether requests fail.
        package var fails: Bool { self > .unknown }
    }

    /// The keys that lack a quorum.
    struct LostKeys {
        /// Their part of all keys, 0 to 1.
        var share = 0.0
        /// Their replicas that do not meet the need.
        var missing: Set<NodeID> = []

        /// The share for people, such as `12.5 %`; never 0, since some keys are a problem however few.
        var percent: String { "\(Text.fixed(max(share * 100, 0.1), digits: share > 0.9999 ? 0 : 1)) %" }
    }

    /// The replicas of some keys. While the keys move, there are two sets, and each needs its majority.
    private typealias Replicas = [[NodeID]]

    package private(set) var nodes: NodeConditions
    private let answers: ClusterAnswers
    private let trailing: TrailingNodes
    private var shares: [Replicas: Double] = [:]

    /// The cluster as it is now.
    package init(_ answers: ClusterAnswers) {
        (self.answers, nodes, trailing) = (answers, NodeConditions(answers), TrailingNodes(answers.statistics))
        for segment in answers.cluster.ring?.segments ?? [] {
            shares[[segment.replicas, segment.next].compactMap(\.self), default: 0] += segment.range.share
        }
    }

    /// The cluster after these nodes have stopped, and others have taken over from them.
    package func without(_ stopped: some Sequence<NodeID>) -> Availability {
        var model = self
        model.nodes = nodes.stopping(Set(stopped))
        return model
    }

    /// The cluster once all its nodes work.
    var healthy: Availability {
        var model = self
        model.nodes = NodeConditions(working: answers.cluster.ringMembers.map(\.id))
        return model
    }

    /// The members in one of these conditions.
    package func members(_ conditions: NodeConditions.Condition...) -> [NodeID] {
        answers.cluster.ringMembers.map(\.id).filter { conditions.contains(nodes[$0]) }
    }

    /// The members that are down, or that do only a part of their work.
    package var faulty: [NodeID] { members(.down, .recovering, .hung, .stalled, .full) }

    /// How many further nodes may fail while everything stays available; nil if that is not known.
    package var failuresTolerated: Int? {
        guard !shares.isEmpty, !answers.isCutOff else { return nil }
        func margin(_ model: Availability) -> Int {
            let ofPartitions = answers.knownTopics.flatMap { topic in
                topic.partitions.map { model.margin(of: $0, in: topic) }
            }
            return (shares.keys.map { model.margin(of: $0, .write) } + ofPartitions).min() ?? 0
        }
        // A node that alone connects others counts for more than one.
        if nodes.hasCuts, members(.works).contains(where: { margin(without([$0])) < 0 }) { return 0 }
        return max(0, margin(self))
    }

    // MARK: Keys

    /// The keys for which no replica finds a quorum, or else `coordinator`.
    func lostKeys(_ need: NodeConditions.Need, from coordinator: NodeID? = nil) -> LostKeys {
        shares.filter { margin(of: $0.key, need, from: coordinator) < 0 }.reduce(into: LostKeys()) { lost, part in
            lost.share += part.value
            lost.missing.formUnion(part.key.joined().filter { !nodes.meets(need, $0) })
        }
    }

    /// Whether every key has a quorum for such requests.
    package func servesAllKeys(_ need: NodeConditions.Need) -> Bool { !shares.isEmpty && lostKeys(need).share == 0 }

    /// - Parameter coordinator: nil for a client's request.
    func serves(_ key: Key, _ need: NodeConditions.Need, from coordinator: NodeID? = nil) -> Bool {
        guard let ring = answers.cluster.ring else { return false }
        let replicas = [ring.replicas(of: key.token), ring.nextReplicas(of: key.token)].compactMap(\.self)
        return margin(of: replicas, need, from: coordinator) >= 0
    }

    /// The replicas beyond a quorum that the best coordinator finds; negative if it finds none.
    private func margin(of replicas: Replicas, _ need: NodeConditions.Need, from coordinator: NodeID? = nil) -> Int {
        if need != .read, coordinator == nil, nodes.stalledCoordinator(among: replicas[0]) != nil { return -1 }
        return (coordinator.map { [$0] } ?? replicas.joined().filter { nodes[$0] != .down }).compactMap { coordinator in
            replicas.map { nodes.count($0, meeting: need, from: coordinator) - ($0.count / 2 + 1) }.min()
        }.max() ?? -1
    }

    // MARK: Partitions and queues

    /// Whether a node takes no records from the members that gossip calls alive.
    package func takesNoRecords(_ node: NodeID) -> Bool {
        !nodes.meets(.append, node) || answers.reachedFromHere.contains(node)
    }

    /// The replicas that do not work or are behind. A dead one may still be in the in-sync set, which never gets smaller than
    /// publishing needs.
    package func missing(of partition: PartitionInfo) -> [NodeID] {
        partition.replicas.filter { !trailing.isCurrent($0, in: partition) || takesNoRecords($0) }
    }

    /// The replicas beyond those that a publish needs; negative if it would be refused.
    func margin(of partition: PartitionInfo, in topic: TopicInfo) -> Int {
        let current = partition.replicas.filter { trailing.isCurrent($0, in: partition) }
        let leaders = current.filter { nodes.meets(.append, $0) }
        let reached = leaders.map { nodes.count(current, meeting: .append, from: $0) }.max() ?? 0
        return reached - topic.inSyncMinimum(of: partition)
    }

    /// What a publish and a read would find.
    package func state(of partition: PartitionInfo, in topic: TopicInfo) -> PartitionState {
        // An election and a smaller in-sync set both need a write of the partition's register.
        let register = PartitionConfiguration.key(PartitionID(topic: topic.id, index: partition.index))
        func takesPart(_ node: NodeID) -> Bool { nodes[node] != .down && !nodes.oneWay.contains(node) }
        let canChange = partition.inSync.contains { takesPart($0) && serves(register, .coordinate, from: $0) }
        // Clients find a partition through any node, and the others cannot read what only a node with a closed port completes.
        if !nodes.oneWay.isEmpty, !without(nodes.oneWay).serves(register, .read) { return .unavailable }
        guard partition.extent != nil else {
            let (primary, isLate) = (nodes[partition.primary], answers.lateNodes.contains(partition.primary))
            if primary == .unknown || primary != .down && isLate { return .unknown }
            // A new primary serves nothing until enough followers have confirmed what it inherited.
            let usable = partition.replicas.count(where: takesPart)
            let isStuck = primary != .down && usable < topic.inSyncMinimum(of: partition)
            return canChange && !isStuck ? .electing : .unavailable
        }
        let isBlocked = !canChange && partition.inSync.contains { !nodes.meets(.append, $0) }
        if isBlocked || nodes[partition.primary] == .hung || margin(of: partition, in: topic) < 0 {
            return .notWritable
        }
        return missing(of: partition).isEmpty ? .ok : .underReplicated
    }

    /// The queues that refuse receives from some partition, by name.
    var failingQueues: [String] {
        let topics = Dictionary(answers.knownTopics.map { ($0.name, $0) }) { first, _ in first }
        let unreadable = Set(answers.survivingTopics?.unreadable ?? [])
        return answers.queuePlaces.filter { queue in
            let topic = queue.topic.flatMap { topics[$0] }
            return queue.topic.map(unreadable.contains) == true
                || queue.registers(partitions: topic?.configuration.partitions ?? 0).contains {
                    !serves($0, .coordinate)
                }
                || topic.map { topic in topic.partitions.contains { state(of: $0, in: topic) == .unavailable } } == true
        }.map(\.name).sorted()
    }
}

extension TopicInfo {
    /// How many replicas in sync the partition needs to take records.
    func inSyncMinimum(of partition: PartitionInfo) -> Int {
        configuration.inSyncMinimum(ofReplicas: partition.replicas.count)
    }
}
