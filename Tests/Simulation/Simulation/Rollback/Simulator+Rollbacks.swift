import NodeCore
package import Wire

/// Disks that return to an earlier state.
extension Simulator {
    /// Restores a node from the image that a fault took when it began, if the cluster can notice and survive that.
    func restoreImage(of fault: Int) {
        let node = scenario.faults[fault].node
        guard let image = images.removeValue(forKey: fault), !image.hasLosses, canLose(node), canLoseLogs(node),
            cluster.virtualNodes.indices.allSatisfy({ $0 == node || exposes(image, of: node, peer: $0) })
        else { return }
        statistics.add(.faults, "disks restored from an image")
        // A restore takes longer than clocks differ, so the node cannot repeat a ballot of its forgotten run.
        let downMs = 2 * scenario.limits.clockDriftMaxMs + dice.pick(1...100)
        restoresEndMs = cluster.nowMs + downMs
        crash(node, downMs: downMs)
        cluster.restore(node, from: image)
    }

    /// Whether a peer's disk holds a mark that an image has not reached.
    private func exposes(_ image: MemoryStore, of node: Int, peer: Int) -> Bool {
        guard let mark = try? MarkLedger(store: cluster.virtualNodes[peer].store.afterCrash()).mark(of: node.nodeID),
            let ledger = try? MarkLedger(store: image)
        else { return false }
        return ledger.isBehind(mark, era: image.era)
    }

    /// Cuts committed batches off one replica of the first partition, behind the back of its node.
    func loseTail(_ fault: LostTail) {
        guard isStormy, let configuration = configuration(of: 0), configuration.minInSync >= 2,
            configuration.target.isEmpty,
            let follower = configuration.inSync.first(where: { $0.node != configuration.primary })
        else { return }
        let id = logs.partitions[0]
        let node = fault.circumstance == .followerRestarts ? follower.node.index : configuration.primary.index
        guard let log = cluster.virtualNodes[node].store.durableLog(id) else { return }
        // Heartbeats have reported these batches as committed to every follower.
        let known = log.batches.filter {
            $0.baseOffset > log.facts.highWatermark && $0.appendedMs + 300 < cluster.wallMs
        }
        guard !known.isEmpty else { return }
        let offset = known[Int(fault.draw % UInt64(known.count))].baseOffset
        note("n\(node + 1) loses \(id) from offset \(offset) on: \(fault.circumstance)")
        statistics.add(.faults, "tails of logs lost")
        cluster.weather.lostTypes.remove(.logState)
        if fault.circumstance == .comparisonFails { cluster.weather.lostTypes.insert(.logState) }
        for index in cluster.virtualNodes.indices where index == node || fault.circumstance == .clusterRestarts {
            crash(index, downMs: 1)
        }
        cluster.loseTail(of: id, at: node, from: offset)
    }
}

extension VirtualCluster {
    /// Replaces the disk of a node that is down by an image that `MemoryStore.afterCrash` made earlier.
    package func restore(_ index: Int, from image: MemoryStore) {
        let lost = virtualNodes[index].store
        note("n\(index + 1) is restored from an image")
        let restored = image.afterCrash()
        restored.rollback = MemoryStore.Rollback(
            era: image.era, promised: lost.registers.values.map(\.promised.witnessed).max() ?? .zero)
        virtualNodes[index].store = restored
        observer?.happened(.lost(index, lost.registers.keys.sorted()))
    }

    /// Cuts a log of a node that is down, as a disk does that has reported syncs which it never made.
    package func loseTail(of partition: PartitionID, at index: Int, from offset: Offset) {
        let store = virtualNodes[index].store
        _ = store.apply(.truncate(partition, from: offset))
        store.hasLostTail = true
        virtualNodes[index].store = store.afterCrash(keeping: 1)
    }
}

extension MemoryStore {
    /// What a restored image does not know about itself.
    struct Rollback {
        /// The node has noticed the rollback once its era is above this one.
        let era: UInt64
        /// The highest promise on the disk that the image has replaced.
        let promised: Ballot
    }

    /// The era on the disk.
    var era: UInt64 { LogLosses.decode(durableFact(.logsLost)) }

    /// Whether this is a restored image on which a restart would find no sign of that.
    var isUnnoticedImage: Bool { rollback.map { era <= $0.era } ?? false }

    /// Whether a log may lack committed records although its id is in an in-sync set.
    var mayLackCommitted: Bool { isUnnoticedImage || hasLostTail }
}
