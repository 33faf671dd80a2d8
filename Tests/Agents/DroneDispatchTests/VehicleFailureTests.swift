import DroneDispatchRules
import Testing
import Wire

/// Each story is flown under the real rules, and under the mutant that it has to expose.
struct VehicleFailureTests {
    @Test(arguments: [nil, TrafficMutation.forgetsSilentInAir], [false, true])
    func `a flight passes above a silent vehicle`(mutation: TrafficMutation?, restarts: Bool) {
        var world = VehicleWorld.town(mutation)
        world.send(from: (0, 0), to: (0, 2_000))
        world.wait(40)
        world.apply(.silence(0, .hovers))
        world.wait(35)
        if restarts { world.apply(.restartDispatcher(seconds: 5)) }
        world.send(from: (-400, 200), to: (600, 200))
        world.wait(150)
        #expect(world.broken == (mutation == nil ? [] : [.separation]))
        #expect(world.durationsMs.count == 1)
    }

    @Test(arguments: [2_000.0, 1_000, 0])
    func `a silent vehicle blocks its leg and its way back until it is removed`(north: Double) {
        var world = VehicleWorld.town()
        world.send(from: (0, 0), to: (0, 2_000))
        world.wait(40)
        world.apply(.silence(0, .hovers))
        world.wait(620)
        #expect(world.drones[0].mission == nil)
        world.apply(.restartDispatcher(seconds: 0))
        world.send(from: (400, north), to: (0, north))
        world.wait(30)
        #expect(world.vehicles[1].heightM == 0)
        world.apply(.replace(0, at: place((-2_900, 2_900))))
        world.wait(110)
        #expect(world.durationsMs.count == 1)
    }

    @Test(arguments: [nil, TrafficMutation.keepsNeededPlace], [60.0, 300, 600])
    func `two vehicles swap their places`(mutation: TrafficMutation?, metres: Double) {
        var world = VehicleWorld.town(mutation)
        world.send(from: (0, 0), to: (metres, 0))
        world.send(from: (metres, 0), to: (0, 0))
        world.wait(300)
        #expect(world.broken == [] && world.openOrders == (mutation == nil || metres == 600 ? 0 : 2))
    }

    @Test(arguments: [nil, TrafficMutation.countsOnEveryOccupantLeaving])
    func `no vehicle hovers for a grounded one`(mutation: TrafficMutation?) {
        var world = VehicleWorld.town(mutation)
        world.park(at: (-1_000, -1_000), .ground(0))
        world.send(from: (200, -1_000), to: (-1_000, -1_000))
        world.wait(100)
        #expect(mutation != nil || world.drones[1].alerts.first?.detail.hasPrefix("v0 occupies") == true)
        world.apply(.loseCharge(1, toPercent: 13))
        world.wait(400)
        #expect(world.broken == (mutation == nil ? [] : [.battery]))
    }

    @Test(arguments: [(60.0, true), (8, false)])
    func `a vehicle whose site is taken in flight lands at a charge point if it can`(battery: Double, reaches: Bool) {
        var world = VehicleWorld.town()
        world.send(from: (1_000, 2_800), to: (-2_800, 2_800))
        world.wait(230)
        world.apply(.loseCharge(0, toPercent: battery))
        world.park(at: (-2_800, 2_800), .ground(1))
        while world.vehicles[0].heightM > 0, world.second < 600 { world.step() }
        #expect(world.broken == [] && world.vehicles[0].heightM == 0)
        #expect((world.vehicles[0].position.distance(to: place((1_500, 1_500))) < 15) == reaches)
    }

    @Test(arguments: [nil, TrafficMutation.forgetsRouteInFailsafe])
    func `a vehicle that flies on in a failsafe keeps its route`(mutation: TrafficMutation?) {
        var world = VehicleWorld.town(mutation)
        world.send(from: (-1_000, 0), to: (300, 0))
        world.wait(30)
        world.apply(.failsafe(0, .fliesOn))
        world.wait(2)
        world.apply(.close(place((-2_500, 2_500)), radiusM: 100, seconds: 600))
        world.wait(2)
        world.send(from: (0, -460), to: (0, 300))
        world.wait(130)
        #expect(world.broken == (mutation == nil ? [] : [.separation]))
    }

    @Test(arguments: [nil, TrafficMutation.forgetsSilentOnGround])
    func `a vehicle that is switched off keeps its place`(mutation: TrafficMutation?) {
        var world = VehicleWorld.town(mutation)
        world.park(at: (0, 0), .silence(0, .hovers))
        world.wait(40)
        world.send(from: (500, 0), to: (0, 0))
        world.wait(150)
        #expect(world.broken == (mutation == nil ? [] : [.landing]))
    }

    @Test(arguments: [nil, TrafficMutation.countsPlacesOnlyToCharge])
    func `a pick-up at a charge point waits for a place`(mutation: TrafficMutation?) {
        var world = VehicleWorld.town(mutation)
        world.park(at: (1_500, -1_500), .loseCharge(0, toPercent: 12))
        world.apply(.join(ModelVehicle(at: place((1_000, -1_500)))))
        world.apply(.order(from: place((1_500, -1_500)), to: place((1_500, -1_000)), vehicle: 1))
        world.wait(450)
        #expect(world.broken == (mutation == nil ? [] : [.landing]))
        #expect(world.openOrders == 0)
    }

    @Test func `the second slow vehicle at a pick-up waits on the ground`() {
        var world = VehicleWorld.town()
        for (index, east) in [-800.0, 800].enumerated() {
            var vehicle = ModelVehicle(at: place((east, 0)))
            (vehicle.rates, vehicle.groundSeconds) = (VerticalRates(climb: 2.5, descent: 1.5, landing: 0.5), 30)
            world.apply(.join(vehicle))
            world.apply(.order(from: place((0, 0)), to: place((0, east)), vehicle: index))
        }
        world.wait(480)
        // Four legs of 24 s of climb, 50 s of cruise and 53 s of descent leave no time to hover.
        #expect(world.openOrders == 0 && world.audit.flightSeconds <= 4 * 127)
    }

    /// On day 1567, an idle vehicle has to leave a drop-off beside the only free charge point.
    @Test(arguments: [1, 1567] as [UInt64]) func `a random day has no violation`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let world = FailureDay(using: &random).fly()
        #expect(world.audit.violations == [] && world.audit.flightSeconds > 0)
    }
}

private func place(_ metres: (Double, Double)) -> GeoPoint { WatchedVehicle.place(metres.0, metres.1) }

extension VehicleWorld {
    fileprivate static func town(_ mutation: TrafficMutation? = nil) -> VehicleWorld {
        let points = [
            ChargePoint(id: "depot", position: place((-1_500, -1_500)), places: 4),
            ChargePoint(id: "roof", position: place((1_500, -1_500)), places: 1),
            ChargePoint(id: "yard", position: place((1_500, 1_500))),
        ]
        let bounds = GeoBounds(at: place((0, 0))).widened(byM: 3_000)
        return VehicleWorld(
            city: City(bounds: bounds, zones: [], chargePoints: points, areas: [], atMs: 0), mutation: mutation)
    }

    fileprivate var broken: Set<VehicleAudit.Rule> { Set(audit.violations.map(\.rule)) }

    fileprivate mutating func wait(_ seconds: Int) { for _ in 0..<seconds { step() } }

    /// A new vehicle gets a parcel where it stands.
    fileprivate mutating func send(from origin: (Double, Double), to destination: (Double, Double)) {
        apply(.join(ModelVehicle(at: place(origin))))
        apply(.order(from: place(origin), to: place(destination), vehicle: vehicles.count - 1))
    }

    fileprivate mutating func park(at site: (Double, Double), _ event: Event) {
        apply(.join(ModelVehicle(at: place(site))))
        apply(event)
        wait(6)
    }
}
