import Synchronization
import TestKit
import Testing
import Wire

@testable import StormoClient

/// Retention overtakes a reader that stands at offset 2 of 10.
@Suite struct RetentionLossTests {
    private func withLoss(upTo first: Offset, _ body: (StormoClient) async throws -> Void) async throws {
        let cluster = try await FakeCluster.start(1)
        let topic = cluster.store.makeTopic("t", partitions: 1)
        try await cluster.withClient { client in
            try await client.publish("t", ConsumerTests().records(0..<10))
            try await client.seek(group: "g", topic: "t", to: .offset(2))
            cluster.store.state.withLock { $0.firstOffsets[PartitionID(topic: topic.id, index: 0)] = first }
            try await body(client)
        }
        await cluster.stop()
    }

    @Test(arguments: [7, 10] as [Offset])
    func aGroupReportsTheLossAndMovesPastIt(first: Offset) async throws {
        try await withLoss(upTo: first) { client in
            let before = try #require(try await client.group("g"))
            #expect(before.lostRecords == first - 2 && before.lagRecords == 10 - first)
            let (log, taken) = (LogLines(), Taken())
            let losses = Mutex<[RetentionLoss]>([])
            let member = Task {
                try await GroupConsumer(client: client, topic: "t", group: "g", logger: log.logger).run(
                    onLoss: { loss in losses.withLock { $0.append(loss) } },
                    { records in
                        #expect(!records.isEmpty)
                        taken.add(records)
                    })
            }
            try await eventually("the group is at the end") {
                try await client.group("g")?.partitions[0].committed == 10
            }
            member.cancel()
            try await member.value
            #expect(losses.withLock { $0 } == [RetentionLoss(topic: "t", partition: 0, offsets: 2..<first)])
            #expect(taken.all.map(\.position.offset) == Array(first..<10))
            #expect(log.all.contains { $0.hasPrefix("retention deleted \(first - 2) unread records of partition 0") })
            #expect(client.statistic("client_records_lost_total") == first - 2)
            #expect(try await client.group("g")?.lostRecords == 0)
        }
    }

    @Test func aTailReportsTheLoss() async throws {
        try await withLoss(upTo: 7) { client in
            let taken = Taken()
            let losses = Mutex<[RetentionLoss]>([])
            let tail = Task {
                try await TopicTail(client: client, topic: "t", logger: quiet).run(
                    from: [0: 2], onLoss: { loss in losses.withLock { $0.append(loss) } },
                    { records, _ in taken.add(records) })
            }
            await eventually("the rest is read") { taken.texts == ["7", "8", "9"] }
            tail.cancel()
            try await tail.value
            #expect(losses.withLock { $0.map(\.records) } == [5])
        }
    }
}
