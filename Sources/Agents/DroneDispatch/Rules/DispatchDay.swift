/// A fleet that works off recorded orders on virtual time, to compare ways of dispatching: no cluster, nothing random.
///
/// Drones move by the simulator's ``DroneMotion`` and ``ChargeQueues``, and charge by the same rules under every policy.
package struct DispatchDay: Sendable {
    /// Which drone gets which order.
    package enum Policy: String, Sendable, Hashable, CaseIterable {
        /// A baseline: each order in its turn, oldest first, gets the free drone with the soonest pick-up.
        case nearestFirst = "nearest_first"
        /// The dispatcher's ``DispatchPolicy``.
        case leastCost = "least_cost"
        /// A baseline: each free drone takes its nearest order, the nearest pair first.
        case nearestOrder = "nearest_order"
    }

    /// How one or more days went.
    package struct Outcome: Sendable, Hashable {
        /// From order to drop-off, in milliseconds. An order that was not delivered counts with its wait until the day's end.
        package var durationsMs: [Int64] = []
        /// Orders that were not delivered before the day's end.
        package var left = 0
        /// The distance that all drones flew, with or without a parcel.
        package var flownM = 0.0
        /// The energy that those flights took.
        package var energyWh = 0.0
        /// The lowest charge of any drone, percent.
        package var lowestBattery = 100.0
        /// Drones whose battery ran out in flight.
        package var emptied = 0

        package init() {}

        /// The mean duration in milliseconds; nil without orders.
        package var meanMs: Double? {
            durationsMs.isEmpty ? nil : durationsMs.reduce(0) { $0 + Double($1) } / Double(durationsMs.count)
        }

        /// Pools the orders and flights of another day with these.
        package mutating func add(_ other: Outcome) {
            durationsMs += other.durationsMs
            left += other.left
            flownM += other.flownM
            energyWh += other.energyWh
            lowestBattery = min(lowestBattery, other.lowestBattery)
            emptied += other.emptied
        }
    }

    /// The circumstances of a day that is flown second by second.
    package struct Traffic: Sendable {
        /// Areas that become known only when they begin.
        package var closures: [NoFlyArea] = []
        /// By a drone's index: the share of the planned speeds at which it flies, and how long it dawdles before each take-off.
        package var laggards: [Int: (pace: Double, delayMs: Int64)] = [:]
        /// The rule of separation to break.
        package var mutation: TrafficMutation?

        package init() {}
    }

    private let city: City
    private let settings: FleetSettings
    private let orders: [RecordedOrder]
    private let drones: [Drone]

    /// A day over a city.
    /// - Parameter orders: in the order of their times, which count from the start of the day.
    package init(city: City, settings: FleetSettings, drones: [Drone], orders: [RecordedOrder]) {
        self.city = city
        self.settings = settings
        self.drones = drones
        self.orders = orders
    }

    /// For each order, the loaded flight alone by the fastest class. No policy can deliver it sooner.
    package var lowerBoundsMs: [Int64] {
        orders.map { order in
            let (origin, destination) = (order.demand.origin, order.demand.destination)
            let metres = city.airspace.distance(from: origin, to: destination) ?? origin.distance(to: destination)
            return Int64(EnergyModel(settings).shortestFlightMs(metres))
        }
    }

    /// Plays the day until all orders are delivered, or for at most `hours` after the last one.
    /// - Parameters:
    ///   - traffic: without it, drones are not separated.
    ///   - observe: gets the time and the fleet after each step.
    package func run(
        _ policy: Policy, hours: Int64 = 24, traffic: Traffic? = nil, observe: (Int64, [Drone]) -> Void = { _, _ in }
    ) -> Outcome {
        var run = Run(policy, city: city, settings: settings, drones: drones, traffic: traffic)
        var next = 0
        let endMs = (orders.last?.timeMs ?? 0) + hours * 3_600_000
        while next < orders.count || (!run.orderedMs.isEmpty && run.nowMs < endMs) {
            run.fly()
            while next < orders.count, orders[next].timeMs <= run.nowMs {
                run.place(orders[next], number: next)
                next += 1
            }
            if run.nowMs % Run.roundMs == 0 { run.dispatch() }
            run.separate()
            observe(run.nowMs, run.drones)
        }
        var outcome = run.outcome
        outcome.left = run.orderedMs.count
        outcome.durationsMs += run.orderedMs.values.map { run.nowMs - $0 }
        outcome.durationsMs.sort()
        return outcome
    }
}

/// A day in progress.
private struct Run {
    /// The dispatcher decides more often. The step adds about five seconds to every delivery, under every policy.
    static let roundMs: Int64 = 5_000
    /// As many as the dispatcher makes in a second.
    private static let searchesPerStep = 320

    private let kind: DispatchDay.Policy
    private var city: City
    private let settings: FleetSettings
    private var motion: DroneMotion
    private let size: FleetSize
    private let stepMs: Int64
    private var traffic: DispatchDay.Traffic
    private var control: TrafficControl?
    private var plans: [FlightPlan?]
    /// When each drone that has put off its take-off will be ready.
    private var readyMs: [Int64?]
    private var policy: DispatchPolicy
    private var baseline: Baseline
    private(set) var drones: [Drone]
    /// The drones that have become idle since the last round.
    private var freed: [Int] = []

    private(set) var nowMs: Int64 = 0
    /// When each order was placed that is not delivered yet.
    private(set) var orderedMs: [String: Int64] = [:]
    private(set) var outcome = DispatchDay.Outcome()

    init(
        _ kind: DispatchDay.Policy, city: City, settings: FleetSettings, drones: [Drone], traffic: DispatchDay.Traffic?
    ) {
        stepMs = traffic == nil ? Self.roundMs : 1_000
        self.traffic = traffic ?? DispatchDay.Traffic()
        control =
            traffic != nil && settings.separates
            ? TrafficControl(settings: settings, city: city, mutation: traffic?.mutation) : nil
        (plans, readyMs) = (drones.map { _ in nil }, drones.map { _ in nil })
        self.kind = kind
        self.city = city
        self.settings = settings
        self.drones = drones
        motion = DroneMotion(settings: settings, city: city)
        size = FleetSize(settings: settings, city: city)
        policy = DispatchPolicy(settings: settings, city: city)
        baseline = Baseline(settings: settings, city: city, servesOldestFirst: kind == .nearestFirst)
    }

    mutating func fly() {
        nowMs += stepMs
        updateCity()
        let charging = drones.filter { $0.isAtCharge && ($0.status == .charging || $0.status == .retiring) }
        let queues = ChargeQueues(charging, city: city, settings: settings, fleet: drones.count)
        for index in drones.indices where drones[index].isUnderWay || drones[index].isQueued {
            let old = drones[index]
            let (pace, delayMs) = traffic.laggards[index] ?? (1, 0)
            var plan = plans[index]
            var (moved, events) = motion.step(
                old, following: &plan, milliseconds: Int64(Double(stepMs) * (old.isAirborne ? pace : 1)),
                mayCharge: queues.mayCharge(old), mayPickUp: true, endMs: nowMs)
            moved.speed *= pace
            if delayMs > 0, moved.isAirborne, !old.isAirborne || events.contains(.reachedOrigin) {
                let ready = readyMs[index] ?? nowMs + delayMs
                readyMs[index] = nowMs < ready ? ready : nil
                if nowMs < ready { (moved.altitudeM, moved.battery) = (0, old.battery) }
            }
            if moved.position != old.position { outcome.flownM += old.position.distance(to: moved.position) }
            outcome.energyWh += max(0, old.battery - moved.battery) / 100 * settings.profile(of: old).batteryWh
            outcome.lowestBattery = min(outcome.lowestBattery, moved.battery)
            if events.contains(where: \.isLandingAtCharge) { moved.atChargeSinceMs = nowMs }
            if events.contains(.emptied) { outcome.emptied += 1 }
            if moved.mission?.stage == .arrived, let id = moved.deliveryID {
                if let ordered = orderedMs.removeValue(forKey: id) { outcome.durationsMs.append(nowMs - ordered) }
                moved = moved.freed()
            }
            write(events.contains(.outOfReach) ? moved.stopped(by: .outOfReach) : moved.checked(), at: index)
            if moved.isAirborne { plans[index] = plan }
        }
    }

    private mutating func updateCity() {
        let begun = traffic.closures.filter { $0.validity.isActive(atMs: nowMs) }
        guard !begun.isEmpty || nowMs >= city.nextChangeMs ?? .max else { return }
        traffic.closures.removeAll(where: begun.contains)
        city = city.with(areas: city.areas + begun, atMs: nowMs)
        motion = DroneMotion(settings: settings, city: city)
        policy.change(city: city)
        control?.change(city: city)
        plans = plans.map { _ in nil }
    }

    mutating func separate() {
        let judged = drones
        for (index, instruction) in control?.decide(judged, nowMs: nowMs, searchesMax: Self.searchesPerStep) ?? [] {
            if let next = instruction.applied(to: drones[index], judged: judged[index]) { write(next, at: index) }
        }
    }

    mutating func place(_ order: RecordedOrder, number: Int) {
        // Ids of equal length sort in the order of creation.
        let id = String(1_000_000_000 + number)
        orderedMs[id] = order.timeMs
        policy.add(
            Delivery(
                id: id, origin: order.demand.origin, destination: order.demand.destination,
                weightKg: order.demand.weightKg, timestampMs: order.timeMs, zone: nil))
    }

    /// One round and one housekeeping of the dispatcher. A baseline keeps every drone awake, and neither moves nor relieves any.
    mutating func dispatch() {
        let waiting = policy.select(nowMs: nowMs).considered
        let round =
            kind == .leastCost
            ? policy.match(waiting, among: drones, nowMs: nowMs)
            : baseline.match(waiting, among: drones, isFree: policy.isFree)
        for (id, offer) in round.assigned {
            guard let demand = waiting.first(where: { $0.id == id })?.demand else { continue }
            let mission = Mission(
                deliveryID: id, origin: demand.origin, destination: demand.destination, weightKg: demand.weightKg)
            write(drones[offer.departure.index].assigned(mission, token: nil), at: offer.departure.index)
            policy.remove(id)
        }
        let orders =
            kind == .leastCost
            ? policy.fleetOrders(drones, after: round, nowMs: nowMs)
            : size.placed(size.chargingOrders(drones, waiting: round.unserved), among: drones)
        for order in orders {
            if let index = drones.firstIndex(where: { $0.id == order.droneID }) {
                write(order.carriedOut(by: drones[index]), at: index)
            }
        }
        if kind == .leastCost, round.unserved.isEmpty, round.deferred.isEmpty { relieve() }
        freed = []
    }

    private mutating func relieve() {
        let relievers = freed.filter { drones[$0].status == .idle }
        guard !relievers.isEmpty else { return }
        let flights = drones.indices.filter { drones[$0].mission?.stage == .toOrigin }.map { ($0, [String]()) }
        for (from, to, _) in policy.reliefs(by: relievers, of: flights, among: drones) {
            guard let mission = drones[from].mission else { continue }
            write(drones[to].assigned(mission, token: nil), at: to)
            write(drones[from].freed(), at: from)
        }
    }

    private mutating func write(_ drone: Drone, at index: Int) {
        if drone.status != drones[index].status {
            policy.observe(drone.id, old: drones[index].status, new: drone.status)
            if drone.status == .idle { freed.append(index) }
        }
        (drones[index], plans[index]) = (drone, nil)
        drones[index].needsClearance = control != nil
        drones[index].updatedAtMs = nowMs
    }
}
