import NodeCore
import Wire

/// A replica never ends the damage of a register by forgetting it, because it would then vote as if it had accepted nothing.
struct DamagedKeysAreRecovered: Invariant {
    let name = "damaged keys"

    private var damaged: Set<NodeKey> = []

    mutating func check(_ event: ClusterEvent, in cluster: VirtualCluster) -> String? {
        switch event {
        case .lost(let node, _), .started(let node):
            let keys = cluster.virtualNodes[node].store.damaged.filter { !$0.isLocal }
            damaged = damaged.filter { $0.node != node }.union(keys.map { NodeKey(node: node, key: $0) })
        case .applied(let node, .register(let key, _)): damaged.remove(NodeKey(node: node, key: key))
        case .applied(let node, .forget(let key)):
            guard damaged.remove(NodeKey(node: node, key: key)) != nil,
                let ring = cluster.virtualNodes[node].node?.ring,
                ring.next == nil, ring.replicas(of: key.token).contains(node.nodeID)
            else { return nil }
            return "n\(node + 1) forgets its damaged copy of \(key) without recovering it"
        default: break
        }
        return nil
    }
}
