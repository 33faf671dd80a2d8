import Glibc
import Testing
import Wire

@testable import CommandKit
@testable import StormoClient

extension ProcessTests {
    /// Restores and unclean elections lose no job and change no answer, and backups run by themselves.
    @Suite struct RecoveryTests {
        private func publish(_ texts: [String], to topic: String, by client: StormoClient) async throws {
            for text in texts {
                try await client.publish(topic, [Record(key: nil, value: Array(text.utf8), timestampMs: 1)])
            }
        }

        private func receive(_ count: Int, by client: StormoClient) async throws -> [QueueMessage] {
            var messages: [QueueMessage] = []
            while messages.count < count {
                let more = try await client.receive(from: "q", max: count - messages.count, waitMs: 20_000)
                try #require(!more.isEmpty, "only \(texts(messages)) have arrived")
                messages += more
            }
            return messages
        }

        private func texts(_ messages: [QueueMessage]) -> [String] {
            messages.map { String(decoding: $0.record.value, as: UTF8.self) }.sorted()
        }

        private func createOwningQueue(_ topic: TopicConfiguration, by client: StormoClient) async throws {
            // The queue would give its topic at least as many replicas as the ring has.
            _ = try await OwnedTopic(client: client, name: "jobs").create(for: "q", topic)
            _ = try await client.ensureQueue("q", QueueConfiguration(topic: "jobs", ackWaitMs: 600_000), owning: topic)
        }

        private func withNode(_ body: (TestCluster, StormoClient) async throws -> Void) async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                try await body(cluster, client)
            }
        }

        @Test func `a seek just after a restore keeps a job that only its copy holds`() async throws {
            let directory = try TestDirectory()
            try await withNode { cluster, client in
                let settings = QueueConfiguration(topic: "jobs", attemptsMax: QueueConfiguration.unlimitedAttempts)
                _ = try await client.ensureQueue(
                    "q", settings, owning: TopicConfiguration(partitions: 1, retentionMs: 0))
                try await publish(["bad"] + Array(repeating: "good", count: 200), to: "jobs", by: client)
                try await eventually("the log is empty", within: 90) {
                    let messages = try await client.receive(from: "q", max: 500)
                    try await client.ack(messages.filter { $0.position.offset > 0 }.map(\.receipt), in: "q")
                    try await client.nack(
                        messages.filter { $0.position.offset == 0 }.map(\.receipt), in: "q", delayMs: 0)
                    return try await client.find("jobs", partition: 0, .earliest).firstOffset == 201
                }
                try await cluster.expect("backup save \(directory.path)/backups")
            }
            try await withNode { cluster, client in
                try await cluster.expect("backup restore \(directory.path)/backups")
                for place in [OffsetQuery.earliest, .time(client.timeOfDayMs)] {
                    #expect(try await client.seek(queue: "q", to: place).map(\.offset) == [201])
                }
                #expect(texts(try await receive(1, by: client)) == ["bad"])
            }
        }

        @Test func `a restore keeps append times and saved receipts, and later receipts settle nothing`() async throws {
            let directory = try TestDirectory()
            let backups = "\(directory.path)/backups"
            var (times, held, later) = ([UInt64](), [QueueReceipt](), [QueueReceipt]())
            func appendTimes(by client: StormoClient) async throws -> [UInt64] {
                let topic = try #require(try await client.topic("events"))
                return try await client.batches(topic, partition: 0, from: 0).map(\.appendedMs)
            }
            try await withNode { cluster, client in
                _ = try await client.topic("events", creating: TopicConfiguration(partitions: 1))
                try await publish(["a", "b", "c"], to: "events", by: client)
                times = try await appendTimes(by: client)
                try await createOwningQueue(TopicConfiguration(partitions: 1), by: client)
                try await publish(["held"], to: "jobs", by: client)
                held = try await receive(1, by: client).map(\.receipt)
                try await cluster.expect("backup save \(backups)")
                try await publish(["old 1", "old 2"], to: "jobs", by: client)
                later = try await receive(2, by: client).map(\.receipt)
            }
            try await withNode { cluster, client in
                try await cluster.expect("backup restore \(backups)")
                #expect(try await appendTimes(by: client) == times)
                try await publish(["new 1", "new 2"], to: "jobs", by: client)
                let fresh = try await receive(2, by: client)
                #expect(try await client.ack(later + held, in: "q") == later)
                #expect(try await client.release(fresh.map(\.receipt), in: "q").isEmpty)
                #expect(texts(try await receive(2, by: client)) == ["new 1", "new 2"])

                var ids: Set<UInt64?> = []
                for _ in 0..<2 {
                    try await client.deleteQueue("q")
                    try await cluster.expect("backup restore \(backups) --queue q", says: "queue q: created")
                    ids.insert(try await client.queueDescription("q")?.id)
                }
                #expect(ids.count == 2)
            }
        }

        @Test func `a queue delivers the jobs that follow an unclean election, and counts those that it lost`()
            async throws
        {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                try await createOwningQueue(.init(partitions: 1, replicationFactor: 2, minInSync: 1), by: client)
                try await publish(["first"], to: "jobs", by: client)
                try await client.ack(try await receive(1, by: client).map(\.receipt), in: "q")
                try await cluster.waitUntilPartitionsAreInSync(client)
                let partition = try #require(try await client.topic("jobs")?.partitions.first)
                func number(_ node: NodeID?) throws -> Int {
                    try #require(node.flatMap { client.cluster?.ring?.member($0) }.flatMap { Int($0.name.dropFirst()) })
                        - 1
                }
                let primary = try number(partition.primary)
                let follower = try number(partition.replicas.first { $0 != partition.primary })
                try await cluster[follower].killNow()
                try await eventually("the follower has left the in-sync set", within: 60, cluster.running) {
                    try await client.topics().first { $0.name == "jobs" }?.partitions[0].inSync.count == 1
                }
                try await publish((1...6).map { "old \($0)" }, to: "jobs", by: client)
                let old = try await receive(5, by: client).map(\.receipt)
                try await client.ack(Array(old.prefix(3)), in: "q")
                try await cluster[primary].killNow()
                try cluster.start(follower)
                try await eventually("the follower is elected", within: 60, cluster.running) {
                    try await cluster.command("topic elect jobs 0 --node n\(follower + 1) --unclean").code == 0
                }
                try cluster.start(primary)
                let fresh = (1...4).map { "new \($0)" }
                try await publish(fresh, to: "jobs", by: client)
                #expect(texts(try await receive(4, by: client)) == fresh)
                #expect(try await client.ack(Array(old.prefix(4)), in: "q").count == 4)
                try await cluster.expectStatus(1, "queue 'q' has lost 2 unsettled records", within: 60)
            }
        }

        @Test func `a schedule saves, prunes and copies, and a second host waits for the next time`() async throws {
            try await withNode { cluster, client in
                let directory = try TestDirectory()
                let (backups, copied) = ("\(directory.path)/backups", "\(directory.path)/copied")
                try await client.put(Key("k"), [1])
                for _ in 0..<3 { try await cluster.expect("backup save \(backups)") }
                #expect(try await BackupStatus(from: client).ageMs != nil)
                try await client.delete(SystemKeys.backup.key("saved"))
                func start(_ folder: String) throws -> StormoProcess {
                    try StormoProcess(
                        "backup",
                        [
                            "backup", "run", folder, "--cron", "0 0 29 2 *", "--keep", "1h", "--then",
                            "cp -r \"$1\" \(copied)", "--seeds", cluster.seeds.joined(separator: ","),
                        ], log: directory.newPath("backup.log"))
                }
                let first = try start(backups)
                try await eventually("the backup is copied", within: 60, [first]) {
                    first.logTail().contains("is copied")
                }
                #expect(try Files.names(in: backups).count { !$0.hasPrefix(".") } == 1)
                try await cluster.expect("backup save \(backups)")
                #expect(try await runStormo(["backup", "verify", copied], in: directory).code == 0)

                let interval = SystemKeys.backup.key("interval")
                try await client.delete(interval)
                let second = try start("\(directory.path)/other")
                try await eventually("the second host has started", [second]) { try await client.get(interval) != nil }
                for process in [first, second] {
                    process.signal(SIGTERM)
                    #expect(try await process.waitForExit() == .code(143))
                }
                #expect(try Files.names(in: "\(directory.path)/other").isEmpty)
                try await cluster.expect("backup run \(backups) --keep 0d", code: 64, says: "--keep")
                try await cluster.expect("backup run \(backups) --cron hourly", code: 64, says: "expected 5 fields")
            }
        }
    }
}
