import Foundation
import StormoClient
import Synchronization
import Testing
import Wire

@testable import Stormo

extension ProcessTests {
    /// A node starts on an older copy of its data directory.
    @Suite struct RestoredDirectoryTests {
        private func copyDirectory(of index: Int, _ cluster: TestCluster) async throws {
            try await cluster[index].killNow()
            try FileManager.default.copyItem(atPath: cluster.data(index), toPath: cluster.data(index) + ".copy")
            try cluster.start(index)
        }

        private func restoreDirectory(of index: Int, _ cluster: TestCluster) throws {
            try FileManager.default.removeItem(atPath: cluster.data(index))
            try FileManager.default.moveItem(atPath: cluster.data(index) + ".copy", toPath: cluster.data(index))
        }

        private func awaitRecovery(of index: Int, _ cluster: TestCluster) async throws {
            try await eventually("n\(index + 1) has recovered", within: 90, cluster.running) {
                cluster[index].log.contains("votes again")
            }
            #expect(cluster[index].log.contains("runs on an older copy of its data directory"))
        }

        @Test func `no record is lost when all nodes restart and one is old`() async throws {
            try await TestCluster.with { cluster, client in
                let create = "stormo topic create t --partitions 4 > /dev/null && seq 9 | stormo topic publish t"
                try #require(try await cluster.shell(create).last == "0")
                try await copyDirectory(of: 2, cluster)
                _ = try await cluster.waitUntilLinked(client)
                try await cluster.waitUntilPartitionsAreInSync(client)
                let publish = "for n in $(seq 10 69); do echo $n:$n; done | stormo topic publish t --key-separator :"
                try #require(try await cluster.shell(publish).last == "0")
                for index in 0..<3 { try await cluster[index].killNow() }
                try restoreDirectory(of: 2, cluster)
                for index in 0..<3 { try cluster.start(index) }

                try await awaitRecovery(of: 2, cluster)
                try await cluster.waitUntilPartitionsAreInSync(client)
                // The restored node must now stand in for an intact one.
                try await cluster[0].killNow()
                let read = try await cluster.shell("stormo topic consume t --from start | grep -oE '[0-9]+$' | sort -n")
                #expect(read == (1...69).map(String.init) + ["0"])
            }
        }

        @Test func `an old node and one that missed the writes make no quorum`() async throws {
            try await TestCluster.with { cluster, client in
                try await copyDirectory(of: 2, cluster)
                _ = try await cluster.waitUntilLinked(client)
                try await cluster[1].killNow()
                let write = "for n in $(seq 40); do stormo kv put k$n v > /dev/null || exit; done"
                try #require(try await cluster.shell(write).last == "0")
                try await cluster[2].killNow()
                try restoreDirectory(of: 2, cluster)
                try cluster.start(2)
                try cluster.start(1)

                try await awaitRecovery(of: 2, cluster)
                try await cluster[0].killNow()
                let read = try await cluster.shell("for n in $(seq 40); do stormo kv get k$n; done")
                #expect(read == Array(repeating: "v", count: 40) + ["0"])
            }
        }

        @Test func `the flag starts a recovery`() async throws {
            try await TestCluster.with { cluster, client in
                _ = try await cluster.waitUntilLinked(client)
                try await cluster[2].killNow()
                cluster.places.withLock { $0[2].arguments = ["--restored"] }
                try cluster.start(2)
                try await awaitRecovery(of: 2, cluster)
                #expect(try await cluster.statistic("rollbacks_total", of: 2, by: client) == 1)
            }
        }
    }
}
