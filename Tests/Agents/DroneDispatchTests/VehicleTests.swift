import ApplicationKit
import ApplicationTestKit
import DroneDispatch
import DroneDispatchRules
import StormoClient
import Testing
import Wire

/// Real vehicles, at the store that HTTP leads to.
struct VehicleTests {
    private let place = GeoPoint(latitude: 41.9, longitude: 12.48)

    private func vehicle(_ id: String = "v") -> Drone {
        Drone(id: id, type: .medium, status: .idle, battery: 90, position: place)
    }

    /// A vehicle with a mission, as a dispatcher gives it.
    private func withMission(
        _ cluster: MemoryCluster, _ clock: TestClock
    ) async throws -> (FleetStore<MemoryCluster>, Delivery) {
        let fleet = memoryStore(cluster, clock: clock)
        let joined = try await fleet.putVehicle(vehicle())
        #expect(joined.isNew && joined.vehicle.value.isVehicle)
        let demand = DeliveryDemand(origin: place, destination: City.rome.chargePoints[1].position, weightKg: 1)
        let placed = try await fleet.createDelivery(demand).delivery
        let mission = Mission(
            deliveryID: placed.value.id, origin: demand.origin, destination: demand.destination, weightKg: 1,
            givenAtMs: fleet.nowMs(), isAccepted: false)
        _ = try await fleet.updateDrone(joined.vehicle) { $0.assigned(mission, token: "1") }
        let assigned = try await fleet.updateDelivery(placed) { delivery throws(DeliveryRefusal) in
            try delivery.applying(.assign(droneID: "v", etaMs: 1), nowMs: 1)
        }
        return (fleet, assigned.value)
    }

    @Test func `a parcel on board is redirected and returned, but keeps its origin`() async throws {
        let (fleet, delivery) = try await withMission(MemoryCluster(), TestClock())
        _ = try await fleet.advance("v", deliveryID: delivery.id, .pickedUp, reason: nil)
        var correction = DeliveryCorrection()
        correction.destination = City.rome.chargePoints[2].position
        let corrected = try await fleet.correctDelivery(delivery.id, correction)
        #expect(try await fleet.correctDelivery(delivery.id, correction) == corrected)
        #expect(try await fleet.drone("v")?.value.mission?.destination == correction.destination)
        correction.origin = delivery.destination
        await #expect(throws: FleetStoreError.self) { try await fleet.correctDelivery(delivery.id, correction) }
        _ = try await fleet.returnDelivery(delivery.id)
        #expect(
            try await fleet.advance("v", deliveryID: delivery.id, .delivered, reason: nil).value.mission?.destination
                == place)
        #expect(try await fleet.delivery(delivery.id)?.value.reason == "returned_to_sender")
    }

    @Test func `a new origin takes an order from its vehicle`() async throws {
        let (fleet, delivery) = try await withMission(MemoryCluster(), TestClock())
        var correction = DeliveryCorrection()
        correction.origin = City.rome.chargePoints[2].position
        #expect(try await fleet.correctDelivery(delivery.id, correction).value.status == .pending)
        #expect(try await fleet.drone("v")?.value.status == .idle)
    }

    @Test func `a stop of the fleet holds vehicles that join until it is resumed`() async throws {
        let fleet = memoryStore(MemoryCluster())
        _ = try await fleet.command(.recall, to: nil)
        #expect(try await fleet.putVehicle(vehicle()).vehicle.value.fault == .grounded)
        _ = try await fleet.command(.resume, to: nil)
        _ = try await fleet.putVehicle(vehicle("w"))
        #expect(try await fleet.drones().map(\.value.status) == [.idle, .idle])
    }

    @Test func aMissionGoesOnStepByStepAndEachStepMayComeTwice() async throws {
        let (fleet, delivery) = try await withMission(MemoryCluster(), TestClock())
        await #expect(throws: FleetStoreError.self) {
            try await fleet.advance("v", deliveryID: delivery.id, .delivered, reason: nil)
        }
        var stages: [MissionStage?] = []
        for event in [MissionEvent.accepted, .accepted, .pickedUp, .pickedUp, .delivered, .delivered] {
            stages.append(
                try await fleet.advance("v", deliveryID: delivery.id, event, reason: nil).value.mission?.stage)
        }
        #expect(stages == [.toOrigin, .toOrigin, .toDestination, .toDestination, .arrived, .arrived])
        #expect(try await fleet.delivery(delivery.id)?.value.status == .delivered)
        await #expect(throws: FleetStoreError.missionGone("other")) {
            try await fleet.advance("v", deliveryID: "other", .pickedUp, reason: nil)
        }
    }

    @Test func aVehicleGetsNoParcelThatIsAnothersByNow() async throws {
        let (fleet, delivery) = try await withMission(MemoryCluster(), TestClock())
        let found = try #require(try await fleet.delivery(delivery.id))
        _ = try await fleet.updateDelivery(found) { delivery throws(DeliveryRefusal) in
            try delivery.applying(.reassign(droneID: "w", etaMs: 1), nowMs: 1)
        }
        for _ in 0..<2 {
            await #expect(throws: FleetStoreError.missionGone(delivery.id)) {
                try await fleet.advance("v", deliveryID: delivery.id, .pickedUp, reason: nil)
            }
        }
        let vehicle = try #require(try await fleet.drone("v")).value
        #expect(vehicle.mission == nil && vehicle.status == .idle)
    }

    @Test func whoIsTakenOutOfServiceAtThePickUpLeavesTheParcelThere() async throws {
        let cluster = MemoryCluster()
        let (fleet, delivery) = try await withMission(cluster, TestClock())
        cluster.holdNextWrite(of: "drone:v")
        let picked = Task { try await fleet.advance("v", deliveryID: delivery.id, .pickedUp, reason: nil) }
        #expect(await eventually { cluster.isHolding })
        var patch = DronePatch()
        patch.isGrounded = true
        _ = try await fleet.patchDrone("v", patch)
        cluster.letGo()
        await #expect(throws: FleetStoreError.missionGone(delivery.id)) { try await picked.value }
        #expect(try await fleet.delivery(delivery.id)?.value.status == .assigned)
    }

    @Test func aRefusalWithTheParcelOnBoardMayComeTwice() async throws {
        let (fleet, delivery) = try await withMission(MemoryCluster(), TestClock())
        _ = try await fleet.advance("v", deliveryID: delivery.id, .pickedUp, reason: nil)
        for _ in 0..<2 { _ = try await fleet.advance("v", deliveryID: delivery.id, .refused, reason: "wind") }
        let failed = try #require(try await fleet.delivery(delivery.id)).value
        #expect(failed.status == .failed && failed.reason == "wind")
    }

    @Test func whatAVehicleRefusesGoesToAnother() async throws {
        let (fleet, delivery) = try await withMission(MemoryCluster(), TestClock())
        let drone = try await fleet.advance("v", deliveryID: delivery.id, .refused, reason: "wind").value
        #expect(drone.status == .idle && drone.mission == nil)
        let released = try #require(try await fleet.delivery(delivery.id)).value
        #expect(released.status == .pending && released.reason == "wind" && released.refusedBy == ["v"])
        let rule = Assignment(settings: FleetSettings(), city: .rome)
        let wish = WaitingDelivery(DeliveryDemand(released), refusedBy: released.refusedBy)
        #expect(rule.match([wish], among: [vehicle()], free: [0]) == [nil])
        #expect(rule.match([wish], among: [vehicle(), vehicle("w")], free: [0, 1]).first??.index == 1)
    }

    @Test func aVehicleShortOfEnergyReleasesItsDeliveryAndItsAlertIsPublishedOnce() async throws {
        let cluster = MemoryCluster()
        let (fleet, delivery) = try await withMission(cluster, TestClock())
        var report = VehicleReport(position: place, battery: 4)
        report.altitudeM = 60
        for _ in 0..<3 { _ = try await fleet.report("v", [report]) }
        let released = try #require(try await fleet.delivery(delivery.id)).value
        #expect(released.status == .pending && released.reason == "low_energy" && released.refusedBy.isEmpty)
        #expect(try await fleet.openAlerts().map(\.alert.kind) == [.lowEnergy])
        report.isAtCharge = true
        _ = try await fleet.report("v", [report])
        let events = try cluster.records(FleetNames.fleetAlerts).map {
            try AlertDocument.decode($0.value, at: Key("k"))
        }
        #expect(events.map { $0.clearedAtMs != nil } == [false, true] && Set(events.map(\.id)).count == 1)
        #expect(events.first?.alert.deliveryID == delivery.id)
    }

    @Test func aLostLinkRaisesAnAlertAndIsNoSignOfLife() async throws {
        let (fleet, _) = try await withMission(MemoryCluster(), TestClock())
        let before = try #require(try await fleet.drone("v")).value
        var report = VehicleReport(position: City.rome.chargePoints[0].position, battery: nil)
        report.isLinkLost = true
        let lost = try await fleet.report("v", [report]).value
        #expect(lost.has(.silent) && lost.mission == before.mission)
        #expect(lost.updatedAtMs == before.updatedAtMs && lost.position == before.position)
    }

    @Test(arguments: [DroneCommand.ground, .recall])
    func aCommandToAllTakesSimulatedDronesOutOfServiceUntilTheyResume(command: DroneCommand) async throws {
        let (agents, cluster) = (FleetAgentTests(), MemoryCluster())
        let (fleet, dispatcher) = (agents.store(cluster, "gateway"), agents.dispatcher(cluster, "dispatcher"))
        // Locks in memory never expire, so a simulator that stalls beyond its lease would never get its drones back.
        let simulator = agents.simulator(cluster, "sim", drones: 6, leaseMs: 600_000)
        let work = [Task { await dispatcher.run() }, Task { await simulator.run() }]
        defer { for task in work { task.cancel() } }
        for demand in agents.demands(12, seed: 3) { _ = try await fleet.createDelivery(demand) }
        #expect(try await eventually { try await fleet.drones().contains { $0.value.altitudeM > 0 } })
        #expect(try await fleet.command(command, to: nil).changed == 6)
        let haveLanded = try await eventually {
            try await fleet.drones().map(\.value).allSatisfy {
                $0.status == .inactive && $0.fault == .grounded && $0.altitudeM == 0
                    && (command == .ground || $0.isAtCharge)
            }
        }
        #expect(haveLanded)
        // The dispatcher takes a lost delivery's reason from its drone, which forgets it when it resumes.
        let areSettled = try await eventually {
            try await fleet.deliveries().deliveries.allSatisfy {
                $0.value.status == .pending || $0.value.status.isClosed
            }
        }
        #expect(areSettled)
        let outcome = try await fleet.command(command, to: ["d00001", "none"])
        #expect(outcome.drones == 1 && outcome.changed == 0 && outcome.missing == ["none"])
        #expect(try await fleet.command(.resume, to: nil).changed == 6)
        let areOver = try await eventually {
            try await fleet.deliveries().deliveries.map(\.value).allSatisfy {
                $0.status == .delivered || (command == .ground && $0.status == .failed && $0.reason == "grounded")
            }
        }
        #expect(areOver)
    }

    @Test func lateReportsAreOfThePast() async throws {
        let cluster = MemoryCluster()
        let clock = TestClock()
        let fleet = memoryStore(cluster, clock: clock)
        _ = try await fleet.putVehicle(vehicle())
        clock.advance(60_000)
        var new = VehicleReport(position: City.rome.chargePoints[0].position, battery: 80)
        let now = try await fleet.report("v", [new]).value
        #expect(now.battery == 80)
        (new.battery, new.atMs) = (50, now.updatedAtMs - 30_000)
        #expect(try await fleet.report("v", [new]).value.battery == 80)
        guard case .late(let late) = FleetHistoryRecord(try #require(cluster.records(FleetNames.fleetHistory).last))
        else {
            Issue.record("nothing of the past")
            return
        }
        #expect(late.droneID == "v" && late.places.map(\.battery) == [50])
        await #expect(throws: FleetStoreError.notFound("drone:none")) { try await fleet.report("none", [new]) }
    }

    @Test func whatComesAfterAGapIsOfThePastUpToTheLastReport() async throws {
        let cluster = MemoryCluster()
        let clock = TestClock()
        let fleet = memoryStore(cluster, clock: clock)
        _ = try await fleet.putVehicle(vehicle())
        clock.advance(20_000)
        let reports = [15_000, 10_000, 5_000, 0].map { ago in
            var report = VehicleReport(position: place, battery: 50 + Double(ago) / 1_000)
            report.atMs = fleet.nowMs() - Int64(ago)
            return report
        }
        #expect(try await fleet.report("v", reports).value.battery == 50)
        guard case .late(let late) = FleetHistoryRecord(try #require(cluster.records(FleetNames.fleetHistory).last))
        else {
            Issue.record("nothing of the past")
            return
        }
        #expect(late.places.map(\.battery) == [65, 60, 55, 50])
    }

    @Test func whoJoinsAgainHasANewClock() async throws {
        let fleet = memoryStore(MemoryCluster())
        _ = try await fleet.putVehicle(vehicle())
        var report = VehicleReport(position: place, battery: 80)
        report.atMs = fleet.nowMs()
        _ = try await fleet.report("v", [report])
        (report.battery, report.atMs) = (30, fleet.nowMs() - 86_400_000)
        #expect(try await fleet.report("v", [report]).value.battery == 80)
        _ = try await fleet.putVehicle(vehicle())
        #expect(try await fleet.report("v", [report]).value.battery == 30)
    }

    @Test func whoDoesNotSayThatItChargesIsSeenToByItsPlace() async throws {
        let fleet = memoryStore(MemoryCluster())
        let joined = try await fleet.putVehicle(vehicle()).vehicle
        _ = try await fleet.updateDrone(joined) { drone in
            var drone = drone
            drone.status = .charging
            return drone
        }
        var report = VehicleReport(position: place, battery: 40)
        let away = try await fleet.report("v", [report]).value
        #expect(away.status == .charging && !away.isAtCharge)
        report.position = try #require(City.rome.chargePoint(for: away)).position
        let there = try await fleet.report("v", [report]).value
        #expect(there.status == .charging && there.isAtCharge)
        report.battery = 100
        #expect(try await fleet.report("v", [report]).value.status == .idle)
        report.position = place
        #expect(try await !fleet.report("v", [report]).value.isAtCharge)
    }

    @Test(arguments: [DroneStatus.idle, .charging, .retiring])
    func whoDoesNotReportIsOutOfService(status: DroneStatus) {
        var silent = vehicle()
        (silent.isVehicle, silent.status) = (true, status)
        let rule = Reconcile(FleetSettings())
        #expect(rule.drone(silent, delivery: nil, nowMs: 29_000) == nil)
        #expect(rule.drone(silent, delivery: nil, nowMs: 31_000) == .stopDrone(.silent))
    }

    @Test func aSilentVehicleThatReportsAgainIsInServiceAgain() async throws {
        let fleet = memoryStore(MemoryCluster())
        let joined = try await fleet.putVehicle(vehicle()).vehicle
        _ = try await fleet.updateDrone(joined) { $0.stopped(by: .silent) }
        let back = try await fleet.report("v", [VehicleReport(position: place, battery: 70)]).value
        #expect(back.status == .idle && back.fault == nil)
    }
}
