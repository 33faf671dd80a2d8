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

        package init(id: PartitionID, replicas: [NodeID], factor: Int) {
            self.id = id
            self.replicas = replicas
            self.factor = factor
        }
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

    private let places: [Place]
    private let hosts: [NodeID: NodeID]
    private let hostCount: Int
    private var load: [NodeID: Int] = [:]
    private var leaderships: [NodeID: Int] = [:]
    private var plan: [[NodeID]] = []

    private init(_ places: [Place]) {
        self.places = places.sorted { $0.node < $1.node }
        hosts = Dictionary(places.map { ($0.node, $0.host) }) { first, _ in first }
        hostCount = Set(places.map(\.host)).count
        for place in places { (load[place.node], leaderships[place.node]) = (0, 0) }
    }

    /// Returns the places of a layout's members. Where keys have to share hosts, partitions do too, and keep all their replicas.
    package static func places(of layout: RingLayout) -> [Place] {
        let sharesHosts = layout.hasTooFewHosts
        return layout.hosts.flatMap { nodes in
            nodes.map { Place(node: $0.id, zone: $0.zone, host: sharesHosts ? nil : nodes[0].id) }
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
        for needsNewZone in [true, false] {
            for place in order[start...] + order[..<start] where chosen.count < factor {
                let isTaken = chosen.contains { $0.host == place.host || needsNewZone && $0.zone == place.zone }
                if !isTaken { chosen.append(place) }
            }
        }
        return chosen.map(\.node)
    }

    /// The replicas that partitions should have, for those where it is another list than now: at most `movesMax` of them, so
    /// that not everything moves at once.
    package static func changes(
        of partitions: [Present], over places: [Place], movesMax: Int
    ) -> [(id: PartitionID, replicas: [NodeID])] {
        guard !places.isEmpty else { return [] }
        var placement = PartitionPlacement(places)
        for partition in partitions { placement.keep(partition) }
        for (index, partition) in partitions.enumerated() { placement.complete(index, partition) }
        placement.levelReplicas()
        placement.balanceLeaderships()
        var changes: [(id: PartitionID, replicas: [NodeID])] = []
        for (partition, replicas) in zip(partitions, placement.plan) where replicas != partition.replicas {
            guard changes.count < movesMax else { break }
            changes.append((partition.id, replicas))
        }
        return changes
    }

    /// What can stay.
    private mutating func keep(_ partition: Present) {
        let wanted = min(max(1, partition.factor), hostCount)
        var kept: [NodeID] = []
        for node in partition.replicas where kept.count < wanted {
            if let host = hosts[node], !kept.contains(where: { hosts[$0] == host }) { kept.append(node) }
        }
        for node in kept { load[node, default: 0] += 1 }
        plan.append(kept)
    }

    /// Fills up what is missing, with those that have least.
    private mutating func complete(_ index: Int, _ partition: Present) {
        let wanted = min(max(1, partition.factor), hostCount)
        while plan[index].count < wanted {
            guard let best = candidates(for: index).min(by: { cost($0, index) < cost($1, index) }) else { return }
            plan[index].append(best.node)
            load[best.node, default: 0] += 1
        }
    }

    /// The nodes that may get a replica of a partition: in addition, or instead of `leaving`.
    private func candidates(for index: Int, replacing leaving: NodeID? = nil) -> [Place] {
        let taken = plan[index].filter { $0 != leaving }.compactMap { hosts[$0] }
        return places.filter { $0.node != leaving && !taken.contains($0.host) }
    }

    /// A place in a zone that has a replica already comes after all others; then the one with fewest replicas.
    private func cost(_ place: Place, _ index: Int) -> (Int, Int, UInt64) {
        let crowd = plan[index].count { node in !place.zone.isEmpty && zone(of: node) == place.zone }
        return (crowd, load[place.node] ?? 0, place.node.rawValue)
    }

    private func zone(of node: NodeID) -> String { places.first { $0.node == node }?.zone ?? "" }

    /// Moves replicas from those that have most to those that have least, until they differ by no more than one.
    private mutating func levelReplicas() {
        for index in plan.indices {
            let busiestFirst = plan[index].sorted { (load[$0] ?? 0, $0) > (load[$1] ?? 0, $1) }
            // Where hosts have several nodes, the busiest replica may have nowhere to go while another one has.
            for node in busiestFirst.prefix(hostCount < places.count ? busiestFirst.count : 1) {
                if move(node, of: index) { break }
            }
        }
    }

    /// Moves a replica to the node with fewest replicas; returns false if no such move would even them out.
    private mutating func move(_ node: NodeID, of index: Int) -> Bool {
        guard let place = plan[index].firstIndex(of: node) else { return false }
        let others = candidates(for: index, replacing: node).filter { candidate in
            (load[candidate.node] ?? 0) + 1 < (load[node] ?? 0) && keepsZones(index, place, candidate)
        }
        guard let least = others.min(by: { (load[$0.node] ?? 0, $0.node) < (load[$1.node] ?? 0, $1.node) }) else {
            return false
        }
        plan[index][place] = least.node
        load[node, default: 0] -= 1
        load[least.node, default: 0] += 1
        return true
    }

    /// Whether as many zones have a replica when the one at `place` goes to `candidate`.
    private func keepsZones(_ index: Int, _ place: Int, _ candidate: Place) -> Bool {
        let before = Set(plan[index].map { zone(of: $0) })
        var moved = plan[index]
        moved[place] = candidate.node
        return Set(moved.map { zone(of: $0) }).count >= before.count
    }

    /// Lets those with most leaderships give some to those with fewest among the partition's own replicas.
    private mutating func balanceLeaderships() {
        for replicas in plan { if let first = replicas.first { leaderships[first, default: 0] += 1 } }
        for index in plan.indices {
            guard let first = plan[index].first,
                let fewest = plan[index].min(by: { (leaderships[$0] ?? 0, $0) < (leaderships[$1] ?? 0, $1) }),
                (leaderships[fewest] ?? 0) + 1 < (leaderships[first] ?? 0),
                let place = plan[index].firstIndex(of: fewest)
            else { continue }
            plan[index].swapAt(0, place)
            leaderships[first, default: 0] -= 1
            leaderships[fewest, default: 0] += 1
        }
    }
}
