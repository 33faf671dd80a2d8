import Membership
import NodeCore
import Testing
import Wire

@testable import NodeShell

/// The small values that a node's shell keeps of other nodes.
@Suite struct NodeShellTests {
    private static func member(_ id: UInt64, _ state: MemberState, _ address: String? = nil) -> MembershipMember {
        MembershipMember(
            identity: PeerIdentity(
                role: .node, id: NodeID(id), name: "n\(id)", incarnation: 1, address: address ?? "n\(id):1"),
            state: state,
            sinceMs: 0)
    }

    private static func ring(_ ids: [UInt64]) -> Ring {
        Ring(
            clusterID: ClusterID(high: 1, low: 1), epoch: Epoch(1), replicationFactor: 3,
            members: ids.map {
                RingMember(id: NodeID($0), name: "n\($0)", address: "old\($0):1", zone: "", virtualNodes: 1)
            })
    }

    private func peers(_ members: [MembershipMember], ring: [UInt64], previous: [String] = []) -> [String] {
        KnownPeers.addresses(of: members, besides: NodeID(1), in: Self.ring(ring), previous: previous)
    }

    @Test func `a cluster that stops as a whole finds itself again`() {
        let members = [Self.member(1, .alive), Self.member(2, .left), Self.member(3, .left), Self.member(4, .left)]
        #expect(peers(members, ring: [1, 2, 3]) == ["n2:1", "n3:1"], "n4 has left for good")
        let mixed = [Self.member(2, .dead), Self.member(3, .alive), Self.member(5, .dead)]
        #expect(peers(mixed, ring: [1, 2, 3]) == ["n3:1", "n2:1", "n5:1"])
    }

    @Test func `what was known before is kept until all of the ring were heard of`() {
        let previous = ["n2:1", "n3:9"]
        #expect(peers([Self.member(2, .alive)], ring: [1, 2, 3], previous: previous) == ["n2:1", "n3:9", "old3:1"])
        #expect(
            peers([Self.member(2, .alive), Self.member(3, .alive)], ring: [1, 2, 3], previous: previous) == [
                "n2:1", "n3:1",
            ])
    }

    @Test func `a clock is known by the last message, and silence by its age`() {
        func time(_ ms: UInt64) -> NodeTime { NodeTime(wallMs: 50_000 + ms, monotonicMs: ms) }
        func stamp(_ ms: UInt64) -> HybridTime { HybridTime(ms << 16) }
        var clocks = PeerClocks()
        let node = NodeID(2)
        clocks.hear(node, stamp: stamp(1), at: time(0))
        clocks.know(node, at: time(100))
        var found = clocks.report(on: node, failure: "refused", at: time(400))
        #expect(found == PeerReport.Peer(node: node, failure: "refused", silentMs: 300, clockMs: nil))
        clocks.hear(node, stamp: stamp(53_500), at: time(500))
        clocks.know(node, at: time(600))
        found = clocks.report(on: node, failure: nil, at: time(1_500))
        #expect(found == PeerReport.Peer(node: node, failure: nil, silentMs: 1_000, clockMs: 54_500), "3 s ahead")
        clocks.forget(node)
        #expect(clocks.report(on: node, failure: nil, at: time(2_000)).clockMs == nil)
    }

    @Test func `a node without a ring says whom it waits for`() {
        var wait = BootstrapWait(
            name: "n1", expected: 3, present: ["n1"],
            missing: [("10.0.0.2:7400", "connection refused"), ("10.0.0.3:7400", nil)])
        #expect(
            wait.text
                == "n1 waits for 2 of 3 initial members (--bootstrap-expect 3): no answer from 10.0.0.2:7400 (connection refused), 10.0.0.3:7400"
        )
        wait.missing = []
        #expect(wait.text.hasSuffix("all seeds answer, so another node has to be started with the same seeds"))
        wait.present = ["n1", "n2", "n3"]
        #expect(wait.text.contains("n1, n2, n3 have not agreed on it yet"))
        wait.outsiderAt = "10.0.0.9:7400"
        #expect(wait.text.contains("10.0.0.9:7400 is not among them"))
    }
}
