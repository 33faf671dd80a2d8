import Membership
import Testing
import Wire

@Suite struct OpenSuspicionsTests {
    /// The addresses of the `gossip` messages that the first member has sent since `sinceMs`.
    private func gossip(in network: VirtualNetwork, sinceMs: UInt64) -> [String] {
        network.nodes[0].sentTo.filter { $0.atMs >= sinceMs && $0.kind == 5 }.map(\.address)
    }

    private func accuse(_ identity: PeerIdentity, in network: VirtualNetwork) {
        let claim = MembershipUpdate(state: .suspect, identity: identity, source: NodeID(3))
        let message = MembershipMessage(sender: VirtualNetwork.identity(3), content: .gossip, updates: [claim])
        network.give(.received(from: NodeID(3), bytes: message.encoded()), to: 0)
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `members that only others can reach are never declared dead`(seed: UInt64) {
        let network = cluster(6, seed: seed)
        // The second member reaches only the third, and is three links away from the last two.
        let cuts = [[1, 2], [1, 4], [2, 4], [2, 5], [2, 6], [3, 5], [3, 6]].map { Set($0.map { "n\($0):7000" }) }
        network.isCut = { cuts.contains([$0, $1]) }
        network.run(forMs: 20_000)
        #expect(network.accusations([.suspect]) > 0 && network.accusations([.dead]) == 0)
    }

    @Test func `an accusation that is refuted already gets the refutation`() {
        let network = cluster(4, seed: 1)
        let identity = network.nodes[1].swim.local
        accuse(identity, in: network)
        network.run(forMs: 3_000)
        #expect(network.agrees && gossip(in: network, sinceMs: network.nowMs - 1_000).isEmpty)
        accuse(identity, in: network)
        #expect(gossip(in: network, sinceMs: network.nowMs) == ["n3:7000"])
    }

    @Test(arguments: [5, 6]) func `only a small cluster repeats a suspicion, and only until its verdict`(count: Int) {
        var configuration = MembershipConfiguration()
        configuration.repeatingMembersMax = 5
        let network = cluster(count, seed: 1, configuration: configuration, restingMs: 3_000)
        let startMs = network.nowMs
        network.kill(1, hint: true)
        #expect(network.run(forMs: 1_500) { $0.agrees && $0.state(of: 2, at: 0) == .dead })
        // News is sent a few times only, so a member that gets more has got the repeats.
        #expect((gossip(in: network, sinceMs: startMs).count { $0 == "n2:7000" } >= 5) == (count == 5))
        network.run(forMs: 2_000)
        #expect(gossip(in: network, sinceMs: network.nowMs - 1_000).isEmpty)
    }
}
