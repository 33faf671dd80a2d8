import Glibc
import Testing

@testable import CommandKit
@testable import Stormo

extension ProcessTests {
    /// The routing rules of both HAProxy configurations, as HAProxy itself applies them.
    @Suite struct BalancerTests {
        private static let backends = [
            "POST /imports": "slow", "POST /imports/preview": "slow", "PUT /imports/7": "slow",
            "DELETE /imports/7": "slow", "DELETE /floors/3": "slow", "POST /admin/destinations/test": "slow",
            "GET /building/report?month=2026-01": "slow", "POST /fleet/recall": "slow", "GET /imports": "gateways",
            "PUT /floors/3": "gateways", "DELETE /kv/imports": "gateways", "GET /fleet/stream": "streams",
        ]

        @Test(
            .enabled(if: Files.exists("/usr/sbin/haproxy"), "no HAProxy: install Debian's package haproxy"),
            arguments: [false, true])
        func `long requests go to a backend with a longer timeout`(isShipped: Bool) async throws {
            let directory = try TestDirectory()
            let port = try FreePorts.take(1)[0]
            let shipped = try Files.read("\(InstalledHosts.sources)/deploy/haproxy/haproxy.cfg", bytesMax: 1 << 20)
            let text =
                isShipped
                ? String(decoding: shipped, as: UTF8.self) : try Balancer(environment: [:]).configuration(ports: [port])
            // Each backend loses its servers and responds with its name and timeout.
            let response =
                "http-request return status 200 content-type text/plain lf-string %[be_name],%[be_server_timeout]"
            let configuration = text.replacing(/\n *bind .*/, with: "\n    bind 127.0.0.1:\(port)")
                .replacing(/\n *(?:default-)?server .*/, with: "")
                .replacing("balance roundrobin", with: response)
            let proxy = try StormoProcess(
                "haproxy",
                command: ["/usr/sbin/haproxy", "-db", "-f", try directory.file("haproxy.cfg", configuration)],
                log: directory.newPath("haproxy.log"))
            defer { proxy.signal(SIGKILL) }
            let http = HTTPCaller(port: port)
            try await eventually("HAProxy listens", [proxy]) { try await http.call("GET", "/").status == 200 }
            let timeoutsMs = ["slow": 600_000, "gateways": 12_000, "streams": 75_000]
            for (request, backend) in Self.backends {
                let words = request.split(separator: " ").map(String.init)
                let answer = try await http.call(words[0], words[1])
                #expect(answer.text == "\(backend),\(timeoutsMs[backend] ?? 0)", "\(request)")
            }
        }
    }
}
