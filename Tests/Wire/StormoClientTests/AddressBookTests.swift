import Testing
import Wire

@testable import StormoClient

/// Where a client looks for nodes.
@Suite struct AddressBookTests {
    private func state(ring: [UInt64], _ members: [UInt64: (address: String, state: MemberState)]) -> ClusterState {
        let ring = ring.map {
            RingMember(id: NodeID($0), name: "n\($0)", address: "old:\($0)", zone: "", virtualNodes: 1)
        }
        return ClusterState(
            name: "c", answeredBy: NodeID(1),
            ring: Ring(clusterID: ClusterID(high: 1, low: 1), epoch: Epoch(1), replicationFactor: 3, members: ring),
            members: members.sorted { $0.key < $1.key }.map { id, member in
                MemberInfo(
                    identity: PeerIdentity(
                        role: .node, id: NodeID(id), name: "n\(id)", incarnation: 1, address: member.address),
                    state: member.state)
            })
    }

    @Test func `what was learned is kept when the seeds are gone and everything stops`() {
        var book = AddressBook(seeds: ["seed:1"])
        #expect(book.addresses == ["seed:1"])
        book.learn(state(ring: [1, 2, 3], [1: ("a:1", .alive), 2: ("b:1", .alive), 3: ("c:1", .alive)]))
        #expect(book.addresses == ["seed:1", "a:1", "b:1", "c:1"])
        // All stop: the last one that answers has seen the others leave.
        book.learn(state(ring: [1, 2, 3], [1: ("a:1", .left), 2: ("b:1", .left), 3: ("c:1", .alive)]))
        #expect(book.addresses == ["seed:1", "a:1", "b:1", "c:1"])
        // One that has just started knows only itself, and the ring with its previous addresses.
        book.learn(state(ring: [1, 2, 3], [2: ("b:2", .alive)]))
        #expect(book.addresses == ["seed:1", "a:1", "b:2", "c:1"])
    }

    @Test func `nodes that are neither in the ring nor members any more are struck out`() {
        var book = AddressBook(seeds: ["a:1"])
        book.learn(state(ring: [1, 2], [1: ("a:1", .alive), 2: ("b:1", .alive), 4: ("d:1", .alive)]))
        #expect(book.addresses == ["a:1", "b:1", "d:1"])
        book.learn(state(ring: [1], [1: ("a:1", .alive), 2: ("b:1", .left), 4: ("d:1", .left)]))
        #expect(book.addresses == ["a:1"])
    }
}
