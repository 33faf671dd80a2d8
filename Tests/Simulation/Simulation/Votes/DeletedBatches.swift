import NodeCore
import Wire

/// Follows the logs, to name the batches that retention deletes. Those were committed, whether or not a consumer has seen them.
struct DeletedBatches {
    private struct Log: Hashable {
        let node: Int
        let partition: PartitionID
    }

    private var batches: [Log: [RecordBatch]] = [:]
    private var firstOffsets: [PartitionID: Offset] = [:]

    /// Only a primary moves a partition's first offset beyond all earlier ones, and its log is the true one.
    mutating func observe(_ event: ClusterEvent, in cluster: VirtualCluster) -> (
        partition: PartitionID, batches: [RecordBatch]
    )? {
        switch event {
        case .started(let node):
            let store = cluster.virtualNodes[node].store
            for log in store.recoveredLogs() {
                batches[Log(node: node, partition: log.partition)] = store.allBatches(log.partition)
            }
        case .applied(let node, .append(let id, let appended)):
            let log = Log(node: node, partition: id)
            batches[log] = (batches[log] ?? []).filter { $0.endOffset <= appended[0].baseOffset } + appended
        case .applied(let node, .log(let id, let facts)) where facts.firstOffset > firstOffsets[id] ?? 0:
            let from = firstOffsets.updateValue(facts.firstOffset, forKey: id) ?? 0
            return (
                id,
                (batches[Log(node: node, partition: id)] ?? []).filter {
                    $0.baseOffset >= from && $0.endOffset <= facts.firstOffset
                }
            )
        default: break
        }
        return nil
    }
}
