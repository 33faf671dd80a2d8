import Glibc
import Testing

@testable import CommandKit
@testable import Stormo

extension ProcessTests {
    /// Settings that change while a process runs. With a terminal SIGHUP is the end of that.
    @Suite(.enabled(if: !Console.hasTerminal)) struct ReloadTests {
        @Test func `a gateway takes new limits over without a restart, and keeps the old ones when the new are wrong`()
            async throws
        {
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                let port = try FreePorts.take(1)[0]
                let file = cluster.directory.newPath("stormo.yaml")
                func write(_ settings: String) throws {
                    try Files.replace(file, with: Array("log-level: info\ngateway:\n  \(settings)\n".utf8))
                }
                try write("drain: 0s")
                let gateway = try StormoProcess(
                    "gateway",
                    [
                        "gateway", "--config", file, "--listen", "127.0.0.1:\(port)", "--seeds",
                        cluster.seeds.joined(separator: ","),
                    ], log: cluster.directory.newPath("gateway.log"))
                defer { gateway.signal(SIGKILL) }
                let http = HTTPCaller(port: port)
                func statuses() async throws -> Set<Int> {
                    var statuses: Set<Int> = []
                    for _ in 0..<5 { statuses.insert(try await http.call("GET", "/kv/none").status) }
                    return statuses
                }
                try await eventually("the gateway answers", [gateway]) { try await statuses() == [404] }

                try write("rate: 0.01")
                gateway.signal(SIGHUP)
                try await eventually("the rate is limited", [gateway]) { try await statuses() == [429] }

                try write("rate: many")
                gateway.signal(SIGHUP)
                try await eventually("the mistake is named", [gateway]) {
                    gateway.log.contains("the present ones stay: ") && gateway.log.contains("gateway.rate")
                }
                #expect(try await statuses() == [429])

                try write("streams-max: 7")
                gateway.signal(SIGHUP)
                try await eventually("nothing is limited", [gateway]) { try await statuses() == [404] }
                #expect(
                    gateway.log.contains("hold from the next start on settings=\"gateway.drain, gateway.streams-max\""))
            }
        }
    }
}
