import StormoClient
import Testing

@testable import Stormo

extension ProcessTests {
    @Suite struct WebhookProxyTests {
        /// A proxy that also plays the receiver. It refuses the first tunnel, and prints each request with its credentials.
        private static let proxy = """
            import http.server, ssl, sys
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(sys.argv[2] + "/stormo.crt", sys.argv[2] + "/stormo.key")
            refusals = [407]
            class Proxy(http.server.BaseHTTPRequestHandler):
                def reply(self, status):
                    print(self.command, self.path, self.headers["Proxy-Authorization"], self.headers["Authorization"], flush=True)
                    self.send_response(status)
                    self.end_headers()
                def do_CONNECT(self):
                    if refusals:
                        return self.reply(refusals.pop())
                    self.reply(200)
                    with context.wrap_socket(self.connection.dup(), server_side=True) as tunnel:
                        Proxy(tunnel, self.client_address, self.server)
                def do_POST(self):
                    self.rfile.read(int(self.headers["Content-Length"]))
                    self.reply(204)
            http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Proxy).serve_forever()
            """

        @Test func `alerts pass a proxy, and each credential reaches only its owner`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, _ in
                let made = try await cluster.shell("stormo cert init && stormo cert node hook localhost")
                try #require(made.last == "0", "\(made)")
                let (ports, keys) = (try FreePorts.take(2), "\(cluster.directory.path)/hook")
                let (address, hook) = ("http://127.0.0.1:\(ports[0])", "localhost:\(ports[1])")
                let proxy = try StormoProcess(
                    "proxy", command: ["/usr/bin/python3", "-c", Self.proxy, "\(ports[0])", keys],
                    log: cluster.directory.newPath("proxy.log"))
                let detector = try StormoProcess(
                    "detector",
                    [
                        "agent", "detector", "--seeds", cluster.seeds[0], "--webhooks",
                        "https://\(hook)/a,http://\(hook)/b", "--webhook-proxy", address, "--webhook-ca",
                        "\(keys)/ca.crt",
                    ],
                    environment: ["STORMO_ENERGY_WEBHOOK_AUTHORIZATION": "\(address)=Basic P,https://\(hook)=Bearer R"],
                    log: cluster.directory.newPath("detector.log"))
                let requests = [
                    "CONNECT \(hook) Basic P None", "POST /a None Bearer R", "POST http://\(hook)/b Basic P None",
                ]
                try await eventually("both webhooks have an alert", [detector, proxy]) {
                    _ = try await cluster.shell("echo '{}' | stormo topic publish energyguard.alerts")
                    return requests.allSatisfy { proxy.log.contains($0) }
                }
            }
        }
    }
}
