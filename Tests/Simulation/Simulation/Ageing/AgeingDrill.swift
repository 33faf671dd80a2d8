import NodeCore
import Wire

/// Scripts in which a cluster has a past: many producers, or many dead keys. Each returns what went wrong.
struct AgeingDrill {
    private static let prefix = Array("k/".utf8)

    let seed: UInt64
    let limits: CoreLimits

    /// A busy partition loses producers and a quiet one does not. Whichever node leads reports each loss before it happens.
    func evictProducers() -> String? {
        var (limits, dice) = (limits, Dice(seed: seed, 0))
        (limits.memory.producerBytesMax, limits.partitions.topicReviewMs) = (1_600, 500)
        let scene = TransactionCluster(seed: seed, limits: limits)
        let (cluster, busy) = (scene.cluster, scene.partition)
        cluster.skipsIdleTicks = true
        guard let quiet = scene.createTopic("quiet", partitions: 1).first else { return "a topic is refused" }
        for producer: UInt64 in 1...3 { scene.publish(to: quiet, as: producer) }
        for producer: UInt64 in 1...dice.pick(30...60) { scene.publish(to: busy, as: producer) }
        guard let batches = scene.batches(of: busy)?.batches, batches.count >= 30 else { return "a publish fails" }
        let question = Message.offsetRequest(OffsetRequest(partition: busy, query: LostPublish.forgottenQuery))
        let endMs = cluster.nowMs + LostPublish.producerKeptMsMin + 3_000
        while cluster.nowMs < endMs {
            let node: Int = dice.pick(0...2)
            if dice.chance(0.02), cluster.nowMs + 2_000 < endMs {
                cluster.crash(node)
                cluster.restart(node)
            }
            guard case .offsetAnswer(let answer)? = scene.ask(question, at: node) else { continue }
            cluster.run(forMs: 400)
            let table = cluster.stores[node].producers(of: busy)
            if batches.contains(where: { $0.appendedMs > answer.appendedMs && table.verdict(on: $0) == .next }) {
                return "a producer is forgotten without notice"
            }
        }
        guard cluster.stores.allSatisfy({ $0.producers(of: quiet).count == 3 }) else { return "a quiet log is evicted" }
        let sizes = cluster.stores.map { $0.producers(of: busy).bytes + $0.producers(of: quiet).bytes }
        return sizes.allSatisfy((800...1_600).contains) ? nil : "the tables take \(sizes) bytes"
    }

    /// A replica returns whose log ends within the others' gap. Their new primary does not know that end, and ships the whole gap.
    func returnWithinGap() -> String? {
        var (limits, dice) = (limits, Dice(seed: seed, 0))
        (limits.partitions.compactionBytesMin, limits.partitions.emptiedBatchAgeMs) = (1, 2_000)
        (limits.partitions.topicReviewMs, limits.partitions.followerReviewMs) = (200, 200)
        let scene = TransactionCluster(seed: seed, limits: limits)
        let cluster = scene.cluster
        guard let id = scene.createTopic("states", partitions: 1, cleanup: .compact).first else {
            return "a topic is refused"
        }
        let (early, all): (UInt64, UInt64) = (dice.pick(1...5), dice.pick(8...12))
        for producer in 1...early { scene.publish(to: id, as: producer, key: [1]) }
        guard
            let absent = (0..<3).first(where: {
                scene.ask(.offsetRequest(.init(partition: id, query: .latest)), at: $0)?.type == .error
            })
        else { return "no node follows" }
        cluster.crash(absent, keeping: .max)
        cluster.announce(absent, .dead)
        for producer in early + 1...all { scene.publish(to: id, as: producer, key: [1]) }
        func isJoined(_ node: Int) -> Bool { cluster.stores[node].allBatches(id).map(\.endOffset) == [all - 1, all] }
        let others = (0..<3).filter { $0 != absent }
        guard cluster.run(forMs: 20_000, until: { others.allSatisfy(isJoined) }) else { return "no gap is made" }
        for node in others { cluster.crash(node, keeping: .max) }
        for node in 0..<3 { cluster.restart(node) }
        guard cluster.run(forMs: 20_000, until: { isJoined(absent) }) else { return "a replica does not catch up" }
        return cluster.nodes[absent]?.counters[.logTruncations] == 0 ? nil : "a replica cuts committed records"
    }

    /// A listing has exactly the live keys, with or without a silent member.
    func listAmongDeadKeys() -> String? {
        var (limits, dice) = (limits, Dice(seed: seed, 0))
        limits.replica.omittedRegistersMax = dice.pick(40...400)
        let scene = TransactionCluster(nodes: dice.pick(3...5), seed: seed, limits: limits)
        var live: [Key] = []
        for key in keys(300) {
            let isLive = dice.chance(0.03)
            if isLive { live.append(key) }
            _ = scene.ask(isLive ? .put(1, to: key) : dice.chance(0.5) ? .put(1, to: key, ttlMs: 1_000) : .delete(key))
        }
        scene.cluster.run(forMs: 2_500)
        var (silent, omissions): (Int?, Int) = (nil, 0)
        scene.cluster.stall = { _, to, _, message in
            if message.type == .liveScan { omissions += 1 }
            return to == silent ? nil : 0
        }
        for member in [nil, 1] {
            silent = member
            for (limit, isDescending) in [(dice.pick(1...5), dice.chance(0.5)), (40, false), (40, true)] {
                let found = list(in: scene, limit: limit, isDescending: isDescending)
                guard found == (isDescending ? live.reversed() : live) else { return "\(found ?? []) are not \(live)" }
            }
        }
        return omissions > 0 ? nil : "the replicas send every dead key"
    }

    /// One replica has missed a put, and another alone has taken its failed deletion. A listing must not show what a read then undoes.
    func listDeletionOfMinority() -> String? {
        var limits = limits
        limits.repair.repairIntervalMs = 0
        let scene = TransactionCluster(seed: seed, limits: limits)
        let (cluster, key) = (scene.cluster, Key("k/z"))
        for dead in keys(60) { _ = scene.ask(.delete(dead)) }
        for (node, content) in [(2, Cell.Content.value([1])), (0, .tombstone)] {
            let ballot = Ballot(time: HybridTime(milliseconds: cluster.wallMs), node: node.nodeID)
            let cell = Cell(version: ballot, base: nil, content: content, expiryMs: nil)
            let state = RegisterState(promised: ballot, accepted: AcceptedCell(ballot: ballot, cell: cell))
            _ = cluster.stores[node].apply(.register(key, state))
            cluster.run(forMs: 1_500)
        }
        cluster.stall = { _, to, _, _ in to == 2 ? 30 : 0 }
        guard let listed = list(in: scene, limit: 40, isDescending: false) else { return "the listing fails" }
        cluster.crash(0)
        guard case .readAnswer(let read)? = scene.ask(.readRequest(.init(key: key, consistency: .quorum)), at: 1) else {
            return "the read fails"
        }
        return listed.isEmpty && read.cell?.value(atMs: 0) != nil ? "a key returns after a listing without it" : nil
    }

    private func keys(_ count: Int) -> [Key] { (0..<count).map { Key("k/\(1_000 + $0)") } }

    private func list(in scene: TransactionCluster, limit: Int, isDescending: Bool) -> [Key]? {
        var (found, after): ([Key], [UInt8]?) = ([], [])
        while let from = after {
            let request = ScanRequest(
                prefix: Self.prefix, after: from, limit: UInt32(limit), keysOnly: false, isDescending: isDescending)
            guard case .scanAnswer(let page)? = scene.ask(.scanRequest(request)), page.items.count <= limit else {
                return nil
            }
            (found, after) = (found + page.items.map(\.key), page.resumeAfter)
        }
        return found
    }
}

extension TransactionCluster {
    func createTopic(_ name: String, partitions: UInt32, retentionMs: UInt64 = 0, cleanup: Cleanup = .delete)
        -> [PartitionID]
    {
        let settings = TopicConfiguration(partitions: partitions, retentionMs: retentionMs, cleanup: cleanup)
        guard case .topics(let made)? = ask(.createTopic(CreateTopic(name: name, configuration: settings))),
            let id = made.topics.first?.id
        else { return [] }
        return (0..<partitions).map { PartitionID(topic: id, index: $0) }
    }

    /// Sends a producer's first batch to the nodes in turn. Returns whether one has taken it.
    @discardableResult
    func publish(to partition: PartitionID, as producer: UInt64, key: [UInt8]? = nil) -> Bool {
        let record = Record(key: key, value: [1], timestampMs: 1)
        guard let batch = try? RecordBatch(records: [record], producerID: producer) else { return false }
        let request = Message.produce(Produce(partition: partition, batch: batch))
        return (0..<30).contains { ask(request, at: $0 % cluster.virtualNodes.count)?.type == .produced }
    }
}

extension Message {
    static func delete(_ key: Key) -> Message {
        .writeRequest(WriteRequest(key: key, consistency: .quorum, change: .delete(condition: .none)))
    }
}
