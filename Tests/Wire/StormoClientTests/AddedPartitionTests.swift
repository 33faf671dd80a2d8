import Synchronization
import TestKit
import Testing
import Wire

@testable import StormoClient

/// Publishers and groups while a topic gets more partitions.
@Suite struct AddedPartitionTests {
    private func records(_ range: Range<Int>) -> [Record] { ConsumerTests().records(range) }

    @Test func `a change of a topic goes on to a node that finds a quorum`() async throws {
        let cluster = try await FakeCluster.start(3)
        cluster.store.makeTopic("t", partitions: 1)
        try await cluster.withClient { client in
            while await client.answeringNodes().count < 3 { await Task.yield() }
            for (partitions, healthy) in zip(UInt32(2)..., cluster.nodes) {
                for node in cluster.nodes {
                    node.script { [refusal = node.refusal(.noQuorum), isCutOff = node.id != healthy.id] in
                        isCutOff && $0.type == .alterTopic ? .answer(refusal) : nil
                    }
                }
                let altered = try await client.alterTopic("t", TopicConfiguration(partitions: partitions))
                #expect(altered.configuration.partitions == partitions)
            }
        }
        await cluster.stop()
    }

    private func startAtEnd(_ client: StormoClient, _ taken: Taken) -> Task<Void, any Error> {
        Task {
            try await GroupConsumer(client: client, topic: "t", group: "g", start: .latest, logger: quiet)
                .run { taken.add($0) }
        }
    }

    private func positions(_ client: StormoClient) async throws -> [Offset?] {
        try await client.group("g")?.partitions.map(\.committed) ?? []
    }

    @Test(arguments: [true, false])
    func aGroupThatStartedAtTheEndReadsAddedPartitionsWhole(isMemberRunning: Bool) async throws {
        let cluster = try await FakeCluster.start(1)
        cluster.store.makeTopic("t", partitions: 2)
        try await cluster.withClient { client in
            try await client.publish("t", records(0..<10))
            let taken = Taken()
            var member = startAtEnd(client, taken)
            try await eventually("the group has started") { try await positions(client).compactMap(\.self).count == 2 }
            if !isMemberRunning {
                member.cancel()
                try await member.value
            }
            // Without the wait of `alterTopic`, so that the records are there before a member sees the partitions.
            _ = cluster.nodes[0].answer(.alterTopic(CreateTopic(name: "t", configuration: .init(partitions: 8))))
            _ = try await client.topic("t")
            let places = try await client.publish("t", records(10..<50))
            #expect(places.contains { $0.partition >= 2 })
            if !isMemberRunning { member = startAtEnd(client, taken) }
            await eventually("all 40 records") { taken.all.count >= 40 }
            #expect(taken.texts.sorted() == (10..<50).map { "\($0)" })
            member.cancel()
            try await member.value
        }
        await cluster.stop()
    }

    @Test func aStartThatIsInterruptedDoesNotReplayOldRecords() async throws {
        let cluster = try await FakeCluster.start(1)
        cluster.store.makeTopic("t", partitions: 3)
        let node = cluster.nodes[0]
        try await cluster.withClient { client in
            try await client.publish("t", records(0..<30))
            node.script { [refusal = node.refusal(.invalid)] message in
                guard case .offsetRequest(let request) = message, request.partition.index == 2 else { return nil }
                return .answer(refusal)
            }
            let taken = Taken()
            var member = startAtEnd(client, taken)
            try await eventually("the partition that has a position is read") {
                try await client.group("g")?.partitions.map { $0.holder != nil } == [false, true, false]
            }
            member.cancel()
            try await member.value
            node.script(nil)
            member = startAtEnd(client, taken)
            try await eventually("the group has started") { try await positions(client).compactMap(\.self).count == 3 }
            try await client.publish("t", records(30..<60))
            await eventually("the new records") { taken.all.count >= 30 }
            #expect(taken.texts.sorted() == (30..<60).map { "\($0)" })
            member.cancel()
            try await member.value
        }
        await cluster.stop()
    }

    @Test func aPublishAfterTheChangeUsesTheNewCount() async throws {
        let cluster = try await FakeCluster.start(1)
        cluster.store.makeTopic("t", partitions: 1)
        try await cluster.withClient { publisher in
            try await cluster.withClient { admin in
                let batch = records(0..<40)
                try await publisher.publish("t", batch)
                _ = await publisher.publishOnce("t", batch, producerID: 1)
                _ = try await admin.alterTopic("t", TopicConfiguration(partitions: 8))
                let expected = try await admin.publish("t", batch).map(\.partition)
                #expect(Set(expected).count > 1)
                #expect(
                    try await publisher.publishOnce("t", batch, producerID: 2).positions().map(\.partition) == expected)
                #expect(try await publisher.publish("t", batch).map(\.partition) == expected)
            }
        }
        await cluster.stop()
    }

    @Test func publishesGoOnWhileTheTopicCannotBeDescribed() async throws {
        let cluster = try await FakeCluster.start(1)
        cluster.store.makeTopic("t", partitions: 1)
        let node = cluster.nodes[0]
        try await cluster.withClient({ $0.operationTimeoutMs = 1_000 }) { client in
            try await client.publish("t", records(0..<1))
            node.script { [refusal = node.refusal(.noQuorum)] in $0.type == .describeTopics ? .answer(refusal) : nil }
            try await eventually("a refresh has failed") {
                try await client.publish("t", records(0..<1))
                return client.statistic("client_timeouts_total") > 0
            }
            #expect(try await client.publish("t", records(0..<1)).count == 1)
        }
        await cluster.stop()
    }
}
