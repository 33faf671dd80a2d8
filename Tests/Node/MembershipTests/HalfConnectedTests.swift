import Membership
import Testing
import Wire

/// The last member is cut off from all others except one, the bridge.
@Suite struct HalfConnectedTests {
    enum Cut: CaseIterable { case incoming, outgoing, both }

    private func isolateLast(in network: VirtualNetwork, _ cut: Cut, bridge: Int = 1) {
        let (isolated, bridge) = ("n\(network.nodes.count):7000", "n\(bridge):7000")
        network.isCut = { from, to in
            (cut != .incoming && from == isolated && to != bridge)
                || (cut != .outgoing && to == isolated && from != bridge)
        }
    }

    /// Hands the first member what `sender` says of the second.
    private func report(_ state: MemberState, by sender: Int, source: Int, in network: VirtualNetwork) {
        let claim = MembershipUpdate(state: state, identity: VirtualNetwork.identity(2), source: NodeID(UInt64(source)))
        let message = MembershipMessage(sender: VirtualNetwork.identity(sender), content: .gossip, updates: [claim])
        network.give(.received(from: message.sender.id, bytes: message.encoded()), to: 0)
    }

    @Test(arguments: [Cut.outgoing, .both])
    func `members that reach each other never hold each other dead`(cut: Cut) {
        for seed in 1...3 as ClosedRange<UInt64> {
            let network = cluster(10, seed: seed)
            isolateLast(in: network, cut)
            network.run(forMs: 12_000)
            let dead = network.nodes.dropLast().flatMap(\.changes).map(\.member).filter { $0.state == .dead }
            #expect(Set(dead.map(\.identity.name)).isSubset(of: ["n10"]), "seed \(seed)")
        }
    }

    @Test(arguments: Cut.allCases) func `accusations end, also after the bridge has changed`(cut: Cut) {
        let network = cluster(6, seed: 1)
        for bridge in 1...2 {
            isolateLast(in: network, cut, bridge: bridge)
            let comesToRest = (1...4).contains { _ in
                let before = network.accusations([.suspect, .dead])
                network.run(forMs: 8_000)
                return network.accusations([.suspect, .dead]) == before
            }
            #expect(comesToRest, "bridge \(bridge)")
        }
    }

    @Test(arguments: [1, 3]) func `a member that stops is found dead, even if it is the bridge`(stopped: Int) {
        let network = cluster(6, seed: 2)
        isolateLast(in: network, .both)
        network.run(forMs: 5_000)
        network.kill(stopped - 1, hint: false)
        let observers = (0..<5).filter { $0 != stopped - 1 }
        network.run(forMs: 3_000)
        #expect(observers.allSatisfy { network.state(of: stopped, at: $0) == .dead })
    }

    @Test func `a sudden verdict is refuted, even if it comes twice`() {
        let network = cluster(4, seed: 3)
        for _ in 1...2 { report(.dead, by: 4, source: 4, in: network) }
        #expect(network.state(of: 2, at: 0) == .suspect)
        #expect(network.run(forMs: 500) { $0.agrees })
        #expect(network.accusations([.dead]) == 0)
    }

    @Test func `a verdict holds after a suspicion`() {
        let network = cluster(4, seed: 4)
        network.kill(1, hint: false)
        report(.suspect, by: 4, source: 4, in: network)
        network.run(forMs: MembershipConfiguration().gossipIntervalMs)
        report(.dead, by: 4, source: 4, in: network)
        #expect(network.state(of: 2, at: 0) == .dead)
    }

    @Test(arguments: [(3, MemberState.dead), (4, .suspect)])
    func `a sudden verdict that is passed on holds only in a large cluster`(smallMax: Int, expected: MemberState) {
        var configuration = MembershipConfiguration()
        configuration.repeatingMembersMax = smallMax
        let network = cluster(4, seed: 5, configuration: configuration)
        report(.dead, by: 3, source: 4, in: network)
        #expect(network.state(of: 2, at: 0) == expected)
    }
}
