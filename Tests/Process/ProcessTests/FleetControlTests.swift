import DroneDispatch
import StormoClient
import Testing
import Wire

extension ProcessTests {
    /// What an operator does to a running fleet: closing an area and stopping vehicles.
    @Suite struct FleetControlTests {
        private static let order =
            #"{"origin":{"lat":41.9028,"lon":12.4964},"destination":{"lat":41.89,"lon":12.49},"weight":1}"#
        private static let vehicle = #"{"type":"light","position":{"lat":41.9028,"lon":12.4964},"battery":100}"#

        @Test func `a closure holds an order back until it ends, and a recall takes the order away`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                let place = try NodePlace.loopback(1)[0]
                try await cluster.waitUntilReady(try cluster.startGateway(place), at: place)
                let http = cluster.http(place)
                let dispatcher = try StormoProcess(
                    "dispatcher", ["agent", "dispatcher", "--seeds", cluster.seeds[0]],
                    log: cluster.directory.newPath("dispatcher.log"))
                defer { dispatcher.signal(9) }
                func run(_ command: String) async throws {
                    let output = try await cluster.shell("stormo fleet \(command) 2>&1")
                    try #require(output.last == "0", "\(output)")
                }
                func wait(until state: String, of id: String) async throws {
                    try await eventually("the delivery is \(state)", [dispatcher]) {
                        try await http.call("PUT", "/drones/own", Self.vehicle)
                        let delivery = try await http.call("GET", "/deliveries/\(id)").json
                        return [delivery["status"].text, delivery["reason"].text].contains(state)
                    }
                }

                try await run("close Fire --center 41.89,12.49 --radius 300 --for 2h")
                let id = try #require(try await http.call("POST", "/deliveries", Self.order).json["id"].text)
                try await wait(until: "area_closed", of: id)
                let closure = try #require(try await http.call("GET", "/fleet/closures").json["items"].items.first)
                try await run("reopen \(try #require(closure["id"].text))")
                try await wait(until: "assigned", of: id)
                try await run("recall --all")
                try await wait(until: "pending", of: id)
                try await run("resume own")
                try await wait(until: "assigned", of: id)

                let exported = try await cluster.shell("stormo deliveries export -o jsonl")
                #expect(exported.count == 2 && exported[0].hasPrefix("{") && exported[0].contains(id), "\(exported)")
            }
        }

        @Test func `running processes obey a new airspace, or stop the fleet and say so`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                let place = try NodePlace.loopback(1)[0]
                try await cluster.waitUntilReady(try cluster.startGateway(place), at: place)
                let http = cluster.http(place)
                func dispatcher(_ name: String, _ flags: [String] = []) throws -> StormoProcess {
                    try StormoProcess(
                        name, ["agent", "dispatcher", "--seeds", cluster.seeds[0]] + flags,
                        log: cluster.directory.newPath("\(name).log"))
                }
                let leader = try dispatcher("leader")
                defer { leader.signal(9) }
                try await eventually("a dispatcher leads", [leader]) {
                    try await client.get(StormoClient.lockKey(FleetNames.dispatcherLock)) != nil
                }
                // A prohibited area, and one from 1,372 m above sea level over the whole city.
                let path = cluster.directory.newPath("rome.txt")
                let airspace = [
                    "AC P", "AN WORKS", "AH 1500ft AMSL", "AL GND", "V X=41:55:12 N 012:31:12 E", "DC 0.2", "AC C",
                    "AN TMA",
                    "AH FL95", "AL 4500 ft", "V X=41:54:00 N 012:30:00 E", "DC 30",
                ]
                let loaded = try await cluster.shell(
                    "printf '\(airspace.joined(separator: "\\n"))' > \(path); stormo fleet city \(path) --ground-elevation 300 2>&1"
                )
                try #require(loaded.last == "0", "\(loaded)")
                let route = try await http.call("GET", "/fleet/route?from=41.9028,12.4964&to=41.92,12.52")
                #expect(route.json["reason"].text == "no_fly")

                // By its own elevation this standby finds every charge point closed.
                let doubter = try dispatcher("doubter", ["--ground-elevation", "1350"])
                defer { doubter.signal(9) }
                try await eventually("the health names the problem", [leader, doubter]) {
                    let health = try await http.call("GET", "/health").json
                    return health["status"].text == "degraded" && health["problems"]["unusable_airspace"].text != nil
                }
                let doctor = try await cluster.shell("stormo doctor")
                #expect(doctor.last == "1" && doctor.contains { $0.contains("every charge point") }, "\(doctor)")
                #expect(try await http.call("GET", "/fleet/stats").json["airspace_problem"].text != nil)
                try await http.call("PUT", "/drones/own", Self.vehicle)
                let id = try #require(try await http.call("POST", "/deliveries", Self.order).json["id"].text)
                doubter.signal(9)
                try await eventually("the order is assigned, and not before the problem has ended", [leader]) {
                    try await http.call("PUT", "/drones/own", Self.vehicle)
                    guard try await http.call("GET", "/deliveries/\(id)").json["status"].text == "assigned" else {
                        return false
                    }
                    #expect(try await client.get(Key("application_problem:fleet")) == nil)
                    return true
                }
            }
        }

        @Test func `only an operator closes areas and stops vehicles`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                let place = try NodePlace.loopback(1)[0]
                var tokens: [String] = []
                for (index, rights) in ["--role operator", "--role client", "--allow write:drone:own"].enumerated() {
                    tokens.append(try await cluster.shell("stormo token create t\(index) \(rights) 2>/dev/null")[0])
                }
                try await cluster.waitUntilReady(try cluster.startGateway(place), at: place)
                try await cluster.http(place).call("PUT", "/drones/own", Self.vehicle)
                let closure = #"{"name":"Fire","center":{"lat":41.89,"lon":12.49},"radius":300,"duration_ms":600000}"#
                for (index, token) in tokens.enumerated() {
                    let http = HTTPCaller(port: place.port, headers: ["Authorization": "Bearer \(token)"])
                    let statuses = [
                        try await http.call("POST", "/fleet/closures", closure).status,
                        try await http.call("POST", "/fleet/ground").status,
                        try await http.call("POST", "/drones/own/resume").status,
                    ]
                    #expect(statuses == (index == 0 ? [201, 200, 200] : [403, 403, 403]))
                }
            }
        }
    }
}
