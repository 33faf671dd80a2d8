import Synchronization
import Testing
import Wire

@testable import StormoClient

@Suite struct ListingTests {
    private func store(_ value: [UInt8], at key: Key, in cluster: FakeCluster) {
        cluster.store.state.withLock {
            $0.cells[key] = Cell(version: .zero, base: .zero, content: .value(value), expiryMs: nil)
        }
    }

    private func addGroup(_ name: String, to topic: TopicInfo, in cluster: FakeCluster) {
        let register = GroupRegister(owner: "", token: 1, leaseEndMs: 0, offset: 0, topic: topic.name)
        for partition in topic.partitions {
            let id = PartitionID(topic: topic.id, index: partition.index)
            store(register.encoded, at: GroupRegister.key(group: name, partition: id), in: cluster)
        }
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `pages have every group once, whole and in order, however the keys interleave`(seed: UInt64) async throws {
        var random = SplitMix64(seed: seed)
        let cluster = try await FakeCluster.start(1)
        let topics = [("a", 5), ("b", 1), ("deleted", 2)].map {
            cluster.store.makeTopic($0.0, partitions: UInt32($0.1))
        }
        cluster.store.state.withLock { $0.topics["deleted"] = nil }
        var model: [String: Set<String>] = [:]
        for _ in 0..<50 {
            let name = (0...random.next() % 3).map { _ in ["-", "/", "0", "a"][Int(random.next() % 4)] }.joined()
            let topic = topics[Int(random.next() % 3)]
            addGroup(name, to: topic, in: cluster)
            if topic.name != "deleted" { model[name, default: []].insert(topic.name) }
        }
        let expected = model.sorted { $0.key < $1.key }.map {
            GroupSummary(name: $0.key, topics: $0.value.sorted(), members: [])
        }
        try await cluster.withClient { client throws in
            for start in 0...expected.count {
                let limit = 1 + Int(random.next() % 3)
                let page = try await client.groups(after: start == 0 ? "" : expected[start - 1].name, limit: limit)
                #expect(page == Array(expected[start...].prefix(limit)))
            }
        }
        await cluster.stop()
    }

    @Test func `a page makes the same requests among ten and among a hundred`() async throws {
        let cluster = try await FakeCluster.start(1)
        try await cluster.withClient { client throws in
            var requests: [Set<Message>] = []
            for numbers in [100..<110, 110..<200] {
                for number in numbers {
                    addGroup("g\(number)", to: cluster.store.makeTopic("t\(number)", partitions: 4), in: cluster)
                }
                cluster.nodes[0].forgetReceived()
                #expect(try await client.topics(after: "t101", limit: 2).map(\.name) == ["t102", "t103"])
                #expect(try await client.groups(after: "g101", limit: 2).map(\.name) == ["g102", "g103"])
                requests.append(Set(cluster.nodes[0].received))
            }
            #expect(requests[0] == requests[1])
            cluster.nodes[0].forgetReceived()
            let contents = await ClusterContents(from: client, includesGroups: true)
            #expect(contents.groups?.count { $0.lagRecords == 0 } == 100)
            #expect(cluster.nodes[0].received.count < 10)
        }
        await cluster.stop()
    }

    @Test func `a late node is unknown, and one that serves nothing is not late`() async throws {
        let cluster = try await FakeCluster.start(3)
        addGroup("g", to: cluster.store.makeTopic("t", partitions: 3), in: cluster)
        let replies: [Message?] = [.extents(Extents(logs: [])), nil]
        for (node, reply) in zip(cluster.nodes.dropFirst(), replies) {
            node.script { $0.type == .extentsRequest ? reply.map { .answer($0) } ?? .silence : nil }
        }
        try await cluster.withClient { client throws in
            let contents = await ClusterContents(from: client, includesGroups: true)
            #expect(contents.lateNodes == [NodeID(3)])
            #expect(try contents.topics.get().first?.partitions.map { $0.extent != nil } == [true, false, false])
            #expect(contents.groups?.map(\.unknownPartitions) == [2])
        }
        await cluster.stop()
    }

    @Test func `a primary that took over after the scan counts, and a replaced one does not`() async throws {
        let cluster = try await FakeCluster.start(2)
        let topic = cluster.store.makeTopic("t", partitions: 2)
        let logs = [(0, 2), (1, 0)].map { (index: UInt32, epoch: LogEpoch) in
            ServedLog(
                partition: PartitionID(topic: topic.id, index: index), epoch: epoch,
                extent: LogExtent(firstOffset: 0, highWatermark: 7, bytes: 1))
        }
        cluster.nodes[1].script { $0.type == .extentsRequest ? .answer(.extents(Extents(logs: logs))) : nil }
        let partitions = try await cluster.withClient { try await $0.topics().flatMap(\.partitions) }
        #expect(partitions.map(\.extent?.highWatermark) == [7, nil] && partitions[0].primary == NodeID(2))
        await cluster.stop()
    }

    @Test func `schedules are counted once and at their limit, and a deletion makes room`() async throws {
        let cluster = try await FakeCluster.start(1)
        try await cluster.withClient { client throws in
            let room = ScheduleRoom(client: client, schedulesMax: 5)
            for number in 0..<5 {
                try await room.reserve()
                store([], at: .system("timer/cron/\(number)#"), in: cluster)
            }
            #expect(cluster.nodes[0].received.count { $0.type == .scanRequest } == 1)
            await #expect(throws: ClientError.self) { try await room.reserve() }
            cluster.store.state.withLock { $0.cells[.system("timer/cron/0#")] = nil }
            try await room.reserve()
        }
        await cluster.stop()
    }
}
