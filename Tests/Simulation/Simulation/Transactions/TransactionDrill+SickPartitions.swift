import NodeCore
import Wire

/// A partition fails before or after a commit, and only its own records may suffer.
extension TransactionDrill {
    /// A cluster of this release whose partition has one record.
    func currentScene() -> TransactionCluster {
        let scene = TransactionCluster(seed: seed)
        _ = scene.ask(.transact(scene.increment([], publishing: true)))
        return scene
    }

    func commitToSickPartition() -> String? {
        let scene = currentScene()
        scene.cluster.weather.lostTypes = [.append]
        scene.cluster.run(forMs: 2_500)
        guard scene.ask(.transact(scene.increment(keys, publishing: true)))?.errorCode == .noQuorum else {
            return "a transaction committed although its partition refuses publishes"
        }
        return scene.log()?.records.count == 1 && scene.fetch(from: 1, at: scene.log()?.primary ?? 0)?.type == .fetched
            ? nil : "a partition that takes no records cannot be read"
    }

    func readAtReplacedPrimary() -> String? {
        let scene = currentScene()
        guard let old = scene.log()?.primary else { return "the partition has no primary" }
        let others = (0..<3).filter { $0 != old }
        scene.cluster.run(forMs: 2_000)
        guard scene.fetch(from: 5, at: old)?.type == .fetched else {
            return "a healthy primary does not report its end"
        }
        let poll = scene.send(
            .fetch(Fetch(partition: scene.partition, offset: 1, bytesMax: 100, waitMs: 30_000)), to: old)
        for other in others {
            scene.cluster.cut(old, other)
            scene.cluster.cut(other, old)
        }
        scene.cluster.announce(old, .dead)
        guard scene.ask(.transact(scene.increment([], publishing: true)), at: others[0])?.transacted?.isPending == false
        else { return "the primary was not replaced" }
        guard scene.fetch(from: 2, at: old)?.errorCode == .notPrimary else {
            return "a replaced primary denies an offset that exists"
        }
        for other in others { scene.cluster.announce(other, .suspect, to: old) }
        scene.cluster.run(forMs: 1_500)
        let latest = scene.ask(.offsetRequest(OffsetRequest(partition: scene.partition, query: .latest)), at: old)
        return scene.response(to: poll)?.errorCode == .notPrimary && latest?.errorCode == .notPrimary
            ? nil : "a reader stays at a replaced primary"
    }
}

extension TransactionCluster {
    func increment(_ keys: [Key], publishing value: UInt8) -> Transact {
        var request = increment(keys)
        let batch = try? RecordBatch(records: [Record(key: nil, value: [value], timestampMs: 1)])
        request.batches = batch.map { [.init(partition: partition, batch: $0)] } ?? []
        return request
    }

    fileprivate func fetch(from offset: Offset, at node: Int) -> Message? {
        ask(.fetch(Fetch(partition: partition, offset: offset, bytesMax: 1 << 20, waitMs: 0)), at: node)
    }
}

extension Message {
    var errorCode: ErrorCode? { if case .error(let error) = self { error.code } else { nil } }
}
