import Glibc
import StormoClient
import Testing
import Wire

@testable import CommandKit

extension ProcessTests {
    /// Parts of a backup, restored into the cluster that was saved.
    @Suite struct PartialRestoreTests {
        /// A running cluster with a directory for its backups.
        private struct Site {
            let cluster: TestCluster
            let client: StormoClient
            let directory: TestDirectory

            var backups: String { "\(directory.path)/backups" }

            func save() async throws {
                let saved = try await cluster.command("backup save \(backups)")
                try #require(saved.code == 0, "\(saved.output)")
            }

            func restore(
                _ flags: String, code: Int32 = 0, says texts: String...,
                sourceLocation: SourceLocation = #_sourceLocation
            ) async throws {
                let result = try await cluster.command("backup restore \(backups) \(flags)")
                #expect(
                    result.code == code && texts.allSatisfy(result.output.contains), "\(result)",
                    sourceLocation: sourceLocation)
            }

            /// Starts a command that the test interferes with.
            func start(_ arguments: [String]) throws -> StormoProcess {
                try StormoProcess(
                    "backup", ["backup"] + arguments + ["--seeds", cluster.seeds.joined(separator: ",")],
                    log: directory.newPath("backup.log"))
            }

            /// Publishes each number as a batch of its own.
            func publish(_ numbers: Range<Int>, to topic: String) async throws {
                _ = try await client.topic(topic, creating: TopicConfiguration(partitions: 1))
                for number in numbers {
                    try await client.publish(topic, [Record(key: nil, value: Array("\(number)".utf8), timestampMs: 1)])
                }
            }

            func numbers(in topic: String) async throws -> [Int?] {
                try await client.fetch(topic, partition: 0, offset: 0).records.map { Self.number($0.record) }
            }

            /// Receives and acknowledges messages.
            func work(_ count: Int, in queue: String) async throws -> [Int?] {
                var messages = try await client.receive(from: queue, max: count, waitMs: 5_000)
                // A batch does not wait for a slow fetch.
                if messages.count < count {
                    messages += try await client.receive(from: queue, max: count - messages.count)
                }
                try await client.ack(messages.map(\.receipt), in: queue)
                return messages.map { Self.number($0.record) }
            }

            private static func number(_ record: Record) -> Int? { Int(String(decoding: record.value, as: UTF8.self)) }
        }

        private func withSite(nodes: Int = 1, _ body: (Site, StormoClient) async throws -> Void) async throws {
            try await TestCluster.with(nodes: nodes) { cluster, client in
                try await cluster.waitUntilReady(client)
                try await body(Site(cluster: cluster, client: client, directory: try TestDirectory()), client)
            }
        }

        @Test func `deleted keys come back, and changed ones only when told`() async throws {
            try await withSite { site, client in
                func values() async throws -> [String: [UInt8]] {
                    try await client.scanAll(prefix: "").reduce(into: [:]) {
                        $0["\($1.key)"] = VersionedValue($1.cell)?.value
                    }
                }
                for name in ["a/deleted", "a/changed", "a/same", "b/deleted"] { try await client.put(Key(name), [1]) }
                let expiryMs = try #require(try await client.put(Key("a/brief"), [1], ttlMs: 3_600_000).expiryMs)
                try await site.save()
                for name in ["a/deleted", "a/brief", "b/deleted"] { try await client.delete(Key(name)) }
                for name in ["a/changed", "a/new"] { try await client.put(Key(name), [2]) }
                var expected: [String: [UInt8]] = ["a/changed": [2], "a/same": [1], "a/new": [2]]

                try await site.restore("--prefix a/ --overwrite --dry-run", says: "2 created, 1 replaced, 1 unchanged")
                try await site.restore("--prefix a/ --prefix c/", code: 1, says: "no key that begins with 'c/'")
                try await site.restore(
                    "--prefix a/ --as \(String(repeating: "x", count: 506))", code: 1, says: "invalid key")
                #expect(try await values() == expected)

                try await site.restore("--prefix a/", says: "2 created, 0 replaced, 1 unchanged, 1 kept", "a/changed")
                expected.merge(["a/deleted": [1], "a/brief": [1]]) { $1 }
                #expect(try await values() == expected)
                let restoredMs = try #require(try await client.get(Key("a/brief"))?.expiryMs)
                #expect(abs(Int64(restoredMs) - Int64(expiryMs)) < 30_000)

                try await site.restore("--prefix a/ --overwrite", says: "0 created, 1 replaced, 3 unchanged")
                try await site.restore("--prefix b/ --as old/b- -o jsonl", says: #""created":1"#)
                expected.merge(["a/changed": [1], "old/b-deleted": [1]]) { $1 }
                #expect(try await values() == expected)
            }
        }

        @Test func `a topic comes back with its groups, and replaces another only when told`() async throws {
            try await withSite { site, client in
                try await site.publish(0..<5, to: "orders")
                try await client.seek(group: "billing", topic: "orders", to: .offset(3))
                try await client.put(Key("key"), [1])
                try await site.save()
                try await client.delete(Key("key"))
                try await client.deleteTopic("orders")
                try await site.restore("--topic orders --dry-run", says: "topic orders: created, 5 records")
                try await site.restore("--topic order", code: 1, says: "has no topic 'order'")
                #expect(try await client.topics().isEmpty)

                // The new topic is shorter than the saved one and has its settings, like an interrupted restore.
                try await site.publish(7..<9, to: "orders")
                try await client.createQueue("work", QueueConfiguration(topic: "orders"))
                try await site.restore("--prefix key --topic orders", code: 1, says: "--as", "--overwrite")
                #expect(try await client.get(Key("key")) == nil)
                try await site.restore("--topic orders --as copy", says: "topic orders as copy: created")
                #expect(try await site.numbers(in: "copy") == [0, 1, 2, 3, 4])
                #expect(try await site.numbers(in: "orders") == [7, 8])

                try await site.restore(
                    "--topic orders --overwrite", says: "replaced", "queue 'work' belongs to the previous")
                #expect(try await site.numbers(in: "orders") == [0, 1, 2, 3, 4])
                #expect(try await client.group("billing")?.partitions.map(\.committed) == [3, 3])
                try await client.seek(group: "billing", topic: "orders", to: .latest)
                try await site.restore("--topic orders", says: "unchanged", "group 'billing' keeps its position")
                #expect(try await client.group("billing")?.partitions.map(\.committed) == [3, 5])
            }
        }

        @Test func `a damaged backup replaces no topic`() async throws {
            try await withSite { site, _ in
                try await site.publish(0..<2, to: "orders")
                try await site.save()
                try await site.publish(2..<3, to: "orders")
                #expect(try await site.cluster.shell("truncate -s -1 \(site.backups)/*/log-*") == ["0"])
                try await site.restore("--topic orders --overwrite", code: 1, says: "is damaged")
                #expect(try await site.numbers(in: "orders") == [0, 1, 2])
            }
        }

        @Test func `a queue delivers what was unsettled in the backup`() async throws {
            try await withSite { site, client in
                try await site.publish(0..<4, to: "jobs")
                try await client.createQueue("work", QueueConfiguration(topic: "jobs", attemptsMax: 9))
                #expect(try await site.work(2, in: "work") == [0, 1])
                try await site.save()
                try await site.publish(4..<5, to: "jobs")
                #expect(try await site.work(9, in: "work") == [2, 3, 4])

                try await site.restore("--queue work", code: 1, says: "queue 'work' exists")
                try await site.restore("--queue work --as again", says: "queue work as again: created")
                #expect(try await site.work(9, in: "again") == [2, 3, 4])
                try await site.restore("--queue work --as again", says: "queue work as again: unchanged")
                let again = try #require(try await client.queue("again"))
                #expect(again.partitions.map(\.ready) == [0])
                #expect(again.configuration.attemptsMax == 9 && again.configuration.deadLetterTopic == "again.dead")

                try await site.restore(
                    "--queue work --overwrite", says: "topic jobs: unchanged", "queue work: replaced")
                #expect(try await site.work(9, in: "work") == [2, 3, 4])

                try await client.deleteQueue("work")
                try await client.deleteTopic("jobs")
                try await site.publish(7..<12, to: "jobs")
                try await site.restore("--queue work --overwrite", code: 1, says: "add --topic jobs --overwrite")
                try await client.deleteTopic("jobs")
                try await site.restore("--queue work", says: "topic jobs: created", "queue work: created")
                #expect(try await site.work(9, in: "work") == [2, 3])
            }
        }

        @Test func `the advice to delete a queue that owns its topic says which jobs that deletes`() async throws {
            try await withSite { site, client in
                try #require(try await site.cluster.command("queue create mail --owns-topic").code == 0)
                try await site.publish(0..<1, to: "mail")
                try await site.save()
                #expect(try await site.work(1, in: "mail") == [0])
                try await site.publish(2..<3, to: "mail")
                for flags in ["--overwrite", "--as other"] {
                    try await site.restore(
                        "--queue mail \(flags)", code: 1, says: "deletes the jobs that were published")
                }
                #expect(try await site.work(1, in: "mail") == [2])
            }
        }

        @Test func `a killed restore is completed by running it again`() async throws {
            try await withSite { site, client in
                try await site.publish(0..<2, to: "first")
                try await site.publish(0..<600, to: "second")
                try await site.save()
                for topic in ["first", "second"] { try await client.deleteTopic(topic) }
                let restore = try site.start(["restore", site.backups, "--topic", "first", "--topic", "second"])
                let deadline = ContinuousClock.now + .seconds(30)
                // Polls without a pause, to stop the restore early in the second topic.
                while (try? await client.find("second", partition: 0, .latest).highWatermark) ?? 0 == 0 {
                    try #require(ContinuousClock.now < deadline, "\(restore.logTail())")
                }
                try await restore.killNow()
                try await site.restore("--topic first --topic second", says: "first: unchanged")
                #expect(try await site.numbers(in: "second") == Array(0..<600))
            }
        }

        @Test func `closed letters stay closed in any order of restores`() async throws {
            try await withSite { site, client in
                try await site.publish(0..<10, to: "mail")
                try await client.createQueue("mail", topic: "mail")
                for _ in 0..<10 {
                    let receipts = try await client.receive(from: "mail", waitMs: 20_000).map(\.receipt)
                    try await client.reject(receipts, in: "mail", reason: "bad")
                }
                try await client.redrive("mail", ids: (0..<6).map { "0@\($0)" })
                for number in 0..<6 { #expect(try await site.work(1, in: "mail") == [number]) }
                try await client.discard("mail", ids: ["0@6", "0@7", "0@8"])
                try await site.save()
                let (queue, letters) = ("--queue mail", "--topic mail.dead")
                for steps in [["\(queue) \(letters)"], [queue, letters], [letters, queue]] {
                    try await client.deleteQueue("mail")
                    for topic in ["mail", "mail.dead"] { try await client.deleteTopic(topic) }
                    for flags in steps { try await site.restore(flags) }
                    #expect(try await client.peek("mail", .dead).items.map(\.id) == ["0@9"], "\(steps)")
                }
                try await client.deleteTopic("mail.dead")
                try await site.restore(letters)
                #expect(try await client.redrive("mail").count == 1)
                #expect(try await site.work(1, in: "mail") == [9])
            }
        }

        @Test func `the pause of a failed restore is reported, can be given up, and ends with its topic`() async throws
        {
            try await withSite { site, client in
                try await site.publish(0..<600, to: "t")
                try await site.save()
                try await client.deleteTopic("t")
                let restore = try site.start(["restore", site.backups, "--topic", "t"])
                let deadline = ContinuousClock.now + .seconds(30)
                while (try? await client.find("t", partition: 0, .latest).highWatermark) ?? 0 == 0 {
                    try #require(ContinuousClock.now < deadline, "\(restore.logTail())")
                }
                try await restore.killNow()
                let key = Key.system("timer-pause/t")
                let pause = try #require(try await client.get(key)).value
                try await site.publish(700..<701, to: "t")
                _ = try await site.cluster.command("topic publish t 701 --delay 0")
                #expect(try await site.cluster.command("status").output.contains("stormo backup abandon t"))
                #expect(try await client.scheduledRecords("t").records.count == 1)
                for code: Int32 in [0, 1] { #expect(try await site.cluster.command("backup abandon t").code == code) }
                try await eventually("the timer fires") {
                    try await site.numbers(in: "t").filter { $0 ?? 0 >= 700 } == [700, 701]
                }

                // A deletion that is killed after its first step leaves the pause.
                try await client.deleteTopic("t")
                try await client.put(key, pause)
                try await site.publish(0..<1, to: "t")
                _ = try await site.cluster.command("topic publish t 1 --delay 0")
                try await eventually("the successor's timer fires") { try await site.numbers(in: "t") == [0, 1] }
                #expect(try await !site.cluster.command("status").output.contains("restore"))
                try await client.deleteTopic("t")
                #expect(try await client.get(key) == nil)
            }
        }

        @Test(arguments: [false, true])
        func `a save outlasts a cluster that does not respond for a while`(isLossKnown: Bool) async throws {
            try await withSite(nodes: 3) { site, client in
                try await site.publish(0..<3, to: "orders")
                for index in 1..<3 { site.cluster[index].signal(SIGSTOP) }
                try await eventually("the first node has lost the others") {
                    guard isLossKnown else { return true }
                    return try await site.cluster.statistic("members_alive", of: 0, by: client) == 1
                }
                // The command's deadline comes before the frozen nodes' handshakes time out.
                let save = try site.start(["save", site.backups, "--timeout", "4s"])
                try await eventually("a request has failed", [save]) { save.log.contains("retrying") }
                for index in 1..<3 { site.cluster[index].signal(SIGCONT) }
                #expect(try await save.waitForExit(within: 60) == .code(0), "\(save.logTail())")
                #expect(save.log.contains("1 topic, 3 records"), "\(save.logTail())")
            }
        }
    }
}
