import StormoClient
package import Wire

/// What each member of the ring can do, and which others it reaches. This is the only meaning of "the node works".
package struct NodeConditions: Sendable {
    /// What a node can do, as far as the asking process can tell.
    package enum Condition: Sendable {
        case works
        /// It does not answer here, but other nodes hear it. It is not blamed, and not relied on.
        case unknown
        /// Its disk takes only deletions and the registers that coordinate partitions and queues.
        case full
        /// Its syncs take longer than a write of a key may. A publish waits longer.
        case stalled
        /// Its syncs outlast publishes too.
        case hung
        /// It takes part in partitions, but in no quorum of keys.
        case recovering
        case down
    }

    /// What a request needs of a replica.
    package enum Need: Sendable {
        case read, coordinate, write, append
    }

    private var conditions: [NodeID: Condition] = [:]
    /// The nodes that send their clients to others.
    private(set) var withdrawn: Set<NodeID> = []
    /// The nodes that reach others, and that none reaches. They coordinate keys, but lead no partition that has followers.
    private(set) var oneWay: Set<NodeID> = []
    private var unreached: [NodeID: Set<NodeID>] = [:]

    /// All of these work, and reach each other.
    init(working nodes: [NodeID]) { for node in nodes { conditions[node] = .works } }

    init(_ answers: ClusterAnswers) {
        let members = answers.cluster.ringMembers.map(\.id)
        // Nodes speak several times a second, so one that was silent for two seconds is not counted on.
        let heard = Set(
            answers.peers.values.flatMap(\.peers).filter { $0.failure == nil && $0.silentMs < 2_000 }.map(\.node))
        let alive = Set(members.filter { answers.cluster.state(of: $0) == .alive })
        for report in answers.statistics {
            let node = report.member.id
            if case .success(let statistics) = report.statistics, alive.contains(node) || answers.farSides[node] != nil
            {
                conditions[node] = Self.condition(by: statistics)
                if statistics[.withdrawn] == 1 { withdrawn.insert(node) }
            } else if alive.contains(node), heard.contains(node) {
                conditions[node] = .unknown
            }
        }
        let matrix = ConnectionMatrix(answers, NodeLabels([]))
        for node in conditions.keys {
            let reached = answers.farSides[node] ?? alive.filter { matrix.reaches(node, $0) }
            unreached[node] = Set(conditions.keys).subtracting(reached).subtracting([node])
        }
        let isCutFromAll = { [unreached] (node: NodeID) in unreached.allSatisfy { $0 == node || $1.contains(node) } }
        oneWay = Set(unreached.filter { $1.count < unreached.count - 1 && isCutFromAll($0) }.keys)
    }

    private static func condition(by statistics: NodeStatistics) -> Condition {
        func isSet(_ statistic: Statistic) -> Bool { statistics[statistic] ?? 0 > 0 }
        if isSet(.clockAheadAlone) { return .down }
        if isSet(.recovering) { return .recovering }
        if isSet(.storageReadOnly) { return .full }
        let disk = DiskSpeed(statistics)
        return !disk.isStalled ? .works : disk.outlastsPublishes ? .hung : .stalled
    }

    /// A node outside the ring counts as down.
    package subscript(node: NodeID) -> Condition { conditions[node] ?? .down }

    /// The same table after these nodes have stopped.
    func stopping(_ nodes: Set<NodeID>) -> NodeConditions {
        var table = self
        for node in nodes { table.conditions[node] = nil }
        return table
    }

    /// Whether the node does its part of such a request.
    package func meets(_ need: Need, _ node: NodeID) -> Bool {
        switch self[node] {
        case .works, .unknown: true
        case .full: need == .read || need == .coordinate
        case .stalled: need == .read || need == .append
        case .hung: need == .read
        case .recovering: need == .append
        case .down: false
        }
    }

    /// The node to which clients send a key's writes, if those wait there for its disk. It withdraws only while all keys can do without it.
    func stalledCoordinator(among replicas: [NodeID]) -> NodeID? {
        replicas.first { self[$0] != .down && !withdrawn.contains($0) }.flatMap {
            [.stalled, .hung].contains(self[$0]) ? $0 : nil
        }
    }

    /// Whether some nodes that are up do not reach each other.
    package var hasCuts: Bool { unreached.values.contains { !$0.isEmpty } }

    /// How many of the nodes meet a need, and are reached by `coordinator`. A follower also has to reach its primary.
    func count(_ nodes: [NodeID], meeting need: Need, from coordinator: NodeID) -> Int {
        nodes.count { node in
            meets(need, node) && unreached[coordinator]?.contains(node) != true
                && (need != .append || unreached[node]?.contains(coordinator) != true)
        }
    }
}
