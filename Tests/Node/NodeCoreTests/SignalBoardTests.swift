import NodeCore
import QueueCore
import Simulation
import Testing
import Wire

/// The nodes' signals, as a client's `SignalFeed` gets them.
@Suite struct SignalBoardTests {
    /// Follows one queue, whose topic has one partition.
    private final class Client {
        static let key = QueueKey.state(queue: "q", id: 1, partition: 0).key

        let cluster: VirtualCluster
        var random: SplitMix64
        var feed: SignalFeed
        var (lossPercent, catchUps): (UInt64, Int) = (0, 0)
        var known: (end: Offset, version: Ballot) = (0, .zero)
        var written: (end: Offset, version: Ballot) = (0, .zero)
        private var partition = PartitionID(topic: TopicID(0), index: 0)
        private var calls: [(number: Int, untilMs: UInt64, end: (Message?) -> Void)] = []
        private var number = 0
        private var ids: [NodeID] = []

        init(seed: UInt64) {
            (cluster, random, feed) = (
                VirtualCluster(count: 3, seed: seed), SplitMix64(seed: seed), SignalFeed(seed: seed)
            )
            #expect(cluster.run(forMs: 5_000) { cluster.nodes.allSatisfy { $0?.ring != nil } })
            ids = cluster.nodes.compactMap { $0?.identity.id }
            call(0, .createTopic(CreateTopic(name: "t", configuration: .init(partitions: 1)))) { [self] in
                if case .topics(let found) = $0 { partition = PartitionID(topic: found.topics[0].id, index: 0) }
            }
            run(forMs: 1_000)
        }

        func follow(_ id: UInt64, _ queue: String) {
            handle(.follow(id, subjects: SignalSubject.all(ofQueue: queue, topic: "t", id: partition.topic)))
        }

        func call(_ node: Int, _ message: Message, _ end: @escaping (Message?) -> Void) {
            number += 1
            calls.append((number, cluster.nowMs + (cluster.nodes[node] == nil ? 0 : 3_000), end))
            cluster.request(number, to: node, message)
        }

        func write() throws {
            let batch = try RecordBatch(records: [Record(key: nil, value: [1], timestampMs: 1)])
            let change = RegisterChange.put(value: [1], ttlMs: nil, condition: .none)
            for node in 0..<3 {
                call(node, .produce(Produce(partition: partition, batch: batch))) { [self] in
                    if case .produced(let done) = $0 { written.end = max(written.end, done.baseOffset + 1) }
                }
                call(node, .writeRequest(WriteRequest(key: Self.key, consistency: .serial, change: change))) { [self] in
                    if case .writeAnswer(let done) = $0 {
                        written.version = max(written.version, done.version ?? .zero)
                    }
                }
            }
        }

        func run(forMs ms: UInt64) {
            for _ in 0..<ms / SignalFeed.tickMs {
                handle(.tick(nodes: zip(ids, cluster.nodes).map { ($0, $1 != nil) }))
                _ = cluster.run(forMs: SignalFeed.tickMs)
                for call in exchange(&calls, with: []) {
                    let answer = cluster.answer(of: call.number)
                    if answer != nil || cluster.nowMs >= call.untilMs { call.end(answer) } else { calls.append(call) }
                }
            }
        }

        /// A catch-up reads no log here, so ends arrive only by signal.
        private func handle(_ input: SignalFeed.Input) {
            for output in feed.handle(input, nowMs: cluster.nowMs) {
                switch output {
                case .send(let message, let node, let session):
                    call(ids.firstIndex(of: node) ?? 0, message) { [self] in
                        handle(.response(session: session, random.next() % 100 < lossPercent ? nil : $0))
                    }
                case .signal(_, let signals):
                    for end in signals.ends { known.end = max(known.end, end.highWatermark) }
                    for entry in signals.versions { known.version = max(known.version, entry.version) }
                case .catchUp(let id, _):
                    catchUps += 1
                    call(Int(random.next() % 3), .readRequest(ReadRequest(key: Self.key, consistency: .quorum))) {
                        [self] in
                        if case .readAnswer(let read) = $0 {
                            known.version = max(known.version, read.cell?.version ?? .zero)
                        }
                        handle(.caughtUp(id, hasSucceeded: $0?.type == .readAnswer))
                    }
                case .pollingBegan: break
                }
            }
        }

        var isInformed: Bool { known.end >= written.end && known.version >= written.version && written.end > 0 }
    }

    @Test(arguments: UInt64(1)...2) func `no change is missed when responses are lost and nodes die`(seed: UInt64)
        throws
    {
        let client = Client(seed: seed)
        try client.write()
        client.follow(1, "q")
        for round in 0..<3 {
            client.lossPercent = [0, 50, 100][Int(client.random.next() % 3)]
            try client.write()
            client.run(forMs: 100 * (1 + client.random.next() % 4))
            client.cluster.crash(round)
            client.cluster.announce(round, .dead)
            client.lossPercent = 0
            client.run(forMs: 5_000)
            #expect(client.isInformed && client.feed.hearsEveryQuorum)
            client.cluster.restart(round)
            client.cluster.announce(round, .alive)
            client.run(forMs: 3_000)
        }
    }

    @Test func `idle queues are read once, and a change needs no further read`() throws {
        let client = Client(seed: 1)
        for id: UInt64 in 1...100 { client.follow(id, id == 1 ? "q" : "other\(id)") }
        client.run(forMs: 15_000)
        try client.write()
        client.run(forMs: 1_000)
        #expect(client.isInformed && client.catchUps == 100)
    }

    @Test func `a session refuses a repeated request, too many subjects, and a client that was long away`() {
        let client = Client(seed: 1)
        func refusal(_ message: Message) -> ErrorCode? {
            var code: ErrorCode? = .internalError
            client.call(0, message) { code = if case .error(let error) = $0 { error.code } else { nil } }
            client.run(forMs: 1_000)
            return code
        }
        func change(_ session: UInt64, _ sequence: UInt64, _ added: [UInt64]) -> ErrorCode? {
            refusal(.changeInterests(ChangeInterests(session: session, sequence: sequence, added: added, removed: [])))
        }
        let poll = Message.signalRequest(SignalRequest(session: 1, sequence: 0, waitMs: 0))
        #expect(
            [change(1, 0, [0]), change(1, 0, [0]), refusal(poll), refusal(poll)] == [nil, .invalid, nil, .invalid])
        #expect([change(2, 0, [0]), change(2, 1, Array(1...65_536)), change(1, 1, [1])] == [nil, .overloaded, nil])
        client.run(forMs: 10_000)
        #expect(change(1, 2, [2]) == .invalid)
    }
}
