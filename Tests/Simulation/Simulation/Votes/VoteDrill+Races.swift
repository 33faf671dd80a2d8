import NodeCore
import Wire

/// One message of an attempt is late, lost or repeated at just the wrong moment.
extension VoteDrill {
    /// Returns a cluster in which the partition's primary and another node have each published a record.
    private func warmScene(limits: CoreLimits = CoreLimits()) -> (scene: TransactionCluster, primary: Int, other: Int) {
        let scene = TransactionCluster(seed: seed, limits: limits)
        scene.cluster.run(forMs: 200)
        let primary = scene.log()?.primary ?? 0
        for node in [primary, (primary + 1) % 3] {
            _ = scene.ask(.transact(scene.increment([], publishing: true)), at: node)
        }
        scene.cluster.run(forMs: 50)
        return (scene, primary, (primary + 1) % 3)
    }

    func overtakeRecord() -> String? {
        let (scene, primary, other) = warmScene()
        scene.cluster.stall = { from, _, _, message in from == other && message.type == .publishTagged ? 300 : 0 }
        for (value, node) in [(UInt8(2), other), (3, primary)] {
            var request = scene.increment([key])
            let batch = try? RecordBatch(records: [Record(key: nil, value: [value], timestampMs: 1)])
            request.batches = batch.map { [.init(partition: scene.partition, batch: $0)] } ?? []
            _ = scene.send(.transact(request), to: node)
            scene.cluster.run(forMs: 50)
        }
        scene.cluster.run(forMs: 1_500)
        return scene.log()?.records.suffix(2).map(\.value) == [[2], [3]]
            ? nil : "a record overtakes that of its key's earlier writer"
    }

    /// A recovery aborts an attempt because a voter lacks its vote, whose request arrives afterwards. `VotesAreEarned` is the check.
    func voteAfterQuestion(restarts: Bool) -> String? {
        let (scene, _, coordinator) = warmScene()
        let (cluster, late) = (scene.cluster, (coordinator + 1) % 3)
        (cluster.weather.outlivesEnds, cluster.weather.lostTypes) = (true, [.voteUpdate])
        cluster.stall = { _, to, _, message in to == late && message.type == .voteRequest ? 900 : 0 }
        _ = scene.send(.transact(scene.increment([], publishing: true)), to: coordinator)
        cluster.run(forMs: 20) { cluster.stores.count { !$0.votes.isEmpty } == 2 }
        cluster.crash(coordinator)
        cluster.announce(coordinator, .dead)
        cluster.run(forMs: 600)
        cluster.weather.lostTypes.insert(.voteQuery)
        // A node that starts gives no vote before it has the others' marks.
        cluster.restart(coordinator)
        if restarts {
            cluster.crash(late)
            cluster.restart(late)
        }
        cluster.run(forMs: 600)
        return finish(scene, records: 2)
    }

    /// The votes reach a majority only after it has let the horizon pass. `VerdictsHold` is the check.
    func voteBelowHorizon() -> String? {
        var limits = CoreLimits()
        (limits.transactions.horizonAgeMs, limits.partitions.topicReviewMs) = (50, 20)
        let (scene, primary, coordinator) = warmScene(limits: limits)
        setBriefRetention(scene)
        let (cluster, endMs) = (scene.cluster, scene.cluster.nowMs + 20)
        cluster.stall = { [unowned cluster] _, to, _, message in
            if message.type == .horizonRequest, to == coordinator { return nil }
            return message.type == .voteRequest && cluster.nowMs < endMs ? 600 : 0
        }
        let request = scene.increment([], publishing: true)
        let client = scene.send(.transact(request), to: coordinator)
        cluster.run(forMs: 100)
        _ = scene.ask(.produce(Produce(partition: scene.partition, batch: request.batches[0].batch)), at: primary)
        return scene.response(to: client)?.transacted == nil
            ? "a fenced attempt is not repeated" : finish(scene, records: 4)
    }

    /// The coordinator misses the votes, and a recovery finishes the commit. Then the repeated requests find no vote.
    func repeatVoteAfterFinish() -> String? {
        let scene = TransactionCluster(seed: seed)
        let cluster = scene.cluster
        _ = scene.ask(.transact(scene.increment([key])))
        cluster.run(forMs: 50)
        (cluster.weather.lateCopies, cluster.weather.lateCopyMs) = (1, 700...700)
        for node in 1...2 { cluster.cut(node, 0) }
        let client = scene.send(.transact(scene.increment([key])))
        cluster.run(forMs: 20)
        cluster.weather = Weather()
        for node in 1...2 { cluster.announce(0, .suspect, to: node) }
        cluster.run(forMs: 600)
        cluster.heal()
        cluster.announce(0, .alive)
        return scene.response(to: client)?.transacted != nil && scene.number(of: key) == 2
            ? nil : "a transaction takes effect twice, or fails"
    }

    /// A transaction has its votes on the key that it reads, and not yet on the one that it writes.
    func overwriteReadKey() -> String? {
        let scene = TransactionCluster(nodes: 7, seed: seed)
        guard let (read, written) = scene.keysWithoutCommonReplica(seed) else {
            return "no two keys have different replicas"
        }
        let (node, slow) = (scene.replicas(of: read)[0], scene.replicas(of: written))
        scene.cluster.run(forMs: 200)
        scene.cluster.stall = { _, to, _, message in slow.contains(to) && message.type == .voteRequest ? 200 : 0 }
        var request = scene.increment([written])
        request.reads = [read]
        let client = scene.send(.transact(request), to: node)
        scene.cluster.run(forMs: 50)
        _ = scene.ask(.put(1, to: read), at: node)
        let isAfterPut = scene.number(of: written, at: node) == nil
        let isBeforePut = scene.response(to: client)?.transacted.map { $0.reads[0].cell == nil }
        return isBeforePut != nil && isBeforePut != isAfterPut ? nil : "a transaction comes both before and after a put"
    }

    func scanLockedKey() -> String? {
        let scene = TransactionCluster(seed: seed)
        scene.cluster.run(forMs: 200)
        scene.cluster.stall = { _, to, _, message in
            message.type == .voteUpdate ? 200 : message.type == .replicaScan && to == 0 ? nil : 0
        }
        _ = scene.ask(.transact(scene.increment([key])))
        let scan = ScanRequest(prefix: key.bytes, after: [], limit: 10, keysOnly: false, isDescending: false)
        guard case .scanAnswer(let page)? = scene.ask(.scanRequest(scan), at: 1), page.items.map(\.key) == [key] else {
            return "a scan misses the key of a confirmed transaction"
        }
        return nil
    }

    /// A voter is replaced while the record of a unanimous commit is open.
    func replaceVoter() -> String? {
        let scene = TransactionCluster(nodes: 4, members: 3, seed: seed)
        scene.cluster.run(forMs: 200)
        guard commitWithoutRecord(scene.increment([key], publishing: true), in: scene) else {
            return "the transaction is not pending"
        }
        _ = scene.ask(.changeRing(ChangeRing(change: .replace("n3", with: "n4"), dryRun: false)))
        guard scene.cluster.run(forMs: 30_000, until: { scene.cluster.nodes[3]?.ring?.epoch == Epoch(3) }) else {
            return "an open vote holds up the ring's change"
        }
        guard !scene.cluster.stores[3].votes.isEmpty else { return "the new replica lacks an open vote" }
        return finish(scene, records: 2) ?? (scene.number(of: key) == 2 ? nil : "a confirmed transaction is lost")
    }
}
