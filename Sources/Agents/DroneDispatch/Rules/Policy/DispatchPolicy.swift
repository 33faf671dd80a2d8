/// What one round may cost, and how fast flight time passes.
package struct RoundLimits: Sendable, Hashable {
    /// Waiting deliveries that one round matches, by precedence: what two cores decide well within a round of 250 ms.
    package var consideredMax = 256
    /// Trips, and as many ways to pick-ups, that one round plans around no-fly areas. Each may take milliseconds.
    package var searchesMax = 32
    /// Flight seconds in one real second.
    package var speedFactor = 1.0

    package init() {}
}

/// Every decision about which drone flies where. The dispatcher and `stormo bench dispatch` both run this value.
package struct DispatchPolicy: Sendable {
    /// What became of the deliveries of a round.
    package struct Round: Sendable {
        /// Their drones take off now.
        package var assigned: [(id: String, offer: Offer)] = []
        /// These wait for a drone that is about to be free.
        package var deferred: [WaitingDelivery] = []
        /// These found no drone.
        package var unserved: [WaitingDelivery] = []

        package init() {}
    }

    /// All that a match reads of every drone. A large fleet's documents do not fit into the processor's cache, and these do.
    private struct Standing {
        var departure: Departure?
        var status: DroneStatus
        var type: DroneClass
        var padUse: PadUse?
    }

    /// The orders from which demand is learned: the latest so many, and none older than two hours.
    private static let recentMax = 128
    private static let recentMs = 7_200_000.0
    /// Fewer orders than this are not taken as a pattern.
    private static let recentMin = 16
    /// How often the coverage is measured, and at most one drone is moved.
    private static let coverageEveryMs = 30_000.0

    private let settings: FleetSettings
    private let limits: RoundLimits
    private var assignment: Assignment
    private var size: FleetSize
    private var lengths: RouteLengths
    package private(set) var backlog: Backlog

    /// By the drone's index, as of the last match.
    private var standings: [Standing] = []
    private var recent: [(atMs: Int64, demand: DeliveryDemand)] = []
    private var coverage: Coverage?
    private var coverageAtMs: Int64?
    /// Drones that this policy retired for lack of work. Unlike other inactive drones, they are candidates at any time.
    private var resting: Set<String> = []

    /// Starts without deliveries and without knowledge of the demand.
    package init(settings: FleetSettings, city: City, limits: RoundLimits = RoundLimits()) {
        self.settings = settings
        self.limits = limits
        assignment = Assignment(settings: settings, city: city)
        size = FleetSize(settings: settings, city: city)
        lengths = RouteLengths(city.airspace)
        backlog = Backlog(settings: settings, city: city, limits: limits)
    }

    // MARK: Observing

    /// Discards every planned route.
    package mutating func change(city: City) {
        assignment = Assignment(settings: settings, city: city)
        size = FleetSize(settings: settings, city: city)
        lengths = RouteLengths(city.airspace)
        backlog.change(city: city)
        standings = []
    }

    /// Adds a pending delivery to the backlog and to the demand.
    package mutating func add(_ delivery: Delivery) {
        guard backlog.insert(delivery) else { return }
        if recent.count == Self.recentMax { recent.removeFirst() }
        recent.append((delivery.timestampMs, DeliveryDemand(delivery)))
    }

    /// Removes a delivery that waits no more.
    package mutating func remove(_ deliveryID: String) { backlog.remove(deliveryID) }

    /// Records that a drone's document was written; `new` is nil if it was deleted.
    package mutating func observe(_ id: String, old: DroneStatus?, new: DroneStatus?) {
        // Any write to an inactive drone, such as a reset of the fleet, means that an operator has taken charge of it.
        if new != .retiring, old != .retiring || new != .inactive { resting.remove(id) }
    }

    // MARK: Assigning

    /// The deliveries that a round considers.
    package mutating func select(nowMs: Int64) -> Backlog.Selection { backlog.select(nowMs: nowMs) }

    /// The same for one delivery that has just arrived; empty if a round has considered it already.
    package mutating func selectNew(_ deliveryID: String, nowMs: Int64) -> Backlog.Selection {
        backlog.selectNew(deliveryID, nowMs: nowMs)
    }

    /// Whether a drone may take off for a delivery now.
    package func isFree(_ drone: Drone) -> Bool {
        let isAvailable =
            switch drone.status {
            case .idle: true
            case .charging: drone.battery >= settings.readyPercent
            case .inactive: resting.contains(drone.id)
            case .busy, .retiring: false
            }
        return isAvailable && drone.fault == nil && !assignment.city.airspace.isForbidden(drone.position)
    }

    /// Matches deliveries with the drones that are free or about to be.
    /// - Parameters:
    ///   - changed: the indices of the drones that differ from those of the last call; nil if any may.
    ///   - holdUpMs: an extra delay of the drone at an index, or nil to leave it out.
    package mutating func match(
        _ waiting: [WaitingDelivery], among drones: [Drone], changed: Set<Int>? = nil, nowMs: Int64,
        holdUpMs: (Int, DroneStatus) -> Double? = { _, _ in 0 }
    ) -> Round {
        renewStandings(of: drones, changed: changed)
        var round = Round()
        guard !waiting.isEmpty else { return round }
        var departures: [Departure] = []
        departures.reserveCapacity(standings.count)
        for standing in standings {
            guard var departure = standing.departure, let extraMs = holdUpMs(departure.index, standing.status) else {
                continue
            }
            departure.delayMs += extraMs
            departures.append(departure)
        }
        lengths.beginRound(searches: limits.searchesMax)
        let waiting = withoutPremature(waiting, among: departures)
        let offers = Matching(departures, of: drones, by: assignment, price: price(among: drones))
            .solve(waiting, lengths: &lengths)
        for (order, offer) in zip(waiting, offers) {
            guard let offer else {
                round.unserved.append(order)
                continue
            }
            if offer.departure.delayMs > 0 {
                round.deferred.append(order)
                backlog.markDeferred(order.id, nowMs: nowMs)
            } else if lengths.isExact(from: offer.departure.position, to: order.demand.origin) {
                // Otherwise the searches have run out, and the next round plans the way.
                round.assigned.append((order.id, offer))
            }
        }
        return round
    }

    /// Leaves out each delivery ahead of its window for which a drone of its own could still leave later.
    private mutating func withoutPremature(_ waiting: [WaitingDelivery], among departures: [Departure])
        -> [WaitingDelivery]
    {
        guard waiting.contains(where: { $0.startsInMs > 0 }) else { return waiting }
        var candidates = Candidates(departures, over: assignment.city)
        return waiting.filter { order in
            guard order.startsInMs > 0, let trip = order.trip else { return true }
            let origin = order.demand.origin
            let soonest = candidates.cheapest(1, for: origin, costPerMs: 1) { departure in
                let emptyM = lengths.lowerBound(from: departure.position, to: origin)
                return
                    (try? assignment.estimate(departure, weightKg: order.demand.weightKg, trip, emptyM: emptyM).get())
                    .map {
                        Offer(departure: departure, estimate: $0, cost: departure.delayMs + $0.pickUpMs)
                    }
            }.first
            // Without any drone, the delivery has to wake one. If others have taken them all, it waits for its time.
            guard let soonest else { return candidates.departures.count == departures.count }
            candidates.remove(index: soonest.departure.index)
            lengths.plan(from: soonest.departure.position, to: origin)
            return soonest.cost + settings.policy.earlyMs >= order.startsInMs
        }
    }

    private mutating func renewStandings(of drones: [Drone], changed: Set<Int>?) {
        guard let changed, standings.count == drones.count else {
            standings = drones.indices.map { standing(of: drones[$0], index: $0) }
            return
        }
        for index in changed where index < drones.count { standings[index] = standing(of: drones[index], index: index) }
    }

    private func standing(of drone: Drone, index: Int) -> Standing {
        Standing(
            departure: departure(of: drone, index: index), status: drone.status, type: drone.type,
            padUse: PadUse(of: drone, settings: settings, city: assignment.city))
    }

    /// Nil unless the drone is free now or within the look-ahead.
    private func departure(of drone: Drone, index: Int) -> Departure? {
        var departure = Departure(drone, index: index, settings: settings)
        if isFree(drone) { return departure }
        guard drone.fault == nil else { return nil }
        let energy = EnergyModel(settings)
        if drone.status == .charging, drone.isAtCharge, !drone.isQueued {
            let missingWh = energy.wattHours(departure.profile, percent: settings.readyPercent - drone.battery)
            departure.delayMs = missingWh / departure.profile.chargePowerW * 3_600_000
            departure.battery = settings.readyPercent
        } else if let mission = drone.mission, mission.stage != .toOrigin, drone.sentToID == nil {
            let metres = mission.stage == .arrived ? 0 : drone.position.distance(to: mission.destination)
            let leg = energy.leg(
                departure.profile, distanceM: metres, payloadKg: mission.weightKg, altitudeM: drone.altitudeM)
            departure.delayMs = max(1, leg.durationMs)
            departure.battery -= energy.percent(departure.profile, wattHours: leg.energyWh)
            (departure.position, departure.altitudeM) = (mission.destination, 0)
        }
        return departure.delayMs > 0 && departure.delayMs <= settings.policy.lookAheadMs ? departure : nil
    }

    /// What later orders lose when a drone takes a parcel: the cover that it gave, and a payload that they might need.
    /// The price includes the wait for a busy pad.
    private func price(among drones: [Drone]) -> (Departure, _ weightKg: Double) -> Double {
        // By Little's law, about as many orders arrive during a drone's absence as drones are absent now.
        var (absent, heavy, absentHeavy) = (0.0, 0.0, 0.0)
        var padWaitsMs: [String: Double] = [:]
        for standing in standings {
            if let use = standing.padUse { padWaitsMs[use.chargePointID, default: 0] += use.waitMs }
            let absence = standing.status == .busy || standing.status == .charging ? 1.0 : 0
            absent += absence
            if standing.type == .heavy { (heavy, absentHeavy) = (heavy + 1, absentHeavy + absence) }
        }
        // The heavy drones are the fastest, so they could all be away while most of the fleet is idle. Their price rises as they run out.
        let count = Double(max(1, drones.count))
        let rarity = (count - absent + 1) / (count + 1) * (heavy + 1) / (heavy - absentHeavy + 1)
        let oversizeMs = settings.policy.oversizeMs * absent / count * max(1, rarity)
        let lossMs = coverage?.lossMs ?? [:]
        return { [settings, absent, padWaitsMs, city = assignment.city] departure, weightKg in
            let oversize =
                settings.weightClass(of: departure.profile.payloadLimitKg) - settings.weightClass(of: weightKg)
            let waitMs = padWaitsMs.isEmpty ? nil : city.pad(at: departure.position).flatMap { padWaitsMs[$0.id] }
            return Double(oversize) * oversizeMs + (1 + settings.policy.flightWeight) * (waitMs ?? 0)
                + settings.policy.coverageWeight * absent * (lossMs[drones[departure.index].id] ?? 0)
        }
    }

    // MARK: Reassigning

    /// Finds for each reliever the flight to a pick-up whose delivery it would finish soonest ahead of the present drone, if that
    /// gains enough. All indices refer to `drones`.
    /// - Parameter flights: the drones that fly to a pick-up, each with the drones that refused its delivery.
    package mutating func reliefs(
        by relievers: [Int], of flights: [(index: Int, refusedBy: [String])], among drones: [Drone]
    ) -> [(from: Int, to: Int, estimate: MissionEstimate)] {
        let energy = EnergyModel(settings)
        /// By straight lines, which are enough to compare two drones.
        func dropOffMs(_ drone: Drone, _ mission: Mission) -> Double {
            let profile = settings.profile(of: drone)
            return energy.durationMs(
                profile, distanceM: drone.position.distance(to: mission.origin), altitudeM: drone.altitudeM)
                + energy.durationMs(profile, distanceM: mission.origin.distance(to: mission.destination))
        }
        var open = flights.compactMap { flight in
            drones[flight.index].mission.map { (flight: flight, mission: $0, ms: dropOffMs(drones[flight.index], $0)) }
        }
        return relievers.compactMap { index in
            let drone = drones[index]
            let gains = open.indices.filter {
                open[$0].mission.weightKg <= settings.profile(of: drone).payloadLimitKg
                    && !open[$0].flight.refusedBy.contains(drone.id)
            }.map { (ms: open[$0].ms - dropOffMs(drone, open[$0].mission), place: $0) }
            guard let best = gains.max(by: <), best.ms >= settings.reassignGainMs else { return nil }
            let (flight, mission, _) = open[best.place]
            let demand = DeliveryDemand(
                origin: mission.origin, destination: mission.destination, weightKg: mission.weightKg)
            guard case .success(let estimate) = assignment.estimate(drone, demand),
                let remainingMs = assignment.remainingMs(of: drones[flight.index]),
                remainingMs - estimate.dropOffMs >= settings.reassignGainMs
            else { return nil }
            open.remove(at: best.place)
            return (flight.index, index, estimate)
        }
    }

    // MARK: Charging and positioning

    /// The drones that charge, wake, retire or move, after a round whose assignments are already in `drones`.
    package mutating func fleetOrders(_ drones: [Drone], after round: Round, nowMs: Int64) -> [DroneOrder] {
        let isMeasured = measureCoverage(drones, nowMs: nowMs)
        var orders = size.chargingOrders(drones, waiting: round.unserved)
        orders += size.waking(drones, waiting: withoutFreeDrone(round, drones))
        if round.unserved.isEmpty {
            let ordered = Set(orders.map(\.droneID))
            let retiring = size.retiring(drones, nowMs: nowMs).filter {
                !ordered.contains($0.droneID) && !isNeeded($0.droneID, nowMs: nowMs)
            }
            resting.formUnion(retiring.map(\.droneID))
            orders += retiring
        }
        guard settings.policy.repositions, let coverage else { return size.placed(orders, among: drones) }
        if isMeasured, orders.isEmpty, round.unserved.isEmpty, let move = bestMove(drones, coverage) { return [move] }
        return size.placed(orders, among: drones) { drone, point in
            let profile = settings.profile(of: drone)
            let gainMs = coverage.gainMs(of: profile, at: point.position) * Double(coverage.suppliers)
            return gainMs / 1_000 * profile.cruiseSpeedMps
        }
    }

    /// While orders keep coming, a drone stays where it is unless the coverage shows that it would not be missed.
    private func isNeeded(_ droneID: String, nowMs: Int64) -> Bool {
        guard let lastMs = recent.last?.atMs, nowMs - lastMs < settings.quietBeforeRetiringMs else { return false }
        return coverage.map { $0.lossMs[droneID] != nil } ?? true
    }

    /// The deliveries that may wake a drone, with their waits in real time. A deferred one may if no free drone could fly it.
    private func withoutFreeDrone(_ round: Round, _ drones: [Drone]) -> [WaitingDelivery] {
        var waiting = round.unserved
        if !round.deferred.isEmpty, drones.contains(where: { $0.status == .inactive && $0.fault == nil && !isFree($0) })
        {
            waiting += size.uncovered(round.deferred, by: drones.indices.filter { isFree(drones[$0]) }, of: drones)
        }
        for index in waiting.indices {
            waiting[index].waitedMs = Int64(Double(waiting[index].waitedMs) / limits.speedFactor)
        }
        return waiting
    }

    /// Renews the coverage if it is due, and returns whether it was.
    private mutating func measureCoverage(_ drones: [Drone], nowMs: Int64) -> Bool {
        func ageMs(_ atMs: Int64) -> Double { Double(nowMs - atMs) * limits.speedFactor }
        guard coverageAtMs.map({ abs(ageMs($0)) >= Self.coverageEveryMs }) ?? true else { return false }
        coverageAtMs = nowMs
        let demands = recent.filter { ageMs($0.atMs) < Self.recentMs }.map(\.demand)
        coverage = nil
        guard demands.count >= Self.recentMin else { return true }
        let departures = drones.indices.compactMap { index -> Departure? in
            var departure = Departure(drones[index], index: index, settings: settings)
            guard drones[index].status == .charging || drones[index].status == .retiring else {
                return isFree(drones[index]) ? departure : nil
            }
            guard drones[index].fault == nil, let point = assignment.city.likelyChargePoint(of: drones[index]) else {
                return nil
            }
            departure.position = point.position
            return departure
        }
        coverage = Coverage(departures, of: drones, recent: demands, city: assignment.city)
        return true
    }

    /// The flight of a free drone to a charge point that shortens the coming approaches most, if they repay the flight.
    private func bestMove(_ drones: [Drone], _ coverage: Coverage) -> DroneOrder? {
        let (city, energy, policy) = (assignment.city, EnergyModel(settings), settings.policy)
        let points = ChargePlaces(drones, city: city, settings: settings).withFreePlace
        var gains: [ClassProfile: [Double]] = [:]
        var best: (ms: Double, drone: Drone, point: ChargePoint)?
        for drone in drones where drone.status != .charging && drone.altitudeM <= 0 && isFree(drone) {
            let profile = settings.profile(of: drone)
            let gainsMs = gains[profile] ?? points.map { coverage.gainMs(of: profile, at: $0.position) }
            gains[profile] = gainsMs
            let lossMs = coverage.lossMs[drone.id] ?? 0
            for (point, gainMs) in zip(points, gainsMs) where gainMs > lossMs && point.id != drone.chargePointID {
                let metres = drone.position.distance(to: point.position)
                // A drone stays for about as many orders as there are drones to take them.
                let ms =
                    (gainMs - lossMs) * Double(coverage.suppliers)
                    - policy.flightWeight * energy.durationMs(profile, distanceM: metres)
                guard ms > best?.ms ?? policy.moveGainMs,
                    energy.reaches(metres, drone, reservePercent: settings.reservePercent)
                else { continue }
                best = (ms, drone, point)
            }
        }
        guard let best, energy.distanceInReach(of: best.drone, to: best.point.position, over: city) != nil
        else { return nil }
        return DroneOrder(droneID: best.drone.id, status: .charging, chargePointID: best.point.id)
    }
}
