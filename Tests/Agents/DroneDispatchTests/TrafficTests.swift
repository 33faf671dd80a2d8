import DroneDispatch
import DroneDispatchRules
import Testing
import Wire

struct TrafficTests {
    private static let nowMs: Int64 = 1_000_000
    private var city = WatchedVehicle().city

    private func vehicle(_ id: String, at x: Double, to target: Double? = nil) -> Drone {
        var drone = Drone(
            id: id, type: .medium, status: .idle, battery: 100, position: WatchedVehicle.place(x, 0),
            updatedAtMs: Self.nowMs)
        drone.isVehicle = true
        guard let target else { return drone }
        return drone.assigned(
            Mission(
                deliveryID: id, origin: drone.position, destination: WatchedVehicle.place(target, 0), weightKg: 1,
                stage: .toDestination), token: nil)
    }

    /// The missions after one decision, with the drones passed through their documents.
    private func missions(_ fleet: [Drone]) throws -> [MissionDocument] {
        var (drones, control) = (fleet, TrafficControl(settings: FleetSettings(), city: city))
        for (index, instruction) in control.decide(fleet, nowMs: Self.nowMs, searchesMax: 32) {
            drones[index] = instruction.applied(to: drones[index], judged: fleet[index]) ?? drones[index]
        }
        return try drones.compactMap {
            MissionDocument(
                try Drone(storedBytes: $0.storedBytes()), city: city, rules: FleetSettings(), nowMs: Self.nowMs)
        }
    }

    @Test func `vehicles that meet head-on get different heights`() throws {
        let missions = try missions([vehicle("a", at: -1_000, to: 1_000), vehicle("b", at: 1_000, to: -1_000)])
        #expect(missions.map(\.altitude) == [60, 75])
        #expect(missions.map(\.route.count) == [1, 1])
    }

    @Test(arguments: [true, false])
    func `without departures a cleared vehicle stays on the ground, and leaves afterwards`(separates: Bool) throws {
        var settings = FleetSettings()
        settings.separates = separates
        var (drone, control) = (vehicle("a", at: 0, to: 1_000), TrafficControl(settings: settings, city: city))
        for (step, departs) in [true, false, false, true].enumerated() {
            let nowMs = Self.nowMs + 6_000 * Int64(step)
            drone.updatedAtMs = nowMs
            let decisions =
                departs
                ? control.decide([drone], nowMs: nowMs, searchesMax: 8)
                : control.decideWithoutDepartures([drone], nowMs: nowMs, searchesMax: 8)
            for (_, instruction) in decisions { drone = instruction.applied(to: drone, judged: drone) ?? drone }
            let mission = try #require(MissionDocument(drone, city: city, rules: settings, nowMs: nowMs))
            #expect(mission.route.isEmpty != departs, "step \(step)")
        }
    }

    @Test func `one vehicle at a time leaves a pick-up`() throws {
        let missions = try missions([vehicle("a", at: 0, to: 1_000), vehicle("b", at: 0, to: -1_000)])
        #expect(missions.map(\.stops[0].action) == ["drop_off", "hold"])
        #expect(missions[1].route.isEmpty)
        #expect(missions[1].departAt != nil)
    }

    @Test mutating func `one vehicle is sent to a charge point with one place`() throws {
        city.chargePoints = [ChargePoint(id: "roof", position: WatchedVehicle.place(0, 0), places: 1)]
        let fleet = [300.0, -3_000, 5_500].map {
            DroneOrder(droneID: "", status: .charging).carriedOut(by: vehicle("\($0)", at: $0))
        }
        #expect(try missions(fleet).map(\.stops[0].action) == ["charge", "hold", "hold"])
    }

    @Test mutating func `a flight passes above a low area, and stays below a high one`() throws {
        let low = WatchedVehicle.circle(0, 0, radiusM: 1_800, band: AltitudeBand(upper: .init(metres: 70)))
        city = WatchedVehicle(areas: [low]).city
        let fleet = [vehicle("a", at: -2_000, to: 2_000), vehicle("b", at: 2_000, to: -2_000)]
        #expect(try missions(fleet).map(\.altitude) == [90, 105])
        city =
            WatchedVehicle(areas: [
                WatchedVehicle.circle(0, 0, radiusM: 3_000, band: AltitudeBand(lower: .init(metres: 80)))
            ]).city
        #expect(try missions(fleet).map(\.route.count) == [1, 0])
    }

    @Test(arguments: [65.0, 75]) func `vehicles that are too close both get an alert`(altitudeM: Double) {
        var fleet = [vehicle("a", at: 0), vehicle("b", at: 25)]
        (fleet[0].altitudeM, fleet[1].altitudeM) = (60, altitudeM)
        let count = ProximityWatch.decide(fleet, settings: FleetSettings(), city: city, nowMs: Self.nowMs).count
        #expect(count == (altitudeM < 70 ? 2 : 0))
    }

    @Test mutating func `the simulator flies at the ground speed of the wind`() {
        city.wind = Wind(speedMps: 8, fromDegrees: 90)
        let speeds = [2_000.0, -2_000].map { target in
            DroneMotion(settings: FleetSettings(), city: city).step(
                vehicle("a", at: 0, to: target), milliseconds: 60_000
            ).drone.speed.rounded()
        }
        #expect(speeds == [8, 24])
    }

    @Test func `the audit sees a pass between two samples`() {
        var audit = TrackAudit()
        audit.add([(0, 0, 60), (0.0005, 0.0001, 65), (0.0005, 0, 80)])
        audit.add([(0.0005, 0, 60), (0, 0.0001, 65), (0, 0, 80)])
        #expect(audit.losses == 1)
        #expect(audit.closestM?.rounded() == 11)
    }

    @Test(arguments: [10.0, 300]) func `a drone flies although its simulator is faster than the dispatcher expects`(
        speed: Double
    ) {
        var drone = vehicle("a", at: 0, to: 1_000)
        (drone.isVehicle, drone.needsClearance) = (false, true)
        var control = TrafficControl(settings: FleetSettings(), city: city)
        var simulator = SimulatorState(settings: FleetSettings(), city: city, speedFactor: speed, slots: 1)
        simulator.own(slot: 0)
        var heightsM: Set<Double> = []
        for nowMs in stride(from: Self.nowMs, to: Self.nowMs + 1_000 + Int64(130_000 / speed), by: 100) {
            for (_, instruction) in control.decide([drone], nowMs: nowMs, searchesMax: 1) {
                drone = instruction.applied(to: drone, judged: drone) ?? drone
            }
            let version = Ballot(time: HybridTime(UInt64(nowMs)), node: NodeID(1))
            simulator.see(Versioned(drone, version: version), nowMs: nowMs)
            guard let move = simulator.moves(nowMs: nowMs, wallMs: nowMs).first else { continue }
            drone = move.new
            drone.updatedAtMs = nowMs
            simulator.written(Versioned(drone, version: version), at: nowMs)
            if let clearance = drone.clearance { heightsM.insert(clearance.altitudeM) }
        }
        #expect(drone.mission?.stage == .arrived)
        #expect(heightsM == (speed == 10 ? [60] : []))
    }

    @Test func `a new leader reviews the clearances in force before it gives others`() {
        var fleet = [vehicle("a", at: 0, to: 1_000), vehicle("b", at: 0, to: -1_000)]
        fleet[1].clearance = Clearance(
            target: WatchedVehicle.place(-1_000, 0), altitudeM: 60, departureMs: Self.nowMs...Self.nowMs + 1)
        var control = TrafficControl(settings: FleetSettings(), city: city)
        #expect(control.decide(fleet, nowMs: Self.nowMs, searchesMax: 1).map(\.index) == [1])
    }

    @Test func `a vehicle that registers an absurd speed in flight still has an estimate`() {
        var drone = vehicle("a", at: 0, to: 1_000)
        drone.cruiseSpeedMps = 1e-300
        #expect(Assignment(settings: FleetSettings(), city: city).etaMs(of: drone, nowMs: 0) ?? 0 > 86_400_000)
    }

    /// Every mutant causes a loss on the day of this seed.
    private var crowdedDay: SeparationTrial {
        let zone = Zone(id: "z", name: "z", polygon: WatchedVehicle.square(0, 0, half: 900))
        let town = City(bounds: city.bounds, zones: [zone], chargePoints: [], areas: [])
        return SeparationTrial(
            city: town, drones: 24, orders: 60, perMinute: 5, pads: 8, closures: 1, lateShare: 0.25, seed: 39)
    }

    @Test(arguments: TrafficMutation.ofReservations) func `the audit notices a broken rule`(mutation: TrafficMutation) {
        #expect(crowdedDay.fly(separated: true, mutation: mutation).audit.losses > 0)
    }

    @Test func `a crowded day with closures and late drones has losses only without separation`() {
        let trial = crowdedDay
        #expect(trial.fly(separated: false).audit.losses > 5)
        let (outcome, audit, _) = trial.fly(separated: true)
        #expect([audit.losses, outcome.left, outcome.emptied] == [0, 0, 0])
    }
}
