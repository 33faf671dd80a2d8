import NodeCore
import QueueCore
import Wire

/// Queues, groups and dead letters lag in a topic whose records are eight days old, while nodes restart and scans fail. The default
/// retention must keep what they need, and free the rest.
final class ReaderRun {
    private enum Kind: CaseIterable {
        case queue, group, letters
    }

    private static let count: Offset = 24

    private let scene: TransactionCluster
    private var dice: Dice
    /// The first offset that each reader needs.
    private var readers: [(kind: Kind, offset: Offset)] = []
    private var failures: [Failure] = []

    init(seed: UInt64) {
        var dice = Dice(seed: seed, 0)
        var limits = CoreLimits()
        (limits.virtualNodes, limits.partitions.topicReviewMs) = (4, 100)
        scene = TransactionCluster(nodes: dice.pick(3...5), seed: seed, limits: limits)
        self.dice = dice
        scene.cluster.skipsIdleTicks = true
    }

    private var cluster: VirtualCluster { scene.cluster }
    private var needed: Offset { readers.map(\.offset).min() ?? Self.count }

    func run() -> RunResult {
        for number in 0..<dice.pick(1...4) {
            readers.append((Kind.allCases[dice.pick(0...2)], dice.pick(0...6 as ClosedRange<UInt64>)))
            define(number)
        }
        var batch = scene.increment([], publishing: true).batches[0].batch
        batch.keepAppendTime(cluster.wallMs - 8 * 86_400_000)
        if dice.chance(0.5) { cluster.weather.lostTypes = [.replicaScan, .liveScan] }
        for _ in 0..<Self.count {
            let response = scene.ask(
                .produce(Produce(partition: scene.partition, batch: batch)), at: scene.log()?.primary ?? 0)
            require(response?.type == .produced, "progress", "a record was not published")
        }
        for _ in 0..<8 {
            cluster.run(forMs: dice.pick(100...3_500 as ClosedRange<UInt64>))
            require(
                firstOffset <= needed, "unfinished", "the log begins at \(firstOffset), and a reader needs \(needed)")
            cluster.weather.lostTypes = []
            advance(dice.pick(0...readers.count - 1))
            if dice.chance(0.3) { restart(dice.pick(0...cluster.virtualNodes.count - 1)) }
        }
        cluster.run(forMs: 8_000)
        require(firstOffset == needed, "finished", "the log begins at \(firstOffset) instead of \(needed)")
        var limited = TopicConfiguration(partitions: 1)
        limited.retentionMs = TopicConfiguration.defaultRetentionMs
        _ = scene.ask(.alterTopic(CreateTopic(name: "t", configuration: limited)))
        cluster.run(forMs: 3_000)
        require(firstOffset == Self.count, "limit", "a chosen retention keeps the records from \(firstOffset) on")
        return RunResult(failures: failures, digest: cluster.answersDigest)
    }

    private var firstOffset: Offset {
        cluster.stores.compactMap { $0.logFacts(scene.partition)?.firstOffset }.max() ?? 0
    }

    /// A queue begins without a state.
    private func define(_ number: Int) {
        let (kind, offset) = readers[number]
        if kind != .group {
            let definition = QueueDefinition(
                id: 1, topic: kind == .queue ? "t" : "other",
                topicID: kind == .queue ? scene.partition.topic : TopicID(1),
                deadLetterTopic: kind == .letters ? "t" : "dead", ackWaitMs: 1_000,
                policy: QueuePolicy(attemptsMax: 1, backoffMs: [], isOrdered: false), starts: [offset])
            put(QueueKey.definition(queue: "r\(number)").key, definition.encoded)
        }
        if kind == .letters {
            var state = QueueState(next: Self.count)
            state.dead = Self.count
            put(QueueKey.state(queue: "r\(number)", id: 1, partition: 0).key, state.encoded)
        }
        if kind != .queue { storePosition(of: number) }
    }

    /// Stores no value twice, as `GivenUpIsGone` demands.
    private func advance(_ number: Int) {
        guard readers[number].offset < Self.count else { return }
        readers[number].offset = min(Self.count, readers[number].offset + dice.pick(1...6 as ClosedRange<UInt64>))
        storePosition(of: number)
    }

    private func storePosition(of number: Int) {
        let (name, offset) = ("r\(number)", readers[number].offset)
        switch readers[number].kind {
        case .queue: put(QueueKey.state(queue: name, id: 1, partition: 0).key, QueueState(next: offset).encoded)
        case .group:
            let register = GroupRegister(owner: "", token: 1, leaseEndMs: 0, offset: offset, topic: "t")
            put(GroupRegister.key(group: name, partition: scene.partition), register.encoded)
        case .letters:
            var closed = ClosedLetters()
            closed.attach(to: scene.partition.topic)
            closed.close(0..<offset, in: 0)
            closed.count = offset
            put(QueueKey.letters(queue: name, id: 1).key, closed.encoded)
        }
    }

    private func put(_ key: Key, _ value: [UInt8]) {
        let request = WriteRequest(
            key: key, consistency: .quorum, change: .put(value: value, ttlMs: nil, condition: .none))
        require(scene.ask(.writeRequest(request))?.type == .writeAnswer, "progress", "\(key) was not stored")
    }

    private func restart(_ node: Int) {
        cluster.crash(node)
        cluster.restart(node)
        cluster.run(forMs: 3_000)
    }

    private func require(_ condition: Bool, _ check: String, _ detail: String) {
        if !condition { failures.append(Failure(check: check, detail: detail)) }
    }
}
