import NodeCore
import QueueCore
import Wire

/// Clients use keys, locks, watches, topics, transactions, timers and queues' states and signals under unique names, and delete what they have made. Once every period has
/// passed, no row and no table of a node may have grown with the number of names. On every other run a node misses the deletions.
struct LeftoverDrill {
    private static let names = 24
    /// By how many entries a table may grow: fewer than any node gets of the names.
    private static let margin = 3
    /// Tables that any node fills up to a fixed size: the slots that operations take in turn, and a window of seconds.
    private static let fixedSizes = [("coordinator.operations.", 1_024), ("disk.syncs.seconds", 10)]

    private let scene: TransactionCluster
    private let absent: Int?

    init(seed: UInt64, limits: CoreLimits) {
        var (limits, dice) = (limits, Dice(seed: seed, 0))
        (limits.graceMs, limits.ballotCeilingLeadMs, limits.repair.repairIntervalMs) = (1_300, 100, 2_000)
        (limits.partitions.producerAgeMaxMs, limits.memory.cachePeriodMs) = (5_000, 5_000)
        limits.watches.watchIdleMs = 5_000
        scene = TransactionCluster(seed: seed, limits: limits)
        scene.cluster.skipsIdleTicks = true
        absent = dice.chance(0.5) ? 2 : nil
    }

    /// Returns what went wrong.
    func run() -> String? {
        guard let lasting = scene.createTopic("lasting", partitions: 1, retentionMs: 1_000).first,
            let before = live(0..<3, publishingTo: lasting), let after = live(3..<3 + Self.names, publishingTo: lasting)
        else { return "a request fails: \(scene.cluster.answers.suffix(1))" }
        if let key = scene.cluster.stores.flatMap({ $0.registers.keys }).filter({ outlivesItsEnd($0, beside: lasting) })
            .min()
        {
            return "\(key) outlives its end"
        }
        let grown = after.filter { path, size in
            let fixed = Self.fixedSizes.first { path.drop { $0 != "." }.dropFirst().hasPrefix($0.0) }?.1
            return size > fixed ?? before[path, default: 0] + Self.margin
        }
        return grown.isEmpty ? nil : grown.map { "\($0) has grown to \($1)" }.sorted().joined(separator: ", ")
    }

    private func outlivesItsEnd(_ key: Key, beside lasting: PartitionID) -> Bool {
        switch SystemKeys(key)?.end {
        case .expiry: true
        case .deletion:
            !["lasting", "t"].map(TopicRegister.key).contains(key)
                && ![lasting, scene.partition].map(PartitionConfiguration.key).contains(key)
        case .constantRest, nil: false
        }
    }

    /// Returns the sizes that remain.
    private func live(_ numbers: Range<Int>, publishingTo lasting: PartitionID) -> [String: Int]? {
        let cluster = scene.cluster
        for number in numbers {
            guard use(number), scene.publish(to: lasting, as: UInt64(number + 1)) else { return nil }
        }
        if let absent {
            cluster.crash(absent)
            cluster.announce(absent, .dead)
        }
        for number in numbers {
            let deletions = [
                .deleteTopic(DescribeTopics(name: "t\(number)")), Message.delete(Key("\(number)/sum")),
                .delete(Self.queueState(number)),
            ]
            guard deletions.allSatisfy({ succeeds($0, at: 0) }) else { return nil }
        }
        cluster.run(forMs: 5_000)
        if let absent { cluster.restart(absent) }
        cluster.run(forMs: 40_000)
        // Periodic work fills some tables for a moment.
        return (0..<3).reduce(sizes) { least, _ in
            cluster.run(forMs: 730)
            let next = sizes
            return Dictionary(uniqueKeysWithValues: least.map { ($0, min($1, next[$0] ?? 0)) })
        }
    }

    private static func queueState(_ number: Int) -> Key {
        QueueKey.state(queue: "q\(number)", id: UInt64(number), partition: 0).key
    }

    private func use(_ number: Int) -> Bool {
        let missing = Condition.version(Ballot(time: HybridTime(1), node: NodeID(1)))
        let changes: [(Key, RegisterChange)] = [
            (Key("\(number)/session"), .put(value: [1], ttlMs: 1_000, condition: .absent)),
            (Key("\(number)/refused"), .put(value: [1], ttlMs: nil, condition: missing)),
            (Self.queueState(number), .put(value: [1], ttlMs: nil, condition: .absent)),
            (SystemKeys.lock.key("\(number)"), .acquire(owner: "a", ttlMs: 1_000)),
        ]
        let requests: [Message] =
            [.watchRequest(WatchRequest(prefix: Array("\(number)/".utf8), position: nil, waitMs: 0))]
            + changes.map { .writeRequest(WriteRequest(key: $0, consistency: .serial, change: $1)) }
        let partitions = scene.createTopic("t\(number)", partitions: 2)
        guard let first = partitions.first, partitions.allSatisfy({ scene.publish(to: $0, as: 1) }) else {
            return false
        }
        var transaction = scene.increment([Key("\(number)/sum")], publishing: true)
        transaction.batches[0].partition = first
        let delayed = WaitingRecord(Record(key: nil, value: [1], timestampMs: 1), hasPointer: true)
        guard let stored = try? delayed.encoded() else { return false }
        let (timer, dueMs) = (TimerID(topic: "lasting", "\(number)"), scene.cluster.wallMs + 1_000)
        transaction.writes +=
            [.init(key: timer.key(dueMs: dueMs), kind: .put, value: stored)] + timer.repointing(to: dueMs, from: nil)
        let interests = ChangeInterests(
            session: UInt64(number), sequence: 0, added: [first.topic.rawValue, UInt64(number)], removed: [])
        let keySet = ChangeKeySet(session: UInt64(number), sequence: 0, added: changes.map(\.0), removed: [])
        return ([.changeInterests(interests), .changeKeySet(keySet)] + requests + [.transact(transaction)]).allSatisfy {
            succeeds($0, at: number % 3)
        }
    }

    /// Like a client, it repeats a request after `notReady`: a deletion may meet the election that the absent node has caused.
    private func succeeds(_ request: Message, at node: Int) -> Bool {
        var response = scene.ask(request, at: node)
        for _ in 0..<3 where response?.errorCode == .notReady { response = scene.ask(request, at: node) }
        return response.map { $0.type != .error } ?? false
    }

    private var sizes: [String: Int] {
        var sizes: [String: Int] = [:]
        for virtual in scene.cluster.virtualNodes {
            let (name, logs) = (virtual.identity.name, virtual.store.recoveredLogs().map(\.partition))
            (sizes["\(name).rows"], sizes["\(name).logs"]) = (virtual.store.registers.count, logs.count)
            sizes["\(name).producers"] = logs.reduce(0) { $0 + virtual.store.producers(of: $1).count }
            sizes.merge(TableSizes(of: virtual.node as Any, named: name).counts, uniquingKeysWith: +)
        }
        return sizes
    }
}
