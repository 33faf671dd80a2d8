/// Placement by host. The replica sets of a layout follow from its members' zones alone, by the same rule in every version.
/// The node that proposes a layout therefore expresses hosts as zones: it splits a zone into parts called `ZONE@HOST`.
extension RingLayout {
    /// A layout in which no two replicas of a key share a host, if there are enough hosts, and every zone holds a replica, if
    /// there are enough replicas. `members` have their configured zones; a host is in the zone of its first node. Without a
    /// numbered node, or with a single host, the zones stay as they are.
    package init(spreading members: [RingMember], replicationFactor: Int) {
        let hosts = Self.hosts(of: members)
        guard Self.usesHosts(members), hosts.count > 1 else {
            self.init(replicationFactor: replicationFactor, members: members)
            return
        }
        let zones = Dictionary(grouping: hosts) { $0[0].zone }.sorted { $0.key < $1.key }
        let parts = Self.partCounts(hostCounts: zones.map(\.value.count), replicationFactor: replicationFactor)
        var placed: [RingMember] = []
        for ((zone, hosts), count) in zip(zones, parts) {
            for (index, nodes) in hosts.enumerated() {
                var label = count == 1 ? zone : "\(zone)@\(hosts[index % count][0].host)"
                // The end distinguishes the parts of a zone.
                while label.utf8.count > WireLimits.nameBytesMax { label.removeFirst() }
                for var node in nodes {
                    node.zone = label
                    placed.append(node)
                }
            }
        }
        self.init(replicationFactor: replicationFactor, members: placed)
    }

    /// Whether a member is named `HOST@NUMBER`.
    package var usesHosts: Bool { Self.usesHosts(members) }

    /// The members of each host, ordered by host and number. No list is empty.
    package var hosts: [[RingMember]] { Self.hosts(of: members) }

    /// Whether some host must hold several replicas of a key.
    package var hasTooFewHosts: Bool { hosts.count < replicas }

    /// The members with their configured zones instead of the parts of zones.
    package var configuredMembers: [RingMember] {
        guard usesHosts else { return members }
        let suffixes = hosts.map { "@\($0[0].host)" }
        return members.map { member in
            var member = member
            if let suffix = suffixes.first(where: { member.zone.hasSuffix($0) }) {
                member.zone.removeLast(suffix.count)
            }
            return member
        }
    }

    /// The members that decide the next epoch: one per host, so that a majority outlives a host. Fewer than three hosts cannot
    /// provide that, and then any members serve.
    var preferredAcceptors: [NodeID] {
        let onePerHost = hosts.map { $0[0].id }.sorted()
        return Array((onePerHost.count >= 3 ? onePerHost : members.map(\.id)).prefix(WireLimits.ringAcceptorsMax))
    }

    private static func usesHosts(_ members: [RingMember]) -> Bool {
        members.contains { NodeName($0.name).number != nil }
    }

    private static func hosts(of members: [RingMember]) -> [[RingMember]] {
        guard usesHosts(members) else { return members.map { [$0] } }
        return Dictionary(grouping: members, by: \.host).sorted { $0.key < $1.key }.map { _, nodes in
            nodes.sorted { (NodeName($0.name).number ?? 1, $0.id) < (NodeName($1.name).number ?? 1, $1.id) }
        }
    }

    /// Returns into how many parts each zone is split. More parts spread keys more evenly, but the parts outside any one zone
    /// must stay fewer than the replicas: otherwise a replica set could leave that zone out.
    private static func partCounts(hostCounts: [Int], replicationFactor: Int) -> [Int] {
        var parts = hostCounts.map { _ in 1 }
        func canSplit(_ zone: Int) -> Bool {
            var after = parts
            after[zone] += 1
            return after[zone] <= hostCounts[zone] && after.reduce(0, +) - (after.min() ?? 0) < replicationFactor
        }
        // The zone with the most hosts per part is split first.
        while let zone = parts.indices.filter(canSplit).max(by: {
            hostCounts[$0] * parts[$1] < hostCounts[$1] * parts[$0]
        }) {
            parts[zone] += 1
        }
        return parts
    }
}

extension Ring {
    /// Whether the layout in force or the acceptors were chosen by a node without the feature `hosts`, and differ for it.
    package var ignoresHosts: Bool {
        layout.usesHosts
            && (acceptors != layout.preferredAcceptors
                || layout != RingLayout(spreading: layout.configuredMembers, replicationFactor: replicationFactor))
    }
}
