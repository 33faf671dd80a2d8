package import NodeCore
package import Wire

/// A healthy cluster with one partition, for scripts that send transactions.
package final class TransactionCluster {
    package let cluster: VirtualCluster
    package private(set) var partition = PartitionID(topic: TopicID(0), index: 0)
    private var lastClient = 0

    package convenience init(
        nodes: Int = 3, members: Int? = nil, seed: UInt64 = 1, limits: CoreLimits = CoreLimits(), zones: Int = 1
    ) {
        let cluster = VirtualCluster(count: nodes, initialMembers: members, seed: seed, limits: limits, zones: zones)
        self.init(cluster)
    }

    /// The nodes of `cluster` have just started.
    init(_ cluster: VirtualCluster) {
        self.cluster = cluster
        InvariantMonitor.current?.watch(cluster)
        cluster.run(forMs: 5_000) { cluster.virtualNodes.allSatisfy { $0.node?.ring != nil } }
        let topic = CreateTopic(name: "t", configuration: TopicConfiguration(partitions: 1))
        if case .topics(let made)? = ask(.createTopic(topic)), let id = made.topics.first?.id {
            partition = PartitionID(topic: id, index: 0)
        }
    }

    /// Returns the number under which the response comes.
    package func send(_ message: Message, to node: Int = 0, flags: FrameHeader.Flags = []) -> Int {
        lastClient += 1
        cluster.request(lastClient, to: node, message, stampMs: cluster.wallMs, flags: flags)
        return lastClient
    }

    package func response(to client: Int) -> Message? {
        cluster.run(forMs: cluster.limits.operationTimeoutMs + 100) { cluster.answer(of: client) != nil }
        return cluster.answer(of: client)
    }

    package func ask(_ message: Message, at node: Int = 0) -> Message? { response(to: send(message, to: node)) }

    /// Adds 1 to each key, and publishes a record if asked to.
    package func increment(_ keys: [Key], publishing: Bool = false) -> Transact {
        let batch = publishing ? try? RecordBatch(records: [Record(key: nil, value: [1], timestampMs: 1)]) : nil
        return Transact(
            writes: keys.map { .init(key: $0, kind: .increment, amount: 1) },
            batches: batch.map { [.init(partition: partition, batch: $0)] } ?? [])
    }

    /// Nil if the read fails or finds no number.
    package func number(of key: Key, at node: Int = 0) -> Int64? {
        guard case .readAnswer(let answer)? = ask(.readRequest(ReadRequest(key: key, consistency: .quorum)), at: node)
        else { return nil }
        return answer.cell?.value(atMs: 0).flatMap(Int64.init(counter:))
    }

    /// The partition's primary and its committed records; nil if no node serves it.
    package func log() -> (primary: Int, records: [Record])? {
        batches(of: partition).map { ($0.primary, $0.batches.flatMap { (try? $0.records()) ?? [] }) }
    }

    func batches(of partition: PartitionID) -> (primary: Int, batches: [RecordBatch])? {
        let fetch = Message.fetch(Fetch(partition: partition, offset: 0, bytesMax: 1 << 20, waitMs: 0))
        for node in cluster.virtualNodes.indices where cluster.virtualNodes[node].isUp {
            guard case .fetched(let found)? = ask(fetch, at: node) else { continue }
            return (node, found.batches)
        }
        return nil
    }

    func replicas(of key: Key) -> [Int] { cluster.nodes[0]?.ring?.replicas(of: key.token).map(\.index) ?? [] }

    func keysWithoutCommonReplica(_ seed: UInt64) -> (Key, Key)? {
        let keys = (0..<200).map { Key("\(seed)-\($0)") }
        return keys.lazy.compactMap { [self] first in
            keys.first { Set(replicas(of: $0)).isDisjoint(with: replicas(of: first)) }.map { (first, $0) }
        }.first
    }

    /// For a while, keeps back or loses the rounds on the keys with a prefix: those between one node and the others, or all.
    func stallRounds(on prefix: [UInt8], at node: Int?, forMs: UInt64, losing: Bool = false) {
        let endMs = cluster.nowMs + forMs
        cluster.stall = { [unowned cluster] from, to, _, message in
            guard cluster.nowMs < endMs, node == nil || node == from || node == to,
                let key = message.roundKey?.bytes, key.starts(with: prefix)
            else { return 0 }
            return losing ? nil : endMs - cluster.nowMs
        }
    }
}

extension Message {
    static func put(_ number: Int, to key: Key, _ consistency: Consistency = .quorum, ttlMs: UInt64? = nil) -> Message {
        let change = RegisterChange.put(value: Array(String(number).utf8), ttlMs: ttlMs, condition: .none)
        return .writeRequest(WriteRequest(key: key, consistency: consistency, change: change))
    }

    var roundKey: Key? {
        switch self {
        case .prepare(let prepare): prepare.key
        case .accept(let accept): accept.key
        case .replicaRead(let read): read.key
        default: nil
        }
    }

    package var transacted: Transacted? { if case .transacted(let outcome) = self { outcome } else { nil } }
}
