import Diagnosis
import StormoClient
import Testing
import Wire
import WireTransport

/// What `status` and `doctor` say about dead members that the other nodes cannot dial.
@Suite struct OneWayNodesTests {
    /// Returns the problems about nodes that are down. The last `dead` nodes are dead, and the first reports `failure` for each.
    private func lines(_ names: [String], dead: Int, failure: String, kind: Problem.Kind = .nodeDown) -> [String] {
        let identities: [PeerIdentity] = names.enumerated().map { index, name in
            PeerIdentity(
                role: .node, id: NodeID(UInt64(index + 1)), name: name, incarnation: 1,
                address: "10.0.0.\(index + 1):7400", zone: "z")
        }
        let members: [RingMember] = identities.map {
            RingMember(id: $0.id, name: $0.name, address: $0.address, zone: $0.zone, virtualNodes: 16)
        }
        let ring = Ring(clusterID: .none, epoch: Epoch(1), layout: RingLayout(spreading: members, replicationFactor: 3))
        let infos: [MemberInfo] = identities.enumerated().map { index, identity in
            MemberInfo(identity: identity, state: index < names.count - dead ? .alive : .dead)
        }
        var answers = ClusterAnswers(
            cluster: ClusterState(name: "c", answeredBy: NodeID(1), ring: ring, members: infos))
        answers.statistics = members.dropLast(dead).map {
            NodeReport(member: $0, statistics: .success(NodeStatistics(items: [])))
        }
        let findings: [PeerReport.Peer] = members.suffix(dead).map {
            PeerReport.Peer(node: $0.id, failure: failure, silentMs: 200, clockMs: 1_000)
        }
        answers.peers[NodeID(1)] = PeerReport(clockMs: 1_000, clockDriftMaxMs: 500, peers: findings)
        if kind == .topicsUnknown { answers.topics = .failure(.noQuorum("too few replicas answered")) }
        return ClusterDiagnosis(answers).problems.filter { $0.kind == kind }.map(\.line)
    }

    @Test func `a node behind a closed port is not to be started or replaced`() {
        let found = lines(["n1", "n2", "n3"], dead: 1, failure: OneWayFailure.text(reason: "timed out"))
        let expected =
            "n3 runs, but the other nodes cannot connect to it at 10.0.0.3:7400 (timed out): "
            + "open that port in the firewalls, or correct its --advertise address"
        #expect(found == [expected])
    }

    @Test func `unknown topics need only the dead nodes started`() {
        func advice(_ failure: String) -> String {
            lines(["n1", "n2", "n3", "n4", "n5"], dead: 2, failure: failure, kind: .topicsUnknown).joined()
        }
        #expect(advice(OneWayFailure.text(reason: "timed out")).hasSuffix("let the other nodes reach n4 and n5"))
        #expect(advice("Connection refused").contains("n4 and n5: start it again"))
    }

    @Test func `a node that was heard just before its death is dead`() {
        let found = lines(["n1", "n2", "n3"], dead: 1, failure: "Connection refused")
        #expect(found.count == 1 && found[0].hasPrefix("n3 is dead: start it again"))
    }

    @Test func `a host whose ports are all closed is not down`() {
        let names = ["a", "a@2", "b", "b@2", "c", "c@2"]
        let closed = lines(names, dead: 2, failure: OneWayFailure.text(reason: "timed out"))
        #expect(closed.count == 2 && closed.allSatisfy { $0.contains(" runs, but ") })
        let lost = lines(names, dead: 2, failure: "timed out")
        #expect(lost.count == 1 && lost[0].hasPrefix("the host c is down"))
    }
}
