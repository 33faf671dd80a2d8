/// Placement by host and zone, which the node that proposes a layout expresses as `ZoneParts`.
extension RingLayout {
    /// A layout in which no two replicas of a key share a host, every zone holds a replica, and a majority outlives any one zone,
    /// each as far as the hosts and replicas allow. `members` have their configured zones.
    package init(spreading members: [RingMember], replicationFactor: Int, by rule: PlacementRule = .zones) {
        let placed = ZoneParts(members, replicationFactor: replicationFactor).members(by: rule)
        self.init(replicationFactor: replicationFactor, members: placed)
    }

    /// How many of these replicas may be lost while the others are a majority.
    package static func losable(of replicas: Int) -> Int { (replicas - 1) / 2 }

    /// Whether a member is named `HOST@NUMBER`.
    package var usesHosts: Bool { Self.usesHosts(members) }

    /// The members of each host, ordered by host and number. No list is empty.
    package var hosts: [[RingMember]] { Self.hosts(of: members) }

    /// Whether some host must hold several replicas of a key.
    package var hasTooFewHosts: Bool { hosts.count < replicas }

    /// The zone over which a member's partitions are spread: the configured one. Fewer than three zones cannot be survived, and
    /// then the parts serve, which keep hosts apart.
    package func partitionZone(of node: NodeID) -> String? {
        (zoneCount > 2 ? configuredMembers : members).first { $0.id == node }?.zone
    }

    /// Whether so many replicas can be placed on these hosts that a majority outlives any one zone.
    package func canSurviveZone(replicas: Int) -> Bool { parts.canSurviveZone(replicas: replicas) }

    /// A zone without which some keys lack a majority however these members are placed. Nil for a single zone, and for fewer than
    /// three replicas, which tolerate no failure at all.
    package var indispensableZone: String? { zoneCount > 1 && replicas > 2 ? parts.indispensableZone : nil }

    /// Whether the members have the zones that this rule gives them.
    package func follows(_ rule: PlacementRule) -> Bool { parts.members(by: rule) == members }

    /// The members that decide the next epoch: one per host, so that a majority outlives a host. Fewer than three hosts cannot
    /// provide that, and then any members serve.
    package func acceptors(by rule: PlacementRule) -> [NodeID] {
        let onePerHost = hosts.map { $0[0].id }.sorted()
        let lowest = Array((onePerHost.count >= 3 ? onePerHost : members.map(\.id)).prefix(WireLimits.ringAcceptorsMax))
        return (rule == .zones && zoneCount > 2 ? parts.acceptors(replacing: lowest) : nil) ?? lowest
    }

    private var parts: ZoneParts { ZoneParts(configuredMembers, replicationFactor: replicationFactor) }

    static func usesHosts(_ members: [RingMember]) -> Bool {
        members.contains { NodeName($0.name).number != nil }
    }

    static func hosts(of members: [RingMember]) -> [[RingMember]] {
        guard usesHosts(members) else { return members.map { [$0] } }
        return Dictionary(grouping: members, by: \.host).sorted { $0.key < $1.key }.map { _, nodes in
            nodes.sorted { (NodeName($0.name).number ?? 1, $0.id) < (NodeName($1.name).number ?? 1, $1.id) }
        }
    }
}

extension Ring {
    /// Whether the layout in force or the acceptors were chosen by a release that knew no hosts, and differ for it.
    package var ignoresHosts: Bool {
        layout.usesHosts
            && !(PlacementRule.allCases.contains(where: layout.follows)
                && PlacementRule.allCases.map(layout.acceptors).contains(acceptors))
    }

    /// Whether a change of the ring that keeps its members would place keys or acceptors better.
    package var isOutdated: Bool { !layout.follows(.zones) || acceptors != layout.acceptors(by: .zones) }
}
