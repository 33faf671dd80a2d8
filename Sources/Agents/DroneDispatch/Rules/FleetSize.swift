/// A change of a drone's status that the dispatcher makes for the fleet's sake.
package struct DroneOrder: Sendable, Hashable {
    /// The drone's id.
    package var droneID: String
    /// Its new status.
    package var status: DroneStatus
    /// Where it is to charge; nil for the nearest charge point.
    package var chargePointID: String?

    package init(droneID: String, status: DroneStatus, chargePointID: String? = nil) {
        self.droneID = droneID
        self.status = status
        self.chargePointID = chargePointID
    }

    /// The drone once the order is carried out.
    package func carriedOut(by drone: Drone) -> Drone {
        var next = drone
        next.status = status
        next.sentToID = chargePointID
        return next
    }
}

/// How many drones are awake, by class, and which of them charge.
package struct FleetSize: Sendable {
    /// The waiting deliveries for which one call plans routes in search of a drone to relocate.
    private static let relocationsMax = 4

    private let settings: FleetSettings
    private let assignment: Assignment
    private let city: City

    /// Makes the rule for a fleet over a city.
    package init(settings: FleetSettings, city: City) {
        self.settings = settings
        self.city = city
        assignment = Assignment(settings: settings, city: city)
    }

    /// All idle drones that go charging now, of need or to top up.
    func chargingOrders(_ drones: [Drone], waiting: [WaitingDelivery]) -> [DroneOrder] {
        let needed = charging(drones, waiting: waiting)
        return needed + toppingUp(drones, except: needed)
    }

    /// The deliveries that are left when each of the drones at `indices` takes one that it could fly.
    func uncovered(_ waiting: [WaitingDelivery], by indices: [Int], of drones: [Drone]) -> [WaitingDelivery] {
        var free = Candidates(indices.map { Departure(drones[$0], index: $0, settings: settings) }, over: city)
        return waiting.filter { take(from: &free, for: $0, drones) == nil }
    }

    /// Idle drones that go charging: all under the low mark, and for each delivery that waits for nothing but energy one.
    ///
    /// The second rule keeps a delivery from waiting for ever while every idle drone is above the mark and too low for
    /// it. A drone that charges already and will be able to fly it counts, so a waiting delivery sends one drone, not
    /// all. Where no drone could from where it charges, one is sent to the charge point nearest to the pick-up.
    /// - Parameters:
    ///   - drones: the fleet, in a fixed order.
    ///   - waiting: deliveries that found no drone in this round. None charges for one that it refused.
    package func charging(_ drones: [Drone], waiting: [WaitingDelivery]) -> [DroneOrder] {
        func isLow(_ drone: Drone) -> Bool { drone.status == .idle && drone.battery < settings.lowBatteryPercent }
        func canCharge(_ drone: Drone) -> Bool { drone.battery > 0 || drone.isAtCharge }
        var orders = drones.filter { isLow($0) && canCharge($0) }.map {
            DroneOrder(droneID: $0.id, status: .charging)
        }
        // Who is out of service is woken when it is needed, and can do nothing then with an empty battery.
        orders += drones.filter {
            $0.status == .inactive && $0.fault == nil && $0.battery < settings.lowBatteryPercent && canCharge($0)
                && !$0.isVehicle
        }.map { DroneOrder(droneID: $0.id, status: .retiring) }
        // Most of the time nothing waits, and fleets are large.
        guard !waiting.isEmpty else { return orders }
        var (coming, spare) = ([Departure](), [Departure]())
        for (index, drone) in drones.enumerated() where canCharge(drone) {
            if isLow(drone) || drone.status == .charging {
                coming.append(departureOnceCharged(drone, index: index))
            } else if drone.status == .idle && drone.battery < settings.chargedPercent {
                spare.append(departureOnceCharged(drone, index: index))
            }
        }
        var (charging, idle) = (Candidates(coming, over: city), Candidates(spare, over: city))
        var relocationsLeft = Self.relocationsMax
        for delivery in waiting where take(from: &charging, for: delivery, drones) == nil {
            if let drone = take(from: &idle, for: delivery, drones) {
                orders.append(DroneOrder(droneID: drone.id, status: .charging))
            } else if relocationsLeft > 0,
                let order = relocation(of: drones, for: delivery, except: orders, &relocationsLeft)
            {
                orders.append(order)
            }
        }
        return orders
    }

    /// Removes and returns the candidate with the soonest pick-up that could fly a delivery and has not refused it.
    ///
    /// The way to the pick-up counts as straight. A drone that then falls short is no candidate in the next call, because it has
    /// been charged or woken by then.
    private func take(from candidates: inout Candidates, for delivery: WaitingDelivery, _ drones: [Drone]) -> Drone? {
        guard !candidates.departures.isEmpty, let trip = assignment.trip(of: delivery) else { return nil }
        let demand = delivery.demand
        let soonest = candidates.cheapest(1, for: demand.origin, costPerMs: 1) { departure in
            let emptyM = departure.position.distance(to: demand.origin)
            guard !delivery.refusedBy.contains(drones[departure.index].id),
                case .success(let estimate) = assignment.estimate(
                    departure, weightKg: demand.weightKg, trip, emptyM: emptyM)
            else { return nil }
            return Offer(departure: departure, estimate: estimate, cost: estimate.pickUpMs)
        }
        guard let index = soonest.first?.departure.index else { return nil }
        candidates.remove(index: index)
        return drones[index]
    }

    /// Idle drones that use a quiet moment to charge, the emptiest first: else many run low at the same time, and orders wait for all
    /// of them. No more go than places are free, and half of those that are idle stay.
    /// - Parameter orders: what they are ordered already.
    package func toppingUp(_ drones: [Drone], except orders: [DroneOrder]) -> [DroneOrder] {
        let places = city.openChargePoints.reduce(0) {
            $0 + settings.chargingPlaces(at: $1, in: city, fleet: drones.count)
        }
        let busy = drones.count { $0.status == .charging || $0.status == .retiring } + orders.count
        let isOrdered = Set(orders.map(\.droneID))
        func isFree(_ drone: Drone) -> Bool { drone.status == .idle && !isOrdered.contains(drone.id) }
        let most = min(places - busy, drones.count(where: isFree) / 2)
        guard most > 0 else { return [] }
        return drones.filter { isFree($0) && $0.battery > 0 && $0.battery < settings.topUpPercent }
            .sorted { ($0.battery, $0.id) < ($1.battery, $1.id) }.prefix(most)
            .map { DroneOrder(droneID: $0.id, status: .charging) }
    }

    private func departureOnceCharged(_ drone: Drone, index: Int) -> Departure {
        Departure(
            index: index, profile: settings.profile(of: drone),
            position: city.likelyChargePoint(of: drone)?.position ?? drone.position, battery: settings.chargedPercent)
    }

    /// Sends the nearest idle drone that could fly the delivery from the charge point nearest to its pick-up there; nil when one
    /// is under way already, or none can.
    /// - Parameter triesLeft: is lowered if routes were planned.
    private func relocation(
        of drones: [Drone], for delivery: WaitingDelivery, except orders: [DroneOrder], _ triesLeft: inout Int
    ) -> DroneOrder? {
        let demand = delivery.demand
        let idle = drones.filter { drone in
            drone.status == .idle && demand.weightKg <= settings.profile(of: drone).payloadLimitKg
                && !delivery.refusedBy.contains(drone.id) && !orders.contains { $0.droneID == drone.id }
        }
        guard !idle.isEmpty else { return nil }
        triesLeft -= 1
        guard let trip = assignment.trip(of: delivery), let (point, emptyM) = city.nearestChargePoint(to: demand.origin)
        else { return nil }
        func fliesFromThere(_ drone: Drone) -> Bool {
            let there = Departure(
                profile: settings.profile(of: drone), position: point.position, battery: settings.chargedPercent)
            return (try? assignment.estimate(there, weightKg: demand.weightKg, trip, emptyM: emptyM).get()) != nil
        }
        guard !orders.contains(where: { $0.chargePointID == point.id }),
            !drones.contains(where: { $0.status == .charging && $0.sentToID == point.id && fliesFromThere($0) })
        else { return nil }
        let energy = EnergyModel(settings)
        return idle.filter { $0.chargePointID != point.id && fliesFromThere($0) }
            .sorted { $0.position.distance(to: point.position) < $1.position.distance(to: point.position) }
            .first { energy.distanceInReach(of: $0, to: point.position, over: city) != nil }
            .map { DroneOrder(droneID: $0.id, status: .charging, chargePointID: point.id) }
    }

    /// The same orders, each with a charge point that has a place, and orders to change to one for drones that queue elsewhere.
    /// - Parameter bonusM: how much farther a drone may fly to a point than to another one, for the demand around it.
    package func placed(
        _ orders: [DroneOrder], among drones: [Drone], bonusM: (Drone, ChargePoint) -> Double = { _, _ in 0 }
    ) -> [DroneOrder] {
        var orders = orders
        let queued = drones.filter(\.isQueued)
        let sent = orders.indices.filter { index in
            orders[index].chargePointID == nil
                && (orders[index].status == .charging || orders[index].status == .retiring)
        }
        guard !sent.isEmpty || !queued.isEmpty else { return orders }
        var places = ChargePlaces(drones, city: city, settings: settings)
        for order in orders { if let point = order.chargePointID { places.take(at: point) } }
        let wanted = Set(sent.map { orders[$0].droneID })
        var found: [String: ChargePoint] = [:]
        for drone in drones where wanted.contains(drone.id) {
            found[drone.id] = places.take(for: drone) { bonusM(drone, $0) }
        }
        for index in sent { orders[index].chargePointID = found[orders[index].droneID]?.id }
        for drone in queued where places.hasFree {
            guard let point = places.change(drone) else { continue }
            orders.append(DroneOrder(droneID: drone.id, status: drone.status, chargePointID: point.id))
        }
        return orders
    }

    /// Inactive drones to wake: for each demand that has waited long enough the one with the soonest pick-up.
    /// - Parameters:
    ///   - drones: the fleet, in a fixed order.
    ///   - waiting: deliveries without a drone, the longest wait first.
    package func waking(_ drones: [Drone], waiting: [WaitingDelivery]) -> [DroneOrder] {
        guard !waiting.isEmpty else { return [] }
        let asleep = drones.indices.filter { drones[$0].status == .inactive && drones[$0].fault == nil }
        var inactive = Candidates(asleep.map { Departure(drones[$0], index: $0, settings: settings) }, over: city)
        return waiting.filter { $0.waitedMs >= settings.wakeAfterMs }
            .compactMap { take(from: &inactive, for: $0, drones) }
            .map { DroneOrder(droneID: $0.id, status: .idle) }
    }

    /// Surplus idle drones to retire: unused for the quiet time, longest first, leaving each class its minimum awake.
    ///
    /// An idle drone's document does not change while it waits, so `updatedAtMs` is when it was last needed.
    package func retiring(_ drones: [Drone], nowMs: Int64) -> [DroneOrder] {
        var orders: [DroneOrder] = []
        for type in DroneClass.allCases {
            func isIdle(_ drone: Drone) -> Bool { drone.type == type && drone.status == .idle }
            let spare = drones.count(where: isIdle) - settings.minimumAwakePerClass
            guard spare > 0 else { continue }
            let quiet = drones.filter { isIdle($0) && nowMs - $0.updatedAtMs >= settings.quietBeforeRetiringMs }
                .sorted { ($0.updatedAtMs, $0.id) < ($1.updatedAtMs, $1.id) }
            for drone in quiet.prefix(min(spare, settings.retiredPerRound - orders.count)) {
                orders.append(DroneOrder(droneID: drone.id, status: .retiring))
            }
        }
        return orders
    }
}
