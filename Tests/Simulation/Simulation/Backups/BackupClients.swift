import NodeCore
import Wire

/// The backup command of a scenario, and the writers of keys and transactions beside it.
struct BackupClients {
    /// A request whose effects a backup shows: no other request creates its keys or publishes its record.
    struct Write {
        let client: Int
        let sentMs: UInt64
        /// One key for a put, and two for a transaction.
        var created: [Key] = []
        /// A key whose put was acknowledged before.
        var deleted: Key?
        /// The value of a transaction's record in the ledger.
        var record: [UInt8]?
    }

    static let numbers = 1 << 30..<1 << 31

    var dice = Dice(seed: 0, Scenario.backupDice)
    /// The partition to which transactions publish.
    var ledger: PartitionID?
    var writes: [Write] = []
    var responses: [Int: VirtualCluster.Answer] = [:]
    var lastClient = numbers.lowerBound
    var isWriting = false

    /// When the client learned that a write has taken effect.
    func acknowledgedMs(of write: Write) -> UInt64? {
        guard let response = responses[write.client] else { return nil }
        switch response.message {
        case .writeAnswer(let answer) where answer.applied: return response.atMs
        case .transacted(let answer) where answer.failures.isEmpty: return response.atMs
        default: return nil
        }
    }
}

extension Scenario {
    static let backupDice: UInt64 = 4_500

    /// Short pauses and small pages, so that faults fall into a backup.
    mutating func drawPinLimits() {
        guard workload == .backups else { return }
        var dice = Dice(seed: seed, Self.backupDice)
        limits.pins.pauseMsMax = dice.pick(30...200)
        limits.pins.leaseMs = 600
        limits.transactions = CoreLimits.Transactions()
        limits.transactions.overdueMs = limits.operationTimeoutMs / 2
        limits.pins.pageKeys = dice.pick(3...60)
        if dice.chance(0.5) { limits.partitions.fetchBytesMax = 1_000 }
    }
}

extension Simulator {
    /// Sends a request, and returns the number under which its response will be found.
    func sendBesideBackups(_ message: Message, to node: Int) -> Int {
        backups.lastClient += 1
        cluster.request(backups.lastClient, to: node, message, stampMs: cluster.wallMs(of: node))
        return backups.lastClient
    }

    /// Returns false if the scenario cannot begin.
    func createLedger() -> Bool {
        guard scenario.workload == .backups else { return true }
        let topic = CreateTopic(name: "ledger", configuration: TopicConfiguration(partitions: 1, retentionMs: 0))
        let client = sendBesideBackups(.createTopic(topic), to: 0)
        cluster.run(forMs: 5_000) { cluster.answer(of: client) != nil }
        if case .topics(let found)? = cluster.answer(of: client), let made = found.topics.first {
            backups.ledger = PartitionID(topic: made.id, index: 0)
        } else {
            fail("bootstrap", "no ledger after 5 s without faults")
        }
        return backups.ledger != nil
    }

    /// Sends a put, a deletion or a transaction, and plans the next one.
    func writeBesideBackups() {
        guard backups.isWriting, backups.writes.count < 300, let ledger = backups.ledger else { return }
        let name = Array("\(backups.writes.count)".utf8)
        var write = BackupClients.Write(client: backups.lastClient + 1, sentMs: cluster.nowMs)
        let message: Message
        if backups.dice.chance(0.3),
            let batch = try? RecordBatch(records: [Record(key: nil, value: name, timestampMs: 1)])
        {
            (write.created, write.record) = ([Key("a".utf8 + name), Key("z".utf8 + name)], name)
            message = .transact(
                Transact(
                    writes: write.created.map { .init(key: $0, kind: .put, value: name) },
                    batches: [.init(partition: ledger, batch: batch)]))
        } else if backups.dice.chance(0.2), let key = deletableKey {
            write.deleted = key
            message = .writeRequest(WriteRequest(key: key, consistency: .quorum, change: .delete(condition: .none)))
        } else {
            write.created = [Key("k".utf8 + name)]
            let change = RegisterChange.put(value: name, ttlMs: nil, condition: .none)
            message = .writeRequest(WriteRequest(key: write.created[0], consistency: .quorum, change: change))
        }
        backups.writes.append(write)
        _ = sendBesideBackups(message, to: backups.dice.pick(0...scenario.allNodes - 1))
        plan(.backupWrite, inMs: backups.dice.pick(1...25))
    }

    private var deletableKey: Key? {
        let deleted = Set(backups.writes.compactMap(\.deleted))
        return backups.writes.last {
            $0.created.count == 1 && !deleted.contains($0.created[0]) && backups.acknowledgedMs(of: $0) != nil
        }?.created[0]
    }
}
