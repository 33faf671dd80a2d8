import Glibc
import StormoClient
import Synchronization
import Testing
import Wire
import WireTransport

extension ProcessTests {
    /// What wrong clocks must not do to records, expiries, locks and timers.
    @Suite(.enabled(if: FakeClock.obstacle == nil, Comment(rawValue: FakeClock.obstacle ?? "")))
    struct ClockLeapTests {
        private static let month: Int32 = 30 * 86_400
        private static let hourMs: UInt64 = 3_600_000

        /// Runs three nodes with a topic of one record. The first `count` of them read the fake clock.
        private func withCluster(
            faking count: Int, aheadBySeconds seconds: Int32 = 0,
            _ body: (TestCluster, StormoClient, FakeClock) async throws -> Void
        ) async throws {
            let directory = try TestDirectory()
            let clock = try await FakeClock(in: directory)
            try clock.set(aheadBySeconds: seconds)
            var places = try NodePlace.loopback(3)
            for index in 0..<count { places[index].environment = clock.environment }
            try await TestCluster.with(places, in: directory) { cluster, client in
                try await cluster.waitUntilReady(client)
                try await cluster.expect("topic create t --partitions 1")
                try await cluster.expect("topic publish t first")
                try await body(cluster, client, clock)
            }
        }

        private func records(_ client: StormoClient) async throws -> [String?] {
            try await client.fetch("t", partition: 0, offset: 0).records.map(\.record.text)
        }

        private func isNear(_ ms: UInt64?, _ expectedMs: UInt64) -> Bool {
            ms.map { max($0, expectedMs) - min($0, expectedMs) < 10_000 } ?? false
        }

        @Test func `a leap of all clocks ends nothing, and dates come once an operator confirms it`() async throws {
            try await withCluster(faking: 3) { cluster, client, clock in
                try await client.put("session", "1", ttlMs: 168 * Self.hourMs)
                try await cluster.expect("topic publish t later --delay 14d")
                try await cluster.expect(
                    "topic publish t dated --at \(Timestamp.rfc3339(milliseconds: SystemClock.wallMs + 336 * Self.hourMs))"
                )
                #expect(try await client.acquire("lock", owner: "first", ttlMs: 600_000).applied)
                try clock.set(aheadBySeconds: Self.month)
                try await cluster.expectStatus(1, "have leapt by 30d", "stormo clock confirm")
                try await cluster.expect("doctor", code: 1, says: "have leapt")
                #expect(try await client.get("session") != nil)
                #expect(try await !client.acquire("lock", owner: "second", ttlMs: 600_000).applied)
                try clock.set(aheadBySeconds: 0)
                try await cluster.expectStatus(0, within: 90)
                #expect(try await records(client) == ["first"])

                try clock.set(aheadBySeconds: Self.month)
                try await cluster.expectStatus(1, "have leapt")
                try await cluster.expect("clock confirm", says: "n3  20")
                try await eventually("the date has come", cluster.running) {
                    try await records(client) == ["first", "dated"]
                }
                #expect(try await client.get("session") != nil)
                #expect(try await !client.acquire("lock", owner: "second", ttlMs: 600_000).applied)
            }
        }

        @Test func `after a boot behind, everything lasts as long as it was told to, also in a restored cluster`()
            async throws
        {
            let store = try TestDirectory()
            let backups = "\(store.path)/backups"
            var (id, dueMs, correctedMs) = ("", UInt64(0), UInt64(0))
            func expectTimes(_ client: StormoClient) async throws {
                #expect(isNear(try await client.get("session")?.expiryMs, dueMs))
                let waiting = try await client.scheduledRecords("t").records
                #expect(waiting.map(\.id) == [id] && isNear(waiting.first?.dueMs, dueMs))
                let found = try await client.find("t", partition: 0, .time(correctedMs - 24 * Self.hourMs))
                #expect(found.offset == 1 && isNear(found.appendedMs, correctedMs))
            }
            try await withCluster(faking: 3, aheadBySeconds: -Self.month) { cluster, client, clock in
                try await client.put("session", "1", ttlMs: Self.hourMs)
                #expect(try await client.acquire("lock", owner: "first", ttlMs: 600_000).applied)
                let record = Record(key: nil, value: [1], timestampMs: 1)
                id = try await client.publish("t", delayed: [.init(record, due: .after(ms: Self.hourMs))])[0].id
                dueMs = SystemClock.wallMs + Self.hourMs
                try clock.set(aheadBySeconds: 0)
                try await eventually("the date is right", cluster.running) {
                    isNear(client.timeOfDayMs, SystemClock.wallMs)
                }
                correctedMs = SystemClock.wallMs
                try await cluster.expect("topic publish t soon --delay 1s")
                try await eventually("the short delay ends", cluster.running) {
                    try await records(client) == ["first", "soon"]
                }
                try await cluster.expect("clock confirm")
                try await cluster.expectStatus(0, "behind the time of day")
                for process in cluster.running { try await process.killNow() }
                for index in 0..<3 { try cluster.start(index) }
                try await eventually("the records are there", cluster.running) {
                    try await records(client) == ["first", "soon"]
                }
                #expect(try await !client.acquire("lock", owner: "second", ttlMs: 600_000).applied)
                try await expectTimes(client)
                try await cluster.expect("backup save \(backups)")
            }
            try await TestCluster.with(nodes: 3) { cluster, client in
                try await cluster.waitUntilReady(client)
                try await cluster.expect("backup restore \(backups)")
                try await expectTimes(client)
                #expect(try await client.cancelScheduled("t", id: id))
            }
            withExtendedLifetime(store) {}
        }

        @Test func `a backup from a time of wrong clocks keeps its times in its own cluster`() async throws {
            let store = try TestDirectory()
            try await withCluster(faking: 3) { cluster, client, clock in
                func setClocks(behindByHours hours: Int32) async throws {
                    try clock.set(aheadBySeconds: -hours * 3_600)
                    try await eventually("the date follows the clocks", cluster.running) {
                        isNear(client.timeOfDayMs + UInt64(hours) * Self.hourMs, SystemClock.wallMs)
                    }
                }
                try await setClocks(behindByHours: 2)
                try await cluster.expect("topic publish t later --delay 1h")
                try await cluster.expect("backup save \(store.path)/backups")
                try await setClocks(behindByHours: 0)
                try await cluster.expect("backup restore \(store.path)/backups --topic t --as copy")
                let appendedMs = try await client.find("t", partition: 0, .time(1)).appendedMs
                #expect(appendedMs > 0)
                #expect(try await client.find("copy", partition: 0, .time(1)).appendedMs == appendedMs)
                let dueMs = try #require(try await client.scheduledRecords("t").records.first?.dueMs)
                #expect(try await client.scheduledRecords("copy").records.map(\.dueMs) == [dueMs])
            }
            withExtendedLifetime(store) {}
        }

        @Test func `a lock that is taken as the hosts wake lasts, and one from before ends at a confirmation`()
            async throws
        {
            try await withCluster(faking: 3) { cluster, client, clock in
                #expect(try await client.acquire("old", owner: "first", ttlMs: 600_000).applied)
                try clock.set(aheadBySeconds: 7_200, suspendedSeconds: 7_200)
                try await eventually("the new lock is held", cluster.running) {
                    _ = try await client.acquire("new", owner: "first", ttlMs: 600_000)
                    return true
                }
                #expect(try await client.holder(ofLock: "old")?.owner == "first")
                try await cluster.expect("clock confirm")
                #expect(try await client.holder(ofLock: "old") == nil)
                #expect(try await client.holder(ofLock: "new")?.owner == "first")
            }
        }

        @Test func `a boot with clocks ahead ends no key, lock, delay or stored outcome`() async throws {
            let store = try TestDirectory()
            try await withCluster(faking: 3) { cluster, client, clock in
                let dueMs = SystemClock.wallMs + Self.hourMs
                for number in 0..<100 { try await client.put("session/\(number)", "1", ttlMs: Self.hourMs) }
                #expect(try await client.acquire("lock", owner: "first", ttlMs: 600_000).applied)
                try await cluster.expect("topic publish t later --delay 1h")
                try await cluster.expect("topic publish t dated --at \(Timestamp.rfc3339(milliseconds: dueMs))")
                let payment = Transaction(writes: [.increment(Key("balance"), by: 1)])
                try await client.transact(payment, idempotencyKey: "payment")
                func expectNothingEnded(after delayed: String, _ expected: [String]) async throws {
                    try await cluster.expect("topic publish t \(delayed) --delay 1s")
                    try await eventually("only a new delay ends", cluster.running) {
                        try await records(client) == expected
                    }
                    #expect(try await client.scan(prefix: Array("session/".utf8), limit: 200).items.count == 100)
                    #expect(try await !client.acquire("lock", owner: "second", ttlMs: 600_000).applied)
                    try await client.transact(payment, idempotencyKey: "payment")
                    #expect(try await client.get("balance")?.value == Array("1".utf8))
                }
                func boot() async throws {
                    for process in cluster.running { try await process.killNow() }
                    for index in 0..<3 { try cluster.start(index) }
                    try await eventually("the nodes serve", cluster.running) {
                        try await client.put("k", "v")
                        return try await records(client).first == "first"
                    }
                }
                for process in cluster.running { process.signal(SIGSTOP) }
                try clock.set(aheadBySeconds: Self.month)
                try await boot()
                try await expectNothingEnded(after: "a", ["first", "a"])
                try clock.set(aheadBySeconds: 0)
                try await cluster.expectStatus(0, "ahead of the time of day", within: 90)
                try await boot()
                try await cluster.expect("clock confirm")
                try await expectNothingEnded(after: "b", ["first", "a", "b"])
                #expect(isNear(try await client.get("session/0")?.expiryMs, dueMs))
                #expect(try await client.scheduledRecords("t").records.map { isNear($0.dueMs, dueMs) } == [true, true])
                try await cluster.expect("backup save \(store.path)/backups")
            }
            try await TestCluster.with(nodes: 3) { cluster, client in
                try await cluster.waitUntilReady(client)
                try await cluster.expect("backup restore \(store.path)/backups")
                #expect(try await client.get("session/0") != nil)
            }
            withExtendedLifetime(store) {}
        }

        @Test func `after a real outage, a confirmation ends what is overdue and nothing else`() async throws {
            try await withCluster(faking: 3) { cluster, client, clock in
                try await client.put("old", "1", ttlMs: Self.hourMs)
                try await cluster.expect("topic publish t later --delay 1h")
                for process in cluster.running { try await process.killNow() }
                try clock.set(aheadBySeconds: Self.month)
                for index in 0..<3 { try cluster.start(index) }
                try await eventually("the nodes serve", cluster.running) {
                    try await client.put("new", "1", ttlMs: 600_000)
                    return try await records(client) == ["first"]
                }
                try await cluster.expect("clock confirm")
                #expect(try await client.get("old") == nil)
                #expect(try await client.get("new") != nil)
                try await eventually("the delay ends", cluster.running) {
                    try await records(client) == ["first", "later"]
                }
            }
        }

        @Test func `two boots with clocks ahead delete no record`() async throws {
            try await withCluster(faking: 3) { cluster, client, clock in
                // Between two reviews of one topic lies one of the other.
                func publishAndAwaitReview() async throws {
                    let large = Record(key: nil, value: (0..<4_096).map { _ in .random(in: 0...255) }, timestampMs: 1)
                    for _ in 0..<2 {
                        var offset: Offset = 0
                        try await eventually("a record is published", cluster.running) {
                            offset = try await client.publish("small", [large])[0].offset
                            return try await records(client) == ["first"]
                        }
                        try await eventually("retention has run", within: 60, cluster.running) {
                            try await client.find("small", partition: 0, .earliest).offset > offset
                        }
                    }
                }
                try await cluster.expect("topic create small --partitions 1 --retention-bytes 1KiB")
                for _ in 0..<2 {
                    for process in cluster.running { try await process.killNow() }
                    try clock.set(aheadBySeconds: Self.month)
                    for index in 0..<3 { try cluster.start(index) }
                    try await eventually("the record is there", cluster.running) {
                        try await client.put("k", "v")
                        return try await records(client) == ["first"]
                    }
                }
                try await publishAndAwaitReview()
                try clock.set(aheadBySeconds: 0)
                try await cluster.expectStatus(0, "ahead of the time of day", within: 90)
                try await cluster.expect("clock confirm")
                try await publishAndAwaitReview()
                #expect(try await records(client) == ["first"])
            }
        }

        @Test func `a queue's deadlines from a cluster that was ahead hold in another one`() async throws {
            let store = try TestDirectory()
            try await withCluster(faking: 3, aheadBySeconds: Self.month) { cluster, client, clock in
                try clock.set(aheadBySeconds: 0)
                try await eventually("the date is right", cluster.running) {
                    isNear(client.timeOfDayMs, SystemClock.wallMs)
                }
                try await client.createQueue("q", QueueConfiguration(topic: "t", ackWaitMs: 5_000), from: .earliest)
                #expect(try await client.receive(from: "q", waitMs: 20_000).count == 1)
                try await cluster.expect("backup save \(store.path)/backups")
            }
            try await TestCluster.with(nodes: 3) { cluster, client in
                try await cluster.waitUntilReady(client)
                try await cluster.expect("backup restore \(store.path)/backups")
                #expect(try await client.receive(from: "q", waitMs: 20_000).map(\.attempt) == [2])
            }
            withExtendedLifetime(store) {}
        }

        @Test func `a node that starts alone and ahead moves no time, but a cluster that was off does`() async throws {
            try await withCluster(faking: 1) { cluster, client, clock in
                try await client.put("session", "1", ttlMs: 168 * Self.hourMs)
                for process in cluster.running { try await process.killNow() }
                try clock.set(aheadBySeconds: Self.month)
                try cluster.start(0)
                try await cluster.expectStatus(2, "n1 has reached too few nodes")
                try cluster.start(1)
                try await eventually("two nodes serve", cluster.running) {
                    isNear(try await client.put("k", "v").version?.time.milliseconds, SystemClock.wallMs)
                }
                #expect(try await client.get("session") != nil)
                try await eventually("the record is there", cluster.running) { try await records(client) == ["first"] }

                for index in 0..<2 { try await cluster[index].killNow() }
                try clock.set(aheadBySeconds: 12 * Self.month)
                cluster.places.withLock { for index in 0..<3 { $0[index].environment = clock.environment } }
                for index in 0..<3 { try cluster.start(index) }
                try await eventually("the nodes serve", cluster.running) { try await client.get("session") != nil }
                try await cluster.expect("clock confirm")
                #expect(try await client.get("session") == nil)
            }
        }

        @Test func `times of day are true after the clocks were ahead, at a gateway that still is`() async throws {
            try await withCluster(faking: 3, aheadBySeconds: 7_200) { cluster, client, clock in
                let before = try #require(try await client.put("k", "1").version)
                try await cluster.expect("topic create ticks --partitions 1")
                let putSchedule = "schedule put hourly tick --topic ticks --cron @hourly"
                try await cluster.expect(putSchedule)
                try clock.set(aheadBySeconds: 0)
                try await cluster.expectStatus(0, "ahead of the time of day", within: 90)
                let directory = try TestDirectory()
                let gatewayClock = try await FakeClock(in: directory)
                try gatewayClock.set(aheadBySeconds: 1_800)
                var place = try NodePlace.loopback(1)[0]
                place.environment = gatewayClock.environment
                try await cluster.waitUntilReady(try cluster.startGateway(place), at: place)

                let dueMs = SystemClock.wallMs + Self.hourMs
                let due = Timestamp.rfc3339(milliseconds: dueMs)
                let put = try await cluster.http(place).call(
                    "PUT", "/kv/k", #"{"value":2,"expires_at":"\#(due)"}"#)
                #expect(
                    isNear(put.json["expires_at"].text.flatMap { Timestamp.milliseconds(rfc3339: $0) }, dueMs), "\(put)"
                )
                #expect(try #require(try await client.get("k")).version > before)
                try await cluster.expect("topic publish t later --at \(due)")
                try await cluster.expect("topic publish t soon --delay 1s")
                try await eventually("only the short delay ends", cluster.running) {
                    try await records(client) == ["first", "soon"]
                }
                try await cluster.expect(putSchedule)
                let nextMs = try #require(try await client.schedule("hourly")?.nextMs.first)
                #expect(nextMs <= SystemClock.wallMs + Self.hourMs + 1_000)
                withExtendedLifetime(directory) {}
            }
        }
    }
}
