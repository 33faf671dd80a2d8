import StormoClient
import TestKit
import Testing
import Wire

/// The client's work queues against a real node.
@Suite struct QueueClientTests {
    private actor Handled {
        private(set) var texts: [String] = []

        func append(_ more: [String]) { texts += more }
    }

    @Test func `a queue is created once, listed and deleted`() async throws {
        try await QueueClients.with(nil) { clients in
            let (a, b) = (clients.a, clients.b)
            try await clients.publish(["old"])
            let configuration = QueueConfiguration(topic: "jobs")
            #expect(try await a.createQueue("q", configuration, from: .latest))
            #expect(try await !b.createQueue("q", configuration))
            #expect(try await b.createQueue("all", configuration))
            let existing = try await clients.info().configuration
            #expect(existing.deadLetterTopic == "q.dead")
            await #expect(throws: QueueError.conflict(queue: "q", existing: existing)) {
                try await a.createQueue("q", QueueConfiguration(topic: "jobs", isOrdered: true))
            }
            try await clients.publish(["new"])
            #expect(try await a.queues().map { "\($0.name) \($0.ready ?? 99)" } == ["all 2", "q 1"])
            #expect(try await clients.info().oldestReadyAgeMs != nil)
            #expect(try await a.receive(from: "q", max: 10).map(\.text) == ["new"])

            let waiting = await clients.waitingReceive()
            #expect(try await a.deleteQueue("q"))
            await #expect(throws: QueueError.unknownQueue("q")) { try await waiting.value }
            #expect(try await !a.deleteQueue("q"))
            #expect(try await a.queue("q") == nil)
            #expect(try await a.scanAll(prefix: "\0queue/q/").isEmpty)
        }
    }

    @Test func `a due retry comes before the backlog at a client that has not cached it`() async throws {
        try await QueueClients.with { clients in
            try await clients.publish(["retry"])
            let first = try await clients.receive(1, through: clients.a)
            try await clients.publish((0..<500).map { "\($0)" })
            _ = try await clients.receive(1, through: clients.b)
            #expect(try await clients.a.nack(first.map(\.receipt), in: "q", delayMs: 0).isEmpty)
            var before = 0
            while try await clients.receive(1, through: clients.b)[0].text != "retry" { before += 1 }
            #expect(before < 499)
        }
    }

    @Test func `arguments out of range are refused with their name`() async throws {
        try await QueueClients.with { clients in
            func refused(_ body: (StormoClient) async throws -> Any) async -> QueueError.Argument? {
                do { _ = try await body(clients.a) } catch QueueError.invalid(let argument, _) { return argument } catch
                {}
                return nil
            }
            #expect(await refused { try await $0.createQueue("a/b", .init(topic: "t")) } == .name)
            #expect(await refused { try await $0.createQueue("x", .init(topic: "t", attemptsMax: 0)) } == .attempts)
            #expect(await refused { try await $0.createQueue("x", .init(topic: "x.dead")) } == .deadLetterTopic)
            #expect(await refused { try await $0.receive(from: "q", max: 1_001) } == .max)
            #expect(await refused { try await $0.receive(from: "q", ackWaitMs: 0) } == .ackWait)
            #expect(await refused { try await $0.seek(queue: "q", partition: 1, to: .earliest) } == .partition)
        }
    }

    @Test func `any client settles a message, and only a seek brings an acknowledged one back`() async throws {
        try await QueueClients.with(topic: TopicConfiguration(partitions: 4)) { clients in
            let (a, b) = (clients.a, clients.b)
            #expect(try await a.receive(from: "q").isEmpty)
            let texts = (0..<10).map { "\($0):" }
            try await clients.publish(texts)
            let messages = try await clients.receive(10, through: a)
            #expect(messages.map(\.text).sorted() == texts)
            #expect(try await b.receive(from: "q").isEmpty)
            let receipts = messages.compactMap { QueueReceipt($0.receipt.description) }
            #expect(try await b.nack([receipts[0]], in: "q", delayMs: 60_000).isEmpty)
            #expect(try await b.ack(Array(receipts[2...]), in: "q").isEmpty)
            #expect(try await a.ack(Array(receipts[2...]), in: "q").isEmpty)
            #expect(try await a.extend(Array(receipts[...2]), in: "q") == [receipts[0], receipts[2]])
            let info = try await clients.info()
            #expect((info.ready, info.inFlight, info.delayed, info.oldestReadyAgeMs) == (0, 1, 1, nil))

            try await b.seek(queue: "q", to: .earliest)
            #expect(try await a.ack([receipts[1]], in: "q") == [receipts[1]])
            #expect(try await clients.receive(10, through: a).map(\.attempt) == Array(repeating: 1, count: 10))
        }
    }

    @Test func `a receive without a wait finds a record that was published before it`() async throws {
        try await QueueClients.with(topic: TopicConfiguration(partitions: 3)) { clients in
            for index in 0..<20 {
                try await clients.publish(["\(index):"])
                let client = index % 3 == 0 ? clients.a : clients.b
                #expect(try await client.receive(from: "q", max: 5).map(\.text) == ["\(index):"])
            }
        }
    }

    @Test func `foreign and altered receipts are refused, and nothing of their request is applied`() async throws {
        try await QueueClients.with { clients in
            let (a, b) = (clients.a, clients.b)
            try await a.createQueue("other", QueueConfiguration(topic: "jobs"))
            try await clients.publish(["x", "y"])
            let own = try await clients.receive(1, through: a)[0].receipt
            let foreign = try #require(try await a.receive(from: "other").first).receipt
            var digits = Array(own.description)
            digits[19] = "1"
            for receipt in [foreign, try #require(QueueReceipt(String(digits)))] {
                await #expect(throws: QueueError.invalidReceipt(queue: "q", index: 1)) {
                    try await b.ack([own, receipt], in: "q")
                }
            }
            #expect(QueueReceipt("nonsense") == nil)
            #expect(try await clients.info().inFlight == 1)

            try await a.deleteQueue("q")
            try await a.createQueue("q", QueueConfiguration(topic: "jobs"))
            let new = try await clients.receive(1, through: a)[0].receipt
            #expect(try await b.ack([new], in: "q").isEmpty)
            await #expect(throws: QueueError.invalidReceipt(queue: "q", index: 0)) { try await b.ack([own], in: "q") }
        }
    }

    @Test func `timeouts, nacks and rejects end in dead letters that can be replayed`() async throws {
        try await QueueClients.with(QueueConfiguration(topic: "jobs", attemptsMax: 2, backoffMs: [20])) { clients in
            let (a, b) = (clients.a, clients.b)
            try await clients.publish(["rejected"])
            try await b.reject(try await clients.receive(1, through: a).map(\.receipt), in: "q", reason: "malformed")
            #expect(try await clients.deadLetters().count == 1)
            try await clients.publish(["nacked"])
            for attempt in 1...2 {
                try await a.nack(
                    try await clients.receive(1, through: b).map(\.receipt), in: "q", reason: "try \(attempt)")
            }
            try await clients.publish(["abandoned"])
            let first = try await clients.receive(1, through: a, ackWaitMs: 100)[0]
            #expect(try await clients.receive(1, through: b, ackWaitMs: 100)[0].attempt == 2)
            #expect(try await a.ack([first.receipt], in: "q") == [first.receipt])
            try await eventually("the third dead letter") {
                #expect(try await a.receive(from: "q", waitMs: 50).isEmpty)
                return try await clients.info().dead == 3
            }
            let letters = try await clients.deadLetters().compactMap(DeadLetter.init)
            #expect(
                letters.map { "\($0.position.offset) \($0.topic) \($0.group) \($0.attempts) \($0.reason)" }.sorted()
                    == [
                        "0 jobs q 1 malformed", "1 jobs q 2 try 2",
                        "2 jobs q 2 the last attempt was not acknowledged before its deadline",
                    ])
            #expect(try await a.replayDeadLetters("q.dead").replayed == 3)
            #expect(
                try await clients.receive(3, through: b).map(\.text).sorted() == ["abandoned", "nacked", "rejected"])
        }
    }

    @Test func `a record of the largest size becomes a dead letter whole, and is redriven`() async throws {
        try await QueueClients.with { clients in
            let headers = (0..<WireLimits.recordHeadersMax).map { Record.Header(name: "h\($0)", value: [1]) }
            var record = Record(key: nil, value: [], headers: headers, timestampMs: 1)
            record.value = Array(repeating: 7, count: WireLimits.recordBytesMax - record.encodedCount)
            try await clients.a.publish("jobs", [record])
            let receipts = try await clients.receive(1, through: clients.a).map(\.receipt)
            try await clients.b.reject(receipts, in: "q", reason: "large")
            let isWhole = try await clients.deadLetters().map(DeadLetter.original) == [record]
            #expect(isWhole)
            _ = try await clients.a.redrive("q")
            let isRedriven = try await clients.receive(1, through: clients.a).map(\.record) == [record]
            #expect(isRedriven)
        }
    }

    @Test func `a waiting receive is woken by a publish, and by an ack or a nack through another client`() async throws
    {
        try await QueueClients.with(QueueConfiguration(topic: "jobs", ackWaitMs: 600_000, isOrdered: true)) { clients in
            var waiting = await clients.waitingReceive()
            try await clients.publish(["k:1", "k:2"])
            var message = try #require(try await waiting.value.first)
            waiting = await clients.waitingReceive()
            try await clients.a.nack([message.receipt], in: "q", delayMs: 0)
            message = try #require(try await waiting.value.first)
            #expect((message.text, message.attempt) == ("k:1", 2))
            waiting = await clients.waitingReceive()
            try await clients.a.ack([message.receipt], in: "q")
            #expect(try await waiting.value.map(\.text) == ["k:2"])
        }
    }

    @Test func `waiting receivers share their requests`() async throws {
        try await QueueClients.with { clients in
            func operations() -> UInt64 {
                clients.b.statistics.first { $0.name == "client_operations_total" }?.value ?? 0
            }
            _ = try await clients.b.receive(from: "q", waitMs: 600)
            let before = operations()
            let waiting = (0..<500).map { _ in Task { try await clients.b.receive(from: "q", waitMs: 1_000) } }
            for task in waiting { #expect(try await task.value.isEmpty) }
            #expect(operations() - before < 250)
        }
    }

    @Test func `cancelled receives keep no message and cost no attempt`() async throws {
        try await QueueClients.with(QueueConfiguration(topic: "jobs", ackWaitMs: 600_000)) { clients in
            let waiting = await clients.waitingReceive()
            waiting.cancel()
            await #expect(throws: QueueError.cancelled) { try await waiting.value }
            try await clients.publish((0..<40).map { "\($0)" })
            var messages: [QueueMessage] = []
            // The cancellation meets the receive before, during and after its round.
            for step in 0..<40 {
                let task = Task { try await clients.b.receive(from: "q", waitMs: 60_000) }
                try await Task.sleep(for: .microseconds(step * 50))
                task.cancel()
                messages += (try? await task.value) ?? []
            }
            messages += try await clients.receive(40 - messages.count, through: clients.a)
            #expect(messages.map(\.position.offset).sorted() == Array(0..<40))
            #expect(messages.allSatisfy { $0.attempt == 1 })
        }
    }

    @Test(arguments: [false, true]) func `workers on two clients handle every message once`(isOrdered: Bool)
        async throws
    {
        let configuration = QueueConfiguration(topic: "jobs", ackWaitMs: 600_000, backoffMs: [5], isOrdered: isOrdered)
        try await QueueClients.with(configuration, topic: TopicConfiguration(partitions: 2)) { clients in
            let texts = (0..<1_500).map { "k\($0 % 40):\($0)" }
            let done = Handled()
            try await withThrowingTaskGroup(of: Void.self) { group in
                for worker in 0..<8 {
                    let (from, to) = worker % 2 == 0 ? (clients.a, clients.b) : (clients.b, clients.a)
                    group.addTask {
                        while await done.texts.count < texts.count {
                            var messages = try await from.receive(from: "q", max: 1 + worker * 3, waitMs: 500)
                            let failed = messages.partition { $0.attempt == 1 && $0.position.offset % 17 == 0 }
                            await done.append(messages[..<failed].map(\.text))
                            #expect(try await to.ack(messages[..<failed].map(\.receipt), in: "q").isEmpty)
                            #expect(try await from.nack(messages[failed...].map(\.receipt), in: "q").isEmpty)
                        }
                    }
                }
                for start in stride(from: 0, to: texts.count, by: 300) {
                    try await clients.publish(Array(texts[start..<start + 300]))
                }
                try await group.waitForAll()
            }
            let handled = await done.texts
            #expect(handled.sorted() == texts.sorted())
            if isOrdered {
                let byKey = { (texts: [String]) in Dictionary(grouping: texts) { $0.prefix { $0 != ":" } } }
                #expect(byKey(handled) == byKey(texts))
            }
            let info = try await clients.info()
            #expect((info.ready, info.inFlight, info.delayed) == (0, 0, 0))
        }
    }

    @Test func `added partitions are delivered, and a recreated topic is refused`() async throws {
        try await QueueClients.with { clients in
            let (a, b) = (clients.a, clients.b)
            #expect(try await b.receive(from: "q").isEmpty)
            _ = try await a.alterTopic("jobs", TopicConfiguration(partitions: 3))
            try await clients.publish((0..<12).map { "\($0):" })
            let messages = try await clients.receive(12, through: a)
            #expect(Set(messages.map(\.position.partition)) == [0, 1, 2])
            #expect(try await b.ack(messages.map(\.receipt), in: "q").isEmpty)

            let waiting = await clients.waitingReceive()
            let deleted = QueueError.topicDeleted(queue: "q", topic: "jobs")
            try await a.deleteTopic("jobs")
            await #expect(throws: deleted) { try await waiting.value }
            try await clients.publish(["new"])
            await #expect(throws: deleted) { try await a.receive(from: "q") }
            #expect(try await clients.info().isTopicDeleted)
        }
    }

    @Test func `records that retention removes are counted`() async throws {
        try await QueueClients.with(topic: TopicConfiguration(partitions: 1, retentionMs: 1_000)) { clients in
            try await clients.publish(["a", "b", "c"])
            try await eventually("the loss is described") { try await clients.info().lost == 3 }
            _ = try await clients.a.alterTopic("jobs", TopicConfiguration(partitions: 1))
            try await clients.publish(["d"])
            #expect(try await clients.b.receive(from: "q", max: 10).map(\.text) == ["d"])
            #expect(try await clients.info().lost == 3)
        }
    }

    @Test func `a restore counts the unsettled records that retention had deleted`() async throws {
        try await QueueClients.with { clients in
            try await clients.publish(["done", "held", "unseen", "kept"])
            try await clients.a.ack([try await clients.receive(2, through: clients.a)[0].receipt], in: "q")
            for _ in 0..<2 { try await QueueBackup.attachRestoredQueues(in: clients.a, firstOffsets: ["jobs": [3]]) }
            let info = try await clients.info()
            #expect((info.lost, info.ready, info.inFlight) == (2, 1, 0))
        }
    }

    @Test func `a full window is reported, and a release costs no attempt`() async throws {
        try await QueueClients.with { clients in
            try await clients.publish(Array(repeating: "x", count: 4_100))
            var receipts: [QueueReceipt] = []
            for count in [1_000, 1_000, 1_000, 1_000, 96] {
                #expect(try await !clients.info().partitions[0].isStalled)
                receipts = try await clients.receive(count, through: clients.a, ackWaitMs: 600_000).map(\.receipt)
            }
            #expect(try await clients.info().partitions[0].isStalled)
            #expect(try await clients.b.release(receipts, in: "q").isEmpty)
            #expect(try await clients.receive(96, through: clients.a).allSatisfy { $0.attempt == 1 })
        }
    }

    @Test func `a restored queue goes on in the restored topic, at most at its end`() async throws {
        var saved: [(Key, VersionedValue)] = []
        try await QueueClients.with { clients in
            try await clients.a.createQueue("orphan", QueueConfiguration(topic: "gone"))
            try await clients.a.deleteTopic("gone")
            try await clients.publish(["done", "open", "beyond the restored log"])
            let receipts = try await clients.receive(3, through: clients.a, ackWaitMs: 100).map(\.receipt)
            try await clients.a.ack([receipts[0], receipts[2]], in: "q")
            let topics = Set(try await clients.a.topics().map(\.id))
            saved = try await clients.a.scanAll(prefix: QueueBackup.keyPrefix.description).compactMap { item in
                VersionedValue(item.cell).map { (item.key, QueueBackup.saved($0, of: item.key, topics: topics)) }
            }
        }
        try await QueueClients.with(nil) { clients in
            for topic in ["jobs", "gone"] { _ = try await clients.a.topic(topic, creating: .init(partitions: 1)) }
            try await clients.publish(["done", "open"])
            for (key, value) in saved { try await clients.a.put(key, value.value) }
            try await QueueBackup.attachRestoredQueues(in: clients.a, firstOffsets: [:])
            try await clients.publish(["new"])
            #expect(try await clients.receive(2, through: clients.b).map(\.text).sorted() == ["new", "open"])
            #expect(try await clients.a.queues().map(\.isTopicDeleted) == [true, false])
        }
    }
}
