import Glibc
import StormoClient
import Testing
import Wire

@testable import Stormo

extension ProcessTests {
    @Suite struct NodeCompactTests {
        @Test func `node compact frees the space of deleted keys, and names a node that is down`() async throws {
            try await TestCluster.with(NodePlace.loopback(3), in: TestDirectory()) { cluster, client in
                var random = SplitMix64(seed: 1)
                // 2 MB within the runs, and 2 MB of large values beside them.
                let values = (0..<550).map { index in
                    (0..<(index % 11 == 0 ? 40_000 : 4_000)).map { _ in UInt8(truncatingIfNeeded: random.next()) }
                }
                for (index, value) in values.enumerated() { try await client.put(Key("k\(index)"), value) }
                let first = try await cluster.command("node compact")
                #expect(first.code == 0, "\(first.output)")
                #expect(try await cluster.statistic("storage_run_bytes", of: 0, by: client) > 3_500_000)

                for index in 20..<values.count { _ = try await client.delete(Key("k\(index)")) }
                let second = try await cluster.command("node compact n1 -o json")
                #expect(second.code == 0 && second.output.contains("bytes_after"), "\(second.output)")
                #expect(!second.output.contains("\"n2\""))
                #expect(try await cluster.statistic("storage_run_bytes", of: 0, by: client) < 1_000_000)
                for index in 0..<20 { #expect(try await client.get(Key("k\(index)"))?.value == values[index]) }

                cluster[2].signal(SIGKILL)
                _ = try await cluster[2].waitForExit()
                let third = try await cluster.command("node compact")
                #expect(third.code == 1 && third.output.contains("n3: it is down"), "\(third.output)")
            }
        }
    }
}
