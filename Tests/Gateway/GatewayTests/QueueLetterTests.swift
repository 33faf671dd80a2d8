import StormoClient
import TestKit
import Testing
import Wire

/// Which dead letters are open, against a node that really runs.
@Suite(.serialized, .timeLimit(.minutes(5))) struct QueueLetterTests {
    private func reject(_ count: Int, _ clients: QueueClients) async throws {
        try await clients.publish((0..<count).map { "\($0):job" })
        try await clients.a.reject(clients.receive(count, through: clients.a).map(\.receipt), in: "q", reason: "bad")
    }

    @Test func `no message is ever back while its letter is open`() async throws {
        try await QueueClients.with(topic: TopicConfiguration(partitions: 8)) { clients in
            _ = try await clients.a.topic("q.dead", creating: TopicConfiguration(partitions: 1))
            try await reject(80, clients)
            let redriven = SideTask { try await clients.a.redrive("q").count }
            var done: [String] = []
            while done.count < 80 {
                let messages = try await clients.b.receive(from: "q", max: 80, waitMs: 20_000)
                done += messages.map(\.id)
                let open = try await clients.b.peek("q", .dead).items.map(\.id)
                try #require(!messages.isEmpty && Set(open).isDisjoint(with: done))
                try await clients.b.ack(messages.map(\.receipt), in: "q")
            }
            let count = try await redriven.value
            #expect(count == 80 && Set(done).count == 80)
        }
    }

    @Test func `a redrive gets its turn while another client writes without a break`() async throws {
        try await QueueClients.with { clients in
            try await reject(3, clients)
            try await clients.publish(["long"])
            let receipts = try await clients.receive(1, through: clients.b).map(\.receipt)
            let writers = (1...8).map { (minutes: UInt64) in
                Task {
                    while !Task.isCancelled {
                        try await clients.b.extend(receipts, in: "q", ackWaitMs: minutes * 60_000)
                    }
                }
            }
            defer { for writer in writers { writer.cancel() } }
            for offset in 0..<3 { #expect(try await clients.a.redrive("q", ids: ["0@\(offset)"]).count == 1) }
        }
    }

    @Test func `a bound leaves later letters open`() async throws {
        try await QueueClients.with { clients in
            let empty = try await clients.a.peek("q", .dead).until
            try await reject(3, clients)
            let page = try await clients.a.peek("q", .dead, limit: 1)
            #expect(page.items.first?.deadMs ?? 0 > 1_700_000_000_000)
            try await reject(5, clients)
            #expect(try await clients.b.discard("q", until: empty).count == 0)
            let until = page.until.flatMap { DeadLetterBound($0.description) }
            for count in [3, 0] { #expect(try await clients.b.discard("q", until: until).count == count) }
            #expect(try await clients.info().deadOpen == 5)
        }
    }

    @Test func `letters that retention has removed are not open`() async throws {
        try await QueueClients.with { clients in
            _ = try await clients.a.topic("q.dead", creating: TopicConfiguration(partitions: 1, retentionMs: 1_000))
            try await reject(3, clients)
            try await eventually("none is open") { try await clients.info().deadOpen == 0 }
            _ = try await clients.a.alterTopic("q.dead", TopicConfiguration(partitions: 1))
            try await reject(2, clients)
            #expect(try await clients.a.queues().map { [$0.dead, $0.deadOpen] } == [[5, 2]])
        }
    }

    @Test func `a letter that cannot be published outlasts the retention`() async throws {
        try await QueueClients.with(QueueConfiguration(topic: "jobs", deadLetterTopic: "no such name")) { clients in
            try await reject(1, clients)
            _ = try await clients.a.alterTopic("jobs", TopicConfiguration(partitions: 1, retentionMs: 1_000))
            try await eventually("retention has removed it") {
                try await clients.a.find("jobs", partition: 0, .earliest).offset == 1
            }
            try await clients.a.alterQueue("q") { $0.deadLetterTopic = "q.dead" }
            try await eventually("another client publishes the letter") {
                _ = try await clients.b.receive(from: "q", waitMs: 600)
                return try await clients.deadLetters().map(\.value) == [Array("0:job".utf8)]
            }
        }
    }

    @Test func `a delayed message shows the reason of its last nack`() async throws {
        try await QueueClients.with { clients in
            try await clients.publish(["job"])
            let receipts = try await clients.receive(1, through: clients.a).map(\.receipt)
            for (delayMs, reason): (UInt64, String?) in [(60_000, "busy"), (3_600_000, "down"), (90_000, nil)] {
                try await clients.a.nack(receipts, in: "q", delayMs: delayMs, reason: reason)
                #expect(try await clients.b.peek("q", .delayed).items.map(\.reason) == [reason])
            }
        }
    }
}
