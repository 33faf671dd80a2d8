import Testing
import Wire

@testable import NodeCore

/// Where keys and partitions go when hosts run several nodes.
@Suite struct HostPlacementTests {
    /// Members with random ids. Host `h` is in zone `h % zones`.
    private func members(nodesPerHost: [Int], zones: Int, seed: UInt64 = 1) -> [RingMember] {
        var random = SplitMix64(seed: seed)
        return nodesPerHost.enumerated().flatMap { host, count in
            (1...count).map { number in
                RingMember(
                    id: NodeID(random.next() | 1), name: number == 1 ? "h\(host)" : "h\(host)@\(number)", address: "",
                    zone: "z\(host % zones)", virtualNodes: 4)
            }
        }
    }

    private func ring(_ layout: RingLayout, next: RingLayout? = nil) -> Ring {
        Ring(clusterID: .none, epoch: Epoch(1), layout: layout, next: next)
    }

    @Test(
        arguments: [
            ("n1", "n1", nil), ("n1@2", "n1", 2), ("a@b@64", "a@b", 64), ("n1@65", "n1@65", nil),
            ("n1@02", "n1@02", nil),
            ("n1@0", "n1@0", nil), ("n1@+2", "n1@+2", nil), ("@2", "@2", nil), ("stormo@n1", "stormo@n1", nil),
        ] as [(String, String, Int?)])
    func `a name states its host`(name: String, host: String, number: Int?) {
        #expect(NodeName(name).host == host && NodeName(name).number == number)
        #expect(NodeName(name).matches(name) && NodeName(name).matches(host) == (number == nil))
    }

    @Test(arguments: 1...6, [2, 3, 5])
    func `replicas never share a host and cover the zones, whatever the zones`(zones: Int, factor: Int) throws {
        var random = SplitMix64(seed: UInt64(zones * 10 + factor))
        for hostCount in factor...7 {
            let counts = [2] + (1..<hostCount).map { _ in Int(random.next() % 4) + 1 }
            let members = members(nodesPerHost: counts, zones: zones, seed: random.next())
            let configured = Dictionary(uniqueKeysWithValues: members.map { ($0.id, $0) })
            // The bytes are all that any version gets, and the zones in them decide the replica sets.
            let proposed = ring(RingLayout(spreading: members, replicationFactor: factor))
            let ring = try #require(Ring(encoded: proposed.encoded))
            let sets = ring.segments.map { $0.replicas.compactMap { configured[$0] } }
            #expect(sets.allSatisfy { Set($0.map(\.host)).count == factor }, "\(counts)")
            #expect(sets.allSatisfy { Set($0.map(\.zone)).count == min(zones, hostCount, factor) }, "\(counts)")
            #expect(Set(ring.layout.configuredMembers) == Set(members))
            #expect(!ring.ignoresHosts)
            guard hostCount >= 3 else { continue }
            let acceptorHosts = ring.acceptors.compactMap { configured[$0]?.host }
            // Of four acceptors in three zones, one zone would have half.
            let expected = (zones, factor, hostCount) == (3, 3, 4) ? 3 : min(hostCount, 5)
            #expect(acceptorHosts.count == expected && Set(acceptorHosts).count == acceptorHosts.count)
        }
    }

    @Test func `a host whose nodes state different zones still holds one replica`() {
        var members = members(nodesPerHost: [3, 3, 3], zones: 1)
        for index in members.indices { members[index].zone = "z\(index % 3)" }
        let ring = ring(RingLayout(spreading: members, replicationFactor: 3))
        #expect(ring.segments.allSatisfy { Set($0.replicas.compactMap { ring.member($0)?.host }).count == 3 })
    }

    @Test func `the longest zone still yields a ring that can be read`() throws {
        var members = members(nodesPerHost: [2, 2, 2], zones: 1)
        for index in members.indices { members[index].zone = String(repeating: "ü", count: 127) }
        let ring = try #require(Ring(encoded: ring(RingLayout(spreading: members, replicationFactor: 3)).encoded))
        #expect(ring.segments.allSatisfy { Set($0.replicas.compactMap { ring.member($0)?.host }).count == 3 })
    }

    @Test(arguments: [[1, 1, 1, 1, 1, 1, 1], [6]], 1...3)
    func `one node per host, or one host, keeps its layout and its acceptors`(nodesPerHost: [Int], zones: Int) {
        let members = members(nodesPerHost: nodesPerHost, zones: zones)
        let layout = RingLayout(spreading: members, replicationFactor: 3)
        #expect(layout == RingLayout(replicationFactor: 3, members: members))
        #expect(ring(layout).acceptors == Array(members.map(\.id).sorted().prefix(5)))
        let places = PartitionPlacement.places(of: layout)
        #expect(PartitionPlacement.initialReplicas(turn: 0, factor: 3, over: places).count == 3)
    }

    @Test(arguments: 1...3, [false, true])
    func `a scan has a majority of every key, and outlives any one host`(zones: Int, isJoint: Bool) {
        let all = members(nodesPerHost: [2, 3, 1, 2, 2], zones: zones)
        let layout = RingLayout(spreading: Array(all.dropLast(2)), replicationFactor: 3)
        let ring = ring(
            layout, next: isJoint ? RingLayout(spreading: Array(all.dropFirst(2)), replicationFactor: 3) : nil)
        let set = ReplicaSet(allOf: ring)
        func bits(_ nodes: [NodeID]) -> UInt64 {
            nodes.reduce(0) { bits, node in bits | (set.nodes.firstIndex(of: node).map { 1 << UInt64($0) } ?? 0) }
        }
        let replicaSets = Set(ring.segments.flatMap { [bits($0.replicas), bits($0.next ?? $0.replicas)] })
        let unsafe = (0...set.all).filter { answered in
            set.isQuorum(answered) && replicaSets.contains { ($0 & answered).nonzeroBitCount < 2 }
        }
        #expect(unsafe.isEmpty)
        for host in Set(all.map(\.host)) {
            #expect(set.isQuorum(set.all & ~bits(all.filter { $0.host == host }.map(\.id))), "without \(host)")
        }
    }

    @Test(arguments: [1, 2, 3])
    func `new partitions are spread over hosts, zones and nodes`(zones: Int) {
        let members = members(nodesPerHost: [4, 4, 4], zones: zones)
        let layout = RingLayout(spreading: members, replicationFactor: 3)
        let places = PartitionPlacement.places(of: layout)
        let sets = (0..<24).map { PartitionPlacement.initialReplicas(turn: $0, factor: 3, over: places) }
        #expect(sets.allSatisfy { Set($0.compactMap { layout.member($0)?.host }).count == 3 })
        #expect(members.allSatisfy { member in sets.count { $0.contains(member.id) } == 6 })
        #expect(members.allSatisfy { member in sets.count { $0[0] == member.id } == 2 })
        #expect(PartitionPlacement.initialReplicas(turn: 5, factor: 5, over: places).count == 3)
    }

    @Test func `partitions leave a shared host and even out within each host`() throws {
        let members = members(nodesPerHost: [4, 1, 2], zones: 1)
        let layout = RingLayout(spreading: members, replicationFactor: 3)
        let places = PartitionPlacement.places(of: layout)
        var partitions = (0..<24).map { index in
            let nodes = index < 12 ? [0, 1, 4] : [0, 4, 5]
            return PartitionPlacement.Present(
                id: PartitionID(topic: TopicID(1), index: UInt32(index)), replicas: nodes.map { members[$0].id },
                factor: 3)
        }
        for _ in 0..<50 {
            for change in PartitionPlacement.changes(of: partitions, over: places, movesMax: 4) {
                partitions[Int(change.id.index)].replicas = change.replicas
            }
        }
        #expect(PartitionPlacement.changes(of: partitions, over: places, movesMax: 1).isEmpty)
        #expect(partitions.allSatisfy { Set($0.replicas.compactMap { layout.member($0)?.host }).count == 3 })
        let loads = members.map { member in partitions.count { $0.replicas.contains(member.id) } }
        #expect(loads == [6, 6, 6, 6, 24, 12, 12])
    }
}
