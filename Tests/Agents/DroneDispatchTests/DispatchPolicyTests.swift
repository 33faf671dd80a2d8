import DroneDispatch
import DroneDispatchRules
import Testing
import Wire

/// A leading dispatcher whose actions succeed at once.
private struct Desk {
    var state: DispatcherState
    private var clock: UInt64 = 0
    private(set) var actions: [DispatcherState.Output] = []

    init(city: City = .rome, settings: FleetSettings = FleetSettings(), limits: DispatcherLimits = DispatcherLimits()) {
        state = DispatcherState(settings: settings, city: city, limits: limits)
        _ = state.handle(.leads(token: "5"), nowMs: 0)
    }

    private mutating func versioned<Value>(_ value: Value) -> Versioned<Value> {
        clock += 1
        return Versioned(value, version: Ballot(time: HybridTime(clock), node: NodeID(1)))
    }

    mutating func put(_ drone: Drone, at nowMs: Int64 = 0) throws {
        var drone = drone
        drone.updatedAtMs = nowMs
        try handle(.drone(versioned(drone)), at: nowMs)
    }

    mutating func put(_ delivery: Delivery, at nowMs: Int64 = 0) throws {
        var delivery = delivery
        delivery.events = []
        try handle(.delivery(versioned(delivery)), at: nowMs)
    }

    mutating func handle(_ input: DispatcherState.Input, at nowMs: Int64) throws {
        for action in state.handle(input, nowMs: nowMs) {
            try carryOut(action, at: nowMs)
            try handle(.finished(action), at: nowMs)
        }
    }

    private mutating func carryOut(_ action: DispatcherState.Output, at nowMs: Int64) throws {
        func changed(_ delivery: Versioned<Delivery>, _ change: DeliveryChange) throws -> Delivery {
            try delivery.value.applying(change, nowMs: nowMs)
        }
        switch action {
        case .assign(let delivery, let drone, let etaMs):
            try put(drone.value.assigned(Mission(delivery.value), token: "5"), at: nowMs)
            try put(changed(delivery, .assign(droneID: drone.value.id, etaMs: etaMs)), at: nowMs)
        case .withdraw(let delivery, let drone):
            try put(drone.value.freed(), at: nowMs)
            try put(changed(delivery, .release(reason: "area_closed")), at: nowMs)
        case .explain(let delivery, let reason): try put(changed(delivery, .wait(reason: reason)), at: nowMs)
        case .fail(let delivery, let reason): try put(changed(delivery, .fail(reason: reason)), at: nowMs)
        case .markLate(let delivery): try put(changed(delivery, .markLate), at: nowMs)
        case .order(let drone, let order): try put(order.carriedOut(by: drone.value), at: nowMs)
        case .free(let drone): try put(drone.value.freed(), at: nowMs)
        default: return
        }
        actions.append(action)
    }

    func carrier(of id: String) -> String? { state.delivery(id)?.droneID }
    func reason(of id: String) -> String? { state.delivery(id)?.reason }
}

extension Mission {
    fileprivate init(_ delivery: Delivery, stage: MissionStage = .toOrigin) {
        self.init(
            deliveryID: delivery.id, origin: delivery.origin, destination: delivery.destination,
            weightKg: delivery.weightKg,
            stage: stage)
    }
}

@Suite("the dispatcher's policy")
struct DispatchPolicyTests {
    private let origin = GeoPoint(latitude: 41.905, longitude: 12.470)
    private let destination = GeoPoint(latitude: 41.895, longitude: 12.490)

    private func north(_ metres: Double) -> GeoPoint {
        GeoPoint(latitude: origin.latitude + metres / Earth.metresPerDegree, longitude: origin.longitude)
    }

    private func drone(_ id: String, _ status: DroneStatus = .idle, _ type: DroneClass = .light, northM: Double = 0)
        -> Drone
    {
        Drone(id: id, type: type, status: status, battery: 100, position: north(northM))
    }

    private func order(_ id: String, _ terms: DeliveryTerms = DeliveryTerms(), atMs: Int64 = 0, kg: Double = 0.5)
        -> Delivery
    {
        var delivery = Delivery(
            id: id, origin: origin, destination: destination, weightKg: kg, timestampMs: atMs, zone: nil)
        delivery.terms = terms
        return delivery
    }

    private func rome(closing center: GeoPoint, isClosure: Bool = true) -> City {
        let area = NoFlyArea(id: "x", name: "X", shapes: [.circle(center: center, radiusM: 200)], isClosure: isClosure)
        return City.rome.with(areas: [area], atMs: 0)
    }

    /// The order that gets the only drone, which joins after all of them were placed.
    private func winner(among orders: [Delivery], at nowMs: Int64 = 1_000) throws -> String? {
        var desk = Desk()
        for order in orders { try desk.put(order, at: nowMs) }
        try desk.put(drone("a"), at: nowMs)
        try desk.handle(.round, at: nowMs)
        return desk.state.drone("a")?.deliveryID
    }

    @Test func `an order sees every change of the fleet since the last match`() throws {
        func carrier(after change: (inout Desk) throws -> Void) throws -> String? {
            var desk = Desk()
            for (id, northM) in [("a", 500.0), ("b", 1_500), ("c", 1_000)] { try desk.put(drone(id, northM: northM)) }
            try desk.handle(.round, at: 0)
            try change(&desk)
            try desk.put(order("1"))
            return desk.carrier(of: "1")
        }
        #expect(try carrier { _ in } == "a")
        #expect(try carrier { try $0.put(drone("a", .inactive, northM: 500)) } == "c")
        #expect(try carrier { _ = $0.state.handle(FleetEvent.Movement(drone("b")), of: "b", nowMs: 0) } == "b")
        #expect(try carrier { try $0.handle(.droneGone("a"), at: 0) } == "c")
        for (northM, expected) in [(0.0, "d"), (1_200, "c")] {
            let found = try carrier {
                try $0.handle(.droneGone("a"), at: 0)
                try $0.put(drone("d", northM: northM))
            }
            #expect(found == expected)
        }
        let afterBriefVisit = try carrier {
            try $0.put(drone("d"))
            try $0.handle(.droneGone("d"), at: 0)
        }
        #expect(afterBriefVisit == "a")
        #expect(try carrier { try $0.handle(.city(rome(closing: north(500))), at: 0) } == "c")
    }

    // MARK: Priorities and windows

    @Test func aHigherPriorityIsSeenBeyondTheOrdersThatARoundConsiders() throws {
        let normal = (100..<500).map { order("A\($0)") }
        let (high, urgent) = (order("B", .init(priority: .high)), order("C", .init(priority: .urgent)))
        #expect(try winner(among: normal + [high]) == "B")
        #expect(try winner(among: normal + [high, urgent]) == "C")
    }

    @Test func aLowPriorityYieldsForTwoHoursAndSaysSo() throws {
        let low = order("A", .init(priority: .low))
        #expect(try winner(among: [low, order("B", atMs: 3_600_000)], at: 3_600_000) == "B")
        #expect(try winner(among: [low, order("B", atMs: 7_300_000)], at: 7_300_000) == "A")
        var desk = Desk()
        try desk.put(Drone(id: "a", type: .light, status: .charging, battery: 20, position: origin))
        for delivery in [low, order("B")] { try desk.put(delivery) }
        try desk.handle(.housekeeping, at: 3_000)
        #expect(desk.reason(of: "A") == "higher_priority_first" && desk.reason(of: "B") == "drones_charging")
    }

    @Test func ordersBeyondTheRoundAreQueuedAndHeavyOnesHideNoLightOne() throws {
        var limits = DispatcherLimits()
        limits.consideredPerRound = 20
        var desk = Desk(limits: limits)
        try desk.put(Drone(id: "h", type: .heavy, status: .charging, battery: 20, position: origin))
        for number in 10..<40 { try desk.put(order("A\(number)", kg: 20)) }
        try desk.put(order("B"))
        try desk.put(drone("a"))
        try desk.handle(.housekeeping, at: 3_000)
        #expect(desk.carrier(of: "B") == "a")
        #expect(desk.reason(of: "A10") == "drones_charging" && desk.reason(of: "A39") == "queued")
    }

    @Test(arguments: [(DroneClass.light, "heavy"), (.heavy, "light")])
    func `the last heavy drone is kept for heavy parcels`(charging: DroneClass, carrier: String) throws {
        var desk = Desk()
        for number in 0..<60 {
            try desk.put(Drone(id: "c\(number)", type: charging, status: .charging, battery: 20, position: origin))
        }
        for number in 0..<200 { try desk.put(drone("f\(number)", northM: 5_000)) }
        try desk.put(drone("heavy", .idle, .heavy))
        try desk.put(drone("light"))
        try desk.put(order("A"))
        #expect(desk.carrier(of: "A") == carrier)
    }

    @Test func anOrderThatIsNotDueTakesNoDroneAndWakesNone() throws {
        var desk = Desk()
        try desk.put(drone("a"))
        try desk.put(drone("asleep", .inactive))
        try desk.put(order("A", .init(priority: .urgent, earliestMs: 60_000)))
        try desk.handle(.housekeeping, at: 59_999)
        #expect(desk.actions.count == 1 && desk.reason(of: "A") == "scheduled")
        try desk.handle(.round, at: 60_000)
        #expect(desk.carrier(of: "A") == "a")
        let later = (100..<500).map { order("A\($0)", .init(earliestMs: 60_000)) }
        #expect(try winner(among: later + [order("B")]) == "B")
    }

    @Test func anOrderThatWouldMissItsLatestTimeGoesFirstWithinItsPriority() throws {
        let (pressing, relaxed) = (order("B", .init(latestMs: 600_000)), order("C", .init(latestMs: 36_000_000)))
        #expect(try winner(among: [order("A"), pressing, relaxed]) == "B")
        #expect(try winner(among: [pressing, order("D", .init(latestMs: 400_000))]) == "D")
        #expect(try winner(among: [pressing, order("D", .init(priority: .high))]) == "D")
    }

    @Test func aMissedOrderIsMarkedOnceAndStillFlown() throws {
        var desk = Desk()
        try desk.put(order("A", .init(latestMs: 1_000)))
        for nowMs in [Int64(1_001), 1_500] { try desk.handle(.housekeeping, at: nowMs) }
        #expect(desk.actions.count == 1 && desk.state.delivery("A")?.isLate == true)
        try desk.put(drone("a"), at: 2_000)
        try desk.handle(.round, at: 2_000)
        #expect(desk.carrier(of: "A") == "a")
    }

    // MARK: Closed areas

    @Test func anOrderInAClosedAreaWaitsAndIsAssignedWhenItOpens() throws {
        var desk = Desk(city: rome(closing: destination))
        try desk.put(drone("a"))
        try desk.put(drone("asleep", .inactive))
        try desk.put(order("A"))
        try desk.handle(.housekeeping, at: 1_000)
        #expect(desk.actions.count == 1 && desk.reason(of: "A") == "area_closed")
        try desk.handle(.city(.rome), at: 2_000)
        try desk.handle(.round, at: 2_000)
        #expect(desk.carrier(of: "A") == "a" && desk.reason(of: "A") == nil)
    }

    @Test(arguments: [true, false])
    func anAssignedOrderWaitsForAClosureAndFailsForAPermanentArea(isClosure: Bool) throws {
        var desk = Desk()
        try desk.put(drone("a", northM: 1_000))
        try desk.put(order("A"))
        try desk.handle(.city(rome(closing: destination, isClosure: isClosure)), at: 1_000)
        for nowMs in [Int64(1_000), 2_000] { try desk.handle(.housekeeping, at: nowMs) }
        #expect(desk.state.drone("a")?.mission == nil)
        let failures = desk.actions.compactMap { if case .fail(_, let reason) = $0 { reason } else { nil } }
        #expect(failures == (isClosure ? [] : ["no_fly"]))
        #expect(desk.reason(of: "A") == (isClosure ? "area_closed" : nil))
    }

    @Test func onlyTheWaysThatCanBeChosenArePlanned() throws {
        // The nearest drone by air stands behind a wall, and so do thirty that are far away.
        let corners = [(200.0, -0.02), (200, 0.02), (300, 0.02), (300, -0.02)].map {
            GeoPoint(latitude: north($0.0).latitude, longitude: origin.longitude + $0.1)
        }
        let wall = NoFlyArea(id: "w", name: "Wall", shapes: [.polygon(GeoPolygon(corners), holes: [])])
        let city = City.rome.with(areas: [wall], atMs: 0)
        let drones =
            [drone("behind", northM: 500), drone("south", northM: -900)]
            + (0..<30).map { drone("far\($0)", northM: 1_000 + Double($0)) }
        let settings = FleetSettings()
        let matching = Matching(
            drones.indices.map { Departure(drones[$0], index: $0, settings: settings) }, of: drones,
            by: Assignment(settings: settings, city: city))
        var lengths = RouteLengths(city.airspace)
        lengths.searchesLeft = 100
        for _ in 0..<2 {
            let offers = matching.solve([WaitingDelivery(DeliveryDemand(order("A")))], lengths: &lengths)
            #expect(offers.map { $0?.departure.index } == [1] && lengths.searchesLeft == 99)
        }
    }

    @Test func noDroneTakesOffOnAWayThatIsNotPlannedYet() throws {
        var limits = DispatcherLimits()
        limits.searchesPerRound = 1
        var desk = Desk(city: rome(closing: north(500)), limits: limits)
        for id in ["A", "B", "C"] { try desk.put(order(id)) }
        for number in 0..<3 { try desk.put(drone("d\(number)", northM: 1_000 + 500 * Double(number))) }
        for round in 1...3 {
            try desk.handle(.round, at: 0)
            #expect(desk.actions.count == round)
        }
    }

    // MARK: Looking ahead

    /// A far drone is free, and another one is about to drop a parcel off at the pick-up.
    private func deskWithLandingDrone(lookAheadMs: Double) throws -> Desk {
        var settings = FleetSettings()
        settings.policy.lookAheadMs = lookAheadMs
        // The landing drone never reports again.
        settings.lostAfterMs = .max
        var desk = Desk(settings: settings)
        var earlier = order("0")
        (earlier.destination, earlier.status, earlier.droneID) = (origin, .inFlight, "landing")
        var landing = drone("landing", northM: 300).assigned(Mission(earlier, stage: .toDestination), token: "5")
        landing.altitudeM = 60
        try desk.put(landing)
        try desk.put(earlier)
        try desk.put(drone("far", northM: 4_000))
        try desk.put(order("A"))
        return desk
    }

    @Test func anOrderWaitsForADroneThatIsAboutToLandNearIt() throws {
        #expect(try deskWithLandingDrone(lookAheadMs: 0).carrier(of: "A") == "far")
        var desk = try deskWithLandingDrone(lookAheadMs: 120_000)
        try desk.put(drone("asleep", .inactive))
        try desk.handle(.housekeeping, at: 3_000)
        #expect(desk.reason(of: "A") == "drone_almost_free" && desk.state.drone("asleep")?.status == .inactive)
        try desk.put(drone("landing"), at: 50_000)
        try desk.handle(.round, at: 50_000)
        #expect(desk.carrier(of: "A") == "landing")
    }

    @Test func anOrderStopsWaitingForADroneThatNeverLands() throws {
        var desk = try deskWithLandingDrone(lookAheadMs: 120_000)
        try desk.handle(.round, at: 240_000)
        #expect(desk.carrier(of: "A") == nil)
        try desk.handle(.round, at: 240_001)
        #expect(desk.carrier(of: "A") == "far")
    }

    // MARK: Positioning

    @Test(arguments: [true, false])
    func anIdleDroneMovesToTheChargePointNearRecentOrders(repositions: Bool) throws {
        var settings = FleetSettings()
        settings.policy.repositions = repositions
        var desk = Desk(settings: settings)
        for number in 10..<40 {
            try desk.put(order("A\(number)"))
            try desk.handle(.deliveryGone("A\(number)"), at: 0)
        }
        for number in 0..<6 { try desk.put(drone("d\(number)", northM: -6_000)) }
        try desk.handle(.housekeeping, at: 1_000)
        let orders = desk.actions.compactMap { if case .order(_, let order) = $0 { order } else { nil } }
        #expect(
            orders == (repositions ? [DroneOrder(droneID: "d0", status: .charging, chargePointID: "cp-centro")] : []))
    }

    @Test(arguments: [true, false])
    func aRetiredDroneRemainsACandidateUntilAnOperatorResetsIt(isReset: Bool) throws {
        var desk = Desk()
        for id in ["a", "b", "c"] { try desk.put(drone(id, northM: 3_000)) }
        try desk.handle(.housekeeping, at: 600_000)
        #expect(desk.state.drone("a")?.status == .retiring)
        for _ in 0..<(isReset ? 2 : 1) { try desk.put(drone("a", .inactive), at: 700_000) }
        try desk.put(order("A", atMs: 700_000), at: 700_000)
        #expect(desk.carrier(of: "A") == (isReset ? "b" : "a"))
    }

    // MARK: The benchmark

    @Test func undeliveredOrdersCountAndNoOrderBeatsItsLowerBound() {
        let orders = [0.5, 20].map { RecordedOrder(timeMs: 0, demand: DeliveryDemand(order("", kg: $0))) }
        let day = DispatchDay(city: .rome, settings: FleetSettings(), drones: [drone("a", northM: 500)], orders: orders)
        for policy in DispatchDay.Policy.allCases {
            let outcome = day.run(policy, hours: 1)
            #expect(outcome.left == 1 && outcome.durationsMs.last == 3_600_000)
            #expect(outcome.durationsMs[0] > day.lowerBoundsMs[0] && outcome.energyWh > 0)
            #expect(outcome.flownM > 499 + origin.distance(to: destination))
        }
    }

    @Test func theBaselinesDifferInWhichOrderAFreeDroneTakes() {
        var far = order("")
        (far.origin, far.destination) = (north(2_000), north(3_000))
        let orders = [far, order("")].map { RecordedOrder(timeMs: 0, demand: DeliveryDemand($0)) }
        let day = DispatchDay(city: .rome, settings: FleetSettings(), drones: [drone("a")], orders: orders)
        // 2 km empty and 1 km loaded at 14 m/s, or 2 km loaded alone; 54 s for each take-off and landing, and one step of 5 s.
        #expect(abs(day.run(.nearestFirst).durationsMs[0] - 327_000) < 6_000)
        #expect(abs(day.run(.nearestOrder).durationsMs[0] - 202_000) < 6_000)
    }
}
