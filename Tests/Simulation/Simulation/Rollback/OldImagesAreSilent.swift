import NodeCore
import Wire

/// A node on a restored image gives no vote and no acknowledgement before it has noticed the rollback, and it then treats
/// every key as promised beyond all that it has forgotten. Its recovery leaves no value that only the image had.
struct OldImagesAreSilent: Invariant {
    let name = "rollback"

    mutating func check(_ event: ClusterEvent, in cluster: VirtualCluster) -> String? {
        switch event {
        case .replied(let node, let request, let reply)
        where reply.isWordOfReplica && cluster.virtualNodes[node].store.isUnnoticedImage:
            return "n\(node + 1) answers a \(request.message.type) from an old image"
        case .sent(let node, _, .append(let append)) where cluster.virtualNodes[node].store.isUnnoticedImage:
            return "n\(node + 1) leads \(append.partition) from an old image"
        case .applied(let node, .fact(.logsLost, _)):
            let store = cluster.virtualNodes[node].store
            let floor = PromiseFloor(recovered: store.fact(.promiseFloor)).ballot
            guard store.isUnnoticedImage, let promised = store.rollback?.promised, floor < promised else { return nil }
            return "n\(node + 1) had promised \(Trace.ballot(promised)); its floor is \(Trace.ballot(floor))"
        case .applied(let node, .fact(.stateLoss, let reason)) where reason.isEmpty:
            return leftover(at: node, cluster).map { "n\(node + 1) votes again with \($0), which only its image had" }
        default: return nil
        }
    }

    /// A key with a lasting value that no other node knows.
    private func leftover(at node: Int, _ cluster: VirtualCluster) -> Key? {
        let virtual = cluster.virtualNodes[node]
        guard virtual.store.rollback != nil, let ring = virtual.node?.ring, ring.next == nil,
            ring.epoch == cluster.newestRing?.epoch
        else { return nil }
        return virtual.store.registers.filter { key, state in
            guard !key.isLocal, let cell = state.accepted?.cell, cell.content != .tombstone, cell.expiryMs == nil
            else { return false }
            return cluster.stores.allSatisfy { $0 === virtual.store || $0.registers[key]?.accepted == nil }
        }.keys.min()
    }
}
