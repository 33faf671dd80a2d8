import ApplicationKit
import ApplicationTestKit
import DroneDispatch
import DroneDispatchRules
import Logging
import Testing
import Wire

/// The dispatcher and a simulator over a cluster in memory, while areas close and open.
@Suite("agents and closures", .serialized, .timeLimit(.minutes(2)))
struct ClosureAgentTests {
    let cluster = MemoryCluster()
    let origin = GeoPoint(latitude: 41.905, longitude: 12.470)
    let destination = GeoPoint(latitude: 41.885, longitude: 12.500)
    var demand: DeliveryDemand { DeliveryDemand(origin: origin, destination: destination, weightKg: 0.5) }

    func withAgents(speedFactor: Double, _ body: (FleetStore<MemoryCluster>) async throws -> Void) async throws {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        func store(_ name: String) -> FleetStore<MemoryCluster> {
            var settings = FleetStoreSettings()
            settings.cityRememberedMs = 20
            return FleetStore(cluster: cluster, publisher: name, logger: logger, settings: settings)
        }
        var deciding = DispatcherConfiguration(name: "dispatcher")
        (deciding.roundMs, deciding.housekeepingMs, deciding.rescanMs) = (20, 50, 200)
        var flying = SimulatorConfiguration(name: "sim", drones: 4)
        (flying.tickMs, flying.speedFactor, flying.rescanMs) = (20, speedFactor, 300)
        let dispatcher = Dispatcher(store: store("dispatcher"), configuration: deciding, logger: logger)
        let simulator = DroneSimulator(store: store("sim"), configuration: flying, logger: logger)
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { await dispatcher.run() }
            group.addTask { await simulator.run() }
            #expect(await eventually { dispatcher.isLeading })
            try await body(store("gateway"))
            group.cancelAll()
        }
    }

    @Test func aBlockedOrderWaitsAndIsDeliveredWhenTheClosureEnds() async throws {
        try await withAgents(speedFactor: 1_500) { fleet in
            let closure = try await fleet.close(
                .circle(center: destination, radiusM: 300), name: "Fire", end: .after(60_000))
            #expect(await eventually { !cluster.records(FleetNames.cityUpdates).isEmpty })
            let id = try await fleet.createDelivery(demand).delivery.value.id
            #expect(try await eventually { try await fleet.delivery(id)?.value.reason == "area_closed" })
            #expect(try await fleet.delivery(id)?.value.status == .pending)
            let endMs = try #require(try await fleet.changeEnd(ofClosure: closure.id, to: .after(300)).end).milliseconds
            #expect(try await eventually { try await fleet.delivery(id)?.value.status == .delivered })
            #expect(try #require(try await fleet.delivery(id)?.value.assignedAtMs) >= endMs)
            #expect(try await eventually { try await fleet.zones() == .rome }, "the closure is cleared")
        }
    }

    @Test func aFlightEndsAndNoOrderIsTakenWhileTheStoredCityCannotBeUsed() async throws {
        try await withAgents(speedFactor: 100) { fleet in
            let flying = try await fleet.createDelivery(demand).delivery.value.id
            #expect(try await eventually { try await fleet.delivery(flying)?.value.status == .inFlight })
            let droneID = try #require(try await fleet.delivery(flying)?.value.droneID)
            #expect(try await eventually { try await fleet.drone(droneID)?.value.altitudeM ?? 0 > 0 })
            try await cluster.put(FleetNames.zonesConfig, Array("{}".utf8), ttlMs: nil, consistency: .quorum)
            #expect(await eventually { !cluster.keys(prefix: "application_problem:").isEmpty })
            #expect(try await eventually { try await fleet.delivery(flying)?.value.status == .delivered })
            await #expect(throws: FleetStoreError.self) { try await fleet.createDelivery(demand) }
        }
    }

    @Test func aParcelInFlightWaitsAndArrivesWhenTheAreaIsReopened() async throws {
        try await withAgents(speedFactor: 100) { fleet in
            let id = try await fleet.createDelivery(demand).delivery.value.id
            #expect(try await eventually { try await fleet.delivery(id)?.value.status == .inFlight })
            let closure = try await fleet.close(
                .circle(center: destination, radiusM: 300), name: "Fire", end: .after(60_000))
            let droneID = try #require(try await fleet.delivery(id)?.value.droneID)
            #expect(try await eventually { try await fleet.drone(droneID)?.value.isAtCharge == true })
            #expect(try await fleet.delivery(id)?.value.status == .inFlight)
            try await fleet.reopen(closure.id)
            #expect(try await eventually { try await fleet.delivery(id)?.value.status == .delivered })
            #expect(try await fleet.delivery(id)?.value.droneID == droneID)
        }
    }
}
