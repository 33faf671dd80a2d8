import StormoClient
import Testing
import Wire

extension ProcessTests {
    /// What an operator runs against a healthy cluster. Faults of the optimiser show here: `make test-long` drives the release
    /// build.
    @Suite struct OperatorCommandTests {
        @Test func `a repair and every benchmark end well on a healthy cluster`() async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                for number in 0..<30 { try await client.put(Key("k/\(number)"), [1]) }
                try await expectRepair(cluster)
                for workload in ["kv put", "kv get", "kv mixed", "kv cas", "topic publish", "topic consume"] {
                    try await expectBenchmark(workload, cluster)
                }
                try await expectFlow(cluster)
            }
        }

        private func expectRepair(_ cluster: TestCluster) async throws {
            let report = try await json("repair", cluster)
            #expect(report["nodes"].items.map { $0["name"].text } == ["n1", "n2", "n3"], "\(report)")
            for node in report["nodes"].items {
                #expect(node["error"] == .null && node["keys_compared"].number ?? 0 > 0, "\(node)")
            }
        }

        private func expectBenchmark(_ workload: String, _ cluster: TestCluster) async throws {
            let report = try await json(
                "bench \(workload) --concurrency 1,32 --duration 200ms --warm-up 0s --keys 100", cluster)
            #expect(report["runs"].items.map { $0["concurrency"].number } == [1, 32], "\(report)")
            for run in report["runs"].items {
                #expect(run["operations"].number ?? 0 > 0 && run["errors"] == .object([:]), "\(workload): \(run)")
            }
        }

        private func expectFlow(_ cluster: TestCluster) async throws {
            let report = try await json("bench topic flow --rate 200 --duration 500ms --warm-up 0s", cluster)
            let run = try #require(report["runs"].items.first, "\(report)")
            #expect(run["acknowledged"].number ?? 0 > 0 && run["errors"] == .object([:]), "\(run)")
        }

        /// What a command prints as JSON; it must end with 0.
        private func json(_ command: String, _ cluster: TestCluster) async throws -> JSON {
            let lines = try await cluster.shell("stormo \(command) -o json 2> errors || { cat errors; false; }")
            #expect(lines.last == "0", "\(command): \(lines)")
            return try JSON(Array(lines.dropLast().joined(separator: "\n").utf8))
        }
    }
}
