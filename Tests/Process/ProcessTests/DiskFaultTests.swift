import Glibc
import StormoClient
import Testing
import Wire

@testable import CommandKit
@testable import Stormo

extension ProcessTests {
    /// A node whose disk is full says so and takes no more writes; the others go on.
    @Suite(.enabled(if: Namespaces.obstacle == nil, Comment(rawValue: Namespaces.obstacle ?? "")))
    struct DiskFaultTests {
        private static let disk = "/mnt"
        private static let diskBytes = 12 << 20

        @Test func `a node with a full disk is read-only until there is room, the cluster goes on`() async throws {
            let directory = try TestDirectory()
            // A disk that only the first node sees, and that is gone with the mounts.
            let mounts = try await Namespaces([.mounts], in: directory)
            try await mounts.run(
                ["/usr/bin/mount", "-t", "tmpfs", "-o", "size=\(Self.diskBytes),mode=0700", "stormo-test", Self.disk])
            var places = try NodePlace.loopback(3)
            places[0].launcher = mounts.launcher
            places[0].data = "\(Self.disk)/n1"
            // So small that the node needs more disk all the time.
            for index in places.indices {
                places[index].arguments = ["--journal-segment-bytes", "1MiB", "--memtable-bytes", "256KiB"]
            }
            try await KeyScene.with(places, in: directory) { scene in
                for round in 0..<TestLength.rounds(1, long: 5) {
                    scene.load.history.resetGaps()
                    let ballast = try Ballast(mounts.outside("\(Self.disk)/ballast"))
                    let filler = Filler(scene.client, round: round)
                    var (readOnly, status) = (UInt64(0), (code: Int32(0), output: ""))
                    // A node that frees space by merging, or by shrinking its journal, rightly takes writes again. Only a pass that
                    // ends with a full disk counts, and every other one leaves the node less to free.
                    repeat {
                        try await eventually("the node with the full disk is read-only", scene.cluster.running) {
                            try ballast.grow()
                            try await filler.write()
                            return try await scene.cluster.statistic("storage_read_only", of: 0, by: scene.client) == 1
                        }
                        try await scene.expectRecovery(after: "the disk of n1 is full, round \(round + 1)")
                        try await scene.load.progress(scene.cluster, 50)
                        for _ in 0..<10 { try await filler.write() }
                        readOnly = try await scene.cluster.statistic("storage_read_only", of: 0, by: scene.client)
                        status = try await scene.cluster.command("status")
                    } while try ballast.grow() >= Self.diskBytes / 64
                    #expect(readOnly == 1)
                    #expect(scene.cluster[0].exit == nil)
                    #expect(scene.cluster[0].log.contains("n1 is read-only: the disk is full"))
                    #expect(status.code == 1 && status.output.contains("n1 is read-only"), "\(status.output)")

                    scene.load.history.resetGaps()
                    try ballast.remove()
                    try await eventually("the node takes writes again", scene.cluster.running) {
                        try await scene.cluster.statistic("storage_read_only", of: 0, by: scene.client) == 0
                            && scene.cluster[0].log.contains("n1 accepts writes again")
                    }
                    try await scene.expectRecovery(after: "there is room again, round \(round + 1)")
                    try await filler.expectAll()
                }
            }
        }

        @Test func `deletions get a cluster out when all of its disks are full`() async throws {
            let directory = try TestDirectory()
            let mounts = try await Namespaces([.mounts], in: directory)
            try await mounts.run(["/usr/bin/mount", "-t", "tmpfs", "stormo-test", Self.disk])
            var places = try NodePlace.loopback(3)
            for index in places.indices {
                let disk = "\(Self.disk)/n\(index + 1)"
                try await mounts.run(
                    ["/usr/bin/mount", "--mkdir", "-t", "tmpfs", "-o", "size=\(Self.diskBytes)", "stormo-test", disk])
                places[index].launcher = mounts.launcher
                places[index].data = disk
                places[index].arguments = ["--journal-segment-bytes", "1MiB"]
            }
            try await TestCluster.with(places, in: directory) { cluster, client in
                try await cluster.waitUntilReady(client)
                func all(_ statistic: String, _ holds: (UInt64) -> Bool) async throws -> Bool {
                    for index in 0..<3 where !holds(try await cluster.statistic(statistic, of: index, by: client)) {
                        return false
                    }
                    return true
                }
                try await client.put(Key("doomed"), [1])
                let record = Record(key: nil, value: (0..<100_000).map { _ in .random(in: 0...255) }, timestampMs: 1)
                for topic in ["deleted", "expired"] {
                    _ = try await client.topic(topic, creating: TopicConfiguration(partitions: 1))
                    for _ in 0..<20 { _ = try await client.publish(topic, [record]) }
                }
                let ballasts = try (1...3).map { try Ballast(mounts.outside("\(Self.disk)/n\($0)/ballast")) }
                for index in 0..<3 { try await cluster[index].killNow() }
                for index in 0..<3 { try cluster.start(index) }
                // A start writes into the space of its reserve, which the ballast must not take at that moment.
                try await eventually("all nodes have started again", cluster.running) {
                    cluster.running.allSatisfy { $0.log.ranges(of: "has started").count == 2 }
                }
                try await eventually("all nodes are read-only", cluster.running) {
                    for ballast in ballasts { try ballast.grow() }
                    return try await all("storage_read_only") { $0 == 1 }
                }

                try await client.delete(Key("doomed"))
                #expect(try await client.get(Key("doomed")) == nil)
                _ = try await client.alterTopic("expired", TopicConfiguration(partitions: 1, retentionMs: 1))
                try await client.deleteTopic("deleted")
                try await eventually("the records are gone from all disks", within: 60, cluster.running) {
                    try await all("storage_log_bytes") { $0 == 0 }
                }
                try await eventually("all nodes take writes", cluster.running) {
                    try await all("storage_read_only") { $0 == 0 }
                }
                try await client.put(Key("new"), [2])
                #expect(try await client.publish("expired", [record]).map(\.offset) == [20])
            }
        }
    }
}

/// Values that need room, each under a key of its own.
private final class Filler {
    private let client: StormoClient
    private let round: Int
    private var count = 0

    init(_ client: StormoClient, round: Int) {
        self.client = client
        self.round = round
    }

    private func key(_ number: Int) -> Key { Key("filler/\(round)/\(number)") }

    private func value(_ number: Int) -> [UInt8] {
        [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: 32 << 10)
    }

    /// Writes one more; it must be acknowledged whatever the disk of one node does.
    func write() async throws {
        try await client.put(key(count), value(count))
        count += 1
    }

    /// Everything that was acknowledged is there.
    func expectAll() async throws {
        for number in 0..<count { #expect(try await client.get(key(number))?.value == value(number)) }
        print("    \(count) values of 32 KiB were written meanwhile and are there")
    }
}
