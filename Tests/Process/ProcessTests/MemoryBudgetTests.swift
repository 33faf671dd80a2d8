import Foundation
import StormoClient
import Testing
import Wire

extension ProcessTests {
    /// Bursts of requests for large values stay within `node.memory` and `gateway.memory`.
    @Suite struct MemoryBudgetTests {
        private static let memory = ["--memory", "256MiB"]
        private static let memoryBytes = 256 << 20
        private static let script = "\(Project.root)/Tests/Benchmarks/memory-burst.py"

        @Test func `100 requests of each kind at once stay within the memory of nodes and gateway`() async throws {
            var places = try NodePlace.loopback(4)
            for index in places.indices { places[index].arguments = Self.memory }
            let place = places.removeLast()
            try await TestCluster.with(places, in: TestDirectory()) { cluster, client in
                try await cluster.waitUntilReady(client)
                let gateway = try cluster.startGateway(place)
                try await cluster.waitUntilReady(gateway, at: place)
                let token = try #require(cluster.http(place).headers["Authorization"]).dropFirst("Bearer ".count)
                func run(_ kind: String) async throws -> [String: Int] {
                    let output = try await runCommand(
                        [Self.script, "--port", "\(place.port)", "--token", String(token), kind],
                        in: cluster.directory, within: 180)
                    return try JSONDecoder().decode([String: Int].self, from: Data(output.utf8))
                }
                func expectWithinMemory(after what: String) {
                    let processes = cluster.running.filter { $0 !== gateway } + [gateway]
                    print("    \(what): peaks of \(processes.map { $0.residentBytesMost >> 20 }) MiB")
                    for process in processes {
                        #expect(process.exit == nil, "\(process.name) after \(what)")
                        #expect(process.residentBytesMost < Self.memoryBytes, "\(process.name) after \(what)")
                    }
                }
                try #require(try await run("fill") == ["ok": 49])
                for kind in ["listings", "watches", "gets", "fetches", "puts"] {
                    let outcomes = try await run(kind)
                    #expect(outcomes["ok"] ?? 0 > 0, "\(kind): \(outcomes)")
                    expectWithinMemory(after: "\(kind) over HTTP \(outcomes)")
                }
                // No gateway stands between these and the nodes.
                let topic = try #require(try await client.topic("big")).name
                let requests: [(String, @Sendable (Int) async throws -> Void)] = [
                    ("scans", { _ in _ = try await client.scan(prefix: Array("big/".utf8)) }),
                    ("gets", { _ = try await client.get(Key("big/\($0 % 24)")) }),
                    ("fetches", { _ in _ = try await client.fetch(topic, partition: 0, offset: 0, bytesMax: 8 << 20) }),
                ]
                for (kind, request) in requests {
                    let served = await withTaskGroup(of: Bool.self) { group in
                        for number in 0..<100 { group.addTask { (try? await request(number)) != nil } }
                        return await group.reduce(0) { $0 + ($1 ? 1 : 0) }
                    }
                    #expect(served > 0, "\(kind)")
                    expectWithinMemory(after: "\(kind) of a client, \(served) served")
                }
                try await eventually("the scans' memory is free, and a listing is whole", cluster.running) {
                    for index in 0..<3
                    where try await cluster.statistic("memory_scans_bytes", of: index, by: client) > 0 { return false }
                    return try await client.scanAll(prefix: "big/").count == 24
                }
            }
        }
    }
}
