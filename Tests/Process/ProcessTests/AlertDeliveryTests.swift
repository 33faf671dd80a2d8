import Foundation
import StormoClient
import Testing

@testable import Stormo

extension ProcessTests {
    /// A detector that sends alerts to Alertmanager, to a stand-in for sendmail, and to mocks of the chat services.
    @Suite struct AlertDeliveryTests {
        /// Refuses what each service would refuse, and prints the text that it would show. /moved is a plain webhook that first asks
        /// for a pause by date and then redirects.
        private static let services = """
            import email.header, email.utils, hashlib, hmac, http.server, json, sys, time
            not_before = None
            def slack(headers, body):
                message = json.loads(body)
                header, section = message["blocks"]
                assert message["text"] and len(header["text"]["text"]) <= 150 and len(section["text"]["text"]) <= 3000
                return header["text"]["text"] + " " + section["text"]["text"]
            def teams(headers, body):
                message = json.loads(body)
                [attachment] = message["attachments"]
                assert message["type"] == "message" and attachment["contentType"] == "application/vnd.microsoft.card.adaptive"
                assert attachment["content"]["type"] == "AdaptiveCard" and len(body) < 28000
                return " ".join(block["inlines"][0]["text"] for block in attachment["content"]["body"])
            def ntfy(headers, body):
                assert 1 <= int(headers["X-Priority"]) <= 5 and len(body) <= 4096
                return f"{email.header.make_header(email.header.decode_header(headers['X-Title']))} {body.decode()}"
            def plain(headers, body):
                seconds, code = (part.split("=")[1] for part in headers["Stormo-Signature"].split(","))
                assert code == hmac.new(b"key", seconds.encode() + b"." + body, hashlib.sha256).hexdigest()
                return body.decode()
            class Services(http.server.BaseHTTPRequestHandler):
                def answer(self, status, headers={}):
                    self.send_response(status)
                    for name, value in headers.items():
                        self.send_header(name, value)
                    self.end_headers()
                def do_POST(self):
                    global not_before
                    body = self.rfile.read(int(self.headers["Content-Length"]))
                    name = self.path.split("/")[1]
                    if name == "moved":
                        if not_before is None and b"volt_under" in body:
                            not_before = int(time.time()) + 2
                            return self.answer(429, {"Retry-After": email.utils.formatdate(not_before, usegmt=True)})
                        if b"volt_under" in body and time.time() < not_before:
                            sys.exit("called before Retry-After had passed")
                        return self.answer(308, {"Location": "/plain/s3cret"})
                    if name == "gone":
                        return self.answer(404)
                    text = globals()[name](self.headers, body).replace("\\n", " ")
                    sys.stdout.buffer.write(f"{name}: {text}\\n".encode())
                    sys.stdout.flush()
                    self.answer(202 if name == "teams" else 200)
                def log_message(self, *_):
                    pass
            server = http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Services)
            print("listening", flush=True)
            server.serve_forever()
            """

        /// Reads an e-mail with Python's parser, and appends it to the file beside the program as one line.
        private static let sendmail = """
            #!/usr/bin/python3
            import email, email.policy, os, sys
            assert "STORMO_ENERGY_DESTINATIONS" not in os.environ
            mail = email.message_from_binary_file(sys.stdin.buffer, policy=email.policy.strict)
            with open(sys.argv[0] + ".out", "a", encoding="utf-8") as out:
                print(f"{sys.argv[-1]}: {mail['Subject']}", *mail.get_content().splitlines()[2:], file=out)
            """

        private func startAlertmanager(port: Int, in directory: TestDirectory) async throws -> StormoProcess {
            let configuration = directory.newPath("alertmanager.yml")
            try "route: {receiver: nobody}\nreceivers: [{name: nobody}]\n".write(
                toFile: configuration, atomically: true, encoding: .utf8)
            let process = try StormoProcess(
                "Alertmanager",
                command: [
                    "/usr/bin/prometheus-alertmanager", "--config.file=\(configuration)", "--cluster.listen-address=",
                    "--storage.path=\(directory.newPath("alertmanager"))", "--web.listen-address=127.0.0.1:\(port)",
                ], log: directory.newPath("alertmanager.log"))
            try await eventually("Alertmanager is ready", [process]) { try await severities(port: port) != nil }
            return process
        }

        /// The severities of the active alerts about the voltage; nil while Alertmanager does not list any.
        private func severities(port: Int) async throws -> [String]? {
            let answer = try await HTTPCaller(port: port).call("GET", "/api/v2/alerts?filter=alertname%3Dvolt_under")
            guard answer.status == 200 else { return nil }
            return try JSON(Array(answer.text.utf8)).items.compactMap { $0["labels"]["severity"].text }
        }

        private func post(volts: Double, by http: HTTPCaller) async throws {
            let time = Date().formatted(Date.ISO8601FormatStyle(includingFractionalSeconds: true))
            let answer = try await http.call(
                "POST", "/readings", #"{"floor":3,"volts":[235,\#(volts),235],"timestamp":"\#(time)"}"#)
            try #require(answer.status == 202, "\(answer)")
        }

        @Test func `a test and a sag on one phase reach every kind of destination`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                let directory = cluster.directory
                let ports = try FreePorts.take(3)
                let services = try StormoProcess(
                    "the chat services", command: ["/usr/bin/python3", "-c", Self.services, "\(ports[0])"],
                    log: directory.newPath("services.log"))
                var alertmanager = try await startAlertmanager(port: ports[1], in: directory)
                let sendmail = directory.newPath("sendmail")
                try Self.sendmail.write(toFile: sendmail, atomically: true, encoding: .utf8)
                try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: sendmail)
                let base = "http://127.0.0.1:\(ports[0])"
                let destinations =
                    ["slack", "teams", "ntfy"].map { "\($0)+\(base)/\($0)/s3cret" } + [
                        "alertmanager+http://127.0.0.1:\(ports[1])", "mailto:desk@example.org", "\(base)/moved/s3cret",
                        "slack+\(base)/gone/s3cret",
                    ]
                let environment = [
                    "STORMO_ENERGY_DESTINATIONS": destinations.joined(separator: ","),
                    "STORMO_ENERGY_WEBHOOK_SECRET": "key",
                    "STORMO_ENERGY_TIME_ZONE": "Europe/Rome",
                ]
                let commands = [
                    ["agent", "detector", "--sendmail", sendmail, "--alertmanager-resend", "1s"],
                    ["agent", "ingestor"],
                    ["gateway", "--listen", "127.0.0.1:\(ports[2])"],
                ]
                let agents = try commands.map {
                    try StormoProcess(
                        $0[1], $0 + ["--seeds", cluster.seeds[0]], environment: environment,
                        log: directory.newPath("agent.log"))
                }
                let (processes, http) = (agents + [services], HTTPCaller(port: ports[2]))
                func eachShows(_ text: String) -> Bool {
                    let mails = (try? String(contentsOfFile: sendmail + ".out", encoding: .utf8)) ?? ""
                    return ["slack", "teams", "ntfy", "desk@example.org"].allSatisfy {
                        (services.log + mails).contains("\($0): \(text)")
                    }
                }

                try await eventually("all destinations are listed", processes) {
                    let list = try await http.call("GET", "/admin/destinations")
                    return try JSON(Array(list.text.utf8))["items"].items.count == destinations.count
                        && services.log.contains("listening")
                }
                let tested = try await http.call("POST", "/admin/destinations/test")
                let results = try JSON(Array(tested.text.utf8))["items"].items.map { $0["test"] }
                #expect(
                    results.map { $0["state"].text } == Array(repeating: "delivered", count: 6) + ["failed"],
                    "\(tested)")
                #expect(results.last?["detail"].text == "it answered 404 Not Found" && eachShows("[Test]"))
                #expect(try await http.call("POST", "/admin/destinations/test?id=none").status == 404)

                // A destination gets the alerts that follow the start of its consumer group.
                try await eventually("every destination has a position", processes) {
                    try await post(volts: 230, by: http)
                    for item in try JSON(Array(tested.text.utf8))["items"].items {
                        let group = try await client.group("energyguard-webhook-\(item["id"].text ?? "")")
                        guard group?.partitions.count(where: { $0.committed != nil }) == 8 else { return false }
                    }
                    return try await http.call("PUT", "/floors/3", #"{"name":"Küche"}"#).status == 200
                }
                try await post(volts: 200, by: http)
                try await eventually("the sag is reported", processes) {
                    try await severities(port: ports[1]) == ["warning"] && services.log.contains(#""phases":["L2"]"#)
                        && eachShows(
                            "[Warning] Küche (floor 3): voltage too low on L2 The voltage fell to 200 V; the lower limit is 207 V."
                        )
                }
                try await post(volts: 150, by: http)
                try await eventually("the critical alert replaces the warning", processes) {
                    try await severities(port: ports[1]) == ["critical"] && eachShows("[Critical] Küche")
                }
                alertmanager.signal(9)
                try await eventually("Alertmanager has ended") { alertmanager.exit != nil }
                alertmanager = try await startAlertmanager(port: ports[1], in: directory)
                try await eventually("a new Alertmanager learns of the alert", processes) {
                    try await severities(port: ports[1]) == ["critical"]
                }
                try await post(volts: 230, by: http)
                try await eventually("the alert is resolved", processes) {
                    try await severities(port: ports[1]) == [] && eachShows("[Resolved] Küche")
                }
                #expect(agents[0].log.contains("404 Not Found") && !(agents[0].log + tested.text).contains("s3cret"))
                #expect(services.log.contains("(Europe/Rome)") && alertmanager.exit == nil)
            }
        }
    }
}
