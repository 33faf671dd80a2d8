import QueueCore
import TestKit
import Testing
import Wire

@testable import StormoClient

/// What an owning queue frees in a long life, and what it must keep.
@Suite(.serialized, .timeLimit(.minutes(5))) struct OldQueueTests {
    enum OtherUse: CaseIterable {
        case none, openLetter, group, queue, foreignRecord, earlierQueue
    }

    private func create(_ client: StormoClient) async throws {
        let settings = QueueConfiguration(topic: "jobs", attemptsMax: QueueConfiguration.unlimitedAttempts)
        _ = try await client.ensureQueue("q", settings, owning: TopicConfiguration(partitions: 1, retentionMs: 0))
        _ = try await client.topic("q.dead", creating: TopicConfiguration(partitions: 1, retentionMs: 0))
    }

    private func addLetter(_ clients: QueueClients) async throws {
        try await clients.publish(["x"])
        try await clients.a.reject(
            try await clients.receive(1, through: clients.a).map(\.receipt), in: "q", reason: "no")
    }

    /// Sweeps as if at a later time, and counts the letters that the primary may then delete.
    private func expiredLetters(_ client: StormoClient, atMs nowMs: UInt64) async throws -> Offset {
        try await client.sweepQueues(nowMs: nowMs)
        let boundMs = try await OwnedTopic(client: client, name: "q.dead").register()?.letters?.expired?[0] ?? 0
        return try await client.find("q.dead", partition: 0, .time(boundMs)).offset
    }

    @Test func `the log is freed past a failing job, which keeps its age and outlasts a seek`() async throws {
        try await QueueClients.with(nil) { clients in
            try await create(clients.a)
            try await clients.publish(["bad"] + Array(repeating: "good", count: 200))
            try await eventually("the log is empty") {
                let messages = try await clients.a.receive(from: "q", max: 500)
                try await clients.a.ack(messages.filter { $0.text == "good" }.map(\.receipt), in: "q")
                try await clients.a.nack(messages.filter { $0.text == "bad" }.map(\.receipt), in: "q", delayMs: 0)
                return try await clients.a.find("jobs", partition: 0, .earliest).firstOffset == 201
            }
            try await clients.a.seek(queue: "q", to: .earliest)
            let messages = try await clients.receive(1, through: clients.b)
            let info = try await clients.info()
            #expect(messages.map(\.text) == ["bad"] && info.lost == 0 && info.oldestUnsettledAgeMs ?? 0 > 0)
            try await clients.b.ack(messages.map(\.receipt), in: "q")
            #expect(try await clients.info().oldestUnsettledAgeMs == 0)
        }
    }

    @Test func `a good job gets its turn after five thousand that miss every deadline`() async throws {
        try await QueueClients.with(nil) { clients in
            try await create(clients.a)
            try await clients.publish(Array(repeating: "bad", count: 5_000) + ["good"])
            try await eventually("the good job comes") {
                try await clients.a.receive(from: "q", max: 1_000, ackWaitMs: 0).contains { $0.text == "good" }
            }
            let info = try await clients.info()
            #expect((info.ready ?? 0) + info.delayed + info.inFlight == 5_001)
        }
    }

    @Test(arguments: OtherUse.allCases)
    func `closed letters and their topic go only if nothing else needs them`(use: OtherUse) async throws {
        try await QueueClients.with(nil) { clients in
            let client = clients.a
            try await create(client)
            switch use {
            case .none, .openLetter: break
            case .group: _ = try await client.seek(group: "g", topic: "q.dead", to: .earliest)
            case .queue: try await client.createQueue("audit", QueueConfiguration(topic: "q.dead"))
            case .foreignRecord: try await client.publish("q.dead", [Record(key: nil, value: [1], timestampMs: 1)])
            case .earlierQueue:
                try await addLetter(clients)
                try await client.deleteQueue("q")
                try await create(client)
            }
            for _ in 0..<2 { try await addLetter(clients) }
            _ = try await client.discard("q", ids: use == .openLetter ? ["0@1"] : nil)
            let dueMs = client.router.nowMs + LetterExpiry.keptMs
            #expect(try await expiredLetters(client, atMs: dueMs - 600_000) == 0)
            #expect(try await expiredLetters(client, atMs: dueMs + 600_000) == (use == .none ? 2 : 0))
            _ = try await client.seek(group: "reader", topic: "jobs", to: .earliest)
            try await client.deleteQueue("q")
            try await client.sweepQueues(nowMs: dueMs + 600_000)
            #expect(try await (client.topic("q.dead") == nil) == (use == .none))
            if use != .none { #expect(try await expiredLetters(client, atMs: dueMs + 600_000) == 0) }
            #expect(try await GroupListing(client: client).positions(of: "reader").isEmpty)
        }
    }

    @Test func `a deleted queue's letters stay for their week, and their topic goes with it only afterwards`()
        async throws
    {
        try await QueueClients.with(nil) { clients in
            let client = clients.a
            try await create(client)
            for _ in 0..<2 { try await addLetter(clients) }
            let closedMs = client.router.nowMs - 1_000
            _ = try await client.discard("q", ids: nil)
            let letters = try await LetterTopic(of: "q", OpenQueue("q", client: client).definition, client: client)
            let later = try await letters?.retire(nowMs: closedMs + LetterExpiry.keptMs + 600_000)
            try await client.deleteQueue("q")
            let register = try #require(await OwnedTopic(client: client, name: "q.dead").register())
            #expect(later == register.id && register.letters?.expired?.closedMs ?? 0 >= closedMs)
            #expect(try await expiredLetters(client, atMs: closedMs) == 2)
            #expect(try await client.find("q.dead", partition: 0, .earliest).firstOffset == 0)
        }
    }

    @Test func `a letter at an offset that an unclean election has reused is open, and stays`() async throws {
        try await QueueClients.with(nil) { clients in
            let client = clients.a
            try await create(client)
            for _ in 0..<2 { try await addLetter(clients) }
            _ = try await client.discard("q", ids: nil)
            let partition = PartitionID(topic: try #require(await client.topic("q.dead")).id, index: 0)
            _ = try await client.update(PartitionConfiguration.key(partition)) { stored in
                guard var cut = stored.flatMap({ PartitionConfiguration($0.value) }) else { return .keep }
                cut.uncleanEpoch = cut.epoch
                cut.cuts.add(epoch: cut.epoch, end: 1)
                return .set(cut.encoded)
            }
            #expect(try await expiredLetters(client, atMs: client.router.nowMs + 2 * LetterExpiry.keptMs) == 1)
            for open in [1, 0] { #expect(try await client.discard("q", ids: nil).count == open) }
        }
    }

    @Test func `later discards do not keep earlier letters`() async throws {
        try await QueueClients.with(nil) { clients in
            try await create(clients.a)
            var closedMs: UInt64?
            for _ in 0..<2 {
                try await addLetter(clients)
                _ = try await clients.a.discard("q", ids: nil)
                try await clients.a.sweepQueues(nowMs: clients.a.router.nowMs)
                closedMs = try await OwnedTopic(client: clients.a, name: "q.dead").register()?.letters?.ageing?.closedMs
            }
            let dueMs = try #require(closedMs) + LetterExpiry.keptMs + 1
            #expect(try await expiredLetters(clients.a, atMs: dueMs) == 1)
        }
    }
}
