import StormoClient
import Testing
import Wire

@testable import CommandKit

extension ProcessTests {
    /// Scheduled backups displace no other cluster's, and `status` says why they fail.
    @Suite struct BackupOwnershipTests {
        /// Saves at its start, and then not for years.
        private func schedule(
            _ cluster: TestCluster, into folder: String, then: String = "true", launcher: [String] = []
        ) throws -> StormoProcess {
            try StormoProcess(
                "backup",
                [
                    "backup", "run", folder, "--cron", "0 0 29 2 *", "--keep", "1w", "--then", then, "--seeds",
                    cluster.seeds[0],
                ],
                log: cluster.directory.newPath("backup.log"), launcher: launcher)
        }

        private func wait(for text: String, from process: StormoProcess) async throws {
            try await eventually("the schedule prints '\(text)'", within: 90, [process]) { process.log.contains(text) }
        }

        private func backups(in folder: String) throws -> [String] {
            try Files.names(in: folder).filter { !$0.hasPrefix(".") }.sorted()
        }

        private func rebuild(_ cluster: TestCluster) async throws {
            try await cluster[0].killNow()
            Files.removeTree(cluster.data(0))
            try cluster.start(0)
            try await cluster.expectStatus(0)
        }

        @Test func `the backup from before a disaster outlasts an empty cluster, a stranger and a restored one`()
            async throws
        {
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                let folder = cluster.directory.newPath("backups")
                let id = try #require(client.cluster?.ring?.clusterID)
                try await cluster.expect("kv put precious 42")
                let first = try schedule(cluster, into: folder, then: "echo tag $2")
                try await wait(for: "tag \(id)", from: first)
                try await first.killNow()
                let good = try backups(in: folder)

                try await rebuild(cluster)
                try await cluster.expect("token create root --role admin")
                let second = try schedule(cluster, into: folder)
                try await cluster.expectStatus(0, "scheduled backups wait", good[0])
                try await cluster.expect("kv put stray 1")
                try await cluster.expectStatus(1, "was not restored from", good[0])
                #expect(try backups(in: folder) == good && !second.log.contains("is copied"))

                // The schedule outlives this cluster, and finds the next one.
                try await rebuild(cluster)
                try await cluster.expect("backup restore \(folder)")
                try await wait(for: "is copied", from: second)
                try await cluster.expectStatus(0)
                try await second.killNow()
                #expect(try backups(in: folder).dropLast() == good[...])

                try await rebuild(cluster)
                try await cluster.expect("backup restore \(folder)", code: 1, says: "choose one with --name")
                try await cluster.expect("backup restore \(folder) --name \(good[0])")
                try await cluster.expect("kv get precious", says: "42")
            }
        }

        @Test(.enabled(if: FakeClock.obstacle == nil, "needs a C compiler"))
        func `a backup from a host with a wrong clock does not stay the newest`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                let folder = cluster.directory.newPath("backups")
                let clock = try await FakeClock(in: cluster.directory)
                try clock.set(aheadBySeconds: 30 * 86_400)
                let first = try await runStormo(
                    ["backup", "save", folder, "--seeds", cluster.seeds[0]], environment: clock.environment,
                    in: cluster.directory)
                #expect(first.code == 0, "\(first.output)")
                try await cluster.expect("kv put later 1")
                try await cluster.expect("backup save \(folder)")
                try await rebuild(cluster)
                try await cluster.expect("backup restore \(folder)")
                try await cluster.expect("kv get later", says: "1")
            }
        }

        @Test func `a schedule without its copies is a problem`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                try await BackupStatus.record(.copied, of: "the last", in: client)
                try await eventually("the copy is overdue", cluster.running) {
                    try await BackupStatus.expectBackups(everyMs: 1_500, withCopies: false, in: client)
                    try await BackupStatus.record(.saved, of: "another", in: client)
                    let status = try await cluster.command("status")
                    return status.code == 1 && status.output.contains("has lost its --then")
                }
            }
        }

        @Test func `a save or copy that has never succeeded is a problem until it does`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                let folder = cluster.directory.newPath("backups")
                try await client.put(Key("large"), (0..<200_000).map { _ in UInt8.random(in: 0...255) })
                let smallDisk = ["/bin/sh", "-c", "trap '' XFSZ; ulimit -f 64; exec \"$@\"", "sh"]
                let cramped = try schedule(cluster, into: folder, launcher: smallDisk)
                try await cluster.expectStatus(1, "no backup has succeeded", "too large")
                try await cluster.expect("doctor", code: 1, says: "too large")
                try await eventually("the schedule has released its lock") {
                    try await client.holder(ofLock: "stormo/backup") == nil
                }
                try await cramped.killNow()

                let uncopied = try schedule(cluster, into: folder, then: "exit 7")
                try await cluster.expectStatus(
                    1, "no off-site copy of a backup has succeeded", "--then ended", within: 90)
                try await uncopied.killNow()

                let repaired = try schedule(cluster, into: folder)
                try await wait(for: "is copied", from: repaired)
                try await cluster.expectStatus(0)
                #expect(try backups(in: folder).count == 1)
                try await repaired.killNow()
            }
        }
    }
}
