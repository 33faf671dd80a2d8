import NodeCore
import Wire

/// In each epoch of a partition one node ships batches, and one run of it.
struct EpochsHaveOnePrimary: Invariant {
    let name = "primaries"

    private struct Leadership: Hashable {
        let partition: PartitionID
        let epoch: LogEpoch
    }

    private var primaries: [Leadership: (node: Int, run: Int)] = [:]

    mutating func check(_ event: ClusterEvent, in cluster: VirtualCluster) -> String? {
        guard case .sent(let node, _, .append(let append)) = event else { return nil }
        let leadership = Leadership(partition: append.partition, epoch: append.epoch)
        let run = cluster.virtualNodes[node].run
        guard let known = primaries[leadership] else {
            primaries[leadership] = (node, run)
            return nil
        }
        guard known != (node, run) else { return nil }
        return
            "n\(node + 1) in run \(run) is primary of \(append.partition) in epoch \(append.epoch), as n\(known.node + 1) was in run \(known.run)"
    }
}
