import StormoClient
import Testing

@testable import Stormo

extension ProcessTests {
    /// A detector that posts to https webhooks.
    @Suite struct WebhookTrustTests {
        /// Serves HTTPS up to a version of TLS, and prints a line for each alert.
        private static let receiver = """
            import http.server, ssl, sys
            class Receiver(http.server.BaseHTTPRequestHandler):
                def do_POST(self):
                    self.rfile.read(int(self.headers["Content-Length"]))
                    print("delivered", flush=True)
                    self.send_response(204)
                    self.end_headers()
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.set_ciphers("DEFAULT@SECLEVEL=0")
            context.minimum_version = ssl.TLSVersion.TLSv1
            context.maximum_version = ssl.TLSVersion[sys.argv[2]]
            context.load_cert_chain(sys.argv[3] + "/stormo.crt", sys.argv[3] + "/stormo.key")
            server = http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Receiver)
            server.socket = context.wrap_socket(server.socket, server_side=True)
            server.serve_forever()
            """

        @Test(.enabled(if: Namespaces.obstacle == nil, "\(Namespaces.obstacle ?? "")"))
        func `alerts wait for the system's authorities, and never travel by TLS below 1_2`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, _ in
                let directory = cluster.directory
                let made = try await cluster.shell("stormo cert init && stormo cert node hook localhost")
                try #require(made.last == "0", "\(made)")
                let ports = try FreePorts.take(2)
                let receivers = try zip(ports, ["TLSv1_2", "TLSv1_1"]).map { port, version in
                    try StormoProcess(
                        version,
                        command: [
                            "/usr/bin/python3", "-c", Self.receiver, "\(port)", version, "\(directory.path)/hook",
                        ],
                        log: directory.newPath("receiver.log"))
                }
                let host = try await Namespaces([.mounts], in: directory)
                try await host.run(["/bin/mount", "-t", "tmpfs", "tmpfs", "/etc/ssl"])
                let detector = try StormoProcess(
                    "detector",
                    [
                        "agent", "detector", "--seeds", cluster.seeds[0], "--webhooks",
                        ports.map { "https://localhost:\($0)/" }.joined(separator: ","),
                    ], log: directory.newPath("detector.log"), launcher: host.launcher)

                try await eventually("the detector names both causes", [detector] + receivers) {
                    _ = try await cluster.shell("echo '{}' | stormo topic publish energyguard.alerts")
                    let log = detector.log
                    return log.contains("cannot be verified, and this host has no certificate authorities: install")
                        && log.contains("does not offer TLS 1.2 or later")
                }
                try await host.run([
                    "/usr/bin/install", "-D", "\(directory.path)/hook/ca.crt", "/etc/ssl/certs/ca-certificates.crt",
                ])
                try await eventually("the waiting alert is delivered", [detector] + receivers) {
                    receivers[0].log.contains("delivered")
                }
                #expect(detector.exit == nil && !receivers[1].log.contains("delivered"))
            }
        }
    }
}
