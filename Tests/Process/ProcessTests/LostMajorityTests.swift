import Foundation
import StormoClient
import Testing
import Wire

@testable import Stormo

extension ProcessTests {
    /// The way from one surviving node to a new cluster.
    @Suite struct LostMajorityTests {
        @Test func `the errors name salvage, whose backup is durable, private and restorable`() async throws {
            let directory = try TestDirectory()
            let backups = "\(directory.path)/new/backups"
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                _ = try await client.topic("orders", creating: TopicConfiguration(partitions: 1))
                try await client.publish("orders", (0..<9).map { Record(key: nil, value: [$0], timestampMs: 1) })
                try await cluster.waitUntilPartitionsAreInSync(client)
                try await client.put(Key("kept"), [1], consistency: .all)
                for index in 1..<3 { try await cluster[index].killNow() }

                for command in [
                    "topic elect orders 0 --node n1 --unclean", "kv scan", "backup save \(directory.path)/b",
                ] {
                    let refused = try await cluster.command(command)
                    #expect(refused.code == 1 && refused.output.contains("stormo backup salvage"), "\(refused.output)")
                }
                let salvage = ["backup", "salvage", cluster.data(0), "--to", backups]
                let early = try await runStormo(salvage, in: directory)
                #expect(early.code == 1 && early.output.contains("a node is running in"), "\(early.output)")

                try await cluster[0].killNow()
                let trace = directory.newPath("trace")
                let output = try await runCommand(
                    ["/usr/bin/env", "strace", "-f", "-y", "-o", trace, "-e", "trace=fsync,/^rename"]
                        + [StormoProcess.binary] + salvage, in: directory)
                #expect(
                    output.contains("1 keys, 1 topic, 9 records") && output.contains("warning: 100.0 %"), "\(output)")
                try expectDurable(backups, trace: String(contentsOfFile: trace, encoding: .utf8))
            }
            for name in try FileManager.default.subpathsOfDirectory(atPath: backups) where name != ".lock" {
                let mode = try FileManager.default.attributesOfItem(atPath: "\(backups)/\(name)")[.posixPermissions]
                #expect([0o600, 0o700].contains((mode as? NSNumber)?.intValue), "\(name)")
            }
            try await TestCluster.with(nodes: 1) { cluster, client in
                let restored = try await cluster.command("backup restore \(backups)")
                #expect(restored.code == 0, "\(restored.output)")
                #expect(try await client.get(Key("kept"))?.value == [1])
                let records = try await client.fetch("orders", partition: 0, offset: 0).records
                #expect(records.map(\.record.value) == (0..<9).map { [$0] })
            }
        }

        /// The folder is synced after its last file got its name, then renamed, and then its parent is synced.
        private func expectDurable(_ backups: String, trace: String) throws {
            let calls = trace.split(separator: "\n")
            func last(_ call: String, _ text: String) throws -> Int {
                try #require(calls.lastIndex { $0.contains(call) && $0.contains(text) }, "\(call) \(text) in \(trace)")
            }
            let order = try [
                last("fsync(", "/new>"), last("rename", "/manifest\""), last("fsync(", ".unfinished>"),
                last("rename", ".unfinished\""), last("fsync(", "\(backups)>"),
            ]
            #expect(order == order.sorted(), "\(trace)")
        }
    }
}
