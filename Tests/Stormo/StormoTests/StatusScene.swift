import Diagnosis
import StormoClient
import Wire

@testable import Commands

extension StatusReportTests {
    /// Three nodes that are all well, unless a test says otherwise.
    struct Scene {
        var states: [UInt64: MemberState] = [1: .alive, 2: .alive, 3: .alive]
        var names: [UInt64: String] = [:]
        var statistics: [UInt64: [String: UInt64]] = [:]
        /// Nodes that do not answer the command.
        var silent: Set<UInt64> = []
        /// By how much a node's clock is ahead, in milliseconds.
        var aheadMs: [UInt64: Int64] = [:]
        /// Why a node does not reach another, from and to.
        var failures: [[UInt64]: String] = [:]
        /// How long a node has heard nothing of another, in milliseconds.
        var silences: [[UInt64]: UInt64] = [:]
        var topics: [TopicInfo] = []
        var ringSize: UInt64 = 3
        var replicationFactor = 3

        func node(_ id: UInt64) -> PeerIdentity {
            PeerIdentity(
                role: .node, id: NodeID(id), name: names[id] ?? "n\(id)", incarnation: 1, address: "10.0.0.\(id):7400",
                zone: "z")
        }

        var answers: ClusterAnswers {
            // The ring still has the addresses that its members had when it was decided.
            let members = (1...ringSize).map { id in
                RingMember(
                    id: NodeID(id), name: node(id).name, address: "10.9.9.\(id):7400", zone: "z", virtualNodes: 16)
            }
            let ring = Ring(
                clusterID: ClusterID(high: 1, low: 1), epoch: Epoch(1), replicationFactor: replicationFactor,
                members: members)
            let infos = states.sorted { $0.key < $1.key }.map { MemberInfo(identity: node($0.key), state: $0.value) }
            var answers = ClusterAnswers(
                cluster: ClusterState(name: "c", answeredBy: NodeID(1), ring: ring, members: infos))
            for member in members {
                let id = member.id.rawValue
                let isHeard = states[id] == .alive && !silent.contains(id)
                let items = (statistics[id] ?? [:]).map { NodeStatistics.Item(name: $0.key, value: $0.value) }
                answers.statistics.append(
                    NodeReport(
                        member: member,
                        statistics: isHeard
                            ? .success(NodeStatistics(items: items)) : .failure(.unreachable("timed out")))
                )
                if isHeard { answers.peers[member.id] = peers(of: id) }
            }
            answers.topics = .success(topics)
            return answers
        }

        private func peers(of id: UInt64) -> PeerReport {
            func clock(_ id: UInt64) -> UInt64 { UInt64(1_000_000 + (aheadMs[id] ?? 0)) }
            return PeerReport(
                clockMs: clock(id), clockDriftMaxMs: 500,
                peers: states.keys.sorted().filter { $0 != id }.map { other in
                    PeerReport.Peer(
                        node: NodeID(other), failure: failures[[id, other]], silentMs: silences[[id, other]] ?? 100,
                        clockMs: clock(other))
                })
        }

        var report: StatusReport { StatusReport(answers) }
    }
}
