import StormoClient
import Testing
import Wire

extension ProcessTests {
    /// Topics and features that nobody has used when a node is lost.
    @Suite struct UnusedTopicTests {
        private static let topic = "unused"
        private static let partitions: UInt32 = 8

        @Test func `the first owning queue and the first transaction need no absent node`() async throws {
            try await TestCluster.with(nodes: 3) { cluster, client in
                try await cluster.waitUntilReady(client)
                try await cluster.expect("topic create t --partitions 1")
                try await cluster.expectStatus(0, "3 of 3 nodes alive")
                try await cluster.expect("topic publish t first")
                for process in cluster.running { try await process.killNow() }
                for index in 0..<2 { try cluster.start(index) }
                try await eventually("both succeed", cluster.running) {
                    _ = try await client.createQueue("q", topic: "q") { $0.ownsTopic = true }
                    _ = try await client.transact(Transaction(writes: [.increment(Key("n"), by: 1)]))
                    return true
                }
            }
        }

        @Test func `partitions of a lost node take records at once, and move to its replacement`() async throws {
            try await TestCluster.with(NodePlace.loopback(4), initialMembers: 3, in: TestDirectory()) {
                cluster, client in
                try await cluster.waitUntilReady(client)
                let configuration = TopicConfiguration(partitions: Self.partitions, replicationFactor: 3)
                _ = try await client.topic(Self.topic, creating: configuration)
                try await cluster.expectStatus(0, "3 of 3 nodes alive")

                try await cluster[1].killNow()
                let start = ContinuousClock.now
                for partition in 0..<Self.partitions {
                    let key = TopicLoad.key(of: partition, of: Int(Self.partitions))
                    try await eventually("partition \(partition) takes records", within: 10, cluster.running) {
                        _ = try await client.publish(
                            toExisting: Self.topic, [Record(key: key, value: [1], timestampMs: 1)])
                        return true
                    }
                }
                let pause = ContinuousClock.now - start
                print("    all partitions of an unused topic take records \(pause.text) after kill -9 of n2")
                #expect(pause < .seconds(5))
                try await cluster.expectStatus(
                    1, "n2 is dead", "8 partitions of unused are under-replicated, without n2")

                try cluster.start(3)
                try await eventually("n4 is known", cluster.running) {
                    client.cluster?.members.contains { $0.identity.name == "n4" && $0.state == .alive } ?? false
                }
                let replaced = try await cluster.command("ring replace n2 n4 --wait")
                #expect(
                    replaced.code == 0 && replaced.output.contains("partitions of topics are where they should be"),
                    "\(replaced)")
                try await cluster.expectStatus(0, "3 of 3 nodes alive")
            }
        }

        /// Nobody asks for them meanwhile: the replicas watch over them themselves.
        @Test func `partitions of a lost node have another primary before anybody asks`() async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let configuration = TopicConfiguration(partitions: Self.partitions, replicationFactor: 3)
                let topic = try #require(try await client.topic(Self.topic, creating: configuration))
                let lost = try #require(topic.partitions.first?.primary)
                let index = try #require(client.cluster?.members.first { $0.identity.id == lost }?.identity.name.last)
                try await cluster[try #require(Int(String(index))) - 1].killNow()
                try await eventually("the others lead all partitions", within: 10, cluster.running) {
                    var led: UInt64 = 0
                    for node in 0..<3 where cluster[node].exit == nil {
                        led += try await cluster.statistic("partitions_led", of: node, by: client)
                    }
                    return led == UInt64(Self.partitions)
                }
            }
        }
    }
}
