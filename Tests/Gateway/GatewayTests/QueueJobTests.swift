import StormoClient
import TestKit
import Testing
import Wire

/// Long delays, redrives, priorities and changes of a live queue, against a node that really runs.
@Suite(.serialized, .timeLimit(.minutes(5))) struct QueueJobTests {
    private let hourMs: UInt64 = 3_600_000

    @Test func `a delay outlasts the retention, also for the records that it blocks`() async throws {
        let settings = QueueConfiguration(topic: "jobs", isOrdered: true)
        try await QueueClients.with(settings, topic: TopicConfiguration(partitions: 1, retentionMs: hourMs)) {
            clients in
            try await clients.publish(["k:first", "k:second"])
            let receipts = try await clients.a.receive(from: "q", max: 2).map(\.receipt)
            try await clients.b.nack(receipts, in: "q", delayMs: 2 * hourMs)
            try await eventually("both records are copied") {
                try await clients.a.scanAll(prefix: "\0queue-data/").count == 2
            }
            _ = try await clients.a.alterTopic("jobs", TopicConfiguration(partitions: 1, retentionMs: 1_000))
            try await eventually("retention has removed both, and neither is lost") {
                let first = try await clients.a.find("jobs", partition: 0, .earliest).offset
                let lost = try await clients.info().lost
                return first == 2 && lost == 0
            }
            #expect(try await clients.a.peek("q", .delayed).items.map(\.record?.value) == [Array("k:first".utf8)])
            try await clients.b.nack(receipts, in: "q", delayMs: 0)
            for text in ["k:first", "k:second"] {
                let messages = try await clients.receive(1, through: clients.b)
                #expect(messages.map(\.text) == [text])
                try await clients.b.ack(messages.map(\.receipt), in: "q")
            }
            try await clients.a.deleteQueue("q")
            #expect(try await clients.a.scanAll(prefix: "\0queue-data/").isEmpty)
        }
    }

    @Test(arguments: [false, true]) func `more delayed messages than a window holds block only their keys`(
        isOrdered: Bool
    ) async throws {
        let settings = QueueConfiguration(topic: "jobs", isOrdered: isOrdered)
        try await QueueClients.with(settings, topic: TopicConfiguration(partitions: 1, retentionMs: 0)) { clients in
            try await clients.publish((0..<6_000).map { "\($0):old" })
            for _ in 0..<6 {
                let receipts = try await clients.receive(1_000, through: clients.a).map(\.receipt)
                try await clients.a.nack(receipts, in: "q", delayMs: hourMs)
            }
            try await clients.publish(["7:new", "other:new"])
            let texts = try await clients.receive(isOrdered ? 1 : 2, through: clients.b).map(\.text)
            #expect(texts == (isOrdered ? ["other:new"] : ["7:new", "other:new"]))
            #expect(try await clients.b.peek("q", .delayed, limit: 2).items.map(\.id) == ["0@0", "0@1"])
            #expect(try await clients.info().delayed >= 6_000)
        }
    }

    @Test func `a nack is stale if no copy of its record is left`() async throws {
        try await QueueClients.with { clients in
            try await clients.publish(["slow"])
            let receipts = try await clients.receive(1, through: clients.a, ackWaitMs: hourMs).map(\.receipt)
            _ = try await clients.a.alterTopic("jobs", TopicConfiguration(partitions: 1, retentionMs: 1_000))
            try await eventually("retention has removed it") {
                try await clients.a.find("jobs", partition: 0, .earliest).offset == 1
            }
            #expect(try await clients.b.nack(receipts, in: "q", delayMs: hourMs) == receipts)
        }
    }

    @Test func `a deadly job takes no other to the dead letters`() async throws {
        try await QueueClients.with(QueueConfiguration(topic: "jobs", attemptsMax: 2)) { clients in
            try await clients.publish((0..<5).map(String.init))
            #expect(try await clients.a.receive(from: "q", max: 5, ackWaitMs: 100).count == 5)
            for index in 0..<5 {
                let again = try await clients.b.receive(from: "q", max: 5, waitMs: 20_000)
                #expect(again.map(\.text) == ["\(index)"] && again.allSatisfy(\.isAlone))
            }
        }
    }

    @Test func `a redrive reaches its own queue once, with the message's identity`() async throws {
        try await QueueClients.with { clients in
            try await clients.a.createQueue("other", QueueConfiguration(topic: "jobs", deadLetterTopic: "q.dead"))
            let records = (0..<3).map {
                Record(key: [1], value: [$0], headers: [.init(name: "h", value: [2])], timestampMs: 3)
            }
            try await clients.a.publish("jobs", records)
            for queue in ["q", "other"] {
                try await clients.a.reject(
                    clients.a.receive(from: queue, max: 3).map(\.receipt), in: queue, reason: "bad")
            }
            #expect(try await clients.a.discard("q", ids: ["0@1"]).count == 1)
            let counts = SideTask { try await [clients.a.redrive("q").count] }
            let second = try await clients.b.redrive("q").count
            #expect(try await counts.value == [2 - second])
            let again = try await clients.receive(2, through: clients.b)
            #expect(again.map(\.id) == ["0@0", "0@2"] && again.map(\.record) == [records[0], records[2]])
            #expect(again.map(\.attempt) == [1, 1])
            #expect(try await clients.a.receive(from: "other").isEmpty)
            #expect(try await clients.a.peek("other", .dead).items.count == 3)

            try await clients.b.reject([again[1].receipt], in: "q", reason: "still bad")
            #expect(try await clients.a.peek("q", .dead).items.map { [$0.id, $0.reason] } == [["0@2", "still bad"]])
            try await clients.a.deleteQueue("q")
            try await clients.a.createQueue("q", QueueConfiguration(topic: "jobs"))
            #expect(try await clients.a.peek("q", .dead).items.isEmpty)
        }
    }

    @Test func `a pause and new settings reach other clients, and keep what is settled`() async throws {
        try await QueueClients.with { clients in
            try await clients.publish(["done", "hangs"])
            let done = try await clients.receive(1, through: clients.b)
            try await clients.a.alterQueue("q", isPaused: true) { ($0.attemptsMax, $0.runMsMax) = (1, 300) }
            #expect(try await clients.b.receive(from: "q").isEmpty)
            #expect(try await clients.b.ack(done.map(\.receipt), in: "q").isEmpty)
            let waiting = await clients.waitingReceive()
            try await clients.a.alterQueue("q", isPaused: false)
            let hung = try await waiting.value
            #expect(hung.map(\.text) == ["hangs"])
            try await eventually("the extension is refused") {
                try await !clients.b.extend(hung.map(\.receipt), in: "q").isEmpty
            }
            try await eventually("the job is dead") {
                _ = try await clients.a.receive(from: "q")
                return try await clients.a.peek("q", .dead).items.map(\.reason) == [
                    "the last attempt ran longer than max_run_sec"
                ]
            }
        }
    }

    @Test func `the first queue that has a message is served`() async throws {
        try await QueueClients.with { clients in
            try await clients.a.createQueue("urgent", QueueConfiguration(topic: "alarms"))
            let alarm = [Record(key: nil, value: [], timestampMs: 1)]
            try await clients.publish(["normal"])
            try await clients.a.publish("alarms", alarm)
            await #expect(throws: QueueError.unknownQueue("typo")) {
                try await clients.b.receive(fromFirstOf: ["urgent", "typo"])
            }
            for expected in ["urgent", "q", nil] {
                #expect(try await clients.b.receive(fromFirstOf: ["urgent", "q"])?.queue == expected)
            }
            let waiting = SideTask { try await clients.b.receive(fromFirstOf: ["urgent", "q"], waitMs: 60_000) }
            #expect(try await clients.b.receive(fromFirstOf: ["urgent", "q"], waitMs: 600) == nil)
            try await clients.a.publish("alarms", alarm)
            #expect(try await waiting.value?.queue == "urgent")
        }
    }

    @Test func `one user's queues leave room for those of others`() async throws {
        try await QueueClients.with { clients in
            let names = (0..<1_024).map { "own\($0)" }
            _ = try await pipelined(names, inFlightMax: 32) {
                try await clients.a.createQueue($0, QueueConfiguration(topic: "jobs"))
            }
            try await StormoClient.$queueUser.withValue("greedy") {
                _ = try await pipelined(names, inFlightMax: 32) { try await clients.b.receive(from: $0) }
                await #expect(throws: QueueError.cluster(.overloaded("greedy works on 1024 queues already"))) {
                    try await clients.b.receive(from: "q")
                }
            }
            #expect(try await clients.b.receive(from: "q").isEmpty)
        }
    }
}
