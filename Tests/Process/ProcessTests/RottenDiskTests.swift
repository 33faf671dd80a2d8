import Foundation
import StormoClient
import Testing
import Wire

extension ProcessTests {
    /// Files that change while their nodes are not looking.
    @Suite struct RottenDiskTests {
        // So that records reach the topic's files soon.
        private static let arguments = ["--journal-segment-bytes", "1MiB", "--memtable-bytes", "256KiB"]

        private func files(in folder: String, endingIn suffix: String) -> [URL] {
            let names = (try? FileManager.default.subpathsOfDirectory(atPath: folder)) ?? []
            return names.filter { $0.hasSuffix(suffix) }.sorted().map { URL(filePath: "\(folder)/\($0)") }
        }

        @Test func `a node whose newest journal file was cut refuses to start`() async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                try await cluster[1].killNow()
                for number in 0..<40 { try await client.put(Key("k\(number)"), [1]) }
                try await cluster[0].killNow()
                try await cluster[2].killNow()
                let journal = try files(in: cluster.data(2), endingIn: ".journal").map {
                    ($0, try Data(contentsOf: $0))
                }
                let (path, content) = try #require(journal.max { $0.1[16] < $1.1[16] })
                // Within the first block.
                try content[..<8_230].write(to: path)
                try cluster.start(2)
                #expect(try await cluster[2].waitForExit() == .code(1))
                #expect(cluster[2].log.contains("\(path.lastPathComponent) was truncated"), "\(cluster[2].log)")

                var identity = try Data(contentsOf: URL(filePath: "\(cluster.data(2))/IDENTITY"))
                identity[8] += 1
                try identity.write(to: URL(filePath: "\(cluster.data(2))/IDENTITY"))
                try cluster.start(2)
                #expect(try await cluster[2].waitForExit() == .code(78), "a later format needs another program")

                for index in 0..<2 { try cluster.start(index) }
                try await eventually("the two others serve every key", cluster.running) {
                    for number in 0..<40 {
                        guard let found = try? await client.get(Key("k\(number)")), found.value == [1] else {
                            return false
                        }
                    }
                    return true
                }
            }
        }

        /// Flips a bit of a record in a node's topic files.
        private func rot(_ record: Int, of index: Int, _ cluster: TestCluster) throws {
            for path in files(in: cluster.data(index), endingIn: ".log") {
                guard let place = try Data(contentsOf: path).range(of: Data(Self.value(record).suffix(40))) else {
                    continue
                }
                let file = try FileHandle(forWritingTo: path)
                try file.seek(toOffset: UInt64(place.lowerBound))
                try file.write(contentsOf: [Self.value(record).suffix(40)[Self.valueBytes - 40] ^ 1])
                return try file.close()
            }
            Issue.record("record \(record) is in no topic file of n\(index + 1)")
        }

        private static let valueBytes = 16 << 10

        /// Bytes that compression leaves as they are.
        private static func value(_ number: Int) -> [UInt8] {
            var random = SplitMix64(seed: UInt64(number))
            return (0..<valueBytes / 8).flatMap { _ in withUnsafeBytes(of: random.next(), Array.init) }
        }

        @Test func `bit rot in two replicas heals when the third is replaced, and by a repair`() async throws {
            var places = try NodePlace.loopback(4)
            for index in places.indices { places[index].arguments = Self.arguments }
            try await TestCluster.with(places, initialMembers: 3, in: TestDirectory()) { cluster, client in
                try await cluster.waitUntilReady(client)
                _ = try await client.topic("rot", creating: TopicConfiguration(partitions: 1))
                try await cluster.waitUntilPartitionsAreInSync(client)
                for number in 0..<60 {
                    try await client.publish(
                        toExisting: "rot", [Record(key: nil, value: Self.value(number), timestampMs: 1)])
                }
                try await eventually("the first records are in the topic's files", cluster.running) {
                    try (0..<3).allSatisfy { index in
                        try files(in: cluster.data(index), endingIn: ".log").map { try Data(contentsOf: $0).count }
                            .reduce(0, +) > 20 * Self.valueBytes
                    }
                }
                try rot(3, of: 0, cluster)
                try rot(9, of: 1, cluster)
                try await cluster[2].killNow()
                try await eventually("n3 is called dead", cluster.running) {
                    client.cluster?.members.contains { $0.identity.name == "n3" && $0.state == .dead } ?? false
                }
                try cluster.start(3)
                try await eventually("the replacement has begun", cluster.running) {
                    do { _ = try await client.changeRing(.replace("n3", with: "n4")) } catch ClientError.refused(
                        .ringBusy, _)
                    {
                        // It was this very change, asked for before.
                    }
                    return true
                }
                try await cluster.waitUntilReady(client, nodes: ["n1", "n2", "n4"], within: 60)
                let added = try #require(client.cluster?.ring?.members.first { $0.name == "n4" }?.id)
                try await eventually("n4 has the partition", within: 60, cluster.running) {
                    try await client.topic("rot")?.partitions.first?.inSync.contains(added) == true
                }

                let repair = try await cluster.command("repair")
                #expect(repair.code == 0, "\(repair.output)")
                for index in 0..<2 {
                    #expect(try await cluster.statistic("batches_repaired_total", of: index, by: client) == 1)
                    #expect(try await cluster.statistic("logs_dropped_total", of: index, by: client) == 0)
                }
                let status = try await cluster.command("status")
                #expect(status.output.contains("n2 has repaired 1 damaged batch"), "\(status.output)")
                var values: [[UInt8]] = []
                try await eventually("all records are read", cluster.running) {
                    values += try await client.fetch("rot", partition: 0, offset: Offset(values.count)).records.map(
                        \.record.value)
                    return values.count == 60
                }
                #expect(values.indices.allSatisfy { values[$0] == Self.value($0) })
            }
        }
    }
}
