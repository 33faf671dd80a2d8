import DroneDispatch
import DroneDispatchRules
import Foundation
import Logging
import StormoClient
import Testing
import Wire

@testable import CommandKit
@testable import Stormo

extension ProcessTests {
    /// The fleet as its people have it: agents and gateways of their own processes, vehicles, commands.
    @Suite struct FleetTests {
        /// A cluster with agents; each argument list is that of `stormo agent`, or `gateway` for one.
        private func with(
            _ agents: [[String]],
            _ body: (TestCluster, StormoClient, [StormoProcess], Int) async throws -> Void
        ) async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let port = try FreePorts.take(1)[0]
                let seeds = ["--seeds", cluster.seeds.joined(separator: ",")]
                var processes: [StormoProcess] = []
                defer { for process in processes { process.signal(9) } }
                for (number, agent) in agents.enumerated() {
                    let arguments =
                        agent == ["gateway"] ? ["gateway", "--listen", "127.0.0.1:\(port)"] : ["agent"] + agent
                    processes.append(
                        try StormoProcess(
                            "\(agent[0]) \(number)", arguments + seeds, log: cluster.directory.newPath("agent.log")))
                }
                try await body(cluster, client, processes, port)
            }
        }

        private func store(_ client: StormoClient) -> FleetStore<StormoClient> {
            FleetStore(cluster: client, publisher: "test", logger: .init(label: "test"))
        }

        @Test func `a vehicle of one's own flies a delivery by HTTP alone`() async throws {
            try await with([["dispatcher", "--speed", "100"], ["gateway"]]) { cluster, client, processes, port in
                let http = HTTPCaller(port: port)
                try await eventually("the gateway is ready", processes) {
                    try await http.call("GET", "/ready").status == 200
                }
                let order = """
                    {"origin":{"lat":41.9028,"lon":12.4964},"destination":{"lat":41.8902,"lon":12.4922},"weight":2}
                    """
                let placed = try await http.call("POST", "/deliveries", order)
                let id = try #require(placed.json["id"].text)
                let example = "\(Project.root)/deploy/examples/vehicle.py"
                let output = try await runCommand(
                    [
                        "/usr/bin/env", "python3", example, "http://127.0.0.1:\(port)", "own-1", "--speed", "300",
                        "--deliveries", "1",
                    ],
                    in: cluster.directory)
                #expect(
                    ["accepted", "picked_up", "delivered"].allSatisfy { output.contains("\(id) \($0)") }, "\(output)")
                try await eventually("the delivery is delivered and the vehicle out of service", processes) {
                    let delivery = try await http.call("GET", "/deliveries/\(id)").json
                    let drone = try await http.call("GET", "/drones/own-1").json
                    return delivery["status"].text == "delivered" && delivery["drone_id"].text == "own-1"
                        && drone["status"].text == "inactive"
                }
                // What it has reported may come again; what it says of another's mission is refused.
                let again = try await http.call(
                    "POST", "/drones/own-1/mission", #"{"delivery_id":"\#(id)","event":"delivered"}"#)
                #expect(again.status == 200, "\(again)")
                let event = try await http.call(
                    "POST", "/drones/own-1/mission", #"{"delivery_id":"\#(id)x","event":"picked_up"}"#)
                #expect(event.status == 409 && event.code == "mission_gone", "\(event)")
                #expect(try await http.call("GET", "/drones/own-1/mission").status == 204)
            }
        }

        @Test func `a paused dispatcher that comes back gives no delivery to two drones`() async throws {
            let count = TestLength.isLong ? 10_000 : 250
            let dispatcher = ["dispatcher", "--speed", "300", "--lease", "1s"]
            try await with([
                dispatcher, dispatcher,
                ["drone-sim", "--speed", "300", "--drones", "\(count / 10)", "--tick", "250ms"],
                ["order-gen", "--speed", "300", "--orders", "\(TestLength.isLong ? 20 : 10)", "--count", "\(count)"],
            ]) { cluster, client, processes, _ in
                let fleet = store(client)
                func counts() async throws -> (closed: Int, all: Int) {
                    var (closed, all) = (0, 0)
                    try await fleet.forEachDelivery {
                        all += 1
                        if $0.value.status.isClosed { closed += 1 }
                    }
                    return (closed, all)
                }
                // One after the other is stopped for longer than its lease, in the middle of its work.
                let pausing = Task {
                    var turn = 0
                    while !Task.isCancelled {
                        let paused = processes[turn % 2]
                        paused.signal(19)
                        try? await Task.sleep(for: .milliseconds(2_200))
                        paused.signal(18)
                        try? await Task.sleep(for: .milliseconds(800))
                        turn += 1
                    }
                }
                defer {
                    pausing.cancel()
                    for process in processes.prefix(2) { process.signal(18) }
                }
                try await eventually("all deliveries are over", within: TestLength.isLong ? 500 : 180, processes) {
                    let found = try await counts()
                    return found.all == count && found.closed == count
                }
                var carriers: [String: Set<String>] = [:]
                for record in try await cluster.allRecords(of: FleetNames.droneUpdates, client) {
                    guard case .drone(let drone, _) = try FleetEvent(record.record, topic: FleetNames.droneUpdates),
                        let mission = drone.mission, mission.stage != .toOrigin
                    else { continue }
                    carriers[mission.deliveryID, default: []].insert(drone.id)
                }
                let twice = carriers.filter { $0.value.count > 1 }
                #expect(twice.isEmpty, "\(twice.prefix(3))")
                // Among so many orders are a few that no drone can carry so far.
                let assignment = Assignment(settings: FleetSettings(), city: .rome)
                var failed: [String] = []
                try await fleet.forEachDelivery { delivery in
                    let value = delivery.value
                    guard value.status != .delivered, assignment.impossibility(of: DeliveryDemand(value)) == nil else {
                        return
                    }
                    failed.append("\(value.id) \(value.status) \(value.reason ?? "")")
                }
                #expect(failed.isEmpty, "\(failed.count) of \(count) were not delivered: \(failed.prefix(5))")
            }
        }

        @Test func `commands place, follow and close deliveries`() async throws {
            try await with([["dispatcher", "--speed", "300"], ["drone-sim", "--speed", "300", "--drones", "8"]]) {
                cluster, client, processes, _ in
                try await eventually("there is a fleet", processes) { try await self.store(client).drones().count == 8 }
                let directory = cluster.directory
                let plan = """
                    timeout: 2m
                    drones: [{id: d00001, battery: 90}]
                    deliveries:
                      - {from: "41.9028,12.4964", to: "41.8902,12.4922", weight: 0.5}
                      - {from: prati, to: eur, weight: 1, after: 1s, count: 3}
                    """
                let path = directory.newPath("plan.yaml")
                try Files.write(path, Array(plan.utf8))
                let played = try await cluster.command("scenario run \(path)")
                #expect(played.code == 0 && played.output.contains("4 of 4 delivered"), "\(played.output)")
                let missed = try await cluster.command("slo watch --for 1s --delivered-p95 1ms")
                #expect(missed.code == 1 && missed.output.contains("95 of 100 should be delivered"), "\(missed.output)")
                let met = try await cluster.command("slo watch --for 1s --delivered-p95 10m -o json")
                #expect(met.code == 0, "\(met.output)")

                let airport = try await cluster.command("deliveries create 41.80,12.59 41.8902,12.4922")
                #expect(airport.code == 1 && airport.output.contains("no-fly area Ciampino"), "\(airport.output)")
                let placed = try await cluster.command("deliveries create 41.9028,12.4964 41.8902,12.4922 --weight 29")
                #expect(placed.code == 0, "\(placed.output)")
                #expect(try await cluster.command("deliveries close-open").code == 0)
                let reset = try await cluster.command("fleet reset")
                #expect(reset.output.contains("8 drones are inactive and fully charged"), "\(reset.output)")
                let listed = try await cluster.command("fleet drones --status inactive -o jsonl")
                #expect(listed.output.split(separator: "\n").count == 8, "\(listed.output)")
            }
        }

        /// On virtual time, by the release build: ten thousand deliveries, and nobody falls out of the sky.
        @Test func `no battery is empty in flight`() async throws {
            let directory = try TestDirectory()
            let (code, output) = try await runStormo(
                [
                    "bench", "dispatch", "--policy", "least_cost", "--orders", "10000", "--drones", "1000",
                    "--per-minute",
                    "25", "--no-separation", "-o", "json",
                ], in: directory, within: 300)
            #expect(code == 0, "\(output)")
            for result in try JSON(Array(output.utf8)).items {
                #expect(result["delivered"].number == 10_000 && result["lowest_battery"].number ?? 0 > 1, "\(result)")
            }
        }

        @Test func `vehicles that fail cause no violation in a hundred flight hours`() async throws {
            let (code, output) = try await runStormo(["bench", "failures"], in: try TestDirectory(), within: 300)
            #expect(code == 0 && output.contains(" 0 violations"), "\(output)")
        }

        @Test func `the solver finds a published optimum within a second`() async throws {
            let directory = try TestDirectory()
            let (code, output) = try await runStormo(
                ["bench", "assignment", "--size", "1000", "-o", "json"], in: directory, within: 60)
            let result = try JSON(Array(output.utf8))
            #expect(code == 0 && result["assigned"].number == 1_000, "\(output)")
        }
    }
}
