import NodeCore
import QueueCore
import Wire

/// Three nodes with one topic of two replicas, of which at most one is down at a time.
final class RecoverySite {
    static let reviewMs: UInt64 = 300
    static let producerAgeMs: UInt64 = 1_000
    static let stateKey = QueueKey.state(queue: "q", id: 1, partition: 0).key
    static let lettersKey = QueueKey.letters(queue: "q", id: 1).key
    private static let topicKey = TopicRegister.key("r")

    private let scene: TransactionCluster
    private var register: TopicRegister

    var cluster: VirtualCluster { scene.cluster }
    var partition: PartitionID { PartitionID(topic: register.id, index: 0) }
    var restoredMs: UInt64 { register.origin?.restoredMs ?? 0 }
    var end: Offset { find(.latest)?.offset ?? 0 }

    var configuration: PartitionConfiguration? {
        PartitionConfiguration(in: read(PartitionConfiguration.key(partition)))
    }

    /// The topic is created no earlier than `nowMs`.
    init(seed: UInt64, retentionMs: UInt64, origin: TopicOrigin?, nowMs: UInt64 = 0) {
        var limits = CoreLimits()
        (limits.virtualNodes, limits.transactions.horizonAgeMs) = (4, 100)
        (limits.partitions.topicReviewMs, limits.partitions.producerAgeMaxMs) = (Self.reviewMs, Self.producerAgeMs)
        scene = TransactionCluster(seed: seed, limits: limits)
        scene.cluster.skipsIdleTicks = true
        scene.cluster.run(forMs: nowMs - min(nowMs, scene.cluster.nowMs))
        let settings = TopicConfiguration(partitions: 1, replicationFactor: 2, minInSync: 1, retentionMs: retentionMs)
        register = TopicRegister(name: "r", id: TopicID(seed | 1), configuration: settings)
        register.origin = origin
        storeRegister()
        _ = scene.ask(.describeTopics(DescribeTopics(name: register.name)))
    }

    // MARK: Keys

    private var livingNode: Int { cluster.virtualNodes.firstIndex(where: \.isUp) ?? 0 }

    func read(_ key: Key) -> Cell? {
        let request = Message.readRequest(ReadRequest(key: key, consistency: .quorum))
        for _ in 0..<10 {
            if case .readAnswer(let answer)? = scene.ask(request, at: livingNode) { return answer.cell }
            cluster.run(forMs: 200)
        }
        return nil
    }

    func write(_ value: [UInt8], to key: Key, if condition: Condition) -> WriteAnswer? {
        let change = RegisterChange.put(value: value, ttlMs: nil, condition: condition)
        let request = Message.writeRequest(WriteRequest(key: key, consistency: .serial, change: change))
        if case .writeAnswer(let answer)? = scene.ask(request, at: livingNode) { return answer }
        return nil
    }

    func commit(_ redrive: RedriveCommit) -> Transacted? {
        scene.ask(.transact(redrive.transaction(stateKey: Self.stateKey, lettersKey: Self.lettersKey)), at: livingNode)?
            .transacted
    }

    private func storeRegister() { _ = write(register.encoded, to: Self.topicKey, if: .none) }

    func markOwned() {
        register.owner = .init(queue: "q", id: 1)
        storeRegister()
    }

    // MARK: The log

    /// Returns nil if no primary takes the request within some seconds, or if its outcome is unknown.
    func askPrimary(_ request: Message) -> Message? {
        for _ in 0..<50 {
            if let primary = configuration?.primary.index, cluster.virtualNodes[primary].isUp {
                let response = scene.ask(request, at: primary)
                guard case .error(let error)? = response else { return response }
                if error.code == .outcomeUnknown { return nil }
            }
            cluster.run(forMs: 200)
        }
        return nil
    }

    func append(_ batch: RecordBatch) -> Offset? {
        guard case .produced(let done)? = askPrimary(.produce(Produce(partition: partition, batch: batch))) else {
            return nil
        }
        return done.baseOffset
    }

    func find(_ query: OffsetQuery) -> OffsetAnswer? {
        let request = Message.offsetRequest(OffsetRequest(partition: partition, query: query))
        if case .offsetAnswer(let found)? = askPrimary(request) { return found }
        return nil
    }

    func fetch(from offset: Offset) -> Fetched? {
        let request = Message.fetch(Fetch(partition: partition, offset: offset, bytesMax: 1 << 20, waitMs: 0))
        if case .fetched(let found)? = askPrimary(request) { return found }
        return nil
    }

    /// All batches that have records.
    func batches() -> [RecordBatch] {
        var first: Offset = 0
        while let found = fetch(from: first) {
            guard found.firstOffset > first else { return found.batches.filter { $0.rawCount > 0 } }
            first = found.firstOffset
        }
        return []
    }

    // MARK: Recoveries

    /// Appends saved batches with their times and offsets, and starts the retention.
    func restore(_ batches: [RecordBatch], from first: Offset) -> Bool {
        var gap = RecordBatch(emptyOf: UInt32(first), at: 0)
        gap.appendedMs = batches.first?.appendedMs ?? cluster.wallMs
        for saved in (first > 0 ? [gap] : []) + batches {
            var sent = saved.renumbered(producerID: 0, sequence: 0)
            sent.keepAppendTime(saved.appendedMs)
            guard append(sent) == saved.baseOffset else { return false }
        }
        register.origin?.restoredMs = cluster.wallMs
        storeRegister()
        return true
    }

    /// Stops the follower once it has the whole log, and returns it when it has left the in-sync set.
    func stopFollower() -> Int? {
        guard waitFor(inSync: 2), let present = configuration,
            let follower = present.replicas.first(where: { $0 != present.primary })?.index
        else { return nil }
        stop(follower)
        return waitFor(inSync: 1) ? follower : nil
    }

    /// Exchanges the primary for the stopped follower, and brings the old primary back afterwards.
    func elect(_ straggler: Int) -> Bool {
        guard let old = configuration?.primary.index else { return false }
        stop(old)
        start(straggler)
        let order = ElectPrimary(topic: register.name, partition: 0, node: NodeID(UInt64(straggler + 1)), unclean: true)
        let isElected = (0..<20).contains { _ in
            cluster.run(forMs: 200)
            if case .elected? = scene.ask(.electPrimary(order), at: straggler) { return true }
            return false
        }
        guard isElected, find(.latest) != nil else { return false }
        start(old)
        return waitFor(inSync: 2)
    }

    private func stop(_ node: Int) {
        cluster.crash(node, keeping: .max)
        cluster.announce(node, .dead)
    }

    private func start(_ node: Int) {
        cluster.restart(node)
        cluster.announce(node, .alive)
    }

    private func waitFor(inSync count: Int) -> Bool {
        (0..<100).contains { _ in
            cluster.run(forMs: 200)
            return configuration?.inSync.count == count
        }
    }
}
