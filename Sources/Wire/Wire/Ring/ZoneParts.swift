/// The version of the rule by which a proposer chooses a layout's zones and a ring's acceptors (proto-spec/hashing.md). Stored rings
/// are recognised by these rules, so a released one never changes.
package enum PlacementRule: Int, CaseIterable, Sendable {
    /// No two replicas share a host.
    case hosts = 1
    /// Also, a majority outlives any one zone, where the hosts allow that.
    case zones = 2
}

/// Splits zones into parts called `ZONE@HOST`. A replica set has at most one member of each part while there are enough parts. Every
/// version computes replica sets from a layout's zones alone, so the parts steer released nodes and clients too.
struct ZoneParts {
    /// Ordered by name. A host is in the zone of its first node.
    private let zones: [(name: String, hosts: [[RingMember]])]
    private let members: [RingMember]
    private let replicationFactor: Int

    /// `members` have their configured zones.
    init(_ members: [RingMember], replicationFactor: Int) {
        let byName = members.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
        zones = Dictionary(grouping: RingLayout.hosts(of: byName)) { $0[0].zone }.sorted { $0.key < $1.key }
            .map { (name: $0.key, hosts: $0.value) }
        (self.members, self.replicationFactor) = (members.sorted { $0.id < $1.id }, replicationFactor)
    }

    private var replicas: Int { min(replicationFactor, members.count) }

    /// Whether so many replicas, each on a host of its own, can keep a majority without any one zone.
    func canSurviveZone(replicas: Int) -> Bool {
        zones.reduce(0) { $0 + min($1.hosts.count, RingLayout.losable(of: replicas)) } >= replicas
    }

    /// The members with the zones that a layout stores, in the order of their ids.
    func members(by rule: PlacementRule) -> [RingMember] {
        guard let parts = partCounts(by: rule) else { return members }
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
        return placed.sorted { $0.id < $1.id }
    }

    /// The zone that may hold the most replicas of a key under the newest rule, if the others then have no majority.
    var indispensableZone: String? { indispensableZone(under: partCounts(by: .zones)) }

    /// Nil if the zones stay as they are. A layout that the first rule makes safe is the same under the second, so no key moves in vain.
    private func partCounts(by rule: PlacementRule) -> [Int]? {
        let hasHosts = RingLayout.usesHosts(members) && zones.reduce(0) { $0 + $1.hosts.count } > 1
        let byHosts = hasHosts ? split(partsMax: .max) : nil
        guard rule == .zones, canSurviveZone(replicas: replicas), indispensableZone(under: byHosts) != nil else {
            return byHosts
        }
        return split(partsMax: RingLayout.losable(of: replicas))
    }

    private func indispensableZone(under parts: [Int]?) -> String? {
        let parts = parts ?? zones.map { _ in 1 }
        // Every part has a replica before any has a second one, and all the further ones may be in one zone.
        let further = max(0, replicas - parts.reduce(0, +))
        let held = zip(zones, parts).map { (zone: $0.name, count: min($0.hosts.joined().count, $1 + further)) }
        return held.max { $0.count < $1.count }.flatMap { $0.count > RingLayout.losable(of: replicas) ? $0.zone : nil }
    }

    /// Returns into how many parts each zone is split. More parts spread keys more evenly, but the parts outside any one zone
    /// must stay fewer than the replicas: otherwise a replica set could leave that zone out.
    private func split(partsMax: Int) -> [Int] {
        let hostCounts = zones.map(\.hosts.count)
        var parts = hostCounts.map { _ in 1 }
        func canSplit(_ zone: Int) -> Bool {
            var after = parts
            after[zone] += 1
            return after[zone] <= min(hostCounts[zone], partsMax)
                && after.reduce(0, +) - (after.min() ?? 0) < replicationFactor
        }
        // The zone with the most hosts per part is split first.
        while let zone = parts.indices.filter(canSplit).max(by: {
            hostCounts[$0] * parts[$1] < hostCounts[$1] * parts[$0]
        }) {
            parts[zone] += 1
        }
        return parts
    }

    /// Takes hosts from the zones in turn: as many as may decide an epoch, or fewer if one zone would have half of them.
    /// Nil if the keys cannot survive a zone either, or if `present` acceptors do.
    func acceptors(replacing present: [NodeID]) -> [NodeID]? {
        func survivesZone(_ nodes: some Collection<NodeID>) -> Bool {
            zones.allSatisfy { zone in
                zone.hosts.joined().count { nodes.contains($0.id) } <= RingLayout.losable(of: nodes.count)
            }
        }
        guard canSurviveZone(replicas: replicas), !survivesZone(present) else { return nil }
        let inTurn = zones.flatMap { $0.hosts.map { $0[0].id }.sorted().enumerated() }
            .sorted { ($0.offset, $0.element) < ($1.offset, $1.element) }.map(\.element)
        return (1...WireLimits.ringAcceptorsMax).reversed().map { inTurn.prefix($0) }.first(where: survivesZone)?
            .sorted()
    }

    /// Returns a layout's members with the zones that they were configured with.
    static func configured(_ members: [RingMember], replicationFactor: Int) -> [RingMember] {
        guard members.contains(where: { $0.zone.utf8.contains(UInt8(ascii: "@")) }) else { return members }
        let suffixes = RingLayout.hosts(of: members).map { "@\($0[0].host)" }
        let whole = members.map { member in
            var member = member
            if let suffix = suffixes.first(where: { member.zone.hasSuffix($0) }) {
                member.zone.removeLast(suffix.count)
            }
            return member
        }
        // Only the second rule splits the zones of hosts with one node. Any other such name is the operator's own.
        let isSplit =
            RingLayout.usesHosts(members)
            || ZoneParts(whole, replicationFactor: replicationFactor).members(by: .zones) == members
        return isSplit ? whole : members
    }
}
