import Diagnosis
import StormoClient
import Testing
import Wire

@testable import Gateway

struct ClusterHealthTests {
    private func cluster(_ states: [MemberState], factor: Int = 3) -> ClusterState {
        let members = states.indices.map {
            RingMember(id: NodeID(UInt64($0 + 1)), name: "n\($0)", address: "h:\($0)", zone: "z\($0)", virtualNodes: 8)
        }
        let infos = states.enumerated().map { index, state in
            MemberInfo(
                identity: PeerIdentity(
                    role: .node, id: members[index].id, name: members[index].name, incarnation: 1,
                    address: members[index].address),
                state: state)
        }
        return ClusterState(
            name: "c", answeredBy: NodeID(1),
            ring: Ring(
                clusterID: ClusterID(high: 1, low: 1), epoch: Epoch(4), replicationFactor: factor, members: members),
            members: infos)
    }

    private func answers(_ states: [MemberState], statistic: String = "none") -> ClusterAnswers {
        var answers = ClusterAnswers(cluster: cluster(states))
        answers.statistics = zip(answers.cluster.ringMembers, states).filter { $1 == .alive }.map { member, _ in
            NodeReport(member: member, statistics: .success(NodeStatistics(items: [.init(name: statistic, value: 1)])))
        }
        return answers
    }

    @Test func judges() {
        #expect(ClusterHealth(answers([.alive, .alive, .alive])).status == .ok)
        let degraded = ClusterHealth(answers([.alive, .dead, .alive]))
        #expect(degraded.status == .degraded)
        #expect(degraded.alive == 2)
        #expect(degraded.total == 3)
        #expect(degraded.epoch == 4)
        #expect(ClusterHealth(answers([.alive, .dead, .suspect])).status == .unavailable)
        #expect(ClusterHealth(answers([.alive])).status == .ok)
        // Two of six dead: some range of three has lost both.
        #expect(ClusterHealth(answers([.alive, .dead, .dead, .alive, .alive, .alive])).status == .unavailable)
    }

    @Test(arguments: ["storage_read_only", "disk_stalled", "recovering"])
    func `nodes that live and take no writes are unavailable`(statistic: String) {
        #expect(ClusterHealth(answers([.alive, .alive, .alive], statistic: statistic)).status == .unavailable)
    }

    @Test func `a gateway that is cut off knows nothing of the nodes, and does not blame them`() {
        var cutOff = answers([.alive, .alive, .alive])
        cutOff.isCutOff = true
        let health = ClusterHealth(cutOff)
        #expect(health.status == .unavailable)
        #expect(health.alive == nil && health.total == 3, "what the members said before is old")
        #expect(ClusterDiagnosis(cutOff).problems.map(\.kind) == [.gatewayCutOff])
        let unknown = ClusterHealth(nil)
        #expect(unknown.status == .unavailable && unknown.alive == nil && unknown.total == nil && unknown.epoch == nil)
    }
}

struct PrometheusTests {
    private func node(_ id: UInt64, _ name: String, _ items: [NodeStatistics.Item]?) -> NodeReport {
        NodeReport(
            member: RingMember(id: NodeID(id), name: name, address: "h:1", zone: "", virtualNodes: 1),
            statistics: items.map { .success(NodeStatistics(items: $0)) } ?? .failure(.unreachable("it is dead")))
    }

    @Test func nodesOfOneNameHaveSamplesOfTheirOwn() {
        let text = GatewayExposition.text(
            metrics: GatewayMetrics(), streams: [], client: [],
            nodes: [node(1, "n1", nil), node(2, "n1", [.init(name: "keys", value: 7)]), node(3, "n3", nil)])
        for line in [
            "stormo_node_up{node=\"n1/\(NodeID(1))\"} 0", "stormo_node_up{node=\"n1/\(NodeID(2))\"} 1",
            "stormo_node_up{node=\"n3\"} 0", "stormo_node_keys{node=\"n1/\(NodeID(2))\"} 7",
        ] { #expect(text.contains(line + "\n"), "\(line)") }
    }

    @Test(arguments: [
        ("a\r\nb", "a\r\\nb"), ("a\nb", "a\\nb"), ("a\\\"", "a\\\\\\\""), ("\"\u{301}", "\\\"\u{301}"),
        ("\\\u{301}", "\\\\\u{301}"), ("\u{600}\"", "\u{600}\\\""),
        (String(decoding: [0x61, 0xFF], as: UTF8.self), "a\u{FFFD}"),
    ])
    func labelValuesAreEscaped(_ name: String, _ escaped: String) {
        let text = GatewayExposition.text(
            metrics: GatewayMetrics(), streams: [], client: [], nodes: [node(1, name, nil)])
        let last = text.utf8.split(separator: 0x0A).last.map { Array($0) }
        #expect(last == Array("stormo_node_up{node=\"\(escaped)\"} 0".utf8))
    }

    @Test func writesSamples() {
        let metrics = GatewayMetrics()
        #expect(metrics.begin(most: 1))
        #expect(!metrics.begin(most: 1))
        metrics.end(.init(method: "GET", path: "/kv/{key...}", status: 200), ms: 3)
        metrics.count(.signIns, by: 2)
        let text = GatewayExposition.text(
            metrics: metrics, streams: [], client: [.init(name: "client_a.b_ms", value: 5)],
            nodes: [node(1, "n\"1", [.init(name: "keys", value: 7)]), node(2, "n2", nil)])
        for line in [
            "stormo_gateway_request_duration_seconds_bucket{method=\"GET\",path=\"/kv/{key...}\",status=\"200\",le=\"0.0025\"} 0",
            "stormo_gateway_request_duration_seconds_bucket{method=\"GET\",path=\"/kv/{key...}\",status=\"200\",le=\"0.005\"} 1",
            "stormo_gateway_request_duration_seconds_bucket{method=\"GET\",path=\"/kv/{key...}\",status=\"200\",le=\"+Inf\"} 1",
            "stormo_gateway_sign_ins_total 2", "stormo_gateway_requests_in_flight 0", "stormo_client_a_b_seconds 0.005",
            "stormo_node_keys{node=\"n\\\"1\"} 7", "stormo_node_up{node=\"n2\"} 0",
        ] { #expect(text.contains(line + "\n"), "\(line)") }
    }
}
