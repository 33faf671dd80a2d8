import JSON
import QueueCore
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit
@testable import StormoClient

/// Compares what has happened to jobs with the route behind their page.
@Suite(.serialized, .timeLimit(.minutes(5))) struct JobFateTests {
    /// A queue of one partition, with the fate that each of its jobs has really had.
    private struct Jobs {
        static let unsettled = ["ready", "in_flight", "delayed"]

        let gateway: RealGateway
        var fates: [String] = []
        /// The jobs with a dead letter, whose outcome any discard leaves in doubt.
        var lettered: Set<Int> = []
        var hasDiscarded = false

        var client: StormoClient { gateway.client }

        init(_ gateway: RealGateway, owning: Bool = false) async throws {
            self.gateway = gateway
            let (settings, topic) = (
                QueueConfiguration(topic: "t"), TopicConfiguration(partitions: 1, retentionMs: 3_600_000)
            )
            if owning {
                _ = try await client.ensureQueue("q", settings, owning: topic)
                return
            }
            _ = try await client.topic("t", creating: topic)
            try await publish(2)
            _ = try await gateway.call("PUT /queues/q", #"{"topic":"t","from":"latest"}"#)
            fates = ["before_start", "before_start"]
        }

        mutating func publish(_ count: Int) async throws {
            try await client.publish(
                "t", Array(repeating: Record(key: [0x6B], value: [0x31], timestampMs: 1), count: count))
            fates += Array(repeating: "ready", count: count)
        }

        /// Receives a job, and gives it a fate that a worker can give.
        mutating func work(_ fate: String) async throws {
            guard let message = try await client.receive(from: "q", ackWaitMs: 600_000).first else { return }
            let index = Int(message.position.offset)
            switch fate {
            case "acknowledged": try await client.ack([message.receipt], in: "q")
            case "delayed": try await client.nack([message.receipt], in: "q", delayMs: 3_600_000)
            case "dead":
                try await client.reject([message.receipt], in: "q", reason: "no")
                lettered.insert(index)
            default: break
            }
            fates[index] = fate
        }

        mutating func replace(_ old: [String], by new: String, before end: Int = .max) {
            for index in fates.indices where index < end && old.contains(fates[index]) { fates[index] = new }
        }

        mutating func discard() async throws {
            _ = try await client.discard("q")
            replace(["dead"], by: "unknown")
            hasDiscarded = true
        }

        mutating func step(_ random: inout SplitMix64) async throws {
            switch random.next() % 16 {
            case 0...3: try await publish(3)
            case 4:
                try await client.purgeQueue("q")
                replace(Self.unsettled, by: "purged")
            case 5:
                // An open letter outranks what its job does after a seek.
                let first = fates.lastIndex(of: "dead").map { $0 + 1 } ?? 0
                let offset = Int.random(in: first...fates.count, using: &random)
                try await client.seek(queue: "q", to: .offset(Offset(offset)))
                replace(Self.unsettled, by: "skipped", before: offset)
                for index in offset..<fates.count { fates[index] = "ready" }
            case 6:
                _ = try await client.redrive("q")
                replace(["dead"], by: "ready")
            case 7: try await discard()
            case let draw: try await work(["acknowledged", "in_flight", "delayed", "dead"][Int(draw % 4)])
            }
        }

        func shown() async throws -> [String] {
            var words: [String] = []
            for offset in fates.indices {
                let body = try await gateway.call("GET /queues/q/messages/0@\(offset)").body
                if case .string(let word)? = body?["outcome"] ?? body?["state"] { words.append(word) }
            }
            try #require(words.count == fates.count)
            return words
        }

        func removeRecords() async throws {
            _ = try await client.alterTopic("t", TopicConfiguration(partitions: 1, retentionMs: 1_000))
            try await eventually("retention has removed all records") { [client, count = fates.count] in
                try await client.find("t", partition: 0, .earliest).offset == count
            }
        }
    }

    @Test(arguments: UInt64(1)...4) func `a job is shown with the fate that it has had`(seed: UInt64) async throws {
        try await RealGateway.with { gateway in
            var jobs = try await Jobs(gateway)
            var random = SplitMix64(seed: seed)
            for round in 0..<6 {
                for _ in 0..<10 { try await jobs.step(&random) }
                for (index, word) in try await jobs.shown().enumerated() {
                    let isInDoubt =
                        jobs.hasDiscarded && jobs.lettered.contains(index) && jobs.fates[index] == "acknowledged"
                    #expect(
                        word == jobs.fates[index] || isInDoubt && word == "unknown", "job \(index) in round \(round)")
                }
            }
        }
    }

    @Test func `a lost job is never acknowledged, and a delayed one is listed with its copy`() async throws {
        try await RealGateway.with { gateway in
            var jobs = try await Jobs(gateway)
            try await jobs.publish(4)
            for fate in ["acknowledged", "delayed", "delayed"] { try await jobs.work(fate) }
            let path = "GET /queues/q/messages?state=copied"
            #expect(try await gateway.call(path).text.contains(#""items":[]"#))
            try await jobs.removeRecords()
            #expect(try await jobs.shown().dropFirst(2) == ["acknowledged", "delayed", "delayed", "lost"])
            let all = try await gateway.call(path).text
            let first = try await gateway.call(path + "&limit=1").text
            #expect(all.contains("0@3") && all.contains("0@4") && all.contains(#""value":1"#) && !all.contains("0@5"))
            #expect(first.contains("0@3") && !first.contains("0@4") && first.contains(#""next_cursor":""#))
            // This counts the loss, where a receive might still deliver the record from its cache.
            try await QueueBackup.attachRestoredQueues(in: jobs.client, firstOffsets: ["t": [6]])
            #expect(try await jobs.shown().dropFirst(2) == ["unknown", "delayed", "delayed", "unknown"])
        }
    }

    @Test func `a letter of a deleted queue does not belong to the job that has its offset now`() async throws {
        try await RealGateway.with { gateway in
            for fates in [["dead"], ["acknowledged", "dead"]] {
                var jobs = try await Jobs(gateway, owning: true)
                try await jobs.publish(fates.count)
                for fate in fates { try await jobs.work(fate) }
                #expect(try await jobs.shown() == fates)
                let letter = try await gateway.call("GET /queues/q/messages/0@0").body?["dead_letter"]
                #expect((letter != nil) == (fates[0] == "dead"))
                try await jobs.client.deleteQueue("q")
            }
        }
    }

    @Test func `a job whose letter is gone is not acknowledged`() async throws {
        try await RealGateway.with { gateway in
            var jobs = try await Jobs(gateway)
            try await jobs.publish(1)
            try await jobs.work("dead")
            _ = try await gateway.call("DELETE /topics/q.dead")
            #expect(try await jobs.shown().last == "unknown")
        }
    }

    @Test func `a queue of an earlier release knows its outcomes from its first sweep on`() async throws {
        try await RealGateway.with { gateway in
            var jobs = try await Jobs(gateway)
            try await jobs.publish(1)
            try await jobs.client.purgeQueue("q")
            let queue = try await OpenQueue("q", client: jobs.client)
            _ = try await jobs.client.delete(QueueKey.drops(queue: "q", id: queue.definition.id).key)
            #expect(try await jobs.shown().last == "unknown")
            try await jobs.client.sweepQueues(nowMs: 0)
            try await jobs.publish(1)
            try await jobs.work("acknowledged")
            #expect(try await jobs.shown().suffix(2) == ["unknown", "acknowledged"])
        }
    }

    @Test func `an interrupted purge leaves its jobs unknown`() async throws {
        try await RealGateway.with { gateway in
            var jobs = try await Jobs(gateway)
            try await jobs.publish(2)
            try await jobs.work("acknowledged")
            let (client, end) = (jobs.client, RecordPosition(partition: 0, offset: 4))
            let ledger = try await OpenQueue("q", client: client).ledger
            try? await ledger.record(.purge, before: [end]) { () throws(QueueError) -> [QueueState] in
                try await client.router.queues.withEngine(of: "q", client: client) { engine throws(QueueError) in
                    try await engine.purge(ends: [end.offset])
                }
                throw .cancelled
            }
            #expect(try await jobs.shown().suffix(2) == ["acknowledged", "unknown"])
        }
    }
}
