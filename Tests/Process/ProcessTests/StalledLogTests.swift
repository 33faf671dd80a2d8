import Glibc
import StormoClient
import Testing
import Wire

@testable import CommandKit

extension ProcessTests {
    /// Processes whose standard output and standard error are a full pipe, as behind a log collector that has stalled.
    @Suite struct StalledLogTests {
        private final class FullPipe {
            private let path: String
            private let descriptor: Int32
            private var received: [UInt8] = []

            init(in directory: TestDirectory) throws {
                path = directory.newPath("pipe")
                try #require(mkfifo(path, 0o600) == 0)
                descriptor = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC)
                fill()
            }

            deinit { close(descriptor) }

            var launcher: [String] { ["/bin/sh", "-c", "exec \"$@\" > \(path) 2>&1", "sh"] }

            func fill() { while write(descriptor, "\n", 1) == 1 {} }

            /// Empties the pipe, and returns all that it has delivered so far.
            func drain() -> String {
                var buffer = [UInt8](repeating: 0, count: 65_536)
                while case let count = read(descriptor, &buffer, 65_536), count > 0 { received += buffer[..<count] }
                return String(decoding: received, as: UTF8.self)
            }
        }

        @Test func `a node, a gateway and an agent work, and their lines arrive later`() async throws {
            let directory = try TestDirectory()
            let pipe = try FullPipe(in: directory)
            var places = try NodePlace.loopback(3)
            for index in places.indices { places[index].launcher = pipe.launcher }
            try await TestCluster.with([places[0]], in: directory) { cluster, client in
                try await client.put(Key("a"), [1])
                let gateway = try cluster.startGateway(places[1])
                try await cluster.waitUntilReady(gateway, at: places[1])
                let agent = try StormoProcess(
                    "agent",
                    ["agent", "ingestor", "--seeds", cluster.seeds[0], "--metrics", "127.0.0.1:\(places[2].port)"],
                    log: directory.newPath("agent.log"), launcher: pipe.launcher)
                try await eventually("the agent serves its metrics", [agent]) {
                    try await HTTPCaller(port: places[2].port).call("GET", "/metrics").text
                        .contains("stormo_log_lines_dropped_total")
                }
                try await eventually("the lines arrive") {
                    ["node: ", "gateway: listening", "ingestor: starting"].allSatisfy(pipe.drain().contains)
                }
                #expect(try await cluster.statistic("log_lines_dropped_total", of: 0, by: client) == 0)
            }
        }

        @Test func `a node counts the lines that its log refuses`() async throws {
            var place = try NodePlace.loopback(1)[0]
            place.launcher = ["/bin/sh", "-c", "exec \"$@\" 2> /dev/full", "sh"]
            try await TestCluster.with([place], in: TestDirectory()) { cluster, client in
                try await eventually("lines are counted") {
                    try await cluster.statistic("log_lines_dropped_total", of: 0, by: client) > 0
                }
            }
        }

        @Test func `up starts its cluster and stops it, although nothing is ever read`() async throws {
            let directory = try TestDirectory()
            let pipe = try FullPipe(in: directory)
            let port = try FreePorts.take(1)[0]
            let up = try StormoProcess(
                "up",
                ["up", "--data", directory.newPath("data"), "--http", "\(port)", "--nodes", "1", "--apps", "none"],
                log: directory.newPath("up.log"), launcher: pipe.launcher)
            try await eventually("the gateway is ready", [up]) {
                try await HTTPCaller(port: port).call("GET", "/ready").status == 200
            }
            up.signal(SIGTERM)
            #expect(try await up.waitForExit() == .code(0))
            withExtendedLifetime(pipe) {}
        }

        @Test func `a crash waits for the last lines`() async throws {
            let directory = try TestDirectory()
            let pipe = try FullPipe(in: directory)
            var place = try NodePlace.loopback(1)[0]
            (place.launcher, place.environment) = (pipe.launcher, ["SWIFT_BACKTRACE": "enable=no"])
            try await TestCluster.with([place], in: directory) { cluster, _ in
                let node = cluster[0]
                node.signal(SIGILL)
                try await eventually("the lines arrive") { pipe.drain().contains("node: ") }
                #expect(try await node.waitForExit() == .signal(SIGILL))
            }
        }

        @Test func `a service that fails gives up on its log, and a command waits for its reader`() async throws {
            let directory = try TestDirectory()
            let pipe = try FullPipe(in: directory)
            func start(_ arguments: String...) throws -> StormoProcess {
                try StormoProcess(
                    arguments[0], arguments + ["--config", "/no/\(arguments[0])"], log: directory.newPath("failed.log"),
                    launcher: pipe.launcher)
            }
            let command = try start("status")
            for _ in 0..<2 { #expect(try await start("node").waitForExit() == .code(78)) }
            #expect(command.exit == nil)
            let gateway = try start("gateway")
            try await eventually("the reasons arrive") {
                ["/no/status", "/no/gateway"].allSatisfy(pipe.drain().contains)
            }
            for process in [command, gateway] { #expect(try await process.waitForExit() == .code(78)) }
        }
    }
}
