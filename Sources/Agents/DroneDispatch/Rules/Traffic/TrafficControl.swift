/// Keeps drones apart: it reserves space and time for every flight, and reserves them anew for a flight that deviates.
///
/// Drones in the air go before those on the ground, and deliveries before flights to charge. Reservations are not stored: a new
/// dispatcher makes them again from the drones' positions, and clears no take-off before it has done so.
package struct TrafficControl: Sendable {
    /// An instruction for the drone at an index.
    package typealias Decision = (index: Int, instruction: TrafficInstruction)

    private struct Flight {
        var errand: Errand
        var clearance: Clearance?
        var descentMs = Double.infinity
        var isAirborne = false
        var isDelivery = false
        /// When it began to wait for its departure; nil if it has nowhere to go.
        var waitsSinceMs: Double?
        var lacksPlace = false
        /// Whether it hovers because another vehicle stands on its landing site.
        var isBlocked = false
        var searchedMs = -Double.infinity
        /// When its next search is due, even without a deviation.
        var dueMs = -Double.infinity
        /// The time of the last position that was compared with the reservation.
        var checkedMs: Int64?
    }

    /// The searches are made in this order.
    private typealias Turn = (urgency: Int, searchedMs: Double, index: Int)

    /// How often landing sites and long waits are checked, in flight time.
    private static let sitesEveryMs = 5_000.0

    private let settings: FleetSettings
    private let mutation: TrafficMutation?
    private var city: City
    private var plane: Plane
    private var reservations = Reservations()
    private var flights: [String: Flight] = [:]
    /// The keys of `flights`, in the fleet's order.
    private var flightIDs: [String] = []
    /// The reserved passages that the present call has examined.
    private var comparisons = 0
    private var sitesCheckedMs = -Double.infinity

    /// Starts without reservations.
    package init(settings: FleetSettings, city: City, mutation: TrafficMutation? = nil) {
        (self.settings, self.city, self.mutation) = (settings, city, mutation)
        plane = Plane(over: city.bounds)
    }

    /// Makes every flight due for a search. Its reservation holds until then.
    package mutating func change(city: City) {
        if city.bounds != self.city.bounds { self = TrafficControl(settings: settings, city: city) }
        self.city = city
        for id in flightIDs { flights[id]?.dueMs = -.infinity }
    }

    /// Returns the instructions that are due. One that is not carried out is decided again.
    /// - Parameters:
    ///   - searchesMax: the flights for which this call searches a slot; the others wait for the next call. It also bounds the
    ///     other instructions, so that they leave room for assignments.
    ///   - isHeld: whether the drone at an index is being written, and so can take no instruction.
    package mutating func decide(
        _ drones: [Drone], nowMs: Int64, searchesMax: Int, isHeld: (Int) -> Bool = { _ in false }
    ) -> [Decision] {
        let now = Double(nowMs)
        let traffic = drones.indices.filter { settings.separates(drones[$0]) && drones[$0].isTraffic }
        let due = track(traffic, of: drones, now: now).filter { !isHeld($0.index) }.sorted(by: <).prefix(searchesMax)
            .map(\.index)

        var decisions: [Decision] = []
        // Few calls need the sites, and finding them takes a pass over the whole fleet.
        var sites: LandingSites?
        comparisons = 0
        for index in due where comparisons < searchesMax * TrafficLimits.comparisonsPerSearch {
            decisions += search(for: index, of: drones, sites: &sites, now: now)
        }
        guard abs(now - sitesCheckedMs) >= max(TrafficLimits.reactionMs, Self.sitesEveryMs / settings.flightSpeed)
        else { return decisions }
        sitesCheckedMs = now
        if !traffic.isEmpty { decisions += vacate(sites ?? landingSites(drones), for: traffic, of: drones, now: now) }
        let upkeep = drones.indices.compactMap { index in tidy(drones[index], nowMs: nowMs).map { Decision(index, $0) }
        }
        return decisions + upkeep.prefix(4 * searchesMax)
    }

    private func limits(_ drone: Drone) -> TrafficLimits { TrafficLimits(of: drone, settings) }

    // MARK: Following flights

    /// Compares the drones with their reservations, and returns those that need a search.
    private mutating func track(_ traffic: [Int], of drones: [Drone], now: Double) -> [Turn] {
        let ids = traffic.map { drones[$0].id }
        if ids != flightIDs {
            let present = Set(ids)
            for id in flightIDs where !present.contains(id) {
                flights[id] = nil
                reservations.reserve([], for: id)
            }
            flightIDs = ids
        }
        var due: [Turn] = []
        for index in traffic {
            let (errand, known) = (Errand(drones[index]), flights[drones[index].id])
            // Most drones of a large fleet have not changed since the last call.
            if let known, known.errand == errand, known.dueMs > now, known.checkedMs == drones[index].updatedAtMs,
                known.isAirborne || known.clearance == nil, Self.holds(drones[index], known.clearance)
            {
                continue
            }
            let drone = drones[index]
            var flight = known.flatMap { $0.errand == errand ? $0 : nil } ?? Flight(errand: errand)
            if flight.dueMs > now, deviates(drone, from: flight, now: now) { flight.dueMs = now }
            (flight.isAirborne, flight.isDelivery, flight.checkedMs) = (
                drone.isAirborne, drone.mission != nil, drone.updatedAtMs
            )
            if drone.isAirborne { flight.waitsSinceMs = nil }
            flights[drone.id] = flight
            guard flight.dueMs <= now || !Self.holds(drone, flight.clearance),
                now - flight.searchedMs >= TrafficLimits.reactionMs
            else { continue }
            // A drone with a clearance may take off, so it must not queue behind the drones that have none.
            due.append((drone.isAirborne ? 0 : drone.clearance != nil ? 1 : 2, flight.searchedMs, index))
        }
        return due
    }

    private static func holds(_ drone: Drone, _ clearance: Clearance?) -> Bool {
        // A withdrawal whose write has failed is repeated at once, like a clearance.
        (clearance == nil && drone.isAirborne)
            || (drone.clearance?.departureMs == clearance?.departureMs
                && drone.clearance?.altitudeM == clearance?.altitudeM)
    }

    private func deviates(_ drone: Drone, from flight: Flight, now: Double) -> Bool {
        let toleranceMs = limits(drone).toleranceMs
        guard drone.isAirborne else {
            let graceMs = toleranceMs + (drone.isVehicle ? 0 : TrafficLimits.writeDelayMs)
            return flight.clearance.map { now > Double($0.departureMs.lowerBound) + graceMs } ?? false
        }
        guard drone.updatedAtMs != flight.checkedMs, mutation != .ignoresDeviations else { return false }
        let (atMs, place) = (Double(drone.updatedAtMs), plane.vector(drone.position))
        return !reservations.passages(of: drone.id).contains { passage in
            guard let part = passage.part(fromMs: atMs - toleranceMs, toMs: atMs + toleranceMs) else { return false }
            return part.track.distance(to: place) <= Self.offTrackM
                && part.gapM(to: (drone.altitudeM, drone.altitudeM)) <= Self.offHeightM
        }
    }

    /// Two drones may each be this far off their reservations, in metres, and still keep the minima.
    private static let (offTrackM, offHeightM) = (7.5, 2.5)

    // MARK: Reserving

    private mutating func search(for index: Int, of drones: [Drone], sites: inout LandingSites?, now: Double)
        -> [Decision]
    {
        let drone = drones[index]
        guard var flight = flights[drone.id] else { return [] }
        defer { flights[drone.id] = flight }
        reservations.reserve([], for: drone.id)
        let retryMs = limits(drone).retryMs(afterWaitingMs: now - (flight.waitsSinceMs ?? now))
        (flight.searchedMs, flight.dueMs, flight.lacksPlace) = (now, now + retryMs, false)
        (flight.clearance, flight.descentMs, flight.isBlocked) = (nil, .infinity, false)
        // A drone in the air keeps its old clearance for the height in it.
        let denial: [Decision] =
            drone.needsClearance && (drone.clearance == nil || drone.isAirborne) ? [] : [(index, .clear(nil))]
        guard let target = target(of: drone) else {
            (flight.waitsSinceMs, flight.dueMs) = (nil, now + 2 * TrafficLimits.reactionMs)
            reservePosition(of: drone, now: now)
            return denial
        }
        flight.waitsSinceMs = drone.isAirborne ? nil : flight.waitsSinceMs ?? now
        let point = drone.mission == nil ? city.chargePoints.first { $0.position == target && $0.places != nil } : nil
        if point != nil || drone.isVehicle { sites = sites ?? landingSites(drones) }
        if let point, let sites, !drone.isOver(target, settings), !sites.hasRoom(at: point, for: drone) {
            let orders = makeRoom(at: point, for: index, of: drones, sites)
            // A drone in the air that reaches no other point has to land here all the same.
            if !drone.isAirborne || orders.first?.index == index {
                flight.lacksPlace = true
                reservePosition(of: drone, now: now)
                return orders + denial
            }
        }
        let isOccupied =
            drone.isVehicle && sites?.occupants(of: target, except: drone).contains { drones[$0].isVehicle } == true
        guard let slot = slot(for: drone, to: target, isOccupied: isOccupied, now: now) else {
            reservePosition(of: drone, now: now)
            return denial
        }
        reserve(slot.passages, for: drone.id, now: now)
        sites?.expect(drone.id, at: target)
        (flight.clearance, flight.descentMs) = (clearance(of: drone, to: target, in: slot, now: now), slot.descentMs)
        flight.isBlocked = isOccupied && drone.isAirborne && slot.departureMs > now
        flight.dueMs = slot.risk > 0 ? now : .infinity
        return [(index, .clear(flight.clearance))]
    }

    /// The place of the next landing; nil for a drone that stays on the ground or that the fleet does not control.
    private func target(of drone: Drone) -> GeoPoint? {
        let target: GeoPoint?
        if drone.isVehicle {
            guard !drone.has(.failsafe), !drone.has(.pilotControl) else { return nil }
            target = Itinerary(of: drone, in: city).firstLeg().last
        } else {
            target = FlightPlanner(settings: settings, city: city).plan(for: drone).waypoints.last ?? drone.position
        }
        return target.flatMap { drone.isAirborne || !drone.isOver($0, settings) ? $0 : nil }
    }

    private mutating func slot(for drone: Drone, to target: GeoPoint, isOccupied: Bool, now: Double) -> SlotSearch.Slot?
    {
        let startMs =
            drone.isAirborne ? min(now, max(Double(drone.updatedAtMs), now - TrafficLimits.writeDelayMs)) : now
        var count = 0
        defer { comparisons += count }
        return SlotSearch(
            drone: drone, target: target, settings: settings, city: city, plane: plane, startMs: startMs,
            descentMinMs: isOccupied ? now + limits(drone).vacateMs : 0
        ) { [self] passage, delaysMs in
            reservations.entries(meeting: passage, delaysMs: delaysMs, comparisons: &count).filter {
                !yields($0, to: drone, now: now)
            }.map(\.passage)
        }.best()
    }

    /// A reservation can be taken back while its drone will surely hear of that before it takes off.
    private func yields(_ entry: Reservations.Entry, to drone: Drone, now: Double) -> Bool {
        if drone.isAirborne, entry.passage.kind == .turnaround { return true }
        guard let other = flights[entry.droneID], !other.isAirborne,
            let departureMs = other.clearance?.departureMs.lowerBound,
            Double(departureMs) - now > max(entry.passage.slackMs, TrafficLimits.writeDelayMs)
        else { return false }
        return drone.isAirborne || (drone.mission != nil && !other.isDelivery)
    }

    private func clearance(of drone: Drone, to target: GeoPoint, in slot: SlotSearch.Slot, now: Double) -> Clearance {
        // A vehicle's clearance is renewed after the tolerance, well before it ends.
        let windowMs =
            drone.isVehicle ? max(limits(drone).slackMs, TrafficLimits.writeDelayMs) : limits(drone).toleranceMs
        let changedMs =
            slot.altitudeM == drone.clearance?.altitudeM ?? settings.cruiseAltitudeM
            ? drone.clearance?.heightChangedMs : Int64(now)
        return Clearance(
            target: target, altitudeM: slot.altitudeM,
            departureMs: Int64(slot.departureMs)...Int64(slot.departureMs + windowMs),
            heightChangedMs: drone.isAirborne ? changedMs : nil)
    }

    /// Keeps other flights away from a drone whose way is unknown, and from the air below it.
    private mutating func reservePosition(of drone: Drone, now: Double) {
        guard drone.isAirborne, drone.fault != .silent else { return }
        let column = Passage(
            track: Capsule(at: plane.vector(drone.position)), heightsM: (0, drone.altitudeM), startMs: now,
            endMs: now + limits(drone).vacateMs, slackMs: limits(drone).slackMs)
        reserve([column], for: drone.id, now: now)
    }

    /// Every flight that the passages meet has to search again.
    private mutating func reserve(_ passages: [Passage], for droneID: String, now: Double) {
        let passages =
            mutation == .reservesOnlyCruise ? passages.filter { min($0.heightsM.start, $0.heightsM.end) > 0 } : passages
        for passage in passages where passage.kind != .turnaround && mutation != .keepsDisplacedClearances {
            for entry in reservations.entries(meeting: passage, delaysMs: 0...0, comparisons: &comparisons)
            where entry.passage.kind != .turnaround {
                flights[entry.droneID]?.dueMs = now
            }
        }
        reservations.reserve(passages, for: droneID)
    }

    // MARK: Landing sites

    private func landingSites(_ drones: [Drone]) -> LandingSites {
        var sites = LandingSites(drones, city: city, plane: plane)
        for id in flightIDs { if let target = flights[id]?.clearance?.target { sites.expect(id, at: target) } }
        return sites
    }

    /// Sends the drone to another charge point, or else one that stands idle at the full point.
    private func makeRoom(at point: ChargePoint, for index: Int, of drones: [Drone], _ sites: LandingSites)
        -> [Decision]
    {
        let idle = sites.occupants(of: point, except: drones[index]).filter { drones[$0].status == .idle }
        for candidate in [index] + idle {
            if let order = sites.diversion(of: drones[candidate], from: point, by: EnergyModel(settings)) {
                return [(candidate, .send(order))]
            }
        }
        return []
    }

    /// Sends idle drones away from the sites that others approach, and delays a vehicle's landing on another vehicle.
    private mutating func vacate(_ sites: LandingSites, for traffic: [Int], of drones: [Drone], now: Double)
        -> [Decision]
    {
        var decisions: [Decision] = []
        for drone in traffic.lazy.map({ drones[$0] }) {
            guard let flight = flights[drone.id], let target = flight.clearance?.target,
                flight.descentMs - now < 2 * limits(drone).vacateMs
            else { continue }
            for index in sites.occupants(of: target, except: drone) {
                if drone.isVehicle, drones[index].isVehicle, flight.descentMs - now < limits(drone).vacateMs / 3 {
                    flights[drone.id]?.dueMs = now
                }
                guard drones[index].status == .idle else { continue }
                let order = sites.diversion(of: drones[index], from: nil, by: EnergyModel(settings))
                decisions.append((index, .send(order ?? DroneOrder(droneID: drones[index].id, status: .charging))))
            }
        }
        return decisions
    }

    /// Raises and clears the alert about a long wait, and removes a clearance that has lost its flight.
    private func tidy(_ drone: Drone, nowMs: Int64) -> TrafficInstruction? {
        guard settings.separates(drone) else { return drone.needsClearance || drone.has(.congested) ? .exempt : nil }
        if drone.isVehicle, flights[drone.id]?.isBlocked == true {
            let alert = DroneAlert(
                .congested, of: drone, "Another vehicle stands on its landing site. Move that vehicle.", atMs: nowMs)
            return drone.has(.congested) ? nil : .raise(alert)
        }
        guard drone.isTraffic, let flight = flights[drone.id], let sinceMs = flight.waitsSinceMs else {
            if drone.has(.congested) { return .dismiss(.congested) }
            return drone.clearance != nil && !drone.isTraffic ? .clear(nil) : nil
        }
        let departureMs = flight.clearance?.departureMs.lowerBound
        guard !drone.has(.congested), departureMs ?? .max > nowMs,
            Double(departureMs ?? nowMs) - sinceMs > limits(drone).congestedMs
        else { return nil }
        let detail =
            flight.lacksPlace
            ? "No charge point within reach has a free place. Add places, or move a drone."
            : "The traffic is too dense to keep this flight apart without a long wait. Add charge points or pick-up sites, or raise the ceiling."
        return .raise(DroneAlert(.congested, of: drone, detail, atMs: nowMs))
    }
}
