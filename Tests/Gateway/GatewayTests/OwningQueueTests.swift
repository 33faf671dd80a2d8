import StormoClient
import TestKit
import Testing
import Wire

/// Queues that own their topics, against a node that really runs.
@Suite(.serialized, .timeLimit(.minutes(5))) struct OwningQueueTests {
    @discardableResult
    private func create(
        _ client: StormoClient, _ name: String = "q", topic: String = "jobs",
        _ change: (inout QueueConfiguration) -> Void = { _ in }
    ) async throws(QueueError) -> (queue: QueueDescription, isNew: Bool) {
        var settings = QueueConfiguration(topic: topic, attemptsMax: QueueConfiguration.unlimitedAttempts)
        change(&settings)
        return try await client.ensureQueue(name, settings, owning: TopicConfiguration(partitions: 1))
    }

    private func schedule(_ client: StormoClient) async throws {
        let record = Record(key: nil, value: [1], timestampMs: 1)
        try await client.publish(
            "jobs", delayed: [nil, "named"].map { DelayedRecord(record, due: .after(ms: 3_600_000), id: $0) })
    }

    @Test func `the log begins at the oldest unsettled message, also after its topic is altered`() async throws {
        try await QueueClients.with(nil) { clients in
            try await create(clients.a)
            _ = try await clients.a.alterTopic("jobs", TopicConfiguration(partitions: 1, retentionMs: 0))
            for text in ["0", "1", "2"] { try await clients.publish([text]) }
            let receipts = try await clients.receive(3, through: clients.b).map(\.receipt)
            for (done, first) in [([receipts[0], receipts[2]], 1), ([receipts[1]], 3)] {
                try await clients.b.ack(done, in: "q")
                await eventually("the log begins at \(first)") {
                    (try? await clients.a.find("jobs", partition: 0, .earliest).firstOffset) == Offset(first)
                }
            }
            #expect(try await clients.a.receive(from: "q").isEmpty)
            #expect(try await clients.info().lost == 0)
        }
    }

    @Test func `timeouts return in batches without end, and the first receipt still acknowledges`() async throws {
        try await QueueClients.with(nil) { clients in
            try await create(clients.a) { $0.ackWaitMs = 0 }
            try await clients.publish(["x", "y"])
            let first = try await clients.a.receive(from: "q", max: 10)
            for attempt in 2...7 {
                #expect(try await clients.a.receive(from: "q", max: 10).map(\.attempt) == [attempt, attempt])
            }
            #expect(try await clients.b.extend(first.map(\.receipt), in: "q", ackWaitMs: 1_000).count == 2)
            #expect(try await clients.b.ack(first.map(\.receipt), in: "q").isEmpty)
            #expect(try await clients.a.receive(from: "q").isEmpty)
        }
    }

    @Test(arguments: [true, false])
    func `a purge drops every unsettled message, and scheduled ones only of an owned topic`(ownsTopic: Bool)
        async throws
    {
        try await QueueClients.with(ownsTopic ? nil : QueueConfiguration(topic: "jobs")) { clients in
            if ownsTopic { try await create(clients.a) { $0.isOrdered = true } }
            try await clients.publish(["a:flying", "b:delayed", "c:ready"])
            try await clients.b.nack([clients.receive(2, through: clients.b)[1].receipt], in: "q", delayMs: 60_000)
            try await schedule(clients.b)
            #expect(try await clients.a.scheduledCount(ofTopic: "jobs") == 2)
            try await clients.a.purgeQueue("q")
            let info = try await clients.info()
            #expect([info.ready, info.inFlight, info.delayed, info.lost] == [0, 0, 0, 0])
            #expect(try await clients.a.scheduledCount(ofTopic: "jobs") == (ownsTopic ? 0 : 2))
            #expect(try await clients.a.cancelScheduled("jobs", id: "named") != ownsTopic)
            #expect(try await clients.b.queueDescription("q")?.purges == (ownsTopic ? 1 : 0))
            try await clients.publish(["a:new"])
            #expect(try await clients.b.receive(from: "q", max: 10).map(\.text) == ["a:new"])
        }
    }

    @Test func `the name is usable at once after a deletion, whole or interrupted`() async throws {
        try await QueueClients.with(nil) { clients in
            let racer = SideTask { try await create(clients.a) }
            let created = try await [create(clients.b), racer.value]
            #expect(created.count(where: \.isNew) == 1 && created[0].queue == created[1].queue)
            for isInterrupted in [false, true] {
                try await clients.publish(["old", "old"])
                try await schedule(clients.a)
                _ = try await clients.receive(1, through: clients.a)
                if isInterrupted {
                    try await clients.b.deleteTopic("jobs")
                } else {
                    try await clients.b.deleteQueue("q")
                }
                #expect(try await clients.b.topic("jobs") == nil)
                #expect(try await create(clients.b).isNew)
                #expect(try await clients.a.scheduledRecords("jobs").records.isEmpty)
                try await clients.publish(["new"])
                #expect(try await clients.a.receive(from: "q", max: 10).map(\.text) == ["new"])
            }
        }
    }

    @Test func `a topic has one owner, who resumes an interrupted creation and takes over no other`() async throws {
        try await QueueClients.with { clients in
            let left = TopicRegister(
                name: "own", id: TopicID(7), configuration: .init(partitions: 1, retentionMs: 5),
                owner: .init(queue: "o", id: 8))
            try await clients.a.put(TopicRegister.key("own"), left.encoded)
            #expect(try await create(clients.a, "o", topic: "own").queue.id == 8)
            #expect(try await clients.b.retentionMs(ofQueue: "o") == TopicConfiguration().retentionMs)
            let taken = QueueError.invalid(.topic, "topic 'own' belongs to queue 'o'")
            await #expect(throws: taken) { try await create(clients.a, "second", topic: "own") }
            await #expect(throws: taken) { try await clients.a.createQueue("second", topic: "own") }
            await #expect(
                throws: QueueError.invalid(.topic, "topic 'jobs' exists, and a queue can own only a new topic")
            ) {
                try await create(clients.a, "second")
            }
            // The queue's deletion spares a later topic of the name.
            try await clients.a.deleteTopic("own")
            let later = try await clients.a.topic("own", creating: TopicConfiguration(partitions: 1))
            try await clients.a.deleteQueue("o")
            #expect(try await clients.b.topic("own")?.id == later?.id)
        }
    }

    @Test func `a letter belongs to the queue that owns its topic, and never creates that topic`() async throws {
        try await QueueClients.with(nil) { clients in
            try await create(clients.a, "failed", topic: "letters")
            try await create(clients.a) { $0.deadLetterTopic = "letters" }
            try await clients.publish(["x", "y"])
            let receipts = try await clients.receive(2, through: clients.a).map(\.receipt)
            try await clients.a.reject([receipts[0]], in: "q", reason: "bad")
            let info = try await clients.info()
            #expect(info.dead == 1 && info.deadOpen == 0)
            #expect(try await clients.a.redrive("q").count == 0)
            #expect(try await clients.b.receive(from: "failed").map(\.text) == ["x"])
            try await clients.b.deleteQueue("failed")
            try await clients.a.reject([receipts[1]], in: "q", reason: "bad")
            #expect(try await clients.info().inFlight == 1)
            #expect(try await create(clients.b, "failed", topic: "letters").isNew)
        }
    }

    @Test(arguments: [true, false])
    func `only the jobs and dead letters of an owning queue have no age limit`(ownsTopic: Bool) async throws {
        try await QueueClients.with(nil) { clients in
            try await clients.a.createQueue("q", topic: "jobs") { $0.ownsTopic = ownsTopic }
            try await clients.publish(["bad"])
            try await clients.a.reject(
                try await clients.receive(1, through: clients.a).map(\.receipt), in: "q", reason: "no")
            for topic in ["jobs", "q.dead"] {
                #expect(try await clients.b.topic(topic)?.configuration.retentionMs == (ownsTopic ? 0 : 7 * 86_400_000))
            }
        }
    }
}
