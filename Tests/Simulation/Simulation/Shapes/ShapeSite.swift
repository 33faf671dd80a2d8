import NodeCore
import Wire

/// Five nodes, of which some form the ring, with one topic of one partition.
final class ShapeSite {
    static let nodesMax = 5
    private static let name = "s"
    private static let pollMs: UInt64 = 100

    private let scene: TransactionCluster
    private var partition = PartitionID(topic: TopicID(0), index: 0)
    private(set) var settings: TopicConfiguration

    var cluster: VirtualCluster { scene.cluster }
    var members: [Int] { cluster.newestRing?.members.map(\.id.index) ?? [] }

    init(seed: UInt64, members: Int, settings: TopicConfiguration) {
        var limits = CoreLimits()
        limits.virtualNodes = 2
        limits.topics.balanceIntervalMs = 500
        scene = TransactionCluster(nodes: Self.nodesMax, members: members, seed: seed, limits: limits)
        scene.cluster.skipsIdleTicks = true
        self.settings = settings
        if case .topics(let made)? = order(.createTopic(CreateTopic(name: Self.name, configuration: settings))),
            let id = made.topics.first?.id
        {
            partition = PartitionID(topic: id, index: 0)
        }
    }

    // MARK: Changes

    func alter(to new: TopicConfiguration) -> Bool {
        settings = new
        return order(.alterTopic(CreateTopic(name: Self.name, configuration: new))) != nil
    }

    /// Returns once the keys have moved, which may be before the partition has.
    func changeRing(_ change: RingChange) -> Bool {
        order(.changeRing(ChangeRing(change: change, dryRun: false))) != nil
            && wait { cluster.newestRing?.next == nil }
    }

    func restart(_ node: Int) {
        cluster.crash(node)
        cluster.restart(node)
    }

    /// Loses all appends to these nodes and nothing else, so that registers keep their quorum however many replicas fall behind.
    func withholdAppends(from nodes: [Int]) {
        cluster.stall = { _, to, _, message in message.type == .append && nodes.contains(to) ? nil : 0 }
    }

    /// Returns the configuration once the partition has all its replicas, and they are in sync.
    func settle() -> PartitionConfiguration? {
        withholdAppends(from: [])
        let count = min(members.count, Int(settings.replicationFactor))
        let isSettled = wait {
            guard let present = configuration, present.epoch > 0, present.target.isEmpty else { return false }
            return present.replicas.count == count && present.inSync.count == count
                && present.replicas.allSatisfy { members.contains($0.index) }
        }
        return isSettled ? configuration : nil
    }

    // MARK: Observations

    /// The fewest replicas on which a publish is acknowledged, found by cutting off one follower after another.
    func fewestAcknowledging(attemptsLeft: Int = 5) -> Int? {
        guard attemptsLeft > 0, let before = settle(), publishes() else { return nil }
        var behind: [Int] = []
        for follower in before.replicas where follower != before.primary {
            withholdAppends(from: behind + [follower.index])
            guard publishes() else { break }
            behind.append(follower.index)
        }
        withholdAppends(from: [])
        // The balancer may have moved the leadership or a replica meanwhile, which spoils the count.
        guard let after = configuration, after.epoch == before.epoch, after.replicas == before.replicas else {
            return fewestAcknowledging(attemptsLeft: attemptsLeft - 1)
        }
        return before.replicas.count - behind.count
    }

    /// Whether a record is acknowledged within the time that elections and changes of the in-sync set need.
    func publishes() -> Bool {
        guard let batch = try? RecordBatch(records: [Record(key: nil, value: [1], timestampMs: 1)]) else {
            return false
        }
        return wait(forMs: 2 * cluster.limits.operationTimeoutMs) {
            guard let primary = configuration?.primary.index else { return false }
            return scene.ask(.produce(Produce(partition: partition, batch: batch)), at: primary)?.type == .produced
        }
    }

    var configuration: PartitionConfiguration? {
        let read = ReadRequest(key: PartitionConfiguration.key(partition), consistency: .quorum)
        guard case .readAnswer(let answer)? = order(.readRequest(read)) else { return nil }
        return PartitionConfiguration(in: answer.cell)
    }

    /// Repeats a request until a member accepts it.
    private func order(_ request: Message) -> Message? {
        var response: Message?
        let isAccepted = wait {
            response = scene.ask(request, at: members.first ?? 0)
            return response != nil && response?.type != .error
        }
        return isAccepted ? response : nil
    }

    private func wait(forMs limitMs: UInt64 = 120_000, until condition: () -> Bool) -> Bool {
        let endMs = cluster.nowMs + limitMs
        while !condition() {
            guard cluster.nowMs < endMs else { return false }
            cluster.run(forMs: Self.pollMs)
        }
        return true
    }
}
