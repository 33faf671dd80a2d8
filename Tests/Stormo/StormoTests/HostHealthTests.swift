import Diagnosis
import StormoClient
import Testing
import Wire

@testable import Commands
@testable import Stormo

/// What `status`, `doctor` and `drain` make of hosts with several nodes.
@Suite struct HostHealthTests {
    private struct Scene {
        var names = ["a", "a@2", "b", "b@2", "c", "c@2"]
        var dead: Set<String> = []
        /// Living nodes outside the ring.
        var waiting: [String] = []
        /// Whether the ring was laid out with the hosts in mind.
        var isSpread = true
        /// Node ids, which count from 1, of each partition of one topic.
        var partitions: [[UInt64]] = []
        /// The address of all nodes; nil for one per host.
        var address: String?

        var answers: ClusterAnswers {
            let identities = (names + waiting).enumerated().map { index, name in
                PeerIdentity(
                    role: .node, id: NodeID(UInt64(index + 1)), name: name, incarnation: 1,
                    address: "\(address ?? NodeName(name).host):\(7_400 + index)", zone: "rack")
            }
            let members = identities.prefix(names.count).map {
                RingMember(id: $0.id, name: $0.name, address: $0.address, zone: $0.zone, virtualNodes: 16)
            }
            let layout =
                isSpread
                ? RingLayout(spreading: members, replicationFactor: 3)
                : RingLayout(replicationFactor: 3, members: members)
            let infos = identities.enumerated().map { index, identity in
                MemberInfo(
                    identity: identity, state: index < names.count && dead.contains(identity.name) ? .dead : .alive)
            }
            var answers = ClusterAnswers(
                cluster: ClusterState(
                    name: "c", answeredBy: NodeID(1), ring: Ring(clusterID: .none, epoch: Epoch(1), layout: layout),
                    members: infos))
            answers.statistics = members.filter { !dead.contains($0.name) }.map {
                NodeReport(member: $0, statistics: .success(NodeStatistics(items: [])))
            }
            let described = partitions.enumerated().map { index, ids in
                let nodes = ids.map(NodeID.init)
                return PartitionInfo(
                    index: UInt32(index), epoch: 1, primary: nodes[0], replicas: nodes, inSync: nodes, extent: nil)
            }
            answers.topics = .success([
                TopicInfo(name: "t", id: TopicID(1), configuration: TopicConfiguration(), partitions: described)
            ])
            return answers
        }

        var problems: [String] { ClusterDiagnosis(answers).problems.filter { $0.kind != .noPrimary }.map(\.line) }
        var doctor: String { DoctorReport(answers, [:]).lines.joined(separator: "\n") }

        func obstacles(draining host: String) -> [DrainCheck.Obstacle] {
            let answers = answers
            return DrainCheck(answers.cluster.ringMembers.filter { $0.host == host }, answers).obstacles
        }
    }

    @Test func `healthy hosts are counted, and show their configured zones`() {
        let scene = Scene()
        #expect(scene.problems.isEmpty)
        #expect(scene.doctor.contains("6 of 6 work, on 3 hosts") && scene.doctor.contains("tolerate 1 failed host"))
        #expect(StatusReport(scene.answers).nodes.allSatisfy { $0.zone == "rack" })
    }

    @Test func `a lost host is one problem, and a lost node names its unit`() {
        var scene = Scene(dead: ["b", "b@2"])
        #expect(
            scene.problems == [
                "the host b is down, with all its 2 nodes: start them again (systemctl restart stormo-node stormo-node@2); "
                    + "if it is lost, run 'stormo ring replace b NEW-HOST'"
            ])
        scene.waiting = ["b", "b@2"]
        #expect(scene.problems.count == 1 && scene.problems[0].hasSuffix("run 'stormo ring replace b b'"))
        #expect(Scene(dead: ["b@2"]).problems.first?.contains("systemctl restart stormo-node@2)") == true)
    }

    @Test func `replicas on one host are reported with their cause`() {
        #expect(Scene(isSpread: false).doctor.contains("run 'stormo ring set-replicas 3 --wait'"))
        #expect(Scene(names: ["a", "a@2", "b"]).problems.first?.contains("share 2 hosts") == true)
        // The second partition's replica is on its way from a to a@2.
        let shared = Scene(partitions: [[1, 2, 3], [1, 3, 5, 2], [2, 4, 6]]).problems
        #expect(shared.count == 1 && shared[0].hasPrefix("1 partition has two replicas on one host"))
    }

    @Test func `a cluster on one machine is no problem`() {
        let numbered = Scene(names: ["a", "a@2", "a@3"])
        #expect(numbered.problems.isEmpty && numbered.doctor.contains("all replicas are on the host a"))
        let local = Scene(names: ["n1", "n2", "n3"], address: "127.0.0.1")
        #expect(local.problems.isEmpty && local.doctor.contains("tolerate 1 failed node"))
        let unnumbered = Scene(names: ["n1", "n2", "n3"], address: "192.0.2.1")
        #expect(unnumbered.problems.isEmpty && unnumbered.doctor.contains("n1, n2, n3 share the address 192.0.2.1"))
    }

    @Test func `a host is drained as a whole`() {
        #expect(Scene(partitions: [[1, 3, 5], [2, 4, 6]]).obstacles(draining: "a").isEmpty)
        let waiting = Scene(dead: ["b@2"]).obstacles(draining: "a")
        #expect(waiting.count == 1 && waiting[0].isTemporary && waiting[0].text.hasSuffix("b@2 must work first"))
        #expect(Scene(dead: ["b@2"]).obstacles(draining: "b").isEmpty)
        // Either node could stop alone.
        let shared = Scene(partitions: [[1, 2, 3]]).obstacles(draining: "a")
        #expect(shared.count == 1 && !shared[0].isTemporary && shared[0].text.hasSuffix("are on this host"))
    }
}
