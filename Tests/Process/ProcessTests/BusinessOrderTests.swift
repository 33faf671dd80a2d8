import StormoClient
import Testing

extension ProcessTests {
    /// Orders as a business handles them: a file, webhooks, a tracking link and the export.
    @Suite struct BusinessOrderTests {
        /// Answers its first two requests with 500, and prints each later event whose signature is right.
        private static let receiver = """
            import hmac, http.server, json, sys
            failures = [500, 500]
            class Receiver(http.server.BaseHTTPRequestHandler):
                def do_POST(self):
                    body = self.rfile.read(int(self.headers["Content-Length"]))
                    parts = dict(part.split("=") for part in self.headers["Stormo-Signature"].split(","))
                    code = hmac.new(b"key", parts["t"].encode() + b"." + body, "sha256").hexdigest()
                    status = failures.pop() if failures else 204
                    if status == 204 and code == parts["v1"]:
                        event = json.loads(body)
                        print("event", event["delivery"]["reference"], event["type"], flush=True)
                    self.send_response(status)
                    self.end_headers()
            http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Receiver).serve_forever()
            """

        @Test func `an imported order is reported, tracked and exported`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                let places = try NodePlace.loopback(2)
                let (place, port) = (places[0], places[1].port)
                try await cluster.waitUntilReady(try cluster.startGateway(place), at: place)
                let (http, stranger) = (cluster.http(place), HTTPCaller(port: place.port))
                let file = "printf 'order_id,pickup,dropoff,weight_g\\nA-1,41.9028 12.4964,41.8902 12.4922,500\\n'"
                for expected in ["1 placed, 0 placed by an earlier", "0 placed, 1 placed by an earlier"] {
                    let output = try await cluster.shell("\(file) | stormo deliveries import - 2>&1")
                    #expect(output.last == "0" && output.contains { $0.hasPrefix(expected) }, "\(output)")
                }
                let found = try await http.call("GET", "/deliveries?reference=a-1").json["items"].items
                let delivery = try #require(found.first)
                let (id, path) = (try #require(delivery["id"].text), try #require(delivery["tracking_path"].text))
                try await http.call("POST", "/deliveries/\(id)/cancel")

                let receiver = try StormoProcess(
                    "receiver", command: ["/usr/bin/python3", "-c", Self.receiver, "\(port)"],
                    log: cluster.directory.newPath("receiver.log"))
                let agent = try StormoProcess(
                    "webhooks",
                    [
                        "agent", "delivery-webhooks", "--seeds", cluster.seeds[0], "--delivery-webhooks",
                        "http://127.0.0.1:\(port)/",
                    ], environment: ["STORMO_FLEET_DELIVERY_WEBHOOK_SECRET": "key"],
                    log: cluster.directory.newPath("agent.log"))
                defer { for process in [agent, receiver] { process.signal(9) } }
                try await eventually("the last event has arrived", [agent, receiver]) {
                    receiver.log.contains("delivery.cancelled")
                }
                let events = receiver.log.split(separator: "\n").filter { $0.hasPrefix("event") }
                #expect(events == ["event A-1 delivery.created", "event A-1 delivery.cancelled"])

                #expect(try await stranger.call("GET", path).text.contains("track.js"))
                let tracking = path.replacing("/track/", with: "/tracking/")
                #expect(try await stranger.call("GET", tracking).json["status"].text == "cancelled")
                #expect(try await stranger.call("GET", "/tracking/\(id)").status == 404)
                #expect(try await stranger.call("GET", "/deliveries.csv").status == 401)
                let export = try await http.call("GET", "/deliveries.csv")
                #expect(export.isComplete && export.text.contains("\"\(id)\",\"A-1\",cancelled,normal,"), "\(export)")
            }
        }
    }
}
