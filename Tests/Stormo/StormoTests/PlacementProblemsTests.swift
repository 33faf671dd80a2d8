import Diagnosis
import StormoClient
import Testing
import Wire

@testable import Commands

/// What `status` says about the partitions of a cluster with many nodes.
@Suite struct PlacementProblemsTests {
    private func answers(zones: [String], dead: [UInt64] = [], replicas: Int = 3, rule: PlacementRule = .zones)
        -> ClusterAnswers
    {
        let members = zones.indices.map { index in
            RingMember(
                id: NodeID(UInt64(index + 1)), name: "n\(index + 1)", address: "h:1", zone: zones[index],
                virtualNodes: 4)
        }
        let infos = members.map { member in
            MemberInfo(
                identity: PeerIdentity(role: .node, id: member.id, name: member.name, incarnation: 1, address: "h:1"),
                state: dead.contains(member.id.rawValue) ? .dead : .alive)
        }
        let layout = RingLayout(spreading: members, replicationFactor: replicas, by: rule)
        let ring = Ring(clusterID: .none, epoch: Epoch(1), layout: layout, acceptors: layout.acceptors(by: rule))
        var answers = ClusterAnswers(
            cluster: ClusterState(name: "c", answeredBy: NodeID(1), ring: ring, members: infos))
        answers.statistics = members.filter { !dead.contains($0.id.rawValue) }.map {
            NodeReport(member: $0, statistics: .success(NodeStatistics(items: [])))
        }
        return answers
    }

    private func topic(_ name: String, on sets: [[UInt64]]) -> TopicInfo {
        let partitions = sets.indices.map { index in
            let replicas = sets[index].map { NodeID($0) }
            return PartitionInfo(
                index: UInt32(index), epoch: 1, primary: replicas[0], replicas: replicas, inSync: replicas,
                extent: LogExtent(firstOffset: 0, highWatermark: 0, bytes: 0))
        }
        return TopicInfo(name: name, id: TopicID(1), configuration: TopicConfiguration(), partitions: partitions)
    }

    private func texts(_ kind: Problem.Kind, _ answers: ClusterAnswers) -> [String] {
        ClusterDiagnosis(answers).problems.filter { $0.kind == kind }.map(\.text)
    }

    @Test func `only a partition that could be in more zones is reported`() {
        let topics = [topic("t", on: [[1, 4, 5], [1, 2, 4]])]
        var three = answers(zones: ["a", "a", "a", "b", "c"])
        three.topics = .success(topics)
        #expect(texts(.sharedZone, three) == ["the loss of one zone can stop t/1, whose replicas share zones"])
        #expect(
            DoctorReport(three, [:]).checks.first { $0.name == "redundancy" }?.problems.map(\.kind) == [.sharedZone])
        var two = answers(zones: ["a", "a", "a", "b", "b"])
        two.topics = .success(topics)
        #expect(texts(.sharedZone, two).isEmpty)
    }

    private func notes(_ answers: ClusterAnswers) -> [String] {
        ClusterDiagnosis(answers).notes.filter { $0.contains("zone") }
    }

    @Test func `a ring of an earlier release is told what a zone's loss costs`() {
        let nine = "aaabbbccc".map(String.init)
        let problems = ClusterDiagnosis(answers(zones: nine, dead: [9], replicas: 5, rule: .hosts)).problems
            .filter { $0.kind == .sharedZone }
        #expect(problems.count == 1 && problems[0].text.contains("% of all keys, and can lose confirmed writes"))
        #expect(problems[0].fix.contains("once all its nodes are alive"))
        #expect(
            texts(.sharedZone, answers(zones: ["a", "a", "b", "c"], rule: .hosts))
                == ["the loss of the zone 'a' would prevent every change of the ring"])
        let spread = answers(zones: nine, dead: [9], replicas: 5)
        #expect(texts(.sharedZone, spread).isEmpty && notes(spread).isEmpty)
    }

    @Test(arguments: [("aab", 3, 1), ("aaaabc", 5, 1), ("aaaaaa", 5, 0), ("abc", 3, 0), ("ab", 3, 0)])
    func `a layout that cannot be safe gets a note, and one without zones none`(
        zones: String, replicas: Int, count: Int
    ) {
        let found = answers(zones: zones.map(String.init), replicas: replicas)
        #expect(texts(.sharedZone, found).isEmpty && notes(found).count == count)
        #expect((found.cluster.ring?.layout.indispensableZone == "a") == (count == 1))
    }

    @Test func `a node that lacks a zone beside others that have one is noted`() {
        #expect(notes(answers(zones: ["a", "a", "b", "b", ""])).contains { $0.contains("without a zone (n5)") })
        #expect(notes(answers(zones: ["", "", ""])).isEmpty)
    }

    @Test func `a partition with a majority in one zone moves if it can, and is noted if not`() {
        var wide = topic("t", on: [[1, 2, 3, 4, 5]])
        wide.configuration.replicationFactor = 5
        var few = answers(zones: ["a", "a", "a", "b", "c"])
        few.topics = .success([wide])
        #expect(texts(.sharedZone, few).isEmpty)
        #expect(notes(few).first?.hasPrefix("the loss of the zone 'a' would stop partitions of t:") == true)
        var enough = answers(zones: ["a", "a", "a", "b", "c", "c"])
        enough.topics = .success([wide])
        #expect(texts(.sharedZone, enough).count == 1 && notes(enough).isEmpty)
    }

    @Test func `unavailable topics are named although no listing succeeds`() {
        var found = answers(zones: Array(repeating: "", count: 6), dead: [5, 6])
        found.topics = .failure(.noQuorum("too few"))
        found.survivingTopics = SurvivingTopics(
            topics: [topic("fine", on: [[1, 2, 5]]), topic("part", on: [[1, 2, 3], [1, 5, 6]])], unreadable: ["lost"])
        #expect(texts(.noData, found) == ["these topics and partitions are unavailable: lost, part/1"])
        #expect(texts(.topicsUnknown, found).count == 1)
    }
}
