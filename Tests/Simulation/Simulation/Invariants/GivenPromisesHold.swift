import NodeCore
import Wire

/// A replica honours every promise that it has sent in its responses to all later requests, across crashes and stops. Only messages
/// are examined, so it makes no difference where the promise was kept.
struct GivenPromisesHold: Invariant {
    let name = "given promises"
    private var given: [NodeKey: (state: ReplicaState, atMs: UInt64)] = [:]
    private var forgottenMs: [NodeKey: UInt64] = [:]

    mutating func check(_ event: ClusterEvent, in cluster: VirtualCluster) -> String? {
        switch event {
        case .applied(let node, .forget(let key)):
            given[NodeKey(node: node, key: key)] = nil
            forgottenMs[NodeKey(node: node, key: key)] = cluster.nowMs
        case .replied(let node, let request, let reply):
            if let key = brokenPromise(of: node, in: reply, to: request, cluster) {
                let ballot = Trace.ballot(given[NodeKey(node: node, key: key)]?.state.promised ?? .zero)
                return "n\(node + 1) has promised \(ballot) for \(key), and its \(reply.type) ignores that"
            }
            guard case .prepare(let prepare) = request.message, case .promise(let state) = reply else { break }
            let place = NodeKey(node: node, key: prepare.key)
            if request.arrivedMs > forgottenMs[place] ?? 0 { given[place] = (state, cluster.nowMs) }
        default: break
        }
        return nil
    }

    private func brokenPromise(of node: Int, in reply: Message, to request: AskedRequest, _ cluster: VirtualCluster)
        -> Key?
    {
        func earlier(_ key: Key) -> ReplicaState? {
            given[NodeKey(node: node, key: key)].flatMap { $0.atMs < request.arrivedMs ? $0.state : nil }
        }
        switch (request.message, reply) {
        case (_, .promise(let state)), (_, .replicaState(let state)):
            return request.message.roundKey.flatMap { state.promised < earlier($0)?.promised ?? .zero ? $0 : nil }
        case (.accept(let accept), .accepted):
            // The duplicate of a cell that the replica had accepted or has copied changes nothing.
            guard let state = earlier(accept.key), accept.ballot < state.promised else { return nil }
            return cluster.virtualNodes[node].promise(for: accept.key) < state.promised
                && !cluster.virtualNodes[node].store.hasFloor(atLeast: state.promised) ? accept.key : nil
        case (_, .replicaPage(let page)):
            return page.items.first { item in
                guard item.accepted.cell.content == .tombstone, let seen = earlier(item.key)?.accepted else {
                    return false
                }
                return seen.ballot == item.accepted.ballot && seen.cell.content != .tombstone
            }?.key
        default: return nil
        }
    }
}

extension MemoryStore {
    fileprivate func hasFloor(atLeast ballot: Ballot) -> Bool {
        PromiseFloor(recovered: fact(.promiseFloor)).ballot >= ballot
    }
}
