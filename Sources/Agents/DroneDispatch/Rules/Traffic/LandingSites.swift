/// The drones that stand at landing sites, may come down on them, are cleared to them or wait for them, at one moment.
///
/// A pick-up or a drop-off has one place, which only vehicles take. A charge point has its `places`, or room for all.
struct LandingSites {
    /// A drone's interest in a site.
    struct Claim: Sendable {
        var site: GeoPoint
        /// The times of its clearance; nil while it waits for one.
        var timesMs: (departure: Double, descent: Double)?
    }

    enum Access: Equatable {
        /// A place is free, and a clearance holds it.
        case free
        /// Other vehicles use the site first. The flight may approach, and descend after this time.
        case queued(afterMs: Double)
        /// The same, but the flight has to wait where it is.
        case busy
        /// No occupant is about to leave.
        case taken
        /// An occupant is out of service or stray, so only an operator can make room.
        case blocked(by: String)
    }

    /// Two landings this near to each other, in metres, use the same site.
    static let siteM = 10.0
    /// No vehicle comes nearer to an occupied site than so many seconds of cruise. They outlast a change of dispatcher.
    private static let gateSeconds = 20.0

    private let drones: [Drone]
    private let settings: FleetSettings
    private let city: City
    private let plane: Plane
    private let mutation: TrafficMutation?
    private var standing = PointGrid<Int>(reachM: Itinerary.arrivalM)
    private var strays: [(index: Int, landings: [GeoPoint])] = []
    private var claims: [Claim?]
    private var claimants = PointGrid<Int>(reachM: Itinerary.arrivalM)

    init(_ drones: [Drone], settings: FleetSettings, city: City, nowMs: Int64, mutation: TrafficMutation?) {
        (self.drones, self.settings, self.city, self.mutation) = (drones, settings, city, mutation)
        (plane, claims) = (Plane(over: city.bounds), Array(repeating: nil, count: drones.count))
        for index in drones.indices {
            let occupancy = Occupancy(of: drones[index], in: city, nowMs: nowMs, mutation: mutation)
            if let pad = occupancy.pad { standing.insert(index, at: plane.vector(pad)) }
            if occupancy.isStray { strays.append((index, occupancy.landings)) }
        }
    }

    mutating func setClaim(_ claim: Claim?, of index: Int) {
        if let old = claims[index] { claimants.remove(at: [plane.vector(old.site)]) { $0 == index } }
        claims[index] = claim
        if let claim { claimants.insert(index, at: plane.vector(claim.site)) }
    }

    // MARK: Landing

    /// Whether the drone at an index may fly to a site. A vehicle in the air goes before the drones that have not left yet.
    func access(to site: GeoPoint, for index: Int) -> Access {
        let point = chargePoint(at: site)
        guard let places = point == nil ? 1 : point?.places else { return .free }
        if point != nil, mutation == .countsPlacesOnlyToCharge, drones[index].mission != nil { return .free }
        let flies = drones[index].isVehicle && drones[index].isAirborne
        func counts(_ other: Int) -> Bool { point != nil || drones[other].isVehicle }
        let (present, strays) = (occupants(of: site, except: index).filter(counts), strays(over: site, except: index))
        let others = claimants(of: site, except: index).filter { counts($0) && (!flies || drones[$0].isAirborne) }
        let inbound = others.filter { claims[$0]?.timesMs != nil }
        let isAwaited = !flies && others.contains { drones[$0].isAirborne && claims[$0]?.timesMs == nil }
        if Set(present + strays + inbound).count + (isAwaited ? 1 : 0) < places { return .free }
        let stuck = strays + present.filter { drones[$0].status == .inactive || drones[$0].has(.silent) }
        let guesses = mutation == .countsOnEveryOccupantLeaving
        if let first = stuck.first, Set(stuck).count >= places, !guesses { return .blocked(by: drones[first].id) }
        guard point == nil else { return .taken }
        let gateM = Self.gateSeconds * settings.profile(of: drones[index]).cruiseSpeedMps
        let isNear = drones[index].position.distance(to: site) < gateM
        let departuresMs = present.compactMap {
            claims[$0]?.timesMs?.departure ?? (!isNear && swaps($0, with: index) ? 0 : nil)
        }
        guard flies || guesses || departuresMs.count == present.count else { return .taken }
        if isAwaited || (isNear && !present.isEmpty) { return .busy }
        if flies { return .queued(afterMs: 0) }
        guard hasAlternative(to: site, for: index) else { return .busy }
        let heldMs = inbound.filter { !hasAlternative(to: site, for: $0) }.compactMap { claims[$0]?.timesMs?.descent }
        return .queued(afterMs: (departuresMs + heldMs).max() ?? 0)
    }

    /// Whether another drone is bound for this one's place, and so can leave once this one has.
    private func swaps(_ other: Int, with index: Int) -> Bool {
        drones[other].alerts.isEmpty
            && drones[other].mission?.nextLanding?.distance(to: drones[index].position) ?? .infinity <= Self.siteM
    }

    /// The open charge points with a place for the drone at an index, nearest to a position first.
    func freePoints(for index: Int, near position: GeoPoint) -> [ChargePoint] {
        city.openChargePoints.filter { $0.places == nil || access(to: $0.position, for: index) == .free }
            .sorted { position.distance(to: $0.position) < position.distance(to: $1.position) }
    }

    /// Whether the drone could fly to a site, and from there to a free charge point.
    private func hasAlternative(to site: GeoPoint, for index: Int) -> Bool {
        guard let point = freePoints(for: index, near: site).first,
            let there = city.airspace.route(from: drones[index].position, to: site),
            let onward = city.airspace.route(from: site, to: point.position)
        else { return false }
        return FlightPath(drone: drones[index], settings: settings, city: city, plane: plane)
            .spareSeconds(after: there + onward, at: settings.cruiseAltitudeM, keeping: 2 / 3) > 0
    }

    // MARK: Making room

    /// The indices of the other drones that stand on a site. At a charge point, a simulated drone takes a place only to charge.
    func occupants(of site: GeoPoint, except index: Int) -> [Int] {
        let point = chargePoint(at: site)
        guard point == nil || point?.places != nil else { return [] }
        let centre = point?.position ?? site
        return standing.elements(near: plane.vector(centre)) { other in
            guard other != index else { return false }
            let metres = drones[other].position.distance(to: centre)
            guard point != nil else { return metres <= Self.siteM }
            let charges = drones[other].isAtCharge && metres <= Itinerary.arrivalM
            return drones[other].isVehicle ? charges || metres <= Self.siteM : charges && drones[other].isSentToCharge
        }
    }

    /// The indices of the vehicles that need the place on which the drone at an index stands.
    func followers(of index: Int) -> [Int] {
        claimants(of: drones[index].position, except: index).filter { other in
            drones[other].isVehicle && claims[other].map { access(to: $0.site, for: other) != .free } == true
        }
    }

    /// Whether a stray vehicle may come down on the drone at an index.
    func isThreatened(_ index: Int) -> Bool {
        !strays(over: drones[index].position, except: index).isEmpty
            && access(to: drones[index].position, for: index) != .free
    }

    /// Sends a drone to the nearest free charge point away from a site, if it gets there with its reserve.
    func diversion(of index: Int, from site: GeoPoint) -> DroneOrder? {
        let drone = drones[index]
        guard
            let point = freePoints(for: index, near: drone.position).first(where: { leads($0, drone, awayFrom: site) }),
            EnergyModel(settings).distanceInReach(of: drone, to: point.position, over: city) != nil
        else { return nil }
        return DroneOrder(
            droneID: drone.id, status: drone.isSentToCharge ? drone.status : .charging, chargePointID: point.id)
    }

    /// Sends the idle drones on a pick-up or a drop-off away, or one of those at a charge point that none is leaving yet.
    func evictions(from site: GeoPoint, for index: Int) -> [TrafficControl.Decision] {
        let present = occupants(of: site, except: index)
        let idle = present.filter { drones[$0].status == .idle }
        guard chargePoint(at: site) != nil else {
            return idle.map { other in
                // A vehicle that is sent to a full point has room made for it there.
                let full = city.openChargePoints.first {
                    drones[other].isVehicle && leads($0, drones[other], awayFrom: site)
                }
                let order = DroneOrder(droneID: drones[other].id, status: .charging, chargePointID: full?.id)
                return (other, .send(diversion(of: other, from: site) ?? order))
            }
        }
        guard !idle.isEmpty, access(to: site, for: index) != .free, present.allSatisfy({ claims[$0]?.timesMs == nil })
        else { return [] }
        return Array(idle.compactMap { other in diversion(of: other, from: site).map { (other, .send($0)) } }.prefix(1))
    }

    /// A vehicle that stands beside a charge point counts as being there, and would not move to its pad.
    private func leads(_ point: ChargePoint, _ drone: Drone, awayFrom site: GeoPoint) -> Bool {
        let isBeside = (Self.siteM...Itinerary.arrivalM).contains(point.position.distance(to: drone.position))
        return point.position.distance(to: site) > Self.siteM && !(isBeside && drone.isVehicle && !drone.isAirborne)
    }

    private func chargePoint(at site: GeoPoint) -> ChargePoint? {
        city.pad(at: site).flatMap { $0.position.distance(to: site) <= Self.siteM ? $0 : nil }
    }

    private func claimants(of site: GeoPoint, except index: Int) -> [Int] {
        claimants.elements(near: plane.vector(site)) {
            $0 != index && claims[$0]?.site.distance(to: site) ?? .infinity <= Self.siteM
        }
    }

    private func strays(over site: GeoPoint, except index: Int) -> [Int] {
        strays.filter { $0.index != index && $0.landings.contains { $0.distance(to: site) <= Self.siteM } }.map(\.index)
    }
}
