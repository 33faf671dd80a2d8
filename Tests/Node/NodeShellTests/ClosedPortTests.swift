import Membership
import Testing
import Wire
import WireTransport

@testable import NodeShell

/// A node that can dial the others, but cannot be dialled.
@Suite struct ClosedPortTests {
    private static func identity(_ id: UInt64, role: Role = .node) -> PeerIdentity {
        PeerIdentity(role: role, id: NodeID(id), name: "n\(id)", incarnation: 1, address: "10.0.0.\(id):7400")
    }

    /// Returns the seconds, out of these, at which the watch warns.
    private func warnings(_ watch: inout InboundWatch, during seconds: ClosedRange<UInt64>) -> [UInt64] {
        var found: [UInt64] = []
        for second in seconds {
            if watch.warning(nowMs: second * 1_000) != nil { found.append(second) }
        }
        return found
    }

    // MARK: The node itself

    @Test func `a node that is not dialled names its address and the firewall once a minute`() {
        var watch = InboundWatch(own: Self.identity(3))
        watch.count(Self.identity(1), isOutgoing: true, isOpen: true)
        // A client, the node's own connection through a seed, and another node of its host do not show that the port is open.
        watch.count(Self.identity(9, role: .gateway), isOutgoing: false, isOpen: true)
        watch.count(Self.identity(3), isOutgoing: false, isOpen: true)
        let sibling = PeerIdentity(role: .node, id: NodeID(4), name: "n3@2", incarnation: 1, address: "10.0.0.3:7401")
        watch.count(sibling, isOutgoing: false, isOpen: true)
        let seconds = warnings(&watch, during: 0...124)
        #expect(seconds == [5, 65])
        let line = watch.warning(nowMs: 125_000) ?? ""
        #expect(line.contains("10.0.0.3:7400") && line.contains("firewall") && line.contains("--advertise"))
        #expect(watch.isUnreached)
        watch.count(Self.identity(1), isOutgoing: false, isOpen: true)
        #expect(!watch.isUnreached)
    }

    @Test func `a node that is alone, is dialled back, or has lost its peers does not warn`() {
        var watch = InboundWatch(own: Self.identity(3))
        let peer = Self.identity(1)
        var seconds = warnings(&watch, during: 0...20)
        watch.count(peer, isOutgoing: true, isOpen: true)
        seconds += warnings(&watch, during: 21...24)
        watch.count(peer, isOutgoing: false, isOpen: true)
        seconds += warnings(&watch, during: 25...100)
        watch.count(peer, isOutgoing: false, isOpen: false)
        seconds += warnings(&watch, during: 101...104)
        watch.count(peer, isOutgoing: true, isOpen: false)
        seconds += warnings(&watch, during: 105...200)
        #expect(seconds.isEmpty && !watch.isUnreached)
    }

    /// The watch of a node with connections in both directions, after a minute in which its peer has done this each second.
    private func watch(responds: (UInt64) -> Bool, gossips: (UInt64) -> Bool) -> InboundWatch {
        var watch = InboundWatch(own: Self.identity(3))
        let peer = Self.identity(1)
        for isOutgoing in [true, false] { watch.count(peer, isOutgoing: isOutgoing, isOpen: true) }
        for second in UInt64(0)...60 {
            if gossips(second) { watch.recordGossip(from: peer) }
            if responds(second) { watch.recordResponse(from: peer, nowMs: second * 1_000) }
            _ = watch.warning(nowMs: second * 1_000)
        }
        return watch
    }

    @Test func `a port that closes under open connections is noticed, and frozen peers are not taken for one`() {
        #expect(watch(responds: { _ in true }, gossips: { $0 < 50 }).isUnreached)
        #expect(!watch(responds: { _ in true }, gossips: { $0 < 40 || $0 == 60 }).isUnreached)
        #expect(!watch(responds: { _ in true }, gossips: { $0 % 5 == 0 && $0 < 60 }).isUnreached)
        #expect(!watch(responds: { $0 <= 10 }, gossips: { $0 < 10 }).isUnreached)
    }

    // MARK: The other nodes

    /// Returns the reason that a tool finds at 20 s in the report about n3.
    private func reason(
        _ state: MemberState = .dead, sinceMs: UInt64 = 10_000, silentMs: UInt64 = 800, hasDialledIn: Bool = true,
        failure: String? = "timed out", clockMs: UInt64? = 1
    ) -> String? {
        let member = MembershipMember(identity: Self.identity(3), state: state, sinceMs: sinceMs)
        let finding = PeerReport.Peer(node: NodeID(3), failure: failure, silentMs: silentMs, clockMs: clockMs)
        guard let text = finding.markingOneWay(member, hasDialledIn: hasDialledIn, nowMs: 20_000).failure else {
            return nil
        }
        return OneWayFailure.reason(in: text)
    }

    @Test func `a dead member that still speaks over its own connection is reported as running`() {
        #expect(reason() == "timed out")
    }

    @Test func `a member that has stopped is not reported as running`() {
        #expect(reason(sinceMs: 19_900, silentMs: 200, hasDialledIn: false) == nil, "it was just killed")
        #expect(reason(sinceMs: 19_900, silentMs: 1_100) == nil, "it has just lost power")
        #expect(reason(hasDialledIn: false) == nil, "it was killed behind its closed port")
        #expect(reason(silentMs: 3_001) == nil, "it has lost power behind its closed port")
        #expect(reason(clockMs: nil) == nil, "it has never spoken")
        #expect(reason(.left) == nil)
    }

    @Test func `a member that is alive or can be dialled is not marked`() {
        #expect(reason(.alive) == nil)
        #expect(reason(failure: nil) == nil)
    }
}
