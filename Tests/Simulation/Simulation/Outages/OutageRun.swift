import NodeCore
import QueueCore
import Wire

/// Five to twelve nodes lose some nodes or links. A request must succeed within five seconds if the majorities of its data reach
/// each other. Elections, in-sync sets and moves must then come to rest, and no node may hold another dead that it reaches.
final class OutageRun {
    /// A client's call. It tries the nodes in turn, as `StormoClient` and the packages do together.
    private struct Call {
        let name: String
        let message: Message
        /// The topic that says where the message goes; nil if any of `nodes` takes it.
        let partition: (topic: String, index: Int)?
        let nodes: [Int]
        var turn = 0
        var request: Int?
        var lastResponse: Message?
    }

    /// How long a connection outlives its link.
    private static let connectionMs: UInt64 = 2_000
    private static let deadlineMs: UInt64 = 5_000
    /// The nodes and their gossip advance in turns of this length.
    private static let turnMs: UInt64 = 10

    private let seed: UInt64
    private var dice: Dice
    private let scene: TransactionCluster
    private let outage: Outage
    private var topics: [TopicInfo] = []
    /// Set once the outage has begun.
    private var gossip: OutageGossip?
    private var cluster: VirtualCluster { scene.cluster }

    init(seed: UInt64) {
        self.seed = seed
        dice = Dice(seed: seed, 0)
        var limits = CoreLimits()
        (limits.virtualNodes, limits.partitions.preferredPrimaryMs) = (4, 3_000)
        // The first look comes when the nodes know of the outage, so the replicas that it spares are those of the topics' creation.
        limits.topics.balanceIntervalMs = 6_000
        let count = dice.pick(5...12)
        scene = TransactionCluster(nodes: count, seed: seed, limits: limits, zones: dice.chance(0.3) ? 3 : 1)
        outage = Outage(nodes: count, isSingleStop: Outage.isSingleStop(seed: seed), &dice)
        scene.cluster.skipsIdleTicks = true
    }

    func run(isTracing: Bool) -> RunResult {
        let failure = play(isTracing: isTracing)
        gossip?.isolateUntilVerdict(running[dice.pick(0...running.count - 1)])
        let failures = [failure, gossip?.failure].compactMap(\.self)
        let shape =
            "of \(cluster.virtualNodes.count) nodes, \(outage.stopped.map { $0 + 1 }) stop and "
            + "\(outage.cuts.map { "\($0 + 1)-\($1 + 1)" }.joined(separator: " ")) are cut"
        return RunResult(
            failures: failures.map { Failure(check: $0.check, detail: "\($0.detail); \(shape)") },
            digest: cluster.answersDigest, trace: cluster.trace)
    }

    private func play(isTracing: Bool) -> Failure? {
        let partitionsMax = Outage.isSingleStop(seed: seed) ? 8 : 3
        for number in 0..<5 {
            let settings = TopicConfiguration(
                partitions: UInt32(dice.pick(1...partitionsMax)), replicationFactor: dice.chance(0.2) ? 5 : 3)
            guard
                case .topics(let made)? = scene.ask(
                    .createTopic(CreateTopic(name: "t\(number)", configuration: settings)))
            else { return Failure(check: "liveness", detail: "a healthy cluster creates no topic") }
            topics += made.topics
        }
        // Without a transaction before the outage, none has written the marker that enables them.
        if let failure = complete(calls(hasTransactions: dice.chance(0.5)) { _ in true }, withinMs: Self.deadlineMs) {
            return failure
        }
        cluster.run(forMs: dice.pick(0...2_500))
        (cluster.isTracing, cluster.tracesDetails) = (isTracing, isTracing)
        beginOutage()
        if let failure = complete(calls(where: outage.spares), withinMs: Self.deadlineMs - Self.connectionMs) {
            return failure
        }
        pass(ms: 3 * cluster.limits.partitions.resignPauseMs)
        let settled = changes
        pass(ms: 2 * cluster.limits.partitions.resignPauseMs)
        guard changes == settled else {
            return Failure(
                check: "rest", detail: "\(changes - settled) elections, changes of sets and moves follow the outage")
        }
        return complete(calls(where: outage.spares), withinMs: cluster.limits.operationTimeoutMs / 2)
            ?? fireDelayedRecords() ?? checkMoves()
    }

    /// A replica across a cut link may be unable to catch up, or to form a majority with the others.
    private func checkMoves() -> Failure? {
        for topic in topics {
            for partition in topic.partitions {
                let key = PartitionConfiguration.key(PartitionID(topic: topic.id, index: partition.index))
                let wanted = cluster.stores.compactMap { PartitionConfiguration(in: $0.registers[key]?.accepted?.cell) }
                    .flatMap(\.wanted)
                if let node = wanted.first(where: { !partition.replicas.contains($0) && outage.hasCut(at: $0.index) }) {
                    return Failure(
                        check: "moves",
                        detail: "\(topic.name)/\(partition.index) moves to n\(node.index + 1), which has a cut link")
                }
            }
        }
        return nil
    }

    /// Stores a due record for each partition whose data the outage spares, and waits until the nodes have fired them all.
    private func fireDelayedRecords() -> Failure? {
        guard let ring = cluster.newestRing else { return nil }
        var waiting: [(key: Key, call: Call)] = []
        for topic in topics {
            for partition in topic.partitions {
                let id = PartitionID(topic: topic.id, index: partition.index)
                let timer = TimerID(topic: topic.name, dueMs: cluster.wallMs, nonce: dice.number())
                let key = timer.key(dueMs: cluster.wallMs)
                let keys = [
                    TimerKey.pause(of: topic.name), TopicRegister.key(topic.name), PartitionConfiguration.key(id),
                ]
                let data = keys.map { ring.replicas(of: $0.token) } + [partition.replicas]
                let all = data + [ring.replicas(of: key.token)]
                let record = Record(key: nil, value: [1], timestampMs: cluster.wallMs)
                // A third node can store a timer on two replicas that are cut off from each other.
                guard outage.spares(all) || outage.spares(data) && outage.hasMediator(of: all, and: partition.replicas),
                    let value = try? WaitingRecord(record, partition: partition.index, hasPointer: false).encoded()
                else { continue }
                let message = Message.transact(Transact(writes: [.init(key: key, kind: .put, value: value)]))
                let name = "a delayed record for \(topic.name)/\(partition.index)"
                waiting.append((key, Call(name: name, message: message, partition: nil, nodes: running)))
            }
        }
        if let failure = complete(waiting.map(\.call), withinMs: Self.deadlineMs) { return failure }
        pass(ms: Self.deadlineMs) {
            waiting.removeAll { key, _ in
                cluster.stores.contains { store in
                    store.registers[key]?.accepted.map { $0.cell.content == .tombstone }
                        == true
                }
            }
            return waiting.isEmpty
        }
        return waiting.first.map { Failure(check: "outage", detail: "\($0.call.name) does not fire") }
    }

    private var running: [Int] { cluster.virtualNodes.indices.filter { cluster.virtualNodes[$0].isUp } }

    private var changes: UInt64 {
        cluster.nodes.compactMap { $0?.counters }.reduce(0) {
            $0 + $1[.electionsWon] + $1[.inSyncChanges] + $1[.partitionTargetsSet]
        }
    }

    private func beginOutage() {
        for node in outage.stopped { cluster.crash(node) }
        for (a, b) in outage.cuts {
            cluster.cut(a, b)
            cluster.cut(b, a)
        }
        gossip = OutageGossip(of: cluster, in: outage, seed: seed)
        pass(ms: Self.connectionMs)
        for (a, b) in outage.cuts {
            cluster.disconnect(a, b)
            if !outage.stopped.contains(a), !outage.stopped.contains(b) { gossip?.disconnect(a, b) }
        }
    }

    private func pass(ms: UInt64, until isDone: () -> Bool = { false }) {
        let endMs = cluster.nowMs + ms
        while cluster.nowMs < endMs, !isDone() {
            cluster.run(forMs: Self.turnMs)
            gossip?.run(forMs: Self.turnMs)
        }
    }

    /// Puts, a publish and a transaction for each partition, as far as the replica sets of their data pass a test.
    private func calls(hasTransactions: Bool = true, where isUsable: ([[NodeID]]) -> Bool) -> [Call] {
        guard let ring = cluster.newestRing,
            let batch = try? RecordBatch(records: [Record(key: nil, value: [1], timestampMs: 1)])
        else { return [] }
        func replicas(_ key: Key) -> [NodeID] { ring.replicas(of: key.token) }
        var calls: [Call] = []
        for topic in topics {
            for partition in topic.partitions {
                let (id, label) = (
                    PartitionID(topic: topic.id, index: partition.index), "\(topic.name)/\(partition.index)"
                )
                let keys = (0..<3).map { _ in Key("k\(dice.number())") }
                let log = [
                    replicas(TopicRegister.key(topic.name)), replicas(PartitionConfiguration.key(id)),
                    partition.replicas,
                ]
                if isUsable([replicas(keys[0])]) {
                    let nodes = replicas(keys[0]).map(\.index).filter(running.contains)
                    calls.append(Call(name: "a put", message: .put(1, to: keys[0]), partition: nil, nodes: nodes))
                }
                let counter = Key("counter-\(label)")
                if isUsable([replicas(counter)]) {
                    let found = cluster.stores.compactMap { $0.registers[counter]?.accepted?.cell.version }.max()
                    let change = RegisterChange.put(
                        value: [1], ttlMs: nil, condition: found.map { .version($0) } ?? .absent)
                    let message = Message.writeRequest(WriteRequest(key: counter, consistency: .serial, change: change))
                    let nodes = replicas(counter).map(\.index).filter(running.contains)
                    calls.append(Call(name: "a conditional put", message: message, partition: nil, nodes: nodes))
                }
                if isUsable(log) {
                    let message = Message.produce(Produce(partition: id, batch: batch))
                    let place = (topic.name, Int(partition.index))
                    calls.append(
                        Call(name: "a publish to \(label)", message: message, partition: place, nodes: running))
                }
                guard hasTransactions, isUsable(log + keys[1...].map(replicas)) else { continue }
                var request = scene.increment(Array(keys[1...]))
                request.batches = [.init(partition: id, batch: batch)]
                let first = replicas(keys[1]).map(\.index)
                let nodes = (first + running.filter { !first.contains($0) }).filter(running.contains)
                calls.append(
                    Call(name: "a transaction on \(label)", message: .transact(request), partition: nil, nodes: nodes))
            }
        }
        return calls
    }

    /// Runs the calls side by side.
    private func complete(_ wanted: [Call], withinMs limitMs: UInt64) -> Failure? {
        let endMs = cluster.nowMs + limitMs
        var calls = wanted
        var (responses, seen) = ([Int: Message](), cluster.answers.count)
        while let first = calls.first {
            guard cluster.nowMs < endMs else {
                return Failure(
                    check: "outage", detail: "\(first.name) fails: \(String(describing: first.lastResponse))")
            }
            for answer in cluster.answers[seen...] { responses[answer.client] = answer.message }
            seen = cluster.answers.count
            calls = calls.compactMap { call in
                guard let request = call.request else { return advance(call, after: nil) }
                guard let response = responses[request] else { return call }
                return advance(call, after: response)
            }
            pass(ms: Self.turnMs)
        }
        return nil
    }

    /// Sends a call's next request; nil once it has succeeded.
    private func advance(_ call: Call, after response: Message?) -> Call? {
        var call = call
        switch (response, call.partition) {
        case (.error(let error)?, _) where error.code == .outcomeUnknown && call.message.type == .writeRequest:
            // A client does not repeat such a write, so the call stays unfinished.
            call.lastResponse = response
            return call
        case (.writeAnswer?, _), (.produced?, _), (.transacted?, _): return nil
        case (.topics(let described)?, let (_, index)?):
            if let primary = described.topics.first?.partitions[index].primary, primary != .none,
                running.contains(primary.index)
            {
                call.request = scene.send(call.message, to: primary.index)
                return call
            }
        default: call.lastResponse = response
        }
        let message = call.partition.map { Message.describeTopics(DescribeTopics(name: $0.topic)) } ?? call.message
        let doubted = gossip?.doubted ?? []
        let nodes = call.nodes.filter { !doubted.contains($0) } + call.nodes.filter(doubted.contains)
        call.request = scene.send(message, to: nodes[call.turn % nodes.count])
        call.turn += 1
        return call
    }
}
