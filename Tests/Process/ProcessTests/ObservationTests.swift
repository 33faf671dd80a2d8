import Foundation
import Glibc
import StormoClient
import Telemetry
import Testing
import Wire

@testable import Stormo

extension ProcessTests {
    /// What operators are given to see what is wrong and where time goes.
    @Suite struct ObservationTests {
        private static let hasPromtool = FileManager.default.isExecutableFile(atPath: "/usr/bin/promtool")

        @Test func `doctor ends with 0, 1 and 2, and gives the command that helps`() async throws {
            try await TestCluster.with { cluster, client in
                _ = try await cluster.waitUntilLinked(client)
                try await expectDoctor(cluster, 0, "ok")
                try await cluster[2].killNow()
                let degraded = try await expectDoctor(cluster, 1, "degraded")
                #expect(degraded.contains { $0.contains("n3") }, "\(degraded)")
                try await cluster[1].killNow()
                try await expectDoctor(cluster, 2, "down")
            }
        }

        /// Waits until doctor ends with a code; gives the lines of its problems.
        @discardableResult
        private func expectDoctor(_ cluster: TestCluster, _ code: Int32, _ severity: String) async throws -> [String] {
            var last: (code: Int32, output: String) = (-1, "")
            do {
                try await eventually("doctor ends with \(code)", cluster.running) {
                    last = try await cluster.command("doctor -o json")
                    return last.code == code
                }
            } catch { throw WaitedInVain(description: "\(last.code): \(last.output)\n\(error)") }
            let document = try JSON(Array(last.output.utf8))
            #expect(document["severity"].text == severity, "\(last.output)")
            return document["checks"].items.flatMap { $0["problems"].items }.map { "\($0)" }
        }

        @Test func `an order can be followed from its request to the dispatcher and out again`() async throws {
            let directory = try TestDirectory()
            let port = try FreePorts.take(1)[0]
            let data = directory.newPath("data")
            let up = try StormoProcess(
                "up", ["up", "--data", data, "--http", "\(port)", "--apps", "fleet", "--speed", "60"],
                log: directory.newPath("up.log"))
            try await eventually("everything runs", [up]) { up.log.contains("ready:") }
            let token = try String(contentsOfFile: "\(data)/admin-token", encoding: .utf8)
                .trimmingCharacters(in: .whitespacesAndNewlines)
            let caller = HTTPCaller(port: port, headers: ["Authorization": "Bearer \(token)"])
            try await eventually("an agent has created the topic", [up]) {
                try await caller.call("GET", "/topics/delivery_status").status == 200
            }
            let stream = try await EventStream(caller, "/topics/delivery_status/stream?from=earliest")
            let body = #"{"origin":{"lat":41.891,"lon":12.511},"destination":{"lat":41.903,"lon":12.497},"weight":1}"#
            let first = try #require(try await caller.call("POST", "/deliveries", body).json["id"].text)
            _ = try await stream.first("the dispatcher works", within: 60, [up]) { $0.data.contains(first) }
            let trace = "0af7651916cd43dd8448eb211c80319c"
            let order = try await caller.call(
                "POST", "/deliveries", body,
                headers: ["traceparent": "00-\(trace)-b7ad6b7169203331-01"])
            #expect(order.status == 201 && "\(order.headers)".contains(trace), "\(order)")
            let id = try #require(order.json["id"].text)
            let event = try await stream.first("the order is assigned", within: 60, [up]) { $0.data.contains(id) }
            #expect(event.trace?.contains(trace) == true, "\(event)")

            // Places, and what was done there.
            let parts = [
                "gateway-1", "node-1", "node-2", "node-3", "dispatcher", "POST /deliveries", "disk", "voteRequest →",
                "append →", "assign",
            ]
            try await eventually("every part of the trace is there", [up]) {
                let answer = try await runStormo(["trace", trace, "--data", data], in: directory)
                return parts.allSatisfy(answer.output.contains)
            }

            let bundle = try await runStormo(
                ["debug", "bundle", "--data", data, "--file", "\(directory.path)/b.tar"], in: directory)
            #expect(bundle.code == 0, "\(bundle)")
            let packed = try Data(contentsOf: URL(filePath: "\(directory.path)/b.tar"))
            let secret = try String(contentsOfFile: "\(data)/secret", encoding: .utf8)
                .trimmingCharacters(in: .whitespacesAndNewlines)
            for hidden in [secret, token] { #expect(packed.range(of: Data(hidden.utf8)) == nil) }
            #expect(packed.range(of: Data("doctor.txt".utf8)) != nil)
            up.signal(SIGINT)
            #expect(try await up.waitForExit() == .code(0))
        }

        @Test(.enabled(if: hasPromtool, "no promtool: install Debian's package prometheus"))
        func `metrics follow the conventions, and rules and dashboards use only those that exist`() async throws {
            var places = try NodePlace.loopback(3)
            let ports = try FreePorts.take(4)
            for index in 0..<3 { places[index].arguments = ["--metrics", "127.0.0.1:\(ports[index])"] }
            try await TestCluster.with(places, in: TestDirectory()) { cluster, client in
                try await cluster.waitUntilReady(client)
                let gateway = try NodePlace.loopback(1)[0]
                try await cluster.waitUntilReady(try cluster.startGateway(gateway), at: gateway)
                let agent = try StormoProcess(
                    "agent",
                    [
                        "agent", "dispatcher", "--metrics", "127.0.0.1:\(ports[3])", "--seeds",
                        cluster.seeds.joined(separator: ","),
                    ],
                    log: cluster.directory.newPath("agent.log"))
                try await client.put(Key("a"), [1])
                var all = ""
                for caller in [cluster.http(gateway)] + ports.map({ HTTPCaller(port: $0) }) {
                    var text = ""
                    try await eventually("metrics at \(caller.port)", cluster.running + [agent]) {
                        text = try await caller.call("GET", "/metrics").text
                        return text.contains("stormo_")
                    }
                    let file = cluster.directory.newPath("metrics.txt")
                    try Data(text.utf8).write(to: URL(filePath: file))
                    try await runCommand(["/bin/sh", "-c", "promtool check metrics < \(file)"], in: cluster.directory)
                    all += text
                }
                let unexplained = all.matches(of: /# HELP (\w+) A statistic of another version/).map { String($0.1) }
                #expect(unexplained.isEmpty, "they have no description: \(Set(unexplained).sorted())")
                var known = Set(all.matches(of: /# TYPE (stormo_\w+)/).map { String($0.1) })
                // Only where there are certificates.
                known.formUnion(ClientMetrics.metrics.definitions.map(\.name))
                for path in ["prometheus/alerts.yml", "grafana/stormo.json"] {
                    let text = try String(contentsOfFile: "\(Project.root)/deploy/\(path)", encoding: .utf8)
                    let used = Set(text.matches(of: /\bstormo_\w+/).map { String($0.0) })
                    let missing = used.filter { name in
                        !known.contains(name)
                            && !["_bucket", "_sum", "_count"].contains {
                                name.hasSuffix($0) && known.contains(String(name.dropLast($0.count)))
                            }
                    }
                    #expect(!used.isEmpty && missing.isEmpty, "\(path) uses \(missing.sorted())")
                }
                try await runCommand(
                    ["/usr/bin/promtool", "check", "rules", "\(Project.root)/deploy/prometheus/alerts.yml"],
                    in: cluster.directory)
            }
        }
    }
}
