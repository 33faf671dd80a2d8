import NodeCore
import Wire

/// Rules of logs whose interleavings random faults reach once in many thousand histories.
extension ClusterDrill {
    /// A partition's only replica must keep its other batches when one is damaged.
    func damageOnlyReplica() -> String? {
        let scene = TransactionCluster(nodes: 1, seed: seed)
        for _ in 0..<3 { _ = scene.ask(scene.produce) }
        let store = scene.cluster.stores[0]
        guard let first = store.allBatches(scene.partition).first else { return "nothing was published" }
        store.damage(first, of: scene.partition)
        _ = scene.batches(of: scene.partition)
        scene.cluster.run(forMs: 1_000)
        return store.allBatches(scene.partition).count == 3 ? nil : "intact batches were dropped with a damaged one"
    }

    /// A primary restarts, and then gets its followers' acknowledgements of a tail that it has lost.
    func acknowledgeUnderEarlierEpoch() -> String? {
        let scene = TransactionCluster(seed: seed)
        let (cluster, partition) = (scene.cluster, scene.partition)
        _ = scene.ask(.transact(scene.increment([], publishing: true)))
        guard let primary = scene.log()?.primary, let epoch = cluster.stores[primary].logFacts(partition)?.epoch else {
            return "the partition has no primary"
        }
        cluster.crash(primary)
        cluster.restart(primary)
        cluster.run(forMs: 1_000)
        guard let log = scene.log(), log.primary == primary else { return "the primary does not lead again" }
        cluster.weather.lostTypes = [.append]
        let client = scene.send(scene.produce, to: primary)
        cluster.run(forMs: 30)
        for follower in 0..<3 where follower != primary {
            let stale = Appended(
                partition: partition, epoch: epoch, logID: cluster.stores[follower].logFacts(partition)?.logID ?? 0,
                matched: true, end: Offset(log.records.count + 1))
            scene.deliver(.appended(stale), from: follower, to: primary)
        }
        cluster.run(forMs: 30)
        return cluster.answer(of: client)?.type == .produced ? "a record that no follower has was confirmed" : nil
    }

    /// While a follower's election is under way, late messages of the dead primary make it give up its damaged log.
    func replaceLogDuringElection() -> String? {
        let scene = TransactionCluster(seed: seed)
        let (cluster, partition) = (scene.cluster, scene.partition)
        _ = scene.ask(.transact(scene.increment([], publishing: true)))
        guard let old = scene.log()?.primary, let epoch = cluster.stores[old].logFacts(partition)?.epoch else {
            return "the partition has no primary"
        }
        var candidate: Int?
        cluster.stall = { from, _, _, message in
            guard case .accept(let accept) = message, accept.key == PartitionConfiguration.key(partition),
                candidate == nil
            else { return 0 }
            candidate = from
            return 100
        }
        cluster.crash(old)
        cluster.announce(old, .dead)
        cluster.run(forMs: 5_000) { candidate != nil }
        guard let candidate, let batch = cluster.stores[candidate].allBatches(partition).first else {
            return "no follower stands for election"
        }
        cluster.stores[candidate].damage(batch, of: partition)
        let late: [Message] = [
            .batchQuery(BatchQuery(partition: partition, offset: 0, end: 1, wantsVerification: false)),
            .batchCopies(BatchCopies(partition: partition, offset: 0, isVerified: true, batches: [])),
            .append(
                Append(
                    partition: partition, epoch: epoch, previousEnd: 1, previousEpoch: epoch, highWatermark: 1,
                    firstOffset: 0, batches: [])),
        ]
        for message in late { scene.deliver(message, from: old, to: candidate) }
        guard cluster.nodes[candidate]?.counters[.logsReplaced] == 1 else { return "the damaged log was not given up" }
        cluster.run(forMs: 3_000)
        cluster.restart(old)
        cluster.run(forMs: 5_000)
        return scene.log()?.records.count == 1 ? nil : "a committed record is lost"
    }
}

extension TransactionCluster {
    fileprivate var produce: Message {
        .produce(Produce(partition: partition, batch: increment([], publishing: true).batches[0].batch))
    }

    /// Hands a node a one-way message that was delayed on its way.
    func deliver(_ message: Message, from sender: Int, to node: Int) {
        let header = FrameHeader(
            type: message.type, requestID: .oneWay, time: HybridTime(milliseconds: cluster.wallMs), epoch: Epoch(1))
        cluster.input(node, .request(ChannelID(1), peer: sender.nodeID, header, message))
    }
}
