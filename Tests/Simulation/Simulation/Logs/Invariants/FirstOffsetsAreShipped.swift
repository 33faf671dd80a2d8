import NodeCore
import Wire

/// Only primaries delete records, only committed ones, and no replica takes back what it has deleted.
struct FirstOffsetsAreShipped: Invariant {
    let name = "first offsets"

    /// The highest first offset of each copy.
    private var ofCopies: [LogCopy: Offset] = [:]
    /// The highest first offset and the highest high watermark that any primary has shipped.
    private var firsts: [PartitionID: Offset] = [:]
    private var committed: [PartitionID: Offset] = [:]
    /// Whom a configuration that somebody has accepted names as the primary of an epoch.
    private var primaries: Set<Leadership> = []

    private struct Leadership: Hashable {
        let partition: PartitionID
        let epoch: LogEpoch
        let primary: NodeID
    }

    mutating func check(_ event: ClusterEvent, in cluster: VirtualCluster) -> String? {
        switch event {
        case .sent(let node, _, .append(let append)):
            let id = append.partition
            firsts[id] = max(firsts[id] ?? 0, append.firstOffset)
            // A new primary may know what was deleted before it knows how much is committed.
            let end = max(committed[id] ?? 0, append.highWatermark)
            committed[id] = end
            guard append.firstOffset > end else { return nil }
            return "n\(node + 1) deletes \(id) up to \(append.firstOffset), \(end) are committed"
        case .applied(let node, .log(let id, let facts)): return look(node, id, facts)
        case .applied(let node, .remove(let id)):
            // The topic is deleted: a late append creates the log again, empty, until its node hears that once more.
            ofCopies = ofCopies.filter { $0.key.node != node || $0.key.partition != id }
            return nil
        case .applied(_, .register(let key, let state)):
            guard let id = PartitionConfiguration.partition(of: key),
                case .value(let bytes)? = state.accepted?.cell.content,
                let configuration = PartitionConfiguration(bytes)
            else { return nil }
            primaries.insert(Leadership(partition: id, epoch: configuration.epoch, primary: configuration.primary))
            return nil
        case .crashed(let node):
            // What was not synced is back.
            for copy in ofCopies.keys where copy.node == node {
                ofCopies[copy] = cluster.virtualNodes[node].store.durableLog(copy.partition)?.facts.firstOffset ?? 0
            }
            return nil
        default: return nil
        }
    }

    private mutating func look(_ node: Int, _ id: PartitionID, _ facts: LogFacts) -> String? {
        let copy = LogCopy(node: node, partition: id, logID: facts.logID)
        let before = ofCopies[copy] ?? 0
        ofCopies[copy] = facts.firstOffset
        if facts.firstOffset < before {
            return "n\(node + 1) goes back from first offset \(before) of \(id) to \(facts.firstOffset)"
        }
        let leadership = Leadership(partition: id, epoch: facts.epoch, primary: node.nodeID)
        guard facts.firstOffset > before, facts.firstOffset > firsts[id] ?? 0, !primaries.contains(leadership) else {
            return nil
        }
        return "n\(node + 1) deletes \(id) up to \(facts.firstOffset), and no primary went beyond \(firsts[id] ?? 0)"
    }
}
