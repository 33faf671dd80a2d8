import Membership
import Testing
import Wire

@testable import NodeShell

struct DepartedMembersTests {
    private let hourMs = DepartedMembers.listedMs

    private func member(_ id: UInt64, _ state: MemberState, sinceMs: UInt64 = 0) -> MembershipMember {
        let identity = PeerIdentity(role: .node, id: NodeID(id), name: "n\(id)", incarnation: 1, address: "h:\(id)")
        return MembershipMember(identity: identity, state: state, sinceMs: sinceMs, flaps: 0)
    }

    private func ring(_ epoch: Epoch, of ids: UInt64...) -> Ring {
        Ring(
            clusterID: ClusterID(high: 1, low: 1), epoch: epoch, replicationFactor: 1,
            members: ids.map {
                RingMember(id: NodeID($0), name: "n\($0)", address: "h:\($0)", zone: "", virtualNodes: 1)
            })
    }

    @Test func `a node is forgotten an hour after it has both stopped and left the ring`() {
        var departed = DepartedMembers()
        let members = [member(1, .dead), member(2, .dead), member(3, .alive), member(4, .left, sinceMs: 10 * hourMs)]
        let (before, after) = (ring(Epoch(1), of: 1, 2), ring(Epoch(3), of: 1))
        let steps: [(Ring?, UInt64, [UInt64])] = [
            (nil, 2, []), (before, 3, []), (before, 8, []), (after, 9, []), (after, 10, [2]), (after, 11, [2, 4]),
        ]
        for (ring, hour, expected) in steps {
            let due = departed.due(among: members, ring: ring, nowMs: hour * hourMs)
            #expect(due.map(\.rawValue) == expected)
        }
    }

    @Test func `the members are reviewed once a second`() {
        var departed = DepartedMembers()
        let steps: [(UInt64, Int)] = [(0, 0), (hourMs, 1), (hourMs + 999, 0), (hourMs + 1_000, 1)]
        for (nowMs, count) in steps {
            let due = departed.due(among: [member(2, .dead)], ring: ring(Epoch(1), of: 1), nowMs: nowMs)
            #expect(due.count == count)
        }
    }
}
