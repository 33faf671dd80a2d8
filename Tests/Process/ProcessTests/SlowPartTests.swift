import Glibc
import StormoClient
import Synchronization
import Testing
import Wire

extension ProcessTests {
    /// Nodes that are alive and slow.
    @Suite struct SlowPartTests {
        private let records = (UInt8(0)..<32).map { Record(key: [$0], value: [], timestampMs: 1) }

        @Test func `the cluster serves without a node whose disk hangs, and takes it back`() async throws {
            let directory = try TestDirectory()
            let disk = try await DelayedSyncs(in: directory)
            var places = try NodePlace.loopback(3)
            places[2].environment = disk.environment
            try await TestCluster.with(places, in: directory) { cluster, client in
                try await cluster.waitUntilReady(client)
                _ = try await client.topic("t", creating: TopicConfiguration(partitions: 6, replicationFactor: 3))
                try await cluster.waitUntilPartitionsAreInSync(client)
                try disk.delay(byMs: 100_000_000)
                try await eventually("n3 withdraws", cluster.running) {
                    _ = try? await client.put(Key("first"), [1])
                    return try await cluster.statistic("withdrawn", of: 2, by: client) == 1
                }
                for number in 0..<30 {
                    let key = Key("k\(number)")
                    #expect(try await client.compareAndSet(key, [1], if: .absent).applied)
                    try await client.put(key, [2])
                    #expect(try await client.get(key)?.value == [2])
                    #expect(try await client.publishEach("t", records).positions().count == records.count)
                }
                try await cluster.expectStatus(1, "the disk of n3 has not finished a sync", "n3 has withdrawn")

                try disk.delay(byMs: 0)
                try await cluster.expectStatus(0, within: 60)
            }
        }

        @Test func `an idle node that is stopped for part of every second is named, and so is an ignored zone`()
            async throws
        {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                try await cluster[1].killNow()
                cluster.places.withLock { $0[1].arguments = ["--zone", "east"] }
                try cluster.start(1)
                let node = cluster[2]
                let pausing = Task {
                    while !Task.isCancelled {
                        node.signal(SIGSTOP)
                        try? await Task.sleep(for: .milliseconds(400))
                        node.signal(SIGCONT)
                        try? await Task.sleep(for: .milliseconds(610))
                    }
                }
                defer { pausing.cancel() }
                try await cluster.expectStatus(1, "n3 was paused", "n2 was started with the zone 'east'", within: 60)
            }
        }
    }
}
