/// Keeps drones apart: it reserves space and time for every flight, and reserves them anew for a flight that deviates.
///
/// Drones in the air go before those on the ground, and deliveries before flights to charge. Reservations are not stored: a new
/// dispatcher makes them again from the drones' positions, and clears no take-off before it has done so. All flights keep clear of the
/// ``Occupancy`` of stray vehicles.
package struct TrafficControl: Sendable {
    /// An instruction for the drone at an index.
    package typealias Decision = (index: Int, instruction: TrafficInstruction)

    private struct Flight {
        var errand: Errand
        var clearance: Clearance?
        var claim: LandingSites.Claim?
        var isAirborne = false
        var isDelivery = false
        /// When it began to wait for its departure; nil if it has nowhere to go.
        var waitsSinceMs: Double?
        /// When a vehicle began to hover without a slot.
        var hoversSinceMs: Double?
        var lacksPlace = false
        /// A cause of delay that an operator has to see at once.
        var trouble: String?
        var searchedMs = -Double.infinity
        /// When its next search is due, even without a deviation.
        var dueMs = -Double.infinity
        /// The time of the last position that was compared with the reservation.
        var checkedMs: Int64?
    }

    /// The order in which vehicles use their sites. It overrides the usual right of way.
    private struct Precedence {
        /// The vehicles that have to leave before this one lands.
        var leaders: [String] = []
        /// The vehicles that cannot land before this one has left.
        var followers: [String] = []
        /// Whether it stands where a stray vehicle may land, and so may climb through that one's air.
        var flees = false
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
    /// The air that stray vehicles occupy. It yields to no flight.
    private var occupied = Reservations()
    private var strays: [String: Occupancy] = [:]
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
        if !traffic.isEmpty {
            decisions += vacate(sites ?? landingSites(drones, now: now), for: traffic, of: drones, now: now)
        }
        let upkeep = drones.indices.compactMap { index in tidy(drones[index], nowMs: nowMs).map { Decision(index, $0) }
        }
        return decisions + upkeep.prefix(4 * searchesMax)
    }

    /// Like ``decide(_:nowMs:searchesMax:isHeld:)``, but no drone takes off, even without separation. Those in the air are kept
    /// apart until they land.
    package mutating func decideWithoutDepartures(
        _ drones: [Drone], nowMs: Int64, searchesMax: Int, isHeld: (Int) -> Bool = { _ in false }
    ) -> [Decision] {
        let cleared = drones.indices.filter {
            let drone = drones[$0]
            return !drone.isAirborne && drone.hasErrand && (drone.clearance != nil || !drone.needsClearance)
        }
        return cleared.map { ($0, .clear(nil)) }
            + decide(drones, nowMs: nowMs, searchesMax: searchesMax) { isHeld($0) || !drones[$0].isAirborne }
            .filter { drones[$0.index].isAirborne }
    }

    private func limits(_ drone: Drone) -> TrafficLimits { TrafficLimits(of: drone, settings) }

    private func path(of drone: Drone) -> FlightPath {
        FlightPath(drone: drone, settings: settings, city: city, plane: plane)
    }

    // MARK: Following flights

    /// Compares the drones with their reservations, and returns those that need a search.
    private mutating func track(_ traffic: [Int], of drones: [Drone], now: Double) -> [Turn] {
        let ids = traffic.map { drones[$0].id }
        if ids != flightIDs {
            let present = Set(ids)
            for id in flightIDs where !present.contains(id) {
                (flights[id], strays[id]) = (nil, nil)
                occupied.reserve([], for: id)
                reservations.reserve([], for: id)
            }
            flightIDs = ids
        }
        for index in traffic where drones[index].isVehicle {
            let occupancy = Occupancy(of: drones[index], in: city, nowMs: Int64(now), mutation: mutation)
            let stray = occupancy.isStray ? occupancy : nil
            if stray != strays[drones[index].id] { setOccupancy(stray, of: drones[index], now: now) }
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
            if known == nil, drone.isVehicle {
                // The flights that a new dispatcher searches first must not take this one's air or its place.
                reservations.reserve(standstill(of: drone, now: now, forMs: 0), for: drone.id)
                flight.claim = drone.clearance.map { .init(site: $0.target, timesMs: (now, now)) }
            }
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

    private mutating func setOccupancy(_ stray: Occupancy?, of drone: Drone, now: Double) {
        if stray?.isSilent != strays[drone.id]?.isSilent {
            flights[drone.id]?.dueMs = now
            sitesCheckedMs = -.infinity
        }
        strays[drone.id] = stray
        let passages = stray?.passages(along: path(of: drone)) ?? []
        displaceFlights(meeting: passages, of: drone.id, now: now)
        occupied.reserve(passages, for: drone.id)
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
        (flight.clearance, flight.claim, flight.trouble) = (nil, nil, nil)
        defer { sites?.setClaim(flight.claim, of: index) }
        let orders =
            drone.isVehicle
            ? planVehicle(&flight, at: index, of: drones, sites: &sites, now: now)
            : planSimulated(&flight, at: index, of: drones, sites: &sites, now: now)
        if flight.clearance != nil { return orders + [(index, .clear(flight.clearance))] }
        if strays[drone.id] == nil {
            reserve(standstill(of: drone, now: now, forMs: limits(drone).vacateMs), for: drone.id, now: now)
        }
        // A drone in the air keeps its old clearance for the height in it.
        let isDenied = drone.needsClearance && (drone.clearance == nil || drone.isAirborne)
        return orders + (isDenied ? [] : [(index, .clear(nil))])
    }

    private mutating func planSimulated(
        _ flight: inout Flight, at index: Int, of drones: [Drone], sites: inout LandingSites?, now: Double
    ) -> [Decision] {
        let drone = drones[index]
        let target = FlightPlanner(settings: settings, city: city).plan(for: drone).waypoints.last ?? drone.position
        guard drone.isAirborne || !drone.isOver(target, settings) else {
            (flight.waitsSinceMs, flight.dueMs) = (nil, now + 2 * TrafficLimits.reactionMs)
            return []
        }
        flight.waitsSinceMs = drone.isAirborne ? nil : flight.waitsSinceMs ?? now
        if drone.mission == nil, !drone.isOver(target, settings), city.pad(at: target)?.places != nil {
            sites = sites ?? landingSites(drones, now: now)
            if let sites, sites.access(to: target, for: index) != .free {
                let order = sites.diversion(of: index, from: target)
                // A simulated drone in the air that reaches no other point queues here.
                flight.lacksPlace = !drone.isAirborne || order != nil
                if flight.lacksPlace {
                    return order.map { [(index, .send($0))] } ?? sites.evictions(from: target, for: index)
                }
            }
        }
        if let slot = withSearch(for: drone, now: now, { $0.best(to: target) }) {
            grant(slot, to: drone, &flight, now: now)
        }
        return []
    }

    private mutating func planVehicle(
        _ flight: inout Flight, at index: Int, of drones: [Drone], sites known: inout LandingSites?, now: Double
    ) -> [Decision] {
        let drone = drones[index]
        let (stop, goal) = nextStop(of: drone)
        guard takesClearance(drone, to: goal) else {
            flight.waitsSinceMs = nil
            // A mission can end in the second of its take-off.
            let isAdrift =
                drone.status == .idle && drone.isAirborne && drone.clearance != nil
                && drone.leg?.home.map { drone.isOver($0, settings) } == true
            return isAdrift ? [(index, .send(DroneOrder(droneID: drone.id, status: .charging)))] : []
        }
        let sites = known ?? landingSites(drones, now: now)
        known = sites
        flight.waitsSinceMs = drone.isAirborne ? nil : flight.waitsSinceMs ?? now
        var orders: [Decision] = []
        if let goal, drone.landingSite == nil, case let access = sites.access(to: goal, for: index), access != .free {
            if drone.mission == nil, !drone.has(.lowEnergy), let order = sites.diversion(of: index, from: goal) {
                return [(index, .send(order))]
            }
            (orders, flight.lacksPlace) = (sites.evictions(from: goal, for: index), true)
            if case .blocked(let id) = access {
                flight.trouble = "\(id) occupies its landing site. Move or remove that vehicle."
            }
        }
        let waitedMs = now - (flight.waitsSinceMs ?? flight.hoversSinceMs ?? now)
        let plan = plan(at: index, of: drones, to: goal, sites, waitedMs: waitedMs, now: now)
        follow(plan, of: drone, to: stop, &flight, now: now)
        return orders
    }

    /// A vehicle's next stop without a diversion, and the same if a route leads there.
    private func nextStop(of drone: Drone) -> (stop: GeoPoint?, goal: GeoPoint?) {
        var direct = drone
        direct.clearance?.isDiversion = false
        let itinerary = Itinerary(of: direct, in: city)
        let stop = itinerary.stops.first?.position
        return (stop, itinerary.firstLeg().last == stop ? stop : nil)
    }

    /// A flying vehicle in a failsafe may still follow its mission, so it is cleared like any other.
    private func takesClearance(_ drone: Drone, to goal: GeoPoint?) -> Bool {
        if drone.isOverruled, !drone.isAirborne || mutation == .forgetsRouteInFailsafe { return false }
        if drone.isAirborne { return drone.hasErrand && strays[drone.id]?.isSilent != true }
        return !drone.has(.silent) && goal.map { !drone.isOver($0, settings) } == true
    }

    private mutating func plan(
        at index: Int, of drones: [Drone], to goal: GeoPoint?, _ sites: LandingSites, waitedMs: Double, now: Double
    ) -> VehiclePlanner.Plan {
        let drone = drones[index]
        var precedence = Precedence(
            leaders: goal.map { sites.occupants(of: $0, except: index).map { drones[$0].id } } ?? [])
        if !drone.isAirborne {
            precedence.followers = sites.followers(of: index).map { drones[$0].id }
            precedence.flees = sites.isThreatened(index)
        }
        return withSearch(for: drone, precedence, now: now) { [self] search in
            VehiclePlanner(
                index: index, goal: goal, sites: sites, search: search, waitedMs: waitedMs, mutation: mutation
            ) {
                neighbours(of: index, among: drones, now: now)
            }.plan()
        }
    }

    private mutating func follow(
        _ plan: VehiclePlanner.Plan, of drone: Drone, to stop: GeoPoint?, _ flight: inout Flight, now: Double
    ) {
        let retryMs = flight.dueMs
        switch plan {
        case .proceed(let slot), .divert(let slot), .evade(let slot), .landNearby(let slot):
            grant(slot, to: drone, &flight, now: now)
            flight.hoversSinceMs = nil
            if stop.map({ $0.distance(to: slot.target) >= 1 }) ?? true {
                flight.clearance?.isDiversion = true
                flight.dueMs = retryMs
            }
            if case .evade = plan { flight.dueMs = now }
            if case .landNearby = plan { flight.trouble = "It reaches no free landing site, and lands on open ground." }
        case .wait:
            flight.claim = stop.map { .init(site: $0) }
            guard drone.isAirborne else { return }
            let endMs = Int64(now + max(limits(drone).vacateMs, 2 * TrafficLimits.writeDelayMs))
            flight.clearance = Clearance(
                target: stop ?? drone.position, altitudeM: city.airspace.rules.level(nearest: path(of: drone).heightM),
                departureMs: endMs...endMs, heightChangedMs: Int64(now), isDiversion: stop == nil)
            (flight.hoversSinceMs, flight.dueMs) = (flight.hoversSinceMs ?? now, now + TrafficLimits.writeDelayMs)
            // The end of this hover is unknown, so no other flight may plan to wait for it.
            reserve(standstill(of: drone, now: now, forMs: 2 * limits(drone).horizonMs), for: drone.id, now: now)
        }
    }

    private mutating func grant(_ slot: SlotSearch.Slot, to drone: Drone, _ flight: inout Flight, now: Double) {
        let isPutOff = !drone.isAirborne && slot.departureMs > now
        reserve(slot.passages + (isPutOff ? standstill(of: drone, now: now, forMs: 0) : []), for: drone.id, now: now)
        flight.clearance = clearance(of: drone, to: slot.target, in: slot, now: now)
        flight.claim = .init(site: slot.target, timesMs: (slot.departureMs, slot.descentMs))
        flight.dueMs = slot.risk > 0 ? now : .infinity
    }

    private mutating func withSearch<Result>(
        for drone: Drone, _ precedence: Precedence = Precedence(), now: Double, _ body: (SlotSearch) -> Result
    ) -> Result {
        let startMs =
            drone.isAirborne ? min(now, max(Double(drone.updatedAtMs), now - TrafficLimits.writeDelayMs)) : now
        let (here, limits) = (plane.vector(drone.position), limits(drone))
        let flownMs = drone.isVehicle && drone.isAirborne ? now - limits.slackMs : -.infinity
        var count = 0
        defer { comparisons += count }
        return body(
            SlotSearch(path: path(of: drone), startMs: startMs) { [self] passage, delaysMs in
                var found: [Passage] = []
                for entry in reservations.entries(meeting: passage, delaysMs: delaysMs, comparisons: &count) {
                    let follows =
                        entry.passage.startMs > now + limits.slackMs && precedence.followers.contains(entry.droneID)
                        && entry.passage.track.distance(to: here) < Itinerary.arrivalM
                    let leads = entry.passage.kind != .turnaround && precedence.leaders.contains(entry.droneID)
                    if !follows, entry.passage.endMs > flownMs, leads || !yields(entry, to: drone, now: now) {
                        found.append(entry.passage)
                    }
                }
                for entry in occupied.entries(meeting: passage, delaysMs: delaysMs, comparisons: &count)
                where entry.droneID != drone.id {
                    guard precedence.flees, passage.track.a == here else {
                        found.append(entry.passage)
                        continue
                    }
                    // It has to be gone before the stray vehicle is expected, which may stay from then on.
                    found += occupied.passages(of: entry.droneID).filter {
                        $0.kind != .possible && passage.intrusion(into: $0) > 0
                    }
                    .map { $0.lasting(as: .likely, fromMs: $0.startMs, heightsM: $0.heightsM) }
                }
                return found
            })
    }

    private func neighbours(of index: Int, among drones: [Drone], now: Double) -> [Passage] {
        let here = plane.vector(drones[index].position)
        return drones.indices.filter {
            $0 != index && (drones[$0].isAirborne || drones[$0].leg != nil)
                && (plane.vector(drones[$0].position) - here).length < 3 * Passage.lengthMaxM
                && settings.separates(drones[$0]) && strays[drones[$0].id] == nil
        }.flatMap { other in
            standstill(of: drones[other], now: now, forMs: 0)
                + reservations.passages(of: drones[other].id).compactMap {
                    $0.part(fromMs: now, toMs: now + TrafficLimits.writeDelayMs)
                }
        }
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

    /// The air of a drone that has no slot. A vehicle that has been given a leg may have left the ground since its last report.
    private func standstill(of drone: Drone, now: Double, forMs: Double) -> [Passage] {
        guard drone.isAirborne || drone.leg != nil, drone.fault != .silent else { return [] }
        let path = path(of: drone)
        var passage = path.hover(atM: path.heightM, startMs: now, forMs: drone.isAirborne ? forMs : 0)
        if !drone.isVehicle { passage.heightsM.start = 0 }
        return [passage]
    }

    private mutating func reserve(_ passages: [Passage], for droneID: String, now: Double) {
        let passages =
            mutation == .reservesOnlyCruise ? passages.filter { min($0.heightsM.start, $0.heightsM.end) > 0 } : passages
        displaceFlights(meeting: passages, of: droneID, now: now)
        reservations.reserve(passages, for: droneID)
    }

    /// Every other flight that the passages meet has to search again.
    private mutating func displaceFlights(meeting passages: [Passage], of droneID: String, now: Double) {
        for passage in passages where passage.kind != .turnaround && mutation != .keepsDisplacedClearances {
            for entry in reservations.entries(meeting: passage, delaysMs: 0...0, comparisons: &comparisons)
            where entry.passage.kind != .turnaround && entry.droneID != droneID {
                flights[entry.droneID]?.dueMs = now
            }
        }
    }

    // MARK: Landing sites

    private func landingSites(_ drones: [Drone], now: Double) -> LandingSites {
        var sites = LandingSites(drones, settings: settings, city: city, nowMs: Int64(now), mutation: mutation)
        for index in drones.indices where drones[index].isTraffic {
            sites.setClaim(flights[drones[index].id]?.claim, of: index)
        }
        return sites
    }

    /// Sends idle drones away from the sites that others approach, and makes a vehicle search again whose place has been taken.
    private mutating func vacate(_ sites: LandingSites, for traffic: [Int], of drones: [Drone], now: Double)
        -> [Decision]
    {
        var decisions: [Decision] = []
        for index in traffic {
            let id = drones[index].id
            guard let claim = flights[id]?.claim, let descentMs = claim.timesMs?.descent else { continue }
            if drones[index].isVehicle {
                switch sites.access(to: claim.site, for: index) {
                case .free: break
                case .queued(let afterMs) where afterMs <= descentMs: break
                default: flights[id]?.dueMs = now
                }
            }
            if descentMs - now < 2 * limits(drones[index]).vacateMs {
                decisions += sites.evictions(from: claim.site, for: index)
            }
        }
        return decisions
    }

    /// Raises and clears the alert about a long wait, and removes a clearance that has lost its flight.
    private func tidy(_ drone: Drone, nowMs: Int64) -> TrafficInstruction? {
        guard settings.separates(drone) else { return drone.needsClearance || drone.has(.congested) ? .exempt : nil }
        if drone.isVehicle, let trouble = flights[drone.id]?.trouble {
            guard let open = drone.alerts.first(where: { $0.kind == .congested }) else {
                return .raise(DroneAlert(.congested, of: drone, trouble, atMs: nowMs))
            }
            return open.detail == trouble ? nil : .dismiss(.congested)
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
            ? (drone.mission == nil ? "No charge point within reach has a" : "Its next stop has no")
                + " free place. Add places, or move a drone."
            : flight.clearance == nil && !strays.isEmpty
                ? "No way is free. A vehicle that is silent or in a failsafe may block it."
                : "The traffic is too dense to keep this flight apart without a long wait. Add charge points or pick-up sites, or raise the ceiling."
        return .raise(DroneAlert(.congested, of: drone, detail, atMs: nowMs))
    }
}
