import QueueCore
import TestKit
import Testing
import Wire

@testable import StormoClient

/// What a queue says before and after retention deletes its work, and how long its copies last.
@Suite(.serialized, .timeLimit(.minutes(5))) struct QueueRetentionTests {
    @Test func `a waiting message uses up its retention, and its loss stays visible after a receive`() async throws {
        try await QueueClients.with(topic: TopicConfiguration(partitions: 1, retentionMs: 3_600_000)) { clients in
            #expect(try await clients.info().retentionUsed == 0)
            try await clients.publish(["a"])
            try await eventually("the message ages") { try await clients.info().retentionUsed ?? 0 > 0 }
            #expect(try await !clients.info().hasRecentLoss)
            _ = try await clients.a.alterTopic("jobs", TopicConfiguration(partitions: 1, retentionMs: 1_000))
            try await eventually("the loss is described") { try await clients.info().hasRecentLoss }
            let queue = try await OpenQueue("q", client: clients.a)
            #expect(try await clients.a.receive(from: "q").isEmpty)
            try await eventually("the loss is recorded") {
                try await queue.partition(0).state().lost == 1 ? try await clients.info().hasRecentLoss : false
            }
        }
    }

    @Test func `a sweep deletes only the old copies of settled messages`() async throws {
        try await QueueClients.with { clients in
            try await clients.publish(["settled", "open"])
            try await clients.a.ack([try await clients.receive(2, through: clients.a)[0].receipt], in: "q")
            let queue = try await OpenQueue("q", client: clients.a)
            let copies: [QueueAttachment] = [
                .copy(offset: 0, expiryMs: 1), .copy(offset: 0, expiryMs: 1 << 50), .copy(offset: 1, expiryMs: 1),
            ]
            try await queue.partition(0).store(copies.map { ($0, [1]) })
            try await clients.a.sweepQueues(nowMs: clients.a.router.nowMs)
            #expect(try await queue.partition(0).load(copies).map { $0.1 != nil } == [false, true, true])
            let stored = try await clients.a.scanAll(prefix: QueueAttachment.prefix(of: "q").description)
            #expect(stored.allSatisfy { $0.cell.expiryMs == nil })
        }
    }
}
