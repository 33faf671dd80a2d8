import StormoClient
import TestKit
import Testing
import Wire

/// The Swift client's transactions against a real node.
@Suite struct TransactionClientTests {
    /// Repeats a transaction that a slow machine has left undone.
    private func commit(_ transaction: Transaction, key: String?, by client: StormoClient) async throws
        -> TransactionResult
    {
        for _ in 0..<10 {
            do { return try await client.transact(transaction, idempotencyKey: key) } catch {
                switch error {
                case .overloaded, .refused(.contended, _): continue
                default: throw error
                }
            }
        }
        return try await client.transact(transaction, idempotencyKey: key)
    }

    @Test(arguments: [false, true])
    func `concurrent acknowledgements each get their own outcome`(hasKeys: Bool) async throws {
        try await QueueClients.with { clients in
            _ = try await clients.a.topic("out", creating: TopicConfiguration(partitions: 1))
            try await clients.publish((0..<12).map(String.init))
            let transactions = try await clients.receive(12, through: clients.a).enumerated().map { index, job in
                Transaction(
                    writes: [.increment(Key("n\(index)"), by: Int64(index), min: index == 7 ? 99 : 0)],
                    records: [.init("out", Record(value: "\(index)"), versionOf: Key("n\(index)"))],
                    acks: [.init("q", job.receipt)])
            }
            let tasks = transactions.enumerated().map { index, transaction in
                Task { try await commit(transaction, key: hasKeys ? "\(index)" : nil, by: clients.a) }
            }
            var expected: [String] = []
            for (index, task) in tasks.enumerated() {
                let first = try await task.value
                #expect(first.failures == (index == 7 ? [.init(reason: .belowMinimum, index: 0)] : []))
                #expect(first.writes.map(\.number) == (index == 7 ? [] : [Int64(index)]))
                expected += first.writes.map { "\(index) \($0.version)" }
                let second = try await commit(transactions[index], key: hasKeys ? "\(index)" : nil, by: clients.b)
                #expect(hasKeys ? second.isReplayed && second.writes == first.writes : !second.isCommitted)
            }
            let published = try await clients.a.fetch("out", partition: 0, offset: 0).records.map {
                "\($0.record.text) \(String(decoding: $0.record.headers.flatMap(\.value), as: UTF8.self))"
            }
            #expect(published.sorted() == expected.sorted())
        }
    }

    @Test func `an acknowledgement wakes a receiver that waits for the next message of its key`() async throws {
        try await QueueClients.with(QueueConfiguration(topic: "jobs", isOrdered: true)) { clients in
            try await clients.publish(["k:0", "k:1", "k:2", "k:3"])
            var job = try await clients.receive(1, through: clients.a, ackWaitMs: 600_000)[0]
            for (client, next) in [(clients.a, "k:1"), (clients.b, "k:2")] {
                let waiting = await clients.waitingReceive()
                #expect(try await client.transact(Transaction(acks: [.init("q", job.receipt)])).isCommitted)
                job = try #require(try await waiting.value.first)
                #expect(job.text == next)
            }
            _ = try await clients.a.transact(Transaction(acks: [.init("q", job.receipt)]))
            #expect(try await clients.a.receive(from: "q").map(\.text) == ["k:3"])
        }
    }

    @Test func `a retry gets its outcome after the topic is gone, and a new topic of that name is found`() async throws
    {
        try await QueueClients.with(nil) { clients in
            func event(atMs: UInt64) -> Transaction {
                Transaction(records: [.init("out", Record(key: nil, value: [1], timestampMs: atMs))])
            }
            _ = try await clients.a.topic("out", creating: TopicConfiguration(partitions: 2))
            #expect(try await clients.a.transact(event(atMs: 1), idempotencyKey: "k").isCommitted)
            try await clients.b.deleteTopic("out")
            #expect(try await clients.b.transact(event(atMs: 2), idempotencyKey: "k").isReplayed)
            _ = try await clients.b.topic("out", creating: TopicConfiguration(partitions: 1))
            #expect(try await clients.a.transact(event(atMs: 3)).isCommitted)
            #expect(try await clients.b.topic("out")?.records == 1)
        }
    }

    @Test func `the closure runs again while its keys change, up to the limit`() async throws {
        try await QueueClients.with(nil) { clients in
            var seen: [String?] = []
            func copy(attemptsMax: Int) async throws -> TransactionResult {
                try await clients.a.transact(reading: [Key("from")], attemptsMax: attemptsMax) { found in
                    seen.append(found[0]?.text)
                    if seen.count < 4 { try await clients.b.put("from", "\(seen.count)") }
                    return Transaction(checks: [.absent(Key("to"))], writes: [.put(Key("to"), found[0]?.value ?? [])])
                }
            }
            await #expect(throws: ClientError.self) { try await copy(attemptsMax: 2) }
            let results = [try await copy(attemptsMax: 2), try await copy(attemptsMax: 2)]
            #expect(results[0].isCommitted && results[1].failures == [.init(reason: .comparisonFailed, index: 0)])
            #expect(seen == [nil, "1", "2", "3", "3"])
            #expect(try await clients.a.get("to")?.text == "3")
        }
    }
}
