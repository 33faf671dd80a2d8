import NodeCore
import Wire

/// A replica lists an expired value as a tombstone only if it had promised no later ballot for the key when the request arrived.
struct ListedExpiriesAreUnpromised: Invariant {
    let name = "listed expiry"

    /// The values with an expiry that have a later promise, and when the first such promise was given.
    private var promises: [NodeKey: (accepted: Ballot, atMs: UInt64)] = [:]

    mutating func check(_ event: ClusterEvent, in cluster: VirtualCluster) -> String? {
        switch event {
        case .applied(let node, .register(let key, let state)):
            let place = NodeKey(node: node, key: key)
            guard let accepted = state.accepted, accepted.cell.content != .tombstone, accepted.cell.expiryMs != nil,
                state.promised > accepted.ballot
            else {
                promises[place] = nil
                return nil
            }
            if promises[place]?.accepted != accepted.ballot {
                promises[place] = (accepted.ballot, cluster.nowMs)
            }
        case .started(let node), .lost(let node, _): promises = promises.filter { $0.key.node != node }
        case .replied(let node, let request, .replicaPage(let page)):
            for item in page.items where item.accepted.cell.content == .tombstone {
                guard let promise = promises[NodeKey(node: node, key: item.key)],
                    promise.accepted == item.accepted.ballot, promise.atMs < request.arrivedMs
                else { continue }
                return "n\(node + 1) lists \(item.key) as expired, although it has promised a change of it"
            }
        default: break
        }
        return nil
    }
}
