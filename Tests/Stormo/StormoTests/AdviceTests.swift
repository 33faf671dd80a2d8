import Diagnosis
import StormoClient
import Testing
import Wire

/// Advice that gives data up comes only when that data is elsewhere.
@Suite struct AdviceTests {
    /// Five members, and the spare node n6.
    private func answers(replicas: Int, dead: Set<UInt64>, inSync: [UInt64] = [1, 2, 3, 4, 5]) -> ClusterAnswers {
        let identities = (UInt64(1)...6).map {
            PeerIdentity(role: .node, id: NodeID($0), name: "n\($0)", incarnation: 1, address: "n\($0):7400")
        }
        let members = identities.prefix(5).map {
            RingMember(id: $0.id, name: $0.name, address: $0.address, zone: $0.zone, virtualNodes: 16)
        }
        let ring = Ring(
            clusterID: .none, epoch: Epoch(1), layout: RingLayout(replicationFactor: replicas, members: members))
        let infos = identities.map { MemberInfo(identity: $0, state: dead.contains($0.id.rawValue) ? .dead : .alive) }
        var answers = ClusterAnswers(
            cluster: ClusterState(name: "c", answeredBy: NodeID(1), ring: ring, members: infos))
        answers.statistics = members.filter { !dead.contains($0.id.rawValue) }.map {
            NodeReport(member: $0, statistics: .success(NodeStatistics(items: [])))
        }
        let partition = PartitionInfo(
            index: 0, epoch: 1, primary: NodeID(inSync[0]), replicas: members.map(\.id),
            inSync: inSync.map { NodeID($0) }, extent: nil)
        answers.topics = .success([
            TopicInfo(name: "t", id: TopicID(1), configuration: .init(partitions: 1), partitions: [partition])
        ])
        return answers
    }

    private func replacements(_ answers: ClusterAnswers) -> [Substring] {
        ClusterDiagnosis(answers).problems.compactMap { $0.fix.firstMatch(of: /ring replace ([^']+)/)?.1 }
    }

    @Test func `several lost nodes are replaced in one change, unless one has the last copy of a record`() {
        #expect(replacements(answers(replicas: 5, dead: [2, 3])) == ["n2,n3 n6", "n2,n3 n6"])
        #expect(replacements(answers(replicas: 5, dead: [2, 3, 6])) == ["n2,n3 NEW-NODES", "n2,n3 NEW-NODES"])
        #expect(replacements(answers(replicas: 5, dead: [2, 3], inSync: [3])).isEmpty)
    }

    @Test func `a node is not replaced while it may have the last copy of a key or a record`() {
        #expect(replacements(answers(replicas: 3, dead: [2])) == ["n2 n6"])
        #expect(replacements(answers(replicas: 3, dead: [2, 3])).isEmpty)
        #expect(replacements(answers(replicas: 3, dead: [2], inSync: [2])).isEmpty)
    }

    @Test func `a node behind a partition is not replaced, even by a namesake`() {
        var answers = answers(replicas: 3, dead: [2])
        answers.cluster.members[5].identity.name = "n2"
        #expect(replacements(answers) == ["n2 n2"])
        answers.reachedFromHere = [NodeID(2)]
        #expect(replacements(answers).isEmpty)
    }
}
