import Testing
import Wire

@testable import NodeCore

/// Which node an operator means by a name.
@Suite struct NodeNamesTests {
    private static func node(_ id: UInt64, _ name: String, _ address: String, _ state: MemberState = .alive)
        -> MemberInfo
    {
        MemberInfo(
            identity: PeerIdentity(role: .node, id: NodeID(id), name: name, incarnation: 1, address: address),
            state: state)
    }

    private static func member(_ id: UInt64, _ name: String, _ address: String) -> RingMember {
        RingMember(id: NodeID(id), name: name, address: address, zone: "", virtualNodes: 8)
    }

    /// n3 died, and its host runs a new node under the same name and address.
    private let reinstalled = NodeNames(
        ring: Ring(
            clusterID: ClusterID(high: 1, low: 1), epoch: Epoch(1), replicationFactor: 3,
            members: [member(1, "n1", "a:1"), member(2, "n2", "b:1"), member(3, "n3", "c:1")]),
        members: [node(1, "n1", "a:1"), node(2, "n2", "b:9"), node(3, "n3", "c:1", .dead), node(4, "n3", "c:1")])

    private func refusal(_ body: () throws(RingRefusal) -> RingMember) -> String {
        do throws(RingRefusal) { return "\(try body())" } catch { return error.detail }
    }

    @Test(arguments: ["n3", "c:1"])
    func `a reinstalled host takes the place of what it was, by one name for both`(_ name: String) throws {
        #expect(try reinstalled.leaving(name).id == NodeID(3))
        #expect(try reinstalled.joining(name, virtualNodes: 64).id == NodeID(4))
    }

    @Test func `a node is found by the address that it has now, not by its previous one`() throws {
        #expect(try reinstalled.leaving("b:9").id == NodeID(2))
        #expect(reinstalled.ringMembers.map(\.address) == ["a:1", "b:9", "c:1"])
        #expect(refusal { () throws(RingRefusal) in try reinstalled.leaving("b:1") }.contains("no member 'b:1'"))
    }

    @Test func `two members of one name are distinguished by their ids`() throws {
        let both = NodeNames(
            ring: Ring(
                clusterID: ClusterID(high: 1, low: 1), epoch: Epoch(3), replicationFactor: 3,
                members: reinstalled.ring.members + [Self.member(4, "n3", "c:1")]), members: reinstalled.members)
        let detail = refusal { () throws(RingRefusal) in try both.leaving("n3") }
        #expect(detail.contains("\(NodeID(3)) (dead)") && detail.contains("\(NodeID(4)) (alive)"), "\(detail)")
        #expect(try both.leaving("\(NodeID(3))").id == NodeID(3))
    }

    @Test func `lists name each node once, and a living node among lost ones goes too`() throws {
        var members = reinstalled.members
        members.append(Self.node(5, "n5", "e:1"))
        let names = NodeNames(ring: reinstalled.ring, members: members)
        #expect(try names.replacedNodes("n3,n1,c:1").map(\.id) == [NodeID(3), NodeID(1)])
        #expect(try names.joiningNodes("n3,n5,e:1", virtualNodes: 1).map(\.id) == [NodeID(4), NodeID(5)])
        #expect(throws: RingRefusal.self) { try names.joiningNodes("n5,n6", virtualNodes: 1) }
        let odd = NodeNames(ring: reinstalled.ring, members: members + [Self.node(6, "n5,n6", "f:1")])
        #expect(try odd.joiningNodes("n5,n6", virtualNodes: 1).map(\.id) == [NodeID(6)])
    }

    @Test func `a node outside the ring learns what to do`() {
        func advice(_ member: MemberInfo) -> String { NodeNames.advice(to: member.identity, outside: reinstalled.ring) }
        #expect(advice(Self.node(5, "n5", "e:1")) == "add it with 'stormo ring add n5'")
        let replacement = advice(Self.node(4, "n3", "c:1"))
        #expect(
            replacement.contains("'stormo ring replace n3 n3'") && replacement.contains("\(NodeID(3))"),
            "\(replacement)")
    }
}
