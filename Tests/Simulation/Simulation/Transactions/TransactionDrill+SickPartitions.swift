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

    /// No primary hears of the first batch until the second transaction on its key could have published.
    func deferBatch() -> String? {
        let scene = currentScene()
        var (first, second) = (scene.increment(keys, publishing: 7), scene.increment([keys[0]], publishing: 8))
        first.idempotency = .init(key: SystemKeys.outcome.key("/first"), digest: 1)
        first.writes[1].ttlMs = 1_000
        second.reads = [keys[2]]
        guard let primary = scene.log()?.primary else { return "the partition has no primary" }
        let node = (primary + 1) % 3
        scene.withhold(7, from: primary)
        guard scene.ask(.transact(first), at: node)?.transacted?.isPending == true else {
            return "the transaction is not pending"
        }
        guard scene.ask(.transact(scene.increment(keys)), at: node)?.transacted?.writes.map(\.number) == [2, 1, 2]
        else {
            return "a pending record holds up the keys of its transaction"
        }
        guard scene.ask(.transact(first), at: node)?.transacted?.isPending == true else {
            return "a retry reports a pending record as published"
        }
        // A node also refuses while it drains, which it does most of the time.
        let isEarly = (0..<6).contains { _ in scene.ask(.transact(second), at: node)?.transacted != nil }
        scene.cluster.stall = { _, _, _, _ in 0 }
        for node in 0..<3 { scene.cluster.crash(node) }
        for node in 0..<3 { scene.cluster.restart(node) }
        scene.cluster.run(forMs: 6_000)
        guard scene.cluster.slotWithPlan == nil else { return "a deferred batch stays" }
        if !isEarly { _ = scene.ask(.transact(second)) }
        let values = scene.log()?.records.flatMap(\.value)
        guard values == [1, 7, 8] else { return "the log has \(values ?? []) in place of [1, 7, 8]" }
        return scene.ask(.transact(first))?.transacted?.isPending == false
            ? nil : "a published record counts as pending"
    }

    /// A second batch is deferred after the drains have listed the first.
    func deferDuringDrain() -> String? {
        let scene = currentScene()
        guard let primary = scene.log()?.primary else { return "the partition has no primary" }
        let (node, cluster) = ((primary + 1) % 3, scene.cluster)
        scene.withhold(8, from: primary)
        let (withholding, listedMs, endMs) = (cluster.stall, cluster.nowMs + 1_400, cluster.nowMs + 2_600)
        cluster.stall = { [unowned cluster] from, to, request, message in
            if message.type == .offsetRequest, cluster.nowMs + 500 > listedMs {
                return listedMs - min(listedMs, cluster.nowMs)
            }
            return message.taggedValue == 7
                ? endMs - min(endMs, cluster.nowMs) : withholding(from, to, request, message)
        }
        _ = scene.send(.transact(scene.increment([keys[0]], publishing: 7)), to: node)
        cluster.run(forMs: 700)
        _ = scene.send(.transact(scene.increment([keys[1]], publishing: 8)), to: node)
        cluster.run(forMs: 2_000)
        let next = scene.increment([keys[1]], publishing: 9)
        return (0..<3).contains { _ in scene.ask(.transact(next), at: node)?.transacted != nil }
            ? "a transaction overtook a deferred batch" : nil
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

    /// Loses a batch on its way to the primary, which can read no plan either.
    fileprivate func withhold(_ value: UInt8, from primary: Int) {
        cluster.stall = { from, _, _, message in
            let readsPlan = from == primary && message.roundKey.flatMap(SystemKeys.init) == .slot
            return readsPlan || message.taggedValue == value ? nil : 0
        }
    }
}

extension Message {
    fileprivate var taggedValue: UInt8? {
        if case .publishTagged(let tagged) = self { (try? tagged.batch.records())?.first?.value.first } else { nil }
    }

    var errorCode: ErrorCode? { if case .error(let error) = self { error.code } else { nil } }
}
