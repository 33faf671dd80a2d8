import StormoClient
import Testing
import Wire

@testable import Stormo

extension ProcessTests {
    /// Backups of a cluster at work, brought into another one.
    @Suite struct BackupTests {
        @Test(arguments: [1, 4])
        func `a backup under load has all that was acknowledged before, for any number of nodes`(nodes: Int)
            async throws
        {
            let directory = try TestDirectory()
            let backups = "\(directory.path)/backups"
            var seen: [String: [UInt8]] = [:]
            var records: [PositionedRecord] = []
            var committed: [UInt32: Offset] = [:]
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let load = Load(client)
                try await load.progress(cluster)
                _ = try await client.seek(group: "readers", topic: Load.topic, to: .latest)
                for place in try await client.group("readers")?.partitions ?? [] {
                    committed[place.partition] = place.committed
                }
                try await client.put(Key("short"), [1], ttlMs: 1_000)
                for item in try await client.scanAll(prefix: "load/put/") {
                    seen[item.key.description] = VersionedValue(item.cell)?.value
                }
                for (partition, end) in committed { records += try await read(client, partition, to: end) }
                let first = try await cluster.command("backup save \(backups)")
                #expect(first.code == 0, "\(first.output)")
                try await load.progress(cluster)
                let second = try await cluster.command("backup save \(backups) -o json")
                #expect(second.code == 0, "\(second.output)")
                await load.stop()
            }
            #expect(!seen.isEmpty && !records.isEmpty)
            try await TestCluster.with(nodes: nodes) { cluster, client in
                try await cluster.waitUntilReady(client)
                let restored = try await cluster.command("backup restore \(backups)")
                #expect(restored.code == 0, "\(restored.output)")
                for (key, value) in seen { #expect(try await client.get(Key(key))?.value == value, "\(key)") }
                for (partition, end) in committed {
                    let found = try await read(client, partition, to: end)
                    #expect(found == records.filter { $0.position.partition == partition }, "partition \(partition)")
                }
                let group = try await client.group("readers")
                for place in group?.partitions ?? [] {
                    #expect(place.committed == committed[place.partition])
                    #expect((place.committed ?? 0) <= place.end ?? 0)
                }
                #expect(try await client.get(Key("short")) == nil)
                let again = try await cluster.command("backup restore \(backups)")
                #expect(again.code == 1 && again.output.contains("restored into an empty cluster"), "\(again.output)")
            }
        }

        /// Its base has the keys k/0 to k/49, and two layers change them. Retention has taken two of its file's ten records.
        @Test func `a stored backup of format 2 restores wholly and in part`() async throws {
            let backup = "\(Project.root)/Tests/Process/Released/backup-2"
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                for selection in [
                    "", " --prefix k/ --as copy/", " --topic events --as copy", " --topic events --as copy",
                ] {
                    try await cluster.expect("backup restore \(backup)\(selection)")
                }
                for (prefix, topic) in [("k/", "events"), ("copy/", "copy")] {
                    #expect(try await client.scanAll(prefix: prefix).count == 49)
                    for (number, text) in ["first", "changed", "back", nil].enumerated() {
                        #expect(try await client.get(Key("\(prefix)\(number)"))?.value == text.map { Array($0.utf8) })
                    }
                    let records = try await client.fetch(topic, partition: 0, offset: 0).records
                    #expect(records.map(\.position.offset) == Array(2..<10))
                }
            }
        }

        private func read(_ client: StormoClient, _ partition: UInt32, to end: Offset) async throws
            -> [PositionedRecord]
        {
            var (records, next) = ([PositionedRecord](), Offset(0))
            while next < end {
                let found = try await client.fetch(Load.topic, partition: partition, offset: next)
                records += found.records.filter { $0.position.offset < end }
                next = found.nextOffset
            }
            return records
        }

        @Test func `offsets stay where retention has taken records`() async throws {
            let directory = try TestDirectory()
            let backups = "\(directory.path)/backups"
            var extents: [LogExtent?] = []
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let topic = TopicConfiguration(partitions: 1, retentionBytes: 1)
                _ = try await client.topic("short", creating: topic)
                let value = [UInt8](repeating: 1, count: 900_000)
                for _ in 0..<90 {
                    try await client.publish(
                        "short", [Record(key: nil, value: value + [UInt8.random(in: 0...9)], timestampMs: 1)])
                }
                try await eventually("retention has begun", within: 60, cluster.running) {
                    try await client.topic("short")?.partitions[0].extent?.firstOffset ?? 0 > 0
                }
                // What is left is kept from now on, also where it is restored.
                _ = try await client.alterTopic("short", TopicConfiguration(partitions: 1))
                try await eventually("all nodes know", cluster.running) {
                    try await client.topics().first?.configuration.retentionBytes == 0
                }
                try await client.publish("short", [Record(key: nil, value: [7], timestampMs: 1)])
                let saved = try await cluster.command("backup save \(backups)")
                #expect(saved.code == 0, "\(saved.output)")
                extents = try await client.topic("short")?.partitions.map(\.extent) ?? []
            }
            let before = try #require(extents.first ?? nil)
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let restored = try await cluster.command("backup restore \(backups)")
                #expect(restored.code == 0, "\(restored.output)")
                let after = try #require(try await client.topic("short")?.partitions[0].extent)
                #expect(after.highWatermark == before.highWatermark)
                try await eventually("the deleted offsets count as deleted again", within: 60, cluster.running) {
                    try await client.topic("short")?.partitions[0].extent?.firstOffset == before.firstOffset
                }
                let last = try await client.fetch("short", partition: 0, offset: before.highWatermark - 1)
                #expect(last.records.map(\.position.offset) == [before.highWatermark - 1])
                #expect(last.records.map(\.record.value) == [[7]])
            }
        }

        @Test func `a node may be stopped when the others have all that they need`() async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                try await client.publish("events", [Record(key: nil, value: [1], timestampMs: 1)])
                try await cluster.waitUntilPartitionsAreInSync(client)
                #expect(try await cluster.command("node drain n1 --wait 30s").code == 0)
                try await cluster[1].killNow()
                let blocked = try await cluster.command("node drain n1 --dry-run")
                #expect(blocked.code == 1 && blocked.output.contains("n2 must work first"), "\(blocked.output)")
                try cluster.start(1)
                let waited = try await cluster.command("node drain n1 --wait 60s", within: 90)
                #expect(waited.code == 0, "\(waited.output)")
                let unknown = try await cluster.command("node drain n9")
                #expect(unknown.code == 78 && unknown.output.contains("there are n1, n2, n3"), "\(unknown.output)")
            }
        }
    }
}
