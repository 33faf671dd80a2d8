import Foundation
import StormoClient
import Testing

@testable import Stormo

extension ProcessTests {
    /// A building's meters as its people have them: agents and a gateway of their own processes.
    @Suite struct EnergyTests {
        /// Takes alerts like somebody's server: refuses the first two calls, exits when it is called too early, and writes down the others.
        private static let receiver = """
            import http.server, sys, time
            refused = not_before = 0
            class Receiver(http.server.BaseHTTPRequestHandler):
                def do_POST(self):
                    global refused, not_before
                    if time.monotonic() < not_before:
                        sys.exit("called before Retry-After had passed")
                    body = self.rfile.read(int(self.headers["Content-Length"]))
                    refused += 1
                    if refused <= 2:
                        self.send_response(503)
                        self.send_header("Retry-After", "1")
                        not_before = time.monotonic() + 1
                    else:
                        with open(sys.argv[2], "ab") as file:
                            file.write((self.headers["Stormo-Signature"] or "-").encode() + b" " + body + b"\\n")
                        self.send_response(204)
                    self.end_headers()
                def log_message(self, *_):
                    pass
            http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Receiver).serve_forever()
            """

        private func with(
            _ agents: [[String]], environment: [String: String] = [:],
            _ body: (TestCluster, [StormoProcess], HTTPCaller) async throws -> Void
        ) async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let port = try FreePorts.take(1)[0]
                let seeds = ["--seeds", cluster.seeds.joined(separator: ",")]
                var processes: [StormoProcess] = []
                defer { for process in processes { process.signal(9) } }
                for arguments in [["gateway", "--listen", "127.0.0.1:\(port)"]] + agents.map({ ["agent"] + $0 }) {
                    processes.append(
                        try StormoProcess(
                            arguments.prefix(2).joined(separator: " "), arguments + seeds, environment: environment,
                            log: cluster.directory.newPath("agent.log")))
                }
                let http = HTTPCaller(port: port)
                try await eventually("the gateway is ready", processes) {
                    try await http.call("GET", "/ready").status == 200
                }
                try await body(cluster, processes, http)
            }
        }

        private func post(_ http: HTTPCaller, floor: Int, kw: Double, secondsAgo: Double = 0) async throws {
            let clock = ISO8601DateFormatter()
            clock.formatOptions = [.withInternetDateTime, .withFractionalSeconds]
            let time = clock.string(from: Date(timeIntervalSinceNow: -secondsAgo))
            let reading = """
                {"piano":\(floor),"sensore1_kwh":1000,"sensore2_kw":\(kw),"sensore3_corrente":10,"sensore3_tensione":230,\
                "timestamp":"\(time)"}
                """
            let answer = try await http.call("POST", "/readings", reading)
            #expect(answer.status == 202, "\(answer)")
        }

        @Test func `what outlasts a silence reaches people and their server`() async throws {
            let hook = try FreePorts.take(1)[0]
            let directory = try TestDirectory()
            let received = directory.newPath("alerts.txt")
            let receiver = try StormoProcess(
                "the receiver of alerts", command: ["/usr/bin/python3", "-c", Self.receiver, "\(hook)", received],
                log: directory.newPath("receiver.log"))
            defer { receiver.signal(9) }
            let detector = ["detector", "--webhooks", "http://127.0.0.1:\(hook)/alerts"]
            try await with([["ingestor"], detector], environment: ["STORMO_ENERGY_WEBHOOK_SECRET": "s3cret"]) {
                _, processes, http in
                // The silence is too short to cover the start of the detector.
                try await post(http, floor: 1, kw: 3, secondsAgo: 10)
                try await eventually("the detector works", processes) {
                    try await http.call("GET", "/floors/1/baseline").status == 200
                }
                let until = Date().addingTimeInterval(4).formatted(.iso8601)
                let silence = try await http.call(
                    "POST", "/silences", #"{"piano":1,"until":"\#(until)","comment":"works"}"#)
                #expect(silence.status == 201, "\(silence)")
                // Eighteen kilowatts from now on.
                try await eventually("the overload is noted, and nobody is notified", processes) {
                    try await post(http, floor: 1, kw: 18)
                    let list = try await http.call("GET", "/notifications")
                    return list.text.contains("kw_over") && list.text.contains(#""silenced":true"#)
                }
                try await eventually("it is notified when the silence has ended", processes) {
                    try await post(http, floor: 1, kw: 18)
                    return try await http.call("GET", "/notifications?unread=true").text.contains("kw_over")
                }
                try await eventually("it is over", processes) {
                    try await post(http, floor: 1, kw: 3)
                    return try await http.call("GET", "/notifications").text.contains(#""state":"resolved""#)
                }
                try await eventually("the webhook has both, in spite of its refusals", processes) {
                    let lines = (try? String(contentsOfFile: received, encoding: .utf8))?.split(separator: "\n") ?? []
                    return lines.count == 2 && lines.allSatisfy { $0.hasPrefix("t=") && $0.contains(",v1=") }
                        && lines[0].contains(#""state":"firing""#) && lines[1].contains(#""state":"resolved""#)
                }
            }
        }

        @Test func `a changed limit is in force for the next reading, and who hears of an alert can take care of it`()
            async throws
        {
            try await with([["detector"]], environment: ["ADMIN_TOKEN": "the token of this test"]) {
                _, processes, http in
                let admin = ["Authorization": "Bearer the token of this test"]
                let alerts = try await EventStream(http, "/anomalies/stream")
                for floor in 1...12 {
                    let limit: Double = floor % 2 == 0 ? 20 : 10
                    let limits =
                        #"{"default":{"kw":\#(limit),"amp":32,"volt_min":207,"volt_max":253,"dkwh":5},"per_floor":{}}"#
                    let answer = try await http.call("PUT", "/admin/thresholds", limits, headers: admin)
                    #expect(answer.status == 200, "\(answer)")
                    // By the limit of before the first one would be an alert, or none.
                    try await post(http, floor: floor, kw: 15)
                    if limit > 15 { try await post(http, floor: floor, kw: 25) }
                    let event = try await alerts.first("the alert of floor \(floor)", processes) {
                        $0.data.contains(#""piano":\#(floor),"#)
                    }
                    let alert = try JSON(Array(event.data.utf8))
                    #expect(alert["threshold"].number == limit && alert["value"].number == (limit > 15 ? 25 : 15))
                    let id = try #require(alert["id"].text)
                    let taken = try await http.call("POST", "/notifications/\(id)/acknowledge")
                    #expect(taken.status == 200 && taken.text.contains("acknowledged_by"), "\(taken)")
                }
            }
        }

        @Test func `who took care of an alert that was over hears when it comes back`() async throws {
            try await with([["detector", "--suppress", "2s", "--cooldown", "2s"]]) { _, processes, http in
                let alerts = try await EventStream(http, "/anomalies/stream")
                func wait(_ state: String, revision least: Double, kw: Double) async throws -> JSON {
                    var found: JSON?
                    try await eventually("floor 1 is \(state) with \(kw) kW", processes) {
                        try await post(http, floor: 1, kw: kw)
                        found = try alerts.events.map { try JSON(Array($0.data.utf8)) }.last {
                            $0["type"].text == "kw_over" && $0["state"].text == state
                                && $0["revision"].number ?? 0 >= least
                        }
                        return found != nil
                    }
                    return try #require(found)
                }
                let id = try #require(try await wait("firing", revision: 1, kw: 18)["id"].text)
                #expect(try await http.call("POST", "/notifications/\(id)/acknowledge").status == 200)
                let end = try await wait("resolved", revision: 2, kw: 3)
                let again = try await wait("firing", revision: (end["revision"].number ?? 0) + 1, kw: 18)
                #expect(again["acknowledged_by"].text == nil)
            }
        }

        @Test func `a backfill teaches a floor that reports already, and leaves its readings alone`() async throws {
            try await with([["ingestor"], ["detector"]]) { cluster, processes, http in
                try await post(http, floor: 5, kw: 4.25, secondsAgo: 20)
                try await eventually("the floor is known", processes) {
                    try await http.call("GET", "/floors/5/baseline").text.contains("4.25")
                }
                #expect(try await cluster.command("energy backfill --floors 4-6").code == 0)
                try await eventually("each half hour of its week is known", processes) {
                    try await http.call("GET", "/floors/5/baseline").text.components(separatedBy: #""slot""#).count
                        == 337
                }
                try await eventually("its own reading is the newest", processes) {
                    let listed = try await http.call("GET", "/floors?floors=5,99").text
                    return listed.contains(#""count":1,"#) && listed.contains(#""sensore2_kw":4.25,"#)
                }
                try await eventually("an unusual power is an alert", processes) {
                    try await post(http, floor: 5, kw: 90)
                    return try await http.call("GET", "/notifications?piano=5").text.contains("pattern_outlier_kw")
                }
            }
        }

        @Test func `a meter's file is imported and its consumption is exact`() async throws {
            try await with([["ingestor"], ["detector"]]) { cluster, processes, http in
                // Ten days of a steady kilowatt, a line in a quarter of an hour, up to this one.
                let end = (Int(Date().timeIntervalSince1970) / 900) * 900
                var lines = ["when;total;load"]
                for quarter in stride(from: 959, through: 0, by: -1) {
                    lines.append("\(end - quarter * 900);\((960 - quarter) * 250);1000")
                }
                lines.insert("yesterday;1;1000", at: 5)
                let path = cluster.directory.newPath("meter.csv")
                try lines.joined(separator: "\n").write(toFile: path, atomically: true, encoding: .utf8)
                let columns = "--time when --energy total:Wh --power load:W --nominal-voltage 230"
                let imported = try await cluster.command("energy import \(path) --floor 7 \(columns)")
                #expect(
                    imported.code == 2 && imported.output.contains("960 readings published, 1 lines skipped"),
                    "\(imported.output)")
                #expect(imported.output.contains("line 6: "), "\(imported.output)")
                let american = cluster.directory.newPath("american.csv")
                try "when;total;load\n04/12/2026 08:15;1;1\n04/13/2026 08:15;2;1\n".write(
                    toFile: american, atomically: true, encoding: .utf8)
                let refused = try await cluster.command("energy import \(american) --floor 8 --day-first \(columns)")
                #expect(refused.code == 78 && refused.output.contains("nothing was published: line 3: "), "\(refused)")
                // Removed at once, and brought in again: nothing is left of the first time.
                let again = try await cluster.command("energy import \(path) --floor 9 \(columns)")
                #expect(again.code == 2)
                #expect(try await http.call("DELETE", "/floors/9").status == 204)
                #expect(try await http.call("GET", "/floors/9/consumption?by=day").text.contains(#""kwh":24"#) == false)
                try await eventually("eight whole days have 24 kWh each", processes) {
                    let days = try await http.call("GET", "/floors/7/consumption?by=day")
                    return days.text.components(separatedBy: #""kwh":24,"complete":true"#).count > 8
                }
            }
        }

        @Test func `overlapping exports count once, and a day does not depend on the range asked for`() async throws {
            try await with([["ingestor"], ["detector"]]) { cluster, processes, http in
                /// 2025-03-01T00:00:00Z.
                let start = 1_740_787_200
                func importHours(_ hours: Range<Int>, floor: Int, _ flags: String, value: (Int) -> Int) async throws {
                    let path = cluster.directory.newPath("export.csv")
                    try (["t,e"] + hours.map { "\(start + $0 * 3_600),\(value($0))" }).joined(separator: "\n").write(
                        toFile: path, atomically: true, encoding: .utf8)
                    let result = try await cluster.command(
                        "energy import \(path) --floor \(floor) --time t \(flags) e --power none --nominal-voltage 230")
                    #expect(result.code == 0, "\(result.output)")
                }
                func days(floor: Int, from: String, to: String) async throws -> [Double?] {
                    let path = "/floors/\(floor)/consumption?from=2025-\(from)T00:00:00Z&to=2025-\(to)T00:00:00Z"
                    return try await http.call("GET", path).json["items"].items.map { $0["kwh"].number }
                }
                for hours in [48..<144, 0..<96] {
                    try await importHours(hours, floor: 1, "--unit kWh --usage") { _ in 1 }
                }
                try await eventually("each day has 24 kWh", processes) {
                    try await days(floor: 1, from: "03-01", to: "03-07") == Array(repeating: 24, count: 6)
                }
                // The register shows 0 for twelve days.
                try await importHours(0..<721, floor: 2, "--unit kWh --energy") {
                    (240..<528).contains($0) ? 0 : 9_000 + 4 * $0
                }
                try await eventually("each day has 96 kWh", processes) {
                    try await days(floor: 2, from: "03-01", to: "03-31") == Array(repeating: 96, count: 30)
                }
                #expect(try await days(floor: 2, from: "03-21", to: "03-22") == [96])
            }
        }

        @Test func `the hour that comes twice is imported in order, however a file is sorted`() async throws {
            let rows = ["01:30,1", "02:00,2", "02:30,3", "02:00,4", "02:30,5", "03:00,6"].map { "2025-10-26 \($0),2" }
            let options = "--floor 1 --time t --energy e:kWh --power p:kW --nominal-voltage 230 --time-zone Europe/Rome"
            try await TestCluster.with { cluster, _ in
                for order in [rows, rows.reversed(), rows.sorted(), rows.sorted(by: >)] {
                    let path = cluster.directory.newPath("autumn.csv")
                    try (["t,e,p"] + order).joined(separator: "\n").write(
                        toFile: path, atomically: true, encoding: .utf8)
                    let output = try await cluster.command("energy import \(path) --dry-run \(options)").output
                    let registers = output.components(separatedBy: #""sensore1_kwh":"#).dropFirst().compactMap(\.first)
                    #expect(String(registers) == "123456", "\(order)")
                }
            }
        }

        /// Many floors are not stored with each of their readings: who takes over reads what is missing again.
        @Test func `a detector that dies leaves nothing out of what is learned`() async throws {
            try await with([["ingestor"], ["detector"]]) { cluster, processes, http in
                let floors = 4_000
                func report(minute: Int) async throws {
                    let moment = Int(Date().timeIntervalSince1970) / 60 * 60 - 3_600 + minute * 60
                    let time = Date(timeIntervalSince1970: Double(moment)).formatted(.iso8601)
                    let readings = (1...floors).map { floor in
                        """
                        {"piano":\(floor),"sensore1_kwh":\(1_000 + minute),"sensore2_kw":5,"sensore3_corrente":10,\
                        "sensore3_tensione":230,"timestamp":"\(time)"}
                        """
                    }
                    let answer = try await http.call("POST", "/readings", "[\(readings.joined(separator: ","))]")
                    #expect(answer.status == 202, "\(answer)")
                }
                try await report(minute: 1)
                try await eventually("the detector has seen the first", within: 60, processes) {
                    try await http.call("GET", "/floors/\(floors)/baseline").status == 200
                }
                for minute in 2...3 { try await report(minute: minute) }
                try await processes[2].killNow()
                let next = try StormoProcess(
                    "detector", ["agent", "detector", "--seeds", cluster.seeds.joined(separator: ",")],
                    log: cluster.directory.newPath("detector.log"))
                defer { next.signal(9) }
                try await report(minute: 4)
                try await eventually("each floor has learned four readings, each once", within: 90, [next]) {
                    for floor in stride(from: 1, through: floors, by: 499) {
                        let baseline = try await http.call("GET", "/floors/\(floor)/baseline").json
                        let counts = baseline["buckets"].items.map { $0["metrics"]["kw"]["count"].number ?? 0 }
                        guard counts.reduce(0, +) == 4 else { return false }
                    }
                    return true
                }
            }
        }

        /// Alerts of many floors are reported while further readings are evaluated; those that a dead detector has left are not lost.
        @Test func `every alert of a detector that is killed is published`() async throws {
            try await with([["detector"]]) { cluster, processes, http in
                let (floors, overloaded) = (3_000, 300)
                func report(kw: Double, _ count: Int) async throws {
                    let time = Date(timeIntervalSinceNow: kw == 5 ? -60 : 0).formatted(.iso8601)
                    let readings = (1...count).map { floor in
                        """
                        {"piano":\(floor),"sensore1_kwh":1000,"sensore2_kw":\(kw),"sensore3_corrente":10,\
                        "sensore3_tensione":230,"timestamp":"\(time)"}
                        """
                    }
                    let answer = try await http.call("POST", "/readings", "[\(readings.joined(separator: ","))]")
                    #expect(answer.status == 202, "\(answer)")
                }
                func published() async throws -> Set<String> {
                    var ids: Set<String> = []
                    for partition in 0..<8 {
                        let path = "/topics/energyguard.alerts/records?partition=\(partition)&offset=0&limit=1000"
                        for record in try await http.call("GET", path).json["records"].items {
                            if let id = record["value"]["id"].text { ids.insert(id) }
                        }
                    }
                    return ids
                }
                try await report(kw: 5, floors)
                try await eventually("the detector has seen all floors", within: 60, processes) {
                    try await http.call("GET", "/floors/\(floors)/baseline").status == 200
                }
                try await report(kw: 18, overloaded)
                try await eventually("the first alert is out", processes) { try await !published().isEmpty }
                try await processes[1].killNow()
                let left = overloaded - (try await published().count)
                let next = try StormoProcess(
                    "detector", ["agent", "detector", "--seeds", cluster.seeds.joined(separator: ",")],
                    log: cluster.directory.newPath("detector.log"))
                defer { next.signal(9) }
                try await eventually("the alerts of all floors are out, of which \(left) were left", within: 90, [next])
                {
                    try await published().count == overloaded
                }
            }
        }

        @Test func `a floor is shown with its newest reading, whether its history is kept or not`() async throws {
            try await with([["ingestor", "--kept-floors", "1"]]) { _, processes, http in
                func isKnown(_ floors: [Int], kw: Double) async throws -> Bool {
                    let items = try await http.call("GET", "/floors").json["items"].items
                    let known = items.filter { $0["latest"]["sensore2_kw"].number == kw }
                    return known.compactMap(\.["piano"].number) == floors.map(Double.init)
                }
                for kw in [1.5, 2.5] {
                    for floor in [1, 7, 8] { try await post(http, floor: floor, kw: kw) }
                    try await eventually("all floors have their newest reading", processes) {
                        try await isKnown([1, 7, 8], kw: kw)
                    }
                    for floor in [1, 7] {
                        let value = try await http.call("GET", "/key/energy:p\(floor):latest").json["value"]
                        #expect(value["piano"].number == Double(floor) && value["sensore2_kw"].number == kw)
                        let newest = try await http.call("GET", "/floors/\(floor)/readings").json["items"].items.first
                        #expect(floor == 1 || newest?["sensore2_kw"].number == kw)
                    }
                }
                let listed = try await http.call("GET", "/floors").text
                #expect(listed.ranges(of: #""history":false"#).count == 2)
                #expect(try await http.call("DELETE", "/floors/7").status == 204)
                #expect(try await http.call("GET", "/key/energy:p7:latest").status == 404)
                #expect(try await isKnown([1, 8], kw: 2.5))
                try await post(http, floor: 7, kw: 2.5)
                try await eventually("its meter goes on, and the floor is back", processes) {
                    try await isKnown([1, 7, 8], kw: 2.5)
                }
                #expect(try await http.call("DELETE", "/floors/8").status == 204)
                try await post(http, floor: 8, kw: 2.5, secondsAgo: 3_600)
                try await eventually("old readings bring a floor back, too", processes) {
                    try await isKnown([1, 7, 8], kw: 2.5)
                }
            }
        }

        @Test func `a floor that is removed right after a burst of readings stays away`() async throws {
            try await with([["ingestor", "--kept-floors", "1-1000"], ["detector"]]) { _, processes, http in
                func report(secondsAgo: Double) async throws {
                    let time = Date(timeIntervalSinceNow: -secondsAgo).formatted(.iso8601)
                    let readings = (1...6_000).map { floor in
                        """
                        {"piano":\(floor),"sensore1_kwh":1000,"sensore2_kw":5,"sensore3_corrente":10,\
                        "sensore3_tensione":230,"timestamp":"\(time)"}
                        """
                    }
                    #expect(
                        try await http.call("POST", "/readings", "[\(readings.joined(separator: ","))]").status == 202)
                }
                func shown(_ floors: String) async throws -> [JSON] {
                    try await http.call("GET", "/floors?floors=\(floors)").json["items"].items
                }
                let (removed, witness) = (5_000, 5_001)
                try await report(secondsAgo: 20)
                var first: String?
                try await eventually("the floors are shown", within: 60, processes) {
                    first = try await shown("\(witness)").first?["latest"]["timestamp"].text
                    return first != nil
                }
                try await report(secondsAgo: 0)
                try await eventually("the floor is removed", within: 90, processes) {
                    try await http.call("DELETE", "/floors/\(removed)").status == 204
                }
                // What could bring it back has been written.
                #expect(try await shown("\(witness)").first?["latest"]["timestamp"].text != first)
                #expect(try await shown("\(removed)").isEmpty)
            }
        }

        @Test func `a floor is not removed while its readings wait for an ingestor`() async throws {
            try await with([["ingestor"]]) { cluster, processes, http in
                try await post(http, floor: 1, kw: 2, secondsAgo: 10)
                try await eventually("the floor is listed", processes) {
                    try await http.call("GET", "/floors").json["items"].items.count == 1
                }
                try await processes[1].killNow()
                try await eventually("the ingestor has lost its partitions", within: 60, [processes[0]]) {
                    try await http.call("GET", "/groups/energyguard-ingestor").json["members"] == .array([])
                }
                try await post(http, floor: 1, kw: 3)
                #expect(try await http.call("DELETE", "/floors/1").status == 503)
                let next = try StormoProcess(
                    "ingestor", ["agent", "ingestor", "--seeds", cluster.seeds.joined(separator: ",")],
                    log: cluster.directory.newPath("ingestor.log"))
                defer { next.signal(9) }
                try await eventually("the floor is removed", within: 60, [next]) {
                    try await http.call("DELETE", "/floors/1").status == 204
                }
                #expect(try await http.call("GET", "/floors").json["items"].items.isEmpty)
            }
        }

        @Test func `ingestors and detectors count readings and alerts in their metrics`() async throws {
            let ports = try FreePorts.take(2)
            let agents = zip(["ingestor", "detector"], ports).map { [$0, "--metrics", "127.0.0.1:\($1)"] }
            try await with(agents) { _, processes, http in
                try await post(http, floor: 1, kw: 2, secondsAgo: 10)
                try await post(http, floor: 1, kw: 18)
                let expected = [
                    (ports[0], "ingestor_readings_total", 2), (ports[1], "detector_readings_total", 2),
                    (ports[1], "detector_alerts_total", 1),
                ]
                for (port, name, count) in expected {
                    try await eventually("\(name) is \(count)", processes) {
                        try await HTTPCaller(port: port).call("GET", "/metrics").text.split(separator: "\n")
                            .contains { $0.hasPrefix("stormo_\(name){") && $0.hasSuffix("} \(count)") }
                    }
                }
            }
        }

        @Test func `who listened before the first alert of all loses none`() async throws {
            try await with([], environment: ["INTERNAL_BROADCAST_TOKEN": "of this test"]) { _, processes, http in
                let before = try await EventStream(http, "/anomalies/stream")
                try await eventually("the stream says where it begins", processes) { before.openingID != nil }
                let time = Date().formatted(.iso8601)
                let alert = #"{"_token":"of this test","piano":3,"type":"kw_over","value":12,"timestamp":"\#(time)"}"#
                let answer = try await http.call("POST", "/internal/broadcast", alert)
                #expect(answer.status == 202, "\(answer)")
                _ = try await before.first("the alert", processes)
                let resumed = try await EventStream(http, "/anomalies/stream", lastEventID: before.openingID)
                _ = try await resumed.first("the same alert, for who was away", processes) {
                    $0.data.contains(#""piano":3"#)
                }
            }
        }

        private static let hasBroker = ["/usr/sbin/mosquitto", "/usr/bin/mosquitto_sub"].allSatisfy {
            FileManager.default.isExecutableFile(atPath: $0)
        }

        @Test(.enabled(if: hasBroker, "no MQTT broker: install Debian's packages mosquitto and mosquitto-clients"))
        func `meters that speak MQTT are connected by a pipe`() async throws {
            try await with([["ingestor"]]) { cluster, processes, http in
                let port = try FreePorts.take(1)[0]
                let broker = try StormoProcess(
                    "mosquitto", command: ["/usr/sbin/mosquitto", "-p", "\(port)"],
                    log: cluster.directory.newPath("mqtt.log"))
                defer { broker.signal(9) }
                let columns =
                    "--time Time --time-zone UTC --energy ENERGY.Total:kWh --power ENERGY.Power:W --current ENERGY.Current --voltage ENERGY.Voltage"
                let pipe = try StormoProcess(
                    "the pipe",
                    command: [
                        "/bin/bash", "-c",
                        """
                        until mosquitto_sub -p \(port) -t '$SYS/broker/version' -C 1; do sleep 0.1; done
                        mosquitto_sub -p \(port) -t 'tele/+/SENSOR' \
                          | \(StormoProcess.binary) energy import - --floor 3 \(columns) --seeds \(cluster.seeds.joined(separator: ","))
                        """,
                    ], log: cluster.directory.newPath("pipe.log"))
                defer { pipe.signal(9) }
                var total = 100.0
                try await eventually("readings arrive", [broker, pipe] + processes) {
                    total += 0.1
                    let time = ISO8601DateFormatter().string(from: Date())
                    let message =
                        #"{"Time":"\#(time)","ENERGY":{"Total":\#(total),"Power":431,"Current":1.9,"Voltage":229}}"#
                    try await runCommand(
                        ["/usr/bin/mosquitto_pub", "-p", "\(port)", "-t", "tele/plug/SENSOR", "-m", message],
                        in: cluster.directory)
                    let latest = try await http.call("GET", "/floors/3/readings?limit=1").json["items"].items.first
                    return latest?["sensore2_kw"].number == 0.431
                }
            }
        }
    }
}
