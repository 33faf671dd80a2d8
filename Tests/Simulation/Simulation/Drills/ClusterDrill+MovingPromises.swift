import NodeCore
import Wire

/// The ring grows, and the new owner must keep the promises that no disk has.
extension ClusterDrill {
    /// No page of the copy lists an absent key, and on every other seed its replicas also crash after their promise.
    func moveUnstoredPromise(replicas: Int) -> String? {
        var limits = CoreLimits()
        (limits.virtualNodes, limits.replicationFactor) = (2, replicas)
        let scene = TransactionCluster(nodes: replicas + 1, members: replicas, seed: seed, limits: limits)
        _ = scene.ask(.readRequest(ReadRequest(key: key, consistency: .serial)))
        let promised = scene.cluster.virtualNodes[0].promise(for: key)
        for node in 0..<replicas where variant % 2 == 1 {
            scene.cluster.crash(node)
            scene.cluster.restart(node)
        }
        scene.cluster.run(forMs: 100)
        _ = scene.ask(.changeRing(ChangeRing(change: .add("n\(replicas + 1)"), dryRun: false)))
        guard scene.cluster.run(forMs: 10_000, until: { scene.cluster.nodes[replicas]?.ring?.epoch == Epoch(3) }) else {
            return "the ring's change does not end"
        }
        return scene.replicas(of: key).contains(replicas)
            && scene.cluster.stores[replicas].durablePromise(key) < promised
            ? "the new owner of an absent key lacks its promise" : nil
    }
}
