import Foundation
import Glibc
import Synchronization
import Testing

@testable import CommandKit
@testable import Stormo

extension ProcessTests {
    /// A whole cluster with its applications, as `stormo up` runs it.
    @Suite struct UpTests {
        private static let adminToken = "the token of these tests"
        private static let samples = "\(Project.root)/deploy/sample-data"

        /// What callers have done, and whether they should go on.
        private final class Calls: Sendable {
            private let state = Mutex((count: 0, areOver: false))
            var count: Int { state.withLock { $0.count } }
            var areOver: Bool { state.withLock { $0.areOver } }
            func add() { state.withLock { $0.count += 1 } }
            func end() { state.withLock { $0.areOver = true } }
        }

        /// A running `up` and how to reach it.
        private struct Running {
            let process: StormoProcess
            let http: HTTPCaller
            let directory: UpDirectory

            /// The children as `up` has noted them.
            var children: [UpState.Process] { (try? directory.state())?.processes ?? [] }

            func pid(of name: String) -> Int32? { children.first { $0.name == name }?.pid }

            /// Ends it as Ctrl-C does, and expects nothing to be left.
            func interrupt(sourceLocation: SourceLocation = #_sourceLocation) async throws {
                let pids = children.map(\.pid)
                #expect(!pids.isEmpty, sourceLocation: sourceLocation)
                process.signal(SIGINT)
                #expect(
                    try await process.waitForExit(within: 30) == .code(0), "\(process.logTail())",
                    sourceLocation: sourceLocation)
                let left = pids.filter(StormoProcess.isRunning)
                #expect(left.isEmpty, "left over: \(left)", sourceLocation: sourceLocation)
            }
        }

        /// Starts `up` over a directory, runs `body` when its gateway is ready, and ends it however `body` ends.
        private func withUp(
            _ data: String, _ directory: TestDirectory, port: Int, arguments: [String] = [],
            environment: [String: String] = [:], launcher: [String] = [],
            _ body: (Running) async throws -> Void
        ) async throws {
            let process = try StormoProcess(
                "up", ["up", "--data", data, "--http", "\(port)"] + arguments,
                environment: ["ADMIN_TOKEN": Self.adminToken].merging(environment) { $1 },
                log: directory.newPath("up.log"), launcher: launcher)
            let running = Running(
                process: process, http: HTTPCaller(port: port, headers: ["Authorization": "Bearer \(Self.adminToken)"]),
                directory: UpDirectory(path: data))
            do {
                try await eventually("the gateway is ready", within: 30, [process]) {
                    // Until this `up` has taken over the directory, the gateway of a killed one may still answer.
                    guard try running.directory.state()?.supervisor == process.pid else { return false }
                    return try await running.http.call("GET", "/ready").status == 200
                }
                try await body(running)
            } catch {
                Issue.record(error, "logs:\n\(logs(in: running.directory))")
            }
            process.signal(SIGTERM)
            _ = try? await process.waitForExit(within: 20)
            process.signal(SIGKILL)
        }

        /// The ends of all children's logs.
        private func logs(in directory: UpDirectory) -> String {
            let names = (try? FileManager.default.contentsOfDirectory(atPath: directory.logsPath)) ?? []
            return names.sorted().map { name in
                let text = (try? String(contentsOfFile: "\(directory.logsPath)/\(name)", encoding: .utf8)) ?? ""
                return "--- \(name)\n" + text.split(separator: "\n").suffix(8).joined(separator: "\n")
            }.joined(separator: "\n")
        }

        private func ids(_ http: HTTPCaller) async throws -> Set<String> {
            Set(try await http.all("/deliveries", limit: 1_000).compactMap { $0["id"].text })
        }

        private func alerts(_ http: HTTPCaller) async throws -> Set<String> {
            Set(
                try await http.call("GET", "/notifications?limit=1000").json["items"].items.compactMap { $0["id"].text }
            )
        }

        private static let hasBalancer = FileManager.default.isExecutableFile(atPath: "/usr/sbin/haproxy")

        @Test(.enabled(if: hasBalancer, "no HAProxy: install Debian's package haproxy"))
        func `callers behind the balancer notice nothing of a gateway that dies`() async throws {
            let directory = try TestDirectory()
            let port = try FreePorts.take(1)[0]
            let arguments = ["--lb", "--gateways", "3", "--apps", "fleet"]
            try await withUp(directory.newPath("data"), directory, port: port, arguments: arguments) { up in
                let order = #"{"origin":{"lat":41.9,"lon":12.48},"destination":{"lat":41.87,"lon":12.5},"weight":1.5}"#
                // Ended by a flag: a call that is cancelled would be one without an answer.
                let calls = Calls()
                // Longer than the balancer waits for a gateway that hangs.
                let http = { [http = up.http] in
                    var http = http
                    http.timeoutSeconds = 30
                    return http
                }()
                let callers = (0..<4).map { caller in
                    Task {
                        var failures: [String] = []
                        var number = 0
                        while !calls.areOver {
                            number += 1
                            let key = ["Idempotency-Key": "\(caller)-\(number)"]
                            let made = try await http.call("POST", "/deliveries", order, headers: key)
                            let read = try await http.call("GET", "/fleet/stats")
                            if made.status != 201 && made.status != 200 { failures.append("\(made)") }
                            if read.status != 200 { failures.append("\(read)") }
                            calls.add()
                        }
                        return failures
                    }
                }
                for name in ["gateway-2", "gateway-1"] {
                    let pid = try #require(up.pid(of: name))
                    kill(pid, SIGKILL)
                    try await eventually("another \(name) runs", within: 30, [up.process]) {
                        up.pid(of: name).map { $0 != pid } ?? false
                    }
                    let before = calls.count
                    try await eventually("callers go on", within: 30, [up.process]) { calls.count > before + 20 }
                }
                // One that hangs: its callers wait for a while, and are answered by another.
                let hanging = try #require(up.pid(of: "gateway-3"))
                kill(hanging, SIGSTOP)
                defer { kill(hanging, SIGCONT) }
                let before = calls.count
                try await eventually("callers go on without the gateway that hangs", within: 40, [up.process]) {
                    calls.count > before + 100
                }
                calls.end()
                for caller in callers {
                    let failures = try await caller.value
                    #expect(failures.isEmpty, "\(failures.count): \(failures.prefix(3))")
                }
                // However the supervisor ends, nothing of it stays and listens.
                up.process.signal(SIGKILL)
                try await eventually("nobody listens", within: 30) {
                    (try? await up.http.call("GET", "/ready")) == nil
                }
            }
        }

        @Test func `both applications work through the death of a node, and go on after a restart`() async throws {
            let directory = try TestDirectory()
            let data = directory.newPath("data")
            let port = try FreePorts.take(1)[0]
            let replay = [
                "STORMO_FLEET_REPLAY": "\(Self.samples)/orders.csv",
                "STORMO_ENERGY_REPLAY": "\(Self.samples)/meter.csv",
            ]
            let order = #"{"origin":{"lat":41.9,"lon":12.48},"destination":{"lat":41.87,"lon":12.5},"weight":1.5}"#
            let key = ["Idempotency-Key": "order-1"]
            var own: String?
            var known: Set<String> = []
            var raised: Set<String> = []

            try await withUp(data, directory, port: port, arguments: ["--speed", "1000"], environment: replay) { up in
                let http = up.http
                let stream = try await EventStream(HTTPCaller(port: port), "/anomalies/stream")
                let fleet = try await EventStream(HTTPCaller(port: port), "/fleet/stream")
                let limits = #"{"default":{"kw":0.5,"amp":32,"volt_min":207,"volt_max":253,"dkwh":5},"per_floor":{}}"#
                #expect(try await http.call("PUT", "/admin/thresholds", limits).status == 200)
                let alert = try await stream.first("an alert", within: 40) { $0.name == "anomaly" }
                #expect(try JSON(Array(alert.data.utf8))["type"].text == "kw_over", "\(alert)")
                own = try await http.call("POST", "/deliveries", order, headers: key).json["id"].text
                try await eventually("orders of the file are delivered", within: 60, [up.process]) {
                    try await http.call("GET", "/deliveries?status=delivered&limit=5").json["count"].number ?? 0 > 0
                }

                for name in ["drone", "delivery"] {
                    let event = try await fleet.first(name, [up.process]) { $0.name == name }
                    #expect(event.id != nil && (try? JSON(Array(event.data.utf8))["id"].text) != nil, "\(event)")
                }

                known = try await ids(http)
                raised = try await alerts(http)
                let placed = try #require(own)
                #expect(known.contains(placed) && !raised.isEmpty)
                let pid = try #require(up.pid(of: "node-2"))
                kill(pid, SIGKILL)
                try await eventually("the supervisor starts node-2 again", [up.process]) {
                    up.pid(of: "node-2").map { $0 != pid } ?? false
                }
                try await eventually("orders go on", [up.process]) { try await ids(http).count > known.count + 3 }
                try await eventually("all nodes are alive", [up.process]) {
                    try await http.call("GET", "/health").json["nodes"]["alive"].number == 3
                }
                // An agent beside it finds the cluster by the directory, as all commands do.
                let placing = ["agent", "order-gen", "--orders", "600", "--count", "1", "--data", data]
                let beside = try await runStormo(placing, in: directory)
                #expect(beside.code == 0, "\(beside.output)")
                let after = try await ids(http)
                #expect(after.isSuperset(of: known), "lost: \(known.subtracting(after))")
                #expect(try await alerts(http).isSuperset(of: raised))
                let resumed = try await EventStream(HTTPCaller(port: port), "/anomalies/stream", lastEventID: alert.id)
                let next = try await resumed.first("the next alert", within: 40) { $0.name == "anomaly" }
                #expect(next.id != alert.id)
                known = try await ids(http)
                raised = try await alerts(http)
                try await up.interrupt()
            }

            try await withUp(data, directory, port: port, arguments: ["--speed", "1000"]) { up in
                let after = try await ids(up.http)
                #expect(after.isSuperset(of: known), "lost: \(known.subtracting(after))")
                #expect(try await alerts(up.http).isSuperset(of: raised))
                let again = try await up.http.call("POST", "/deliveries", order, headers: key)
                #expect(again.status == 200 && again.json["id"].text == own, "\(again)")
                try await eventually("the order of the first run is delivered", within: 60, [up.process]) {
                    try await up.http.call("GET", "/deliveries/\(own ?? "")").json["status"].text == "delivered"
                }
                try await up.interrupt()
            }
        }

        /// Whether a process ignores a signal (`SigIgn` of proc(5): the first signal is the lowest bit).
        private func ignores(_ signal: Int32, _ pid: Int32) throws -> Bool {
            let status = String(decoding: try Files.read("/proc/\(pid)/status", bytesMax: 16_384), as: UTF8.self)
            let line = try #require(status.split(separator: "\n").first { $0.hasPrefix("SigIgn:") })
            let mask = try #require(UInt64(line.split(separator: "\t")[1], radix: 16))
            return mask >> UInt64(signal - 1) & 1 == 1
        }

        @Test func `two that start at the same moment take no port of each other`() async throws {
            let directory = try TestDirectory()
            let all = try (0..<2).map { index in
                let data = directory.newPath("data")
                let process = try StormoProcess(
                    "up \(index)", ["up", "--data", data, "--nodes", "1", "--apps", "none"],
                    log: directory.newPath("up.log"))
                return (process: process, directory: UpDirectory(path: data))
            }
            try await eventually("both are ready", within: 60, all.map(\.process)) {
                all.allSatisfy { $0.process.log.contains("ready: http") }
            }
            let states = try all.compactMap { try $0.directory.state() }
            #expect(Set(states.flatMap { $0.nodePorts + $0.gatewayPorts }).count == 4, "\(states)")
            for (process, _) in all {
                #expect(!process.log.contains("died"), "\(process.log)")
                process.signal(SIGTERM)
            }
            for (process, _) in all { #expect(try await process.waitForExit() == .code(0)) }
        }

        @Test func `nothing is left when up is killed, and a second one is refused`() async throws {
            let directory = try TestDirectory()
            let data = directory.newPath("data")
            let ports = try FreePorts.take(2)
            var previous: [Int32] = []
            // As `nohup` starts it.
            let launcher = ["/usr/bin/env", "--ignore-signal=HUP"]
            try await withUp(data, directory, port: ports[0], arguments: ["--apps", "none"], launcher: launcher) { up in
                // The end of the terminal ends nothing; the services take it for the wish to reload.
                #expect(try ignores(SIGHUP, up.process.pid) && !ignores(SIGTERM, up.process.pid))
                let services = up.children.map(\.pid)
                for pid in services { kill(pid, SIGHUP) }
                let second = try await runStormo(
                    ["up", "--data", data, "--http", "\(ports[1])", "--apps", "none"], in: directory)
                #expect(second.code == 78 && second.output.contains("another `stormo up`"), "\(second)")
                #expect(second.output.split(separator: "\n").count == 1, "\(second)")
                let taken = try await runStormo(
                    ["up", "--data", directory.newPath("other"), "--http", "\(ports[0])", "--apps", "none"],
                    in: directory)
                #expect(taken.code == 78 && taken.output.contains("port \(ports[0])"), "\(taken)")
                #expect(taken.output.split(separator: "\n").count == 1, "\(taken)")

                try await up.http.call("PUT", "/kv/kept", #"{"value":7}"#)
                let pids = up.children.map(\.pid)
                #expect(pids.count == 4 && pids == services)
                // On the way out a node still has its port and its data: nothing waits for that here, the next `up` must.
                try await up.process.killNow()
                previous = pids
            }
            try await withUp(data, directory, port: ports[0], arguments: ["--apps", "none"]) { up in
                #expect(!previous.contains(where: StormoProcess.isRunning))
                #expect(try await up.http.call("GET", "/kv/kept").json["value"].number == 7)
                try await up.interrupt()
            }
        }
    }
}
