import StormoClient
import Testing
import Wire

extension ProcessTests {
    /// A backup of a shop at work: each order is a key, then a job, and then a transaction that settles the job.
    @Suite struct BackupMomentTests {
        private let opening = Transaction(writes: [.increment(Key("openings"), by: 1)])

        private func placeOrders(_ client: StormoClient) async {
            for number in 0... {
                guard !Task.isCancelled else { return }
                let key = Key("order/\(number)")
                guard (try? await client.put(key, [1])) != nil else { continue }
                _ = try? await client.publish("jobs", [Record(key: nil, value: key.bytes, timestampMs: 1)])
            }
        }

        /// Settles the jobs that are ready. A failed transaction leaves its job to a later call.
        private func work(_ client: StormoClient) async {
            for job in (try? await client.receive(from: "jobs", max: 4, waitMs: 200, ackWaitMs: 2_000)) ?? [] {
                _ = try? await client.transact(
                    Transaction(
                        writes: [.increment(Key("available"), by: -1), .increment(Key("sold"), by: 1)],
                        records: [.init("events", job.record)], acks: [.init("jobs", job.receipt)]))
            }
        }

        private func number(_ key: String, _ client: StormoClient) async throws -> Int {
            try await client.get(Key(key)).flatMap { Int(String(decoding: $0.value, as: UTF8.self)) } ?? 0
        }

        @Test func `a backup under load is one moment, also with a node down`() async throws {
            let directory = try TestDirectory()
            var soldBefore: [String: Int] = [:]
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                for topic in ["jobs", "events"] {
                    _ = try await client.topic(topic, creating: TopicConfiguration(partitions: 2))
                }
                _ = try await client.createQueue("jobs", QueueConfiguration(topic: "jobs"))
                try await eventually("transactions work", cluster.running) {
                    (try? await client.transact(opening, idempotencyKey: "opening")) != nil
                }
                let load = [
                    Task { await placeOrders(client) }, Task { while !Task.isCancelled { await work(client) } },
                ]
                defer { for task in load { task.cancel() } }
                for name in ["healthy", "degraded"] {
                    let goal = try await number("sold", client) + 10
                    try await eventually("orders are settled", cluster.running) {
                        try await number("sold", client) >= goal
                    }
                    if name == "degraded" { try await cluster[2].killNow() }
                    let saved = try await cluster.command("backup save \(directory.path)/\(name)")
                    #expect(saved.code == 0, "\(saved.output)")
                    soldBefore[name] = goal
                }
                try await eventually("the pins are gone", cluster.running) {
                    try await cluster.statistic("backup_pins", of: 0, by: client) == 0
                }
            }
            for (name, sold) in soldBefore { try await check("\(directory.path)/\(name)", soldBefore: sold) }
        }

        private func check(_ backup: String, soldBefore: Int) async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                let restored = try await cluster.command("backup restore \(backup)")
                try #require(restored.code == 0, "\(restored.output)")
                let jobs = try await cluster.allRecords(of: "jobs", client).map { Key($0.record.value) }
                let events = try await cluster.allRecords(of: "events", client).map { Key($0.record.value) }
                let orders = try await client.scanAll(prefix: "order/", max: .max).map(\.key)
                #expect(Set(jobs).subtracting(orders) == [])
                #expect(events.count >= soldBefore)
                #expect(try await number("sold", client) == events.count)
                #expect(try await number("available", client) == -events.count)
                var open: Set<Key> = []
                try await eventually("every job without an event is delivered", cluster.running) {
                    let found = try await client.receive(from: "jobs", max: 100, waitMs: 200)
                    open.formUnion(found.map { Key($0.record.value) })
                    guard !found.isEmpty else { return open.count + events.count >= jobs.count }
                    _ = try await client.ack(found.map(\.receipt), in: "jobs")
                    return false
                }
                #expect((events + open).sorted() == jobs.sorted())
                #expect(try await client.transact(opening, idempotencyKey: "opening").isReplayed)
                #expect(try await number("openings", client) == 1)
            }
        }
    }
}
