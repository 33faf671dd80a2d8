/// Where the replicas of partitions should be, so that every node has its part of them and of the leaderships, and as little as
/// possible moves. A pure function of what is there: who asks again gets the same, and asks for nothing more once it is so.
package struct PartitionPlacement {
    /// A partition as it is.
    package struct Present: Hashable, Sendable {
        /// Which one.
        package var id: PartitionID
        /// Where its replicas are, or already should be, the preferred primary first.
        package var replicas: [NodeID]
        /// How many there should be, as far as there are hosts.
        package var factor: Int
        /// The node that carries out its moves.
        package var primary: NodeID

        package init(id: PartitionID, replicas: [NodeID], factor: Int, primary: NodeID = .none) {
            self.id = id
            self.replicas = replicas
            self.factor = factor
            self.primary = primary
        }
    }

    /// The moves that the nodes make in the cluster's present state.
    package struct Plan: Sendable {
        /// The replicas that partitions should have, for those where it is another list than now.
        package var changes: [(id: PartitionID, replicas: [NodeID])] = []
        /// The nodes to which levelling gives no replica.
        package var impaired: [NodeID] = []
    }

    /// A node that may have replicas.
    package struct Place: Hashable, Sendable {
        /// Which one.
        package var node: NodeID
        /// Where it stands; replicas are spread over zones when there are enough.
        package var zone: String
        /// The first node of its host, which may be this one. A partition has at most one replica per host.
        package var host: NodeID

        /// Without `host`, the node has a host to itself.
        package init(node: NodeID, zone: String, host: NodeID? = nil) {
            self.node = node
            self.zone = zone
            self.host = host ?? node
        }
    }

    private let nodes: [NodeID]
    /// By the index of a node: that of the first node of its host, and of its zone.
    private let hosts: [Int]
    private let zones: [Int]
    private let hostCount: Int

    private init(_ places: [Place]) {
        let places = places.sorted { $0.node < $1.node }
        nodes = places.map(\.node)
        hosts = places.map { place in places.firstIndex { $0.host == place.host } ?? 0 }
        zones = places.map { place in places.firstIndex { $0.zone == place.zone } ?? 0 }
        hostCount = Set(hosts).count
    }

    /// Returns the places of a layout's members. Where keys have to share hosts, partitions do too, and keep all their replicas.
    package static func places(of layout: RingLayout) -> [Place] {
        let sharesHosts = layout.hasTooFewHosts
        return layout.hosts.flatMap { nodes in
            nodes.map {
                Place(node: $0.id, zone: layout.partitionZone(of: $0.id) ?? "", host: sharesHosts ? nil : nodes[0].id)
            }
        }
    }

    /// Returns the replicas of a new partition, on different hosts and in as many zones as possible. Consecutive turns begin at
    /// consecutive nodes of an order that alternates between the zones, so that every node gets its share.
    package static func initialReplicas(turn: UInt64, factor: Int, over places: [Place]) -> [NodeID] {
        guard !places.isEmpty else { return [] }
        let byID = places.sorted { $0.node < $1.node }
        let order = byID.indices.map { index in
            let zone = byID[index].zone
            let round = byID[..<index].count { $0.zone == zone }
            return (round: round, zone: byID.firstIndex { $0.zone == zone } ?? 0, place: byID[index])
        }.sorted { ($0.round, $0.zone) < ($1.round, $1.zone) }.map(\.place)
        let start = Int(turn % UInt64(order.count))
        var chosen: [Place] = []
        for crowd in 0..<max(factor, 0) {
            for place in order[start...] + order[..<start] where chosen.count < factor {
                let isTaken = chosen.contains { $0.host == place.host }
                if !isTaken, chosen.count(where: { $0.zone == place.zone }) <= crowd { chosen.append(place) }
            }
        }
        return chosen.map(\.node)
    }

    /// Returns the plan that the balancer carries out, and that `stormo ring` waits for.
    ///
    /// Levelling leaves a partition alone whose primary is dead, and gives no replica to a node that is dead or has a cut link. A chain of
    /// moves that is made only in part would be planned again for ever, and a replica across a cut link could cost a partition its majority.
    package static func plan(
        for partitions: [Present], over places: [Place], isDead: (NodeID) -> Bool, hasCuts: (NodeID) -> Bool
    ) -> Plan {
        guard !places.isEmpty else { return Plan() }
        let placement = PartitionPlacement(places)
        let impaired = placement.nodes.filter { isDead($0) || hasCuts($0) }
        let wanted = placement.place(partitions, impaired: impaired, isStuck: partitions.map { isDead($0.primary) })
        let changes = zip(partitions, wanted).filter { $1 != $0.replicas }.map { (id: $0.id, replicas: $1) }
        return Plan(changes: changes, impaired: impaired)
    }

    /// Returns the first `movesMax` changes of the plan for a healthy cluster.
    package static func changes(
        of partitions: [Present], over places: [Place], movesMax: Int
    ) -> [(id: PartitionID, replicas: [NodeID])] {
        Array(
            plan(for: partitions, over: places, isDead: { _ in false }, hasCuts: { _ in false }).changes.prefix(
                movesMax))
    }

    private func place(_ partitions: [Present], impaired: [NodeID], isStuck: [Bool]) -> [[NodeID]] {
        let topics = partitions.map(\.id.topic)
        var replicas = PartitionShares(holders: partitions.map(keep), topics: topics, nodeCount: nodes.count)
        for (index, partition) in partitions.enumerated() { complete(index, to: count(for: partition), &replicas) }
        let mayReceive = nodes.map { !impaired.contains($0) }
        replicas.level { partition, holders, from, to in
            mayReceive[to] && !isStuck[partition] && isFree(to, in: holders, replacing: from)
                && (zones[from] == zones[to] || crowd(at: to, holders) < crowd(at: from, holders))
        }
        let holders = replicas.holders
        var leaders = PartitionShares(holders: holders.map { [$0[0]] }, topics: topics, nodeCount: nodes.count)
        leaders.level { partition, _, _, to in holders[partition].contains(to) && !isStuck[partition] }
        return zip(holders, leaders.holders).map { holders, leader in
            var order = holders
            order.swapAt(0, order.firstIndex(of: leader[0]) ?? 0)
            return order.map { nodes[$0] }
        }
    }

    private func count(for partition: Present) -> Int { min(max(1, partition.factor), hostCount) }

    /// What can stay. A surplus leaves the most crowded zones.
    private func keep(_ partition: Present) -> [Int] {
        var kept: [Int] = []
        for id in partition.replicas {
            if let node = nodes.firstIndex(of: id), isFree(node, in: kept) { kept.append(node) }
        }
        while kept.count > count(for: partition),
            let place = kept.indices.max(by: { (crowd(at: kept[$0], kept), $0) < (crowd(at: kept[$1], kept), $1) })
        {
            kept.remove(at: place)
        }
        return kept
    }

    /// Fills up what is missing, and then moves replicas from crowded zones to emptier ones.
    private func complete(_ index: Int, to count: Int, _ shares: inout PartitionShares) {
        while true {
            let holders = shares.holders[index]
            func cost(_ node: Int) -> (crowd: Int, Int, Int, Int) {
                let load = shares.load(of: node, beside: index)
                return (crowd(at: node, holders), load.ofTopic, load.total, node)
            }
            let worst = holders.max { cost($0) < cost($1) }
            if holders.count == count, worst.map({ cost($0).crowd }) == 1 || zones.allSatisfy({ $0 == 0 }) { return }
            guard let best = nodes.indices.filter({ isFree($0, in: holders) }).min(by: { cost($0) < cost($1) })
            else { return }
            if holders.count < count {
                shares.add(best, to: index)
            } else if let worst, cost(best).crowd + 1 < cost(worst).crowd {
                shares.replace(worst, by: best, in: index)
            } else {
                return
            }
        }
    }

    /// Whether a node's host has no replica, apart from the one that would leave.
    private func isFree(_ node: Int, in holders: [Int], replacing leaving: Int? = nil) -> Bool {
        node != leaving && !holders.contains { $0 != leaving && hosts[$0] == hosts[node] }
    }

    /// The replicas in a node's zone.
    private func crowd(at node: Int, _ holders: [Int]) -> Int { holders.count { zones[$0] == zones[node] } }
}
