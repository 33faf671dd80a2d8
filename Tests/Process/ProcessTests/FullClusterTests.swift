import StormoClient
import Testing
import Wire

extension ProcessTests {
    /// Clients fill every disk of a cluster with their own data.
    @Suite(.enabled(if: Namespaces.obstacle == nil, Comment(rawValue: Namespaces.obstacle ?? "")))
    struct FullClusterTests {
        private static let diskBytes = 16 << 20
        private static let value = (0..<50_000).map { _ in UInt8.random(in: 0...255) }

        private func withSmallDisks(_ body: (TestCluster, StormoClient) async throws -> Void) async throws {
            let directory = try TestDirectory()
            let mounts = try await Namespaces([.mounts], in: directory)
            try await mounts.run(["/usr/bin/mount", "-t", "tmpfs", "stormo-test", "/mnt"])
            var places = try NodePlace.loopback(3)
            for index in places.indices {
                let disk = "/mnt/n\(index + 1)"
                try await mounts.run(
                    ["/usr/bin/mount", "--mkdir", "-t", "tmpfs", "-o", "size=\(Self.diskBytes)", "stormo-test", disk])
                places[index].launcher = mounts.launcher
                places[index].data = disk
                places[index].arguments = ["--journal-segment-bytes", "1MiB"]
            }
            try await TestCluster.with(places, in: directory) { cluster, client in
                try await cluster.waitUntilReady(client)
                try await body(cluster, client)
            }
        }

        private func fullCount(_ cluster: TestCluster, _ client: StormoClient) async throws -> Int {
            var count = 0
            for index in 0..<3 { count += Int(try await cluster.statistic("storage_read_only", of: index, by: client)) }
            return count
        }

        /// Repeats `write` until the cluster has refused it for its whole timeout.
        private func fill(_ cluster: TestCluster, _ write: () async throws -> Void) async throws {
            try await eventually("the cluster refuses writes", within: 90, cluster.running) {
                do {
                    while true { try await write() }
                } catch ClientError.refused(.readOnly, _) { return true }
            }
        }

        @Test func `a cluster that expired keys have filled frees itself`() async throws {
            try await withSmallDisks { cluster, client in
                let value = Self.value
                try await client.put(Key("kept"), value)
                var count = 0
                // No value is freed before a disk is full, however long ago it expired.
                try await eventually("a disk is full", within: 90, cluster.running) {
                    for _ in 0..<4 {
                        count += 1
                        try await client.put(Key("brief/\(count)"), value, ttlMs: 1_000)
                    }
                    return cluster.running.contains { $0.log.contains("is read-only") }
                }
                // Twice the size of a disk fits only if values are freed again and again.
                while count < 2 * Self.diskBytes / value.count {
                    count += 1
                    try await eventually("key \(count) is written", within: 60, cluster.running) {
                        try await client.put(Key("brief/\(count)"), value, ttlMs: 1_000).applied
                    }
                }
                try await eventually("all nodes take writes", within: 60, cluster.running) {
                    try await fullCount(cluster, client) == 0
                }
                #expect(try await client.get(Key("kept"))?.value == value)
                #expect(try await client.get(Key("brief/1")) == nil)
            }
        }

        @Test func `doctor names the delayed records that fill the disks, and cancelling frees them`() async throws {
            try await withSmallDisks { cluster, client in
                _ = try await client.topic("later", creating: TopicConfiguration(partitions: 1))
                let record = Record(key: nil, value: Self.value, timestampMs: 1)
                var count = 0
                try await fill(cluster) {
                    count += 1
                    _ = try await client.publish(
                        "later", delayed: [DelayedRecord(record, due: .after(ms: 86_400_000), id: "r\(count)")])
                }
                let report = try await cluster.command("doctor").output
                #expect(report.contains("MiB of delayed records"), "\(report)")
                #expect(try await client.cancelScheduled("later", id: "r1"))
                let cancelled = try await cluster.command("topic cancel later --all", within: 180)
                #expect(cancelled.code == 0, "\(cancelled.output.suffix(500))")
                #expect(try await client.scheduledRecords("later").records.isEmpty)
                try await eventually("all nodes take writes", within: 90, cluster.running) {
                    try await fullCount(cluster, client) == 0
                }
            }
        }

        @Test func `stored outcomes stop at their budget, and can be forgotten`() async throws {
            try await withSmallDisks { cluster, client in
                try await client.put(Key("large"), Self.value)
                let transaction = Transaction(reads: [Key("large")], writes: [.delete(Key("other"))])
                var count = 0
                try await eventually("the budget refuses", within: 90, cluster.running) {
                    count += 1
                    do { _ = try await client.transact(transaction, idempotencyKey: "\(count)") } catch {
                        return "\(error)".contains("budget for idempotency keys")
                    }
                    return false
                }
                try await client.put(Key("more"), Self.value)
                #expect(try await client.transact(transaction, idempotencyKey: "1").isReplayed)
                let report = try await cluster.command("doctor").output
                #expect(report.contains("of outcomes of idempotency keys"), "\(report)")
                #expect(try await cluster.command("kv forget-outcomes --older-than 1h").output.hasPrefix("0"))
                #expect(try await cluster.command("kv forget-outcomes --older-than 0s").code == 0)
                try await eventually("a forgotten key is new", cluster.running) {
                    try await !client.transact(transaction, idempotencyKey: "1").isReplayed
                }
            }
        }

        @Test func `queues, groups and locks go on while publishers and new keys are refused`() async throws {
            try await withSmallDisks { cluster, client in
                let place = try NodePlace.loopback(1)[0]
                let gateway = try cluster.startGateway(place)
                try await cluster.waitUntilReady(gateway, at: place)
                _ = try await client.topic("jobs", creating: TopicConfiguration(partitions: 3))
                try await client.createQueue("work", QueueConfiguration(topic: "jobs"))
                let record = Record(key: nil, value: Self.value, timestampMs: 1)
                var published: Set<RecordPosition> = []
                try await fill(cluster) { published.formUnion(try await client.publish("jobs", [record])) }
                try await keepDisksFull(cluster, client)
                try await fill(cluster) { try await client.put(Key("new"), record.value) }
                try await readBacklog(published, as: "work", cluster, client)
                #expect(try await fullCount(cluster, client) == 3)
                try await useLocks(named: "work", client, cluster, gatewayAt: place)
                #expect(try await fullCount(cluster, client) == 3)
            }
        }

        /// A flush returns the space of its journal, which could make a node writable. The nodes therefore flush first, and a
        /// ballast takes that space. It spares three quarters of what a node keeps free for deletions and coordination.
        private func keepDisksFull(_ cluster: TestCluster, _ client: StormoClient) async throws {
            let ballasts = try (0..<3).map {
                try Ballast(
                    "/proc/\(cluster[$0].pid)/root/mnt/n\($0 + 1)/ballast", sparing: Self.diskBytes / 16 * 3 / 4)
            }
            try await eventually("all disks are full, and a compaction frees nothing", within: 90, cluster.running) {
                let compacted = try await cluster.command("node compact", within: 60)
                let freedBytes = try ballasts.reduce(0) { try $0 + $1.grow() }
                let full = try await fullCount(cluster, client)
                return compacted.code == 0 && freedBytes == 0 && full == 3
            }
        }

        private func readBacklog(
            _ published: Set<RecordPosition>, as name: String, _ cluster: TestCluster, _ client: StormoClient
        ) async throws {
            var unreceived = published
            try await eventually("the backlog is worked off", within: 60, cluster.running) {
                let messages = try await client.receive(from: name, max: 20, waitMs: 1_000)
                #expect(try await client.ack(messages.map(\.receipt), in: name).isEmpty)
                unreceived.subtract(messages.map(\.position))
                return unreceived.isEmpty
            }
            let positions = try await client.seek(group: "\(name)-readers", topic: "jobs", to: .latest)
            #expect(positions.reduce(0) { $0 + Int($1.offset) } >= published.count)
        }

        private func useLocks(
            named name: String, _ client: StormoClient, _ cluster: TestCluster, gatewayAt place: NodePlace
        ) async throws {
            let token = try #require(try await client.acquire("door", owner: "a", ttlMs: 30_000).version)
            #expect(try await client.renew("door", token: token, ttlMs: 30_000).applied)
            #expect(try await client.release("door", token: token).applied)
            // A repetition gets the same lock, although no answer can be kept.
            let acquire = #"{"name":"\#(name)","owner":"b","ttl_sec":60}"#
            var tokens: [String?] = []
            for _ in 0..<2 {
                let answer = try await cluster.http(place).call(
                    "POST", "/lock/acquire", acquire, headers: ["Idempotency-Key": name])
                #expect(answer.status == 200, "\(answer)")
                tokens.append(answer.json["token"].text)
            }
            #expect(tokens[0] != nil && tokens[0] == tokens[1])
        }
    }
}
