import Testing
import Wire

@testable import NodeCore

/// Where keys, acceptors and partitions go when a zone may be lost.
@Suite struct ZonePlacementTests {
    /// Draws one to five zones of one to four hosts. In every third layout some hosts run two nodes.
    private func drawMembers(seed: UInt64) -> [RingMember] {
        var random = SplitMix64(seed: seed)
        var members: [RingMember] = []
        for zone in 0...random.next() % 5 {
            for host in 0...random.next() % 4 {
                for suffix in seed % 3 == 0 && random.next() % 2 == 0 ? ["", "@2"] : [""] {
                    members.append(
                        RingMember(
                            id: NodeID(random.next() | 1), name: "h\(zone)-\(host)\(suffix)", address: "",
                            zone: "z\(zone)",
                            virtualNodes: 8))
                }
            }
        }
        return members
    }

    private func survives(_ sets: [[NodeID]], _ zones: [[NodeID]]) -> Bool {
        sets.allSatisfy { set in zones.allSatisfy { zone in 2 * set.count { !zone.contains($0) } > set.count } }
    }

    @Test(arguments: [3, 4, 5, 7])
    func `no zone holds a majority of anything where the hosts allow that`(factor: Int) throws {
        for seed in UInt64(1)...60 {
            let members = drawMembers(seed: seed)
            let byZone = Dictionary(grouping: members, by: \.zone).values
            let zones = byZone.map { $0.map(\.id) }
            let proposed = Ring(
                clusterID: .none, epoch: Epoch(1), layout: RingLayout(spreading: members, replicationFactor: factor))
            let ring = try #require(Ring(encoded: proposed.encoded))
            let earlier = RingLayout(spreading: members, replicationFactor: factor, by: .hosts)
            #expect(
                Set(ring.layout.configuredMembers) == Set(members) && !ring.isOutdated && !ring.ignoresHosts, "\(seed)")
            let room = byZone.reduce(0) { $0 + min(Set($1.map(\.host)).count, (ring.replicas - 1) / 2) }
            guard room >= ring.replicas else {
                #expect(ring.layout == earlier && ring.acceptors == earlier.acceptors(by: .hosts), "\(seed)")
                continue
            }
            #expect(survives(ring.segments.map(\.replicas) + [ring.acceptors], zones), "\(seed)")
            #expect(
                ring.acceptors.count >= (ring.replicas < 5 ? 3 : 5) && ring.layout.indispensableZone == nil, "\(seed)")
            let places = PartitionPlacement.places(of: ring.layout)
            for count in [3, ring.replicas] {
                let partitions = (0..<12).map {
                    PartitionPlacement.initialReplicas(turn: $0, factor: count, over: places)
                }
                #expect(survives(partitions, zones), "\(seed)")
            }
            let all = ReplicaSet(allOf: ring)
            #expect(zones.allSatisfy { zone in all.isQuorum(all.bits { !zone.contains($0) }) }, "\(seed)")
        }
    }

    @Test(arguments: [3, 5, 7])
    func `the members that suffice for a scan have a majority of every key`(factor: Int) {
        var random = SplitMix64(seed: 7)
        for seed in UInt64(1)...40 {
            let layout = RingLayout(
                spreading: drawMembers(seed: seed), replicationFactor: factor, by: seed % 2 == 0 ? .hosts : .zones)
            let ring = Ring(clusterID: .none, epoch: Epoch(1), layout: layout)
            let all = ReplicaSet(allOf: ring)
            let sets = Set(ring.segments.map { all.bits($0.replicas.contains) })
            for _ in 0..<100 {
                let answered = all.all & (random.next() | random.next())
                #expect(
                    !all.isQuorum(answered) || sets.allSatisfy { ($0 & answered).nonzeroBitCount >= ring.quorum },
                    "\(seed)")
            }
        }
    }

    /// The nodes n1, n2 and so on, with one letter each for their zone.
    private func members(_ zones: String) -> [RingMember] {
        zones.enumerated().map {
            RingMember(id: NodeID(UInt64($0 + 1)), name: "n\($0 + 1)", address: "", zone: "\($1)", virtualNodes: 8)
        }
    }

    @Test(arguments: [
        ("aaaaaaa", 5), ("aaabbbccc", 3), ("aabbcc", 5), ("aaabbbcccddd", 5), ("aaabbb", 3), ("aaaabc", 5),
    ])
    func `keys that are safe already, or cannot be, stay where they are`(zones: String, factor: Int) {
        let members = members(zones)
        #expect(
            RingLayout(spreading: members, replicationFactor: factor)
                == RingLayout(replicationFactor: factor, members: members))
    }

    /// Stored rings are recognised by these results, so a different one needs a new `PlacementRule`.
    @Test(
        arguments: [
            ("aaabbbccc", 5, "a@n1 a@n2 a@n1 b@n4 b@n5 b@n4 c@n7 c@n8 c@n7", [1, 2, 4, 5, 7]),
            ("aaaabbc", 5, "a@n1 a@n2 a@n1 a@n2 b@n5 b@n6 c", [1, 2, 5, 6, 7]),
            ("aabc", 3, "a a b c", [1, 3, 4]),
            ("abcabcabc", 3, "a b c a b c a b c", [1, 2, 3, 4, 5]),
        ] as [(String, Int, String, [UInt64])])
    func `version 2 of the rule is fixed`(zones: String, factor: Int, stored: String, acceptors: [UInt64]) {
        let layout = RingLayout(spreading: members(zones), replicationFactor: factor, by: .zones)
        #expect(layout.members.map(\.zone).joined(separator: " ") == stored)
        #expect(layout.acceptors(by: .zones).map(\.rawValue) == acceptors)
    }

    @Test func `a configured zone that looks like a part keeps its name`() {
        var members = members("aaa")
        for index in members.indices { members[index].zone = "rack@\(members[index].name)" }
        #expect(RingLayout(spreading: members, replicationFactor: 3).configuredMembers == members)
    }
}
