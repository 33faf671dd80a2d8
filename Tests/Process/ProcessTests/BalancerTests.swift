import Glibc
import Testing

@testable import CommandKit
@testable import Stormo

extension ProcessTests {
    /// The rules of both HAProxy configurations, as HAProxy itself applies them.
    @Suite struct BalancerTests {
        private static let adminToken = "the-token-of-these-tests"
        private static let backends = [
            "POST /imports": "slow", "POST /imports/preview": "slow", "PUT /imports/7": "slow",
            "DELETE /imports/7": "slow", "DELETE /floors/3": "slow", "POST /admin/destinations/test": "slow",
            "GET /building/report?month=2026-01": "slow", "POST /fleet/recall": "slow", "GET /imports": "gateways",
            "PUT /floors/3": "gateways", "DELETE /kv/imports": "gateways", "GET /fleet/stream": "streams",
        ]

        /// Starts HAProxy with `backend` in place of each backend's servers.
        private func startProxy(isShipped: Bool, in directory: TestDirectory, backend: String) async throws -> (
            StormoProcess, HTTPCaller
        ) {
            let port = try FreePorts.take(1)[0]
            let shipped = try Files.read("\(Project.root)/deploy/haproxy/haproxy.cfg", bytesMax: 1 << 20)
            let text =
                isShipped
                ? String(decoding: shipped, as: UTF8.self) : try Balancer(environment: [:]).configuration(ports: [port])
            let configuration = text.replacing(/\n *bind .*/, with: "\n    bind 127.0.0.1:\(port)")
                .replacing(/\n *(?:default-)?server .*/, with: "")
                .replacing("balance roundrobin", with: backend)
            let proxy = try StormoProcess(
                "haproxy",
                command: ["/usr/sbin/haproxy", "-db", "-f", try directory.file("haproxy.cfg", configuration)],
                log: directory.newPath("haproxy.log"))
            let http = HTTPCaller(port: port, headers: ["Authorization": "Bearer \(Self.adminToken)"])
            do {
                try await eventually("HAProxy serves", within: 60, [proxy]) {
                    try await http.call("GET", "/ready").status == 200
                }
            } catch {
                proxy.signal(SIGKILL)
                throw error
            }
            return (proxy, http)
        }

        @Test(
            .enabled(if: Files.exists("/usr/sbin/haproxy"), "no HAProxy: install Debian's package haproxy"),
            arguments: [false, true])
        func `a client that has left takes no message and no lock`(isShipped: Bool) async throws {
            let (directory, port) = (try TestDirectory(), try FreePorts.take(1)[0])
            let up = try StormoProcess(
                "up", ["up", "--data", directory.newPath("data"), "--http", "\(port)", "--apps", "none"],
                environment: ["ADMIN_TOKEN": Self.adminToken], log: directory.newPath("up.log"))
            defer { up.signal(SIGKILL) }
            let (proxy, http) = try await startProxy(
                isShipped: isShipped, in: directory, backend: "server gateway 127.0.0.1:\(port)")
            defer { proxy.signal(SIGKILL) }
            try await http.call("PUT", "/topics/jobs", #"{"partitions":1}"#)
            try await http.call("PUT", "/queues/jobs", #"{"topic":"jobs"}"#)
            let lock = try await http.call("POST", "/lock/acquire", #"{"name":"a","owner":"o","ttl_sec":300}"#)

            try await abandon("/queues/jobs/receive", #"{"wait_ms":60000}"#, at: http)
            try await abandon("/lock/acquire", #"{"name":"a","owner":"p","wait_ms":60000}"#, at: http)

            try await http.call("POST", "/topics/jobs/records", #"{"records":[{"value":1}]}"#)
            let received = try await http.call("POST", "/queues/jobs/receive", #"{"wait_ms":8000}"#)
            #expect(received.text.contains(#""attempt":1"#), "\(received)")
            try await http.call("POST", "/lock/release", #"{"name":"a","token":"\#(lock.json["token"].text ?? "")"}"#)
            #expect(try await http.call("POST", "/lock/acquire", #"{"name":"a","owner":"q"}"#).status == 200)
            up.signal(SIGTERM)
            _ = try await up.waitForExit(within: 30)
        }

        /// Closes the connection of a request once it waits, and expects the gateway to notice.
        private func abandon(_ path: String, _ body: String, at http: HTTPCaller) async throws {
            let socket = try await RawSocket.connect(port: http.port)
            let head = [
                "POST \(path) HTTP/1.1", "Host: localhost", "Authorization: Bearer \(Self.adminToken)",
                "Content-Type: application/json", "Content-Length: \(body.utf8.count)",
            ]
            await socket.write(Array((head + ["", body]).joined(separator: "\r\n").utf8))
            for count in [1, 0] {
                try await eventually("\(count) requests wait for \(path)", within: 20, []) {
                    try await http.call("GET", "/metrics").text.contains("\nstormo_gateway_requests_waiting \(count)\n")
                }
                socket.close()
            }
        }

        @Test(
            .enabled(if: Files.exists("/usr/sbin/haproxy"), "no HAProxy: install Debian's package haproxy"),
            arguments: [false, true])
        func `long requests go to a backend with a longer timeout`(isShipped: Bool) async throws {
            let directory = try TestDirectory()
            // Each backend responds with its name and timeout.
            let (proxy, http) = try await startProxy(
                isShipped: isShipped, in: directory,
                backend:
                    "http-request return status 200 content-type text/plain lf-string %[be_name],%[be_server_timeout]")
            defer { proxy.signal(SIGKILL) }
            let timeoutsMs = ["slow": 600_000, "gateways": 12_000, "streams": 75_000]
            for (request, backend) in Self.backends {
                let words = request.split(separator: " ").map(String.init)
                let answer = try await http.call(words[0], words[1])
                #expect(answer.text == "\(backend),\(timeoutsMs[backend] ?? 0)", "\(request)")
            }
        }
    }
}
