import NodeCore
import Wire

/// A prepare takes effect only in the ring epoch in which it was sent, and only while it is young, however long it has waited for the
/// disk. That holds for the coordinator's own replica too.
struct PreparesAreCurrent: Invariant {
    let name = "late prepares"

    private var epochs: [Ballot: Epoch] = [:]
    /// Registers whose promise was learned from other replicas at some time.
    private var recovered: Set<NodeKey> = []

    mutating func check(_ event: ClusterEvent, in cluster: VirtualCluster) -> String? {
        switch event {
        case .sent(let node, _, .prepare(let prepare)):
            epochs[prepare.ballot] = cluster.virtualNodes[node].node?.ring?.epoch
        case .lost(let node, let keys): recovered.formUnion(keys.map { NodeKey(node: node, key: $0) })
        case .applied(let node, .register(let key, let state)):
            guard state.promised != state.accepted?.ballot, let epoch = epochs[state.promised],
                let ring = cluster.virtualNodes[node].node?.ring, !isCopying(node, key, ring, cluster)
            else { return nil }
            let promise = "n\(node + 1) promises \(Trace.ballot(state.promised)) for \(key)"
            // A ring that the node decides on this very promise is in force before the promise is seen here.
            if epoch != ring.epoch, !key.isLocal { return "\(promise), a prepare of epoch \(epoch), in \(ring.epoch)" }
            let ageMs = Int64(cluster.wallMs(of: node)) - Int64(state.promised.time.milliseconds)
            if ageMs > cluster.limits.operationAgeMaxMs + cluster.limits.clockDriftMaxMs {
                return "\(promise), a prepare of \(ageMs) ms ago"
            }
        default: break
        }
        return nil
    }

    private func isCopying(_ node: Int, _ key: Key, _ ring: Ring, _ cluster: VirtualCluster) -> Bool {
        let hasLostState = cluster.virtualNodes[node].store.fact(.stateLoss)?.isEmpty == false
        if hasLostState || recovered.contains(NodeKey(node: node, key: key)) { return true }
        guard let next = ring.next else { return false }
        return ring.segments.contains {
            $0.range.contains(key.token) && $0.isCopied(by: node.nodeID, ring.layout, next)
        }
    }
}
