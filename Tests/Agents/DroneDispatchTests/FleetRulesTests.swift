import DroneDispatchRules
import Testing
import Wire

/// What went wrong with such fleets, and must not again.
struct FleetRulesTests {
    private let settings = FleetSettings()
    private let origin = GeoPoint(latitude: 41.905, longitude: 12.470)
    private let destination = GeoPoint(latitude: 41.885, longitude: 12.500)

    private func flying(_ stage: MissionStage = .toOrigin) -> Drone {
        var drone = Drone(id: "a", type: .light, status: .idle, battery: 80, position: origin, altitudeM: 60)
            .assigned(
                Mission(deliveryID: "D", origin: origin, destination: destination, weightKg: 0.5, stage: stage),
                token: nil)
        drone.updatedAtMs = 1_000
        return drone
    }

    private func delivery(_ status: DeliveryStatus) throws -> Delivery {
        var delivery = Delivery(
            id: "D", origin: origin, destination: destination, weightKg: 0.5, timestampMs: 1, zone: nil)
        if status != .pending { delivery = try delivery.applying(.assign(droneID: "a", etaMs: 9), nowMs: 2) }
        if status == .inFlight { delivery = try delivery.applying(.pickUp, nowMs: 3) }
        return delivery
    }

    /// Applies repairs until none is needed: rules that undo each other never end.
    private func settle(_ drone: Drone, _ delivery: Delivery, nowMs: Int64) throws -> (Drone, Delivery) {
        let reconcile = Reconcile(settings)
        var (drone, delivery) = (drone, delivery)
        for _ in 0..<6 {
            let (first, second) = (
                reconcile.drone(drone, delivery: delivery, nowMs: nowMs), reconcile.delivery(delivery, drone: drone)
            )
            switch (first, second) {
            case (nil, nil): return (drone, delivery)
            case (.stopDrone(let fault)?, _): drone = drone.stopped(by: fault)
            case (.freeDrone?, _): drone = drone.freed()
            case (_, .releaseDelivery(let reason)?):
                delivery = try delivery.applying(.release(reason: reason), nowMs: nowMs)
            case (_, .failDelivery(let reason)?): delivery = try delivery.applying(.fail(reason: reason), nowMs: nowMs)
            default: Issue.record("\(String(describing: first)), \(String(describing: second))")
            }
        }
        Issue.record("repairs go on for ever")
        return (drone, delivery)
    }

    @Test func aDroneWithAnEmptyBatteryGivesItsOrderUpOnceAndForAll() throws {
        for (stage, status, end) in [
            (MissionStage.toOrigin, DeliveryStatus.assigned, DeliveryStatus.pending),
            (.toDestination, .inFlight, .failed),
            (.toOrigin, .pending, .pending),
        ] {
            var down = flying(stage)
            (down.battery, down.altitudeM) = (0, 0)
            let (drone, delivery) = try settle(down, delivery(status), nowMs: 2_000)
            #expect(drone.status == .inactive && drone.fault == .batteryEmpty && drone.mission == nil)
            #expect(delivery.status == end && (status == .pending || delivery.reason == "battery_empty"))
        }
    }

    @Test func aSilentDroneLosesWhatItHasNotPickedUp() throws {
        let assigned = try delivery(.assigned)
        let soon = 1_000 + settings.silentAfterMs
        #expect(try settle(flying(), assigned, nowMs: soon - 1).1.status == .assigned)
        let (drone, released) = try settle(flying(), assigned, nowMs: soon)
        #expect(drone.fault == .silent && released.status == .pending && released.reason == "silent")
        // The parcel on board stays with it for longer.
        let loaded = try delivery(.inFlight)
        #expect(try settle(flying(.toDestination), loaded, nowMs: soon).1.status == .inFlight)
        let late = 1_000 + settings.lostAfterMs
        #expect(try settle(flying(.toDestination), loaded, nowMs: late).1.status == .failed)
    }

    @Test func aDroneWithoutAMissionInTheAirLandsAtAChargePoint() {
        let motion = DroneMotion(settings: settings, city: .rome)
        // Over the airport, as its delivery is cancelled.
        var drone = flying()
        drone.position = GeoPoint(latitude: 41.80, longitude: 12.59)
        drone = drone.freed()
        #expect(drone.status == .idle)
        for _ in 0..<3_600 where drone.altitudeM > 0 { drone = motion.step(drone, milliseconds: 1_000).drone }
        #expect(drone.altitudeM == 0 && drone.isAtCharge && drone.status == .idle)
        #expect(City.rome.chargePoints.contains { $0.id == drone.chargePointID && $0.position == drone.position })
    }

    @Test func aDroneGroundedInTheAirComesDownAtAChargePointAndStaysThere() {
        let motion = DroneMotion(settings: settings, city: .rome)
        var drone = flying().stopped(by: .grounded)
        #expect(drone.status == .retiring && drone.fault == .grounded && drone.mission == nil)
        drone = motion.step(drone, milliseconds: 24 * 3_600_000).drone
        #expect(drone.isAtCharge && drone.altitudeM == 0 && drone.status == .inactive && drone.fault == .grounded)
        drone.altitudeM = 0
        #expect(drone.stopped(by: .grounded).status == .inactive)
    }

    @Test func dronesAreSentWhereAPlaceIsFree() throws {
        let north = ChargePoint(id: "north", position: GeoPoint(latitude: 41.92, longitude: 12.47), places: 2)
        let south = ChargePoint(id: "south", position: GeoPoint(latitude: 41.88, longitude: 12.47), places: 2)
        let city = City(bounds: City.rome.bounds, zones: [], chargePoints: [north, south], areas: [])
        let size = FleetSize(settings: settings, city: city)
        // All of them are nearer to the one in the north.
        var fleet = (1...5).map { Drone(id: "\($0)", type: .light, status: .idle, battery: 60, position: origin) }
        let orders = fleet.prefix(3).map { DroneOrder(droneID: $0.id, status: .charging) }
        #expect(size.placed(orders, among: fleet).map(\.chargePointID) == ["north", "north", "south"])

        // Who is on its way has a place too, and who queues changes to a free one; not when it would arrive without its reserve.
        for (index, order) in orders.enumerated() { fleet[index] = order.carriedOut(by: fleet[index]) }
        fleet[3].status = .charging
        (fleet[3].position, fleet[3].isAtCharge, fleet[3].chargePointID) = (north.position, true, "north")
        fleet[3].isQueued = true
        #expect(size.placed([], among: fleet) == [DroneOrder(droneID: "4", status: .charging, chargePointID: "south")])
        let changed = DroneOrder(droneID: "4", status: .charging, chargePointID: "south").carriedOut(by: fleet[3])
        #expect(
            DroneMotion(settings: settings, city: city).step(changed, milliseconds: 3_600_000).drone.chargePointID
                == "south")
        fleet[3].battery = settings.reservePercent
        #expect(size.placed([], among: fleet).isEmpty)
    }

    @Test func whoIsOutOfServiceWithALowBatteryCharges() {
        let size = FleetSize(settings: FleetSettings(), city: .rome)
        var drone = Drone(
            id: "a", type: .light, status: .inactive, battery: 5, position: City.rome.chargePoints[0].position,
            isAtCharge: true)
        #expect(size.charging([drone], waiting: []).map(\.status) == [.retiring])
        drone.fault = .grounded
        #expect(size.charging([drone], waiting: []).isEmpty, "somebody wants it to stay where it is")
        (drone.fault, drone.battery) = (nil, 90)
        #expect(size.charging([drone], waiting: []).isEmpty)
    }

    @Test func anEmptyBatteryAwayFromAChargerIsOutOfService() {
        var drone = Drone(id: "a", type: .light, status: .idle, battery: 0, position: origin)
        #expect(drone.checked().status == .inactive && drone.checked().fault == .batteryEmpty)
        drone.isAtCharge = true
        #expect(drone.checked().status == .idle)
        // Nobody wakes it while it stands there; once it is charged by hand it can fly again.
        let stranded = Drone(id: "a", type: .light, status: .idle, battery: 0, position: origin).checked()
        let demand = DeliveryDemand(origin: origin, destination: destination, weightKg: 0.5)
        let waiting = [WaitingDelivery(demand, waitedMs: 60_000)]
        #expect(FleetSize(settings: settings, city: .rome).waking([stranded], waiting: waiting).isEmpty)
        var charged = stranded
        charged.battery = 90
        #expect(FleetSize(settings: settings, city: .rome).waking([charged.checked()], waiting: waiting).count == 1)
    }

    @Test func ordersOfForbiddenPlacesAreNobodys() {
        let rule = Assignment(settings: settings, city: .rome)
        let airport = GeoPoint(latitude: 41.80, longitude: 12.59)
        let near = Drone(id: "a", type: .light, status: .idle, battery: 100, position: airport)
        for demand in [
            DeliveryDemand(origin: airport, destination: destination, weightKg: 0.5),
            DeliveryDemand(origin: destination, destination: airport, weightKg: 0.5),
        ] {
            #expect(rule.estimate(near, demand) == .failure(.noWay))
            #expect(rule.match([WaitingDelivery(demand)], among: [near], free: [0]) == [nil])
            #expect(rule.impossibility(of: demand) == "no_fly")
        }
        let outside = DeliveryDemand(
            origin: GeoPoint(latitude: 45, longitude: 9), destination: destination, weightKg: 1)
        #expect(rule.impossibility(of: outside) == "outside_city")
    }

    /// The round's matching against the solver over all pairs: its distance from the optimum is 0.
    @Test func aRoundIsOptimalAlthoughItLooksAtFewDrones() throws {
        var generator = SplitMix64(seed: 12)
        let source = OrderSource(city: .rome, weights: .marketplace, maxWeightKg: 5)
        let rule = Assignment(settings: settings, city: .rome)
        for round in 0..<30 {
            // Orders from one corner want the same drones.
            let isCrowded = round % 2 == 0
            let drones = (0..<60).map { number in
                Drone(
                    id: "d\(number)", type: DroneClass.allCases[number % 3], status: .idle,
                    battery: .random(in: 30...100, using: &generator), position: source.place(using: &generator))
            }
            let waiting = (0..<(isCrowded ? 24 : 90)).map { _ in
                var demand = source.next(using: &generator)
                if isCrowded { demand.origin = City.rome.chargePoints[0].position }
                return WaitingDelivery(demand, waitedMs: .random(in: 0...600_000, using: &generator))
            }
            var costs = CostMatrix(rows: waiting.count, columns: drones.count)
            for (row, delivery) in waiting.enumerated() {
                let estimates = drones.map { try? rule.estimate($0, delivery.demand).get() }
                let (demand, policy) = (delivery.demand, settings.policy)
                let msPerMetre = 1_000 / settings.heavy.cruiseSpeedMps
                let loadedMs =
                    try #require(City.rome.airspace.distance(from: demand.origin, to: demand.destination)) * msPerMetre
                let homeMs = try #require(City.rome.nearestChargePoint(to: demand.destination)).distanceM * msPerMetre
                let fixed = policy.loadedWeight * loadedMs + homeMs - Double(delivery.waitedMs) * policy.ageing
                for (column, estimate) in estimates.enumerated() {
                    guard let estimate else { continue }
                    costs[row, column] = (1 + policy.flightWeight) * (estimate.dropOffMs - loadedMs) + fixed
                }
            }
            let found = rule.match(waiting, among: drones, free: Array(drones.indices)).map { $0?.index }
            let best = LinearAssignment.solve(costs)
            #expect(found.compactMap(\.self).count == best.compactMap(\.self).count)
            let (cost, least) = (
                LinearAssignment.cost(of: found, in: costs), LinearAssignment.cost(of: best, in: costs)
            )
            #expect(abs(cost - least) < 1, "\(cost) instead of \(least)")
        }
    }

    @Test func chargePointsServeAsManyAsTheyHavePlacesFor() {
        var city = City.rome
        city.chargePoints = [ChargePoint(id: "c", position: origin, places: 2)]
        let drones = (0..<5).map { number in
            var drone = Drone(
                id: "d\(number)", type: .light, status: .charging, battery: 50, position: origin, isAtCharge: true)
            drone.chargePointID = "c"
            drone.atChargeSinceMs = Int64(10 - number)
            return drone
        }
        let queues = ChargeQueues(drones, city: city, settings: settings, fleet: 5)
        #expect(drones.map { queues.mayCharge($0) } == [false, false, false, true, true])
        let motion = DroneMotion(settings: settings, city: city)
        let queued = motion.step(drones[0], milliseconds: 60_000, mayCharge: false).drone
        #expect(queued.isQueued && queued.battery == 50)
        let charging = motion.step(queued, milliseconds: 60_000, mayCharge: true).drone
        #expect(!charging.isQueued && charging.battery > 50)
    }

    /// The solver's cost is the least, and under a backlog that is worth having. Nobody falls out of the sky.
    @Test func aDayWithABacklogIsShorterByTheLeastCost() throws {
        var generator = SplitMix64(seed: 5)
        let source = OrderSource(city: .rome, weights: .marketplace, maxWeightKg: 30)
        let rule = Assignment(settings: settings, city: .rome)
        var orders: [RecordedOrder] = []
        while orders.count < 120 {
            let demand = source.next(using: &generator)
            if rule.impossibility(of: demand) == nil {
                orders.append(RecordedOrder(timeMs: Int64(orders.count) * 4_000, demand: demand))
            }
        }
        let drones = (0..<12).map { number in
            Drone(
                id: "d\(number)", type: DroneClass.allCases[number % 3], status: .idle, battery: 100,
                position: source.place(using: &generator))
        }
        let day = DispatchDay(city: .rome, settings: settings, drones: drones, orders: orders)
        let (nearest, least) = (day.run(.nearestFirst), day.run(.leastCost))
        #expect(nearest.left == 0 && least.left == 0 && least.emptied == 0 && least.lowestBattery > 5)
        let (before, after) = (try #require(nearest.meanMs), try #require(least.meanMs))
        #expect(after < 0.85 * before, "\(after) instead of \(before) ms")
    }
}
