import NodeCore
import Testing
import Wire

/// Where replicas should be.
@Suite struct PartitionPlacementTests {
    private func places(_ nodes: [UInt64], zones: [String] = [""]) -> [PartitionPlacement.Place] {
        nodes.enumerated().map { .init(node: NodeID($1), zone: zones[$0 % zones.count]) }
    }

    private func partitions(_ count: Int, on nodes: [UInt64], factor: Int = 3) -> [PartitionPlacement.Present] {
        (0..<count).map { index in
            let turn = index % max(1, nodes.count)
            let order = nodes[turn...] + nodes[..<turn]
            return PartitionPlacement.Present(
                id: PartitionID(topic: TopicID(1), index: UInt32(index)),
                replicas: order.prefix(factor).map { NodeID($0) },
                factor: factor)
        }
    }

    /// The partitions after all changes, step by step.
    private func settled(
        _ present: [PartitionPlacement.Present], over places: [PartitionPlacement.Place], movesMax: Int = 1_000
    ) -> (partitions: [PartitionPlacement.Present], moved: Int) {
        var partitions = present
        var moved = 0
        for _ in 0..<200 {
            let changes = PartitionPlacement.changes(of: partitions, over: places, movesMax: movesMax)
            if changes.isEmpty { return (partitions, moved) }
            for change in changes {
                guard let index = partitions.firstIndex(where: { $0.id == change.id }) else { continue }
                moved += change.replicas.count { !partitions[index].replicas.contains($0) }
                partitions[index].replicas = change.replicas
            }
        }
        Issue.record("the placement never settles")
        return (partitions, moved)
    }

    private func counts(_ nodes: some Sequence<NodeID>) -> [NodeID: Int] {
        nodes.reduce(into: [:]) { $0[$1, default: 0] += 1 }
    }

    @Test func whatIsWellSpreadStays() {
        let present = partitions(9, on: [1, 2, 3])
        #expect(PartitionPlacement.changes(of: present, over: places([1, 2, 3]), movesMax: 100).isEmpty)
    }

    @Test func aNodeThatGoesIsReplacedEverywhere() {
        let present = partitions(12, on: [1, 2, 3, 4])
        let (after, moved) = settled(present, over: places([1, 2, 4]), movesMax: 3)
        #expect(after.allSatisfy { Set($0.replicas.map(\.rawValue)) == [1, 2, 4] })
        #expect(moved == 9, "a replica for each that was on the node")
        let leaderships = counts(after.compactMap(\.replicas.first))
        #expect(leaderships.values.allSatisfy { $0 == 4 }, "\(leaderships)")
    }

    @Test(arguments: 0..<UInt64(30)) func `levelling comes to rest around an impaired node`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let all = places(Array(1...5 + seed % 8), zones: seed.isMultiple(of: 2) ? [""] : ["a", "b", "c"])
        var present = (1...40).map { number in
            let replicas = PartitionPlacement.initialReplicas(turn: random.next(), factor: 3, over: all)
            return PartitionPlacement.Present(
                id: PartitionID(topic: TopicID(UInt64(number)), index: 0), replicas: replicas, factor: 3,
                primary: number.isMultiple(of: 10) ? NodeID(99) : replicas[0])
        }
        let before = counts(present.flatMap(\.replicas))
        let emptiest = all.map(\.node).min { before[$0] ?? 0 < before[$1] ?? 0 } ?? .none
        func changes() -> [(id: PartitionID, replicas: [NodeID])] {
            PartitionPlacement.plan(for: present, over: all, isDead: { $0 == NodeID(99) }, hasCuts: { $0 == emptiest })
                .changes
        }
        for change in changes() {
            let index = Int(change.id.topic.rawValue) - 1
            #expect(present[index].primary != NodeID(99))
            #expect(!change.replicas.contains(emptiest) || present[index].replicas.contains(emptiest))
            present[index].replicas = change.replicas
        }
        #expect(changes().isEmpty)
    }

    @Test func `an impaired node keeps no other from getting its part`() {
        let plan = PartitionPlacement.plan(
            for: partitions(16, on: [1, 2, 3]), over: places([1, 2, 3, 4, 5]), isDead: { $0 == NodeID(5) },
            hasCuts: { _ in false })
        let replicas = counts(plan.changes.flatMap(\.replicas))
        #expect(plan.impaired == [NodeID(5)])
        #expect(replicas[NodeID(4)] == 12 && replicas[NodeID(5)] == nil)
    }

    @Test func aNewNodeGetsItsPart() {
        let present = partitions(16, on: [1, 2, 3])
        let (after, moved) = settled(present, over: places([1, 2, 3, 4]))
        let load = counts(after.flatMap(\.replicas))
        #expect(load.values.allSatisfy { (11...13).contains($0) }, "\(load)")
        #expect(moved <= 13, "no more than the new node's part moves")
        let leaderships = counts(after.compactMap(\.replicas.first))
        #expect((leaderships.values.max() ?? 0) - (leaderships.values.min() ?? 0) <= 2, "\(leaderships)")
    }

    @Test func theNumberOfCopiesFollowsTheFactor() {
        var present = partitions(6, on: [1, 2, 3])
        for index in present.indices { present[index].factor = 2 }
        let (fewer, _) = settled(present, over: places([1, 2, 3]))
        #expect(fewer.allSatisfy { $0.replicas.count == 2 })
        for index in present.indices { present[index].factor = 5 }
        let (more, _) = settled(present, over: places([1, 2, 3, 4]))
        #expect(more.allSatisfy { Set($0.replicas).count == 4 }, "as far as there are nodes")
        #expect(PartitionPlacement.changes(of: present, over: [], movesMax: 9).isEmpty)
    }

    @Test func zonesEachHaveACopy() {
        let zones = ["a", "b", "c"]
        let (after, _) = settled(partitions(12, on: [1, 4, 2]), over: places([1, 2, 3, 4, 5, 6], zones: zones))
        func zone(_ node: NodeID) -> String { zones[Int(node.rawValue - 1) % 3] }
        for partition in after { #expect(Set(partition.replicas.map(zone)) == Set(zones)) }
        let (fresh, _) = settled(partitions(12, on: []), over: places([1, 2, 3, 4, 5, 6], zones: zones))
        for partition in fresh { #expect(Set(partition.replicas.map(zone)) == Set(zones)) }
    }
}
