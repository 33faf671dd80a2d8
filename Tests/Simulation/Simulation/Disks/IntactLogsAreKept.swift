import NodeCore
import Wire

/// A node gives up a log as damaged only when one of its batches is.
struct IntactLogsAreKept: Invariant {
    let name = "intact logs"

    func check(_ event: ClusterEvent, in cluster: VirtualCluster) -> String? {
        guard case .applied(let index, .renew(let partition, _)) = event else { return nil }
        let virtual = cluster.virtualNodes[index]
        guard virtual.store.damagedBatches.isEmpty, virtual.node?.counters[.logsReplaced] ?? 0 > 0 else {
            return nil
        }
        return "n\(index + 1) gives up its log of \(partition) as damaged, and none of its batches is"
    }
}
