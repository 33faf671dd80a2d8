import NodeCore
import Wire

/// The ring grows, and the new owner must keep the promises that no disk has.
extension ClusterDrill {
    /// No page of the copy lists an absent key, and on every other seed its replicas also crash after their promise.
    func moveUnstoredPromise() -> String? {
        var limits = CoreLimits()
        limits.virtualNodes = 2
        let scene = TransactionCluster.current(nodes: 4, seed: seed, limits: limits)
        _ = scene.ask(.readRequest(ReadRequest(key: key, consistency: .serial)))
        let promised = scene.cluster.virtualNodes[0].promise(for: key)
        for node in 0..<3 where variant % 2 == 1 {
            scene.cluster.crash(node)
            scene.cluster.restart(node)
        }
        scene.cluster.run(forMs: 100)
        _ = scene.ask(.changeRing(ChangeRing(change: .add("n4"), dryRun: false)))
        guard scene.cluster.run(forMs: 10_000, until: { scene.cluster.nodes[3]?.ring?.epoch == Epoch(3) }) else {
            return "the ring's change does not end"
        }
        return scene.replicas(of: key).contains(3) && scene.cluster.stores[3].durablePromise(key) < promised
            ? "the new owner of an absent key lacks its promise" : nil
    }

    /// Only a ring of more than three replicas refuses an older node, and the upgrade ends the refusal.
    func addOlderOwner() -> String? {
        var limits = CoreLimits()
        limits.virtualNodes = 2
        limits.replicationFactor = variant % 2 == 0 ? 5 : 3
        let scene = TransactionCluster(nodes: 6, members: 5, seed: seed, limits: limits)
        scene.cluster.features = .known
        _ = scene.ask(.readRequest(ReadRequest(key: key, consistency: .serial)))
        let coordinator = scene.replicas(of: key)[0]
        func add(_ features: ProtocolFeatures) -> Bool {
            for node in 0..<5 { scene.cluster.input(node, .peerFeatures(5.nodeID, features)) }
            let change = ChangeRing(change: .add("n6"), dryRun: false)
            return scene.ask(.changeRing(change), at: coordinator)?.type == .ringPlan
        }
        let isAdded = add(ProtocolFeatures.known.subtracting(.sixthRelease))
        guard isAdded == (limits.replicationFactor == 3) else {
            return "\(limits.replicationFactor) replicas \(isAdded ? "accept" : "refuse") an older node"
        }
        guard isAdded || add(.known) else { return "an upgraded node is refused" }
        let hasEnded = scene.cluster.run(forMs: 10_000) { scene.cluster.nodes[5]?.ring?.epoch == Epoch(3) }
        return hasEnded ? nil : "the ring's change does not end"
    }
}
