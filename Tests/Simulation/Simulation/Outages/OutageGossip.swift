import Membership
import NodeCore
import Wire

/// Runs `Swim` for each node of a cluster over the links that an outage leaves, and reports its verdicts to the nodes.
///
/// No output of a core reaches `Swim`, so the two networks can advance in turns.
final class OutageGossip {
    private let cluster: VirtualCluster
    private let outage: Outage
    private let network: MembershipNetwork
    /// The first time that a node held another one dead although their link works.
    private(set) var failure: Failure?

    /// Lets the members meet, and then begins the outage for them.
    init(of cluster: VirtualCluster, in outage: Outage, seed: UInt64) {
        (self.cluster, self.outage) = (cluster, outage)
        network = MembershipNetwork(
            members: cluster.virtualNodes.count, lossPerMille: 0, seed: seed, configuration: MembershipConfiguration())
        if network.run(forMs: 5_000, until: \.agrees) == nil {
            failure = Failure(check: "liveness", detail: "healthy members do not meet")
        }
        _ = network.run(forMs: 1_000 + seed % 1_000)
        network.isCut = { !outage.links($0, $1) }
        network.onChange = { [unowned self] listener, member in report(member, to: listener) }
        for node in outage.stopped { network.crash(node, closesConnections: true) }
    }

    func run(forMs milliseconds: UInt64) { _ = network.run(forMs: milliseconds) }

    func disconnect(_ a: Int, _ b: Int) { network.disconnect(a, b) }

    /// The nodes that a client tries last: those that are not alive for the first node that sees most of the ring alive.
    var doubted: [Int] {
        let places = network.places
        let informant = places.first { $0.isUp && 2 * $0.aliveCount > places.count }
        return informant?.swim.members.filter { $0.state != .alive }.map(\.identity.id.index) ?? []
    }

    /// Cuts a node's remaining links until the moment of its first verdict, which then leaves without the suspicion before it. The
    /// cores take no part any more.
    func isolateUntilVerdict(_ node: Int) {
        var isIsolated = true
        network.isCut = { [outage] from, to in !outage.links(from, to) || isIsolated && (from == node || to == node) }
        network.onChange = { [unowned self] listener, member in
            if listener == node, member.state == .dead { isIsolated = false }
            if listener != node, member.identity.id.index != node { check(member, at: listener) }
        }
        _ = network.run(forMs: 10_000) { _ in !isIsolated }
        run(forMs: 1_000)
    }

    private func report(_ member: MembershipMember, to listener: Int) {
        check(member, at: listener)
        cluster.announce(member.identity.id.index, member.state, to: listener)
    }

    private func check(_ member: MembershipMember, at listener: Int) {
        let node = member.identity.id.index
        let verdict = "n\(listener + 1) holds n\(node + 1) \(member.state)"
        cluster.note("\(verdict) in incarnation \(member.identity.incarnation)")
        if member.state == .dead, outage.links(listener, node), failure == nil {
            failure = Failure(check: "verdict", detail: "\(verdict), although their link works")
        }
    }
}
