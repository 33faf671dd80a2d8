/// The stops that a vehicle has left, and the routes between them.
package struct Itinerary: Sendable {
    /// The vehicle's task at a stop.
    package enum Action: String, Sendable, Hashable, CaseIterable {
        case pickUp = "pick_up"
        case dropOff = "drop_off"
        case charge
        /// Land and wait until the mission changes.
        case hold
    }

    /// A place at which the vehicle lands.
    package struct Stop: Sendable, Hashable {
        package let action: Action
        package let position: GeoPoint
    }

    /// A vehicle within this many metres of a stop or a charge point is there.
    static let arrivalM = 50.0
    /// A gateway's clock may be this far behind the dispatcher's, in ms, without interrupting a flight at each new clearance.
    private static let clockSkewMs: Int64 = 1_000

    package private(set) var stops: [Stop]
    /// The height of the flight to the first stop.
    package private(set) var altitudeM: Double
    /// The clearance for the next flight.
    package private(set) var clearance: Clearance?
    /// Whether the vehicle has no clearance for the flight to its next stop yet.
    package private(set) var lacksClearance = false
    private var isWaiting = false
    private let drone: Drone
    private let city: City

    /// The routes at the height of the flight to the first stop.
    package var airspace: Airspace { city.airspace(atM: altitudeM) }

    /// Whether the vehicle has to descend without climbing to the height of the cruise first.
    package var landsNow: Bool {
        guard drone.isDiverted, drone.isAirborne, !isWaiting, let clearance else { return drone.landingSite != nil }
        return drone.position.distance(to: clearance.target) <= Drone.overheadM
    }

    /// Finds the stops; routes are planned only on demand.
    /// - Parameter nowMs: with a time, the itinerary includes the wait for a clearance or for the parcel.
    package init(of drone: Drone, in city: City, nowMs: Int64? = nil) {
        (self.drone, self.city) = (drone, city)
        altitudeM = city.airspace.rules.cruiseAltitudeM
        if let site = drone.landingSite {
            stops = [Stop(action: .hold, position: site)]
            if drone.altitudeM > 0 { altitudeM = drone.altitudeM }
            return
        }
        stops = drone.mission.map { Self.stops(of: $0, drone, city) } ?? Self.chargeStop(of: drone, city)
        if drone.isDiverted, let place = drone.clearance?.target {
            stops = [Stop(action: .hold, position: place)] + (drone.mission == nil ? [] : stops)
        }
        guard let stop = stops.first else { return }
        clearance = drone.clearance(to: stop.position)
        if let level = (drone.isAirborne ? drone.clearance : clearance)?.altitudeM,
            city.layer(atM: level) == 0
                || city.airspace(atM: level).route(from: drone.position, to: stop.position) != nil
        {
            altitudeM = level
        }
        if let nowMs, drone.mission?.isAccepted != false, !waits(at: stop) { addWait(before: stop, nowMs: nowMs) }
    }

    /// A wait on the ground is a `hold` stop, and one in the air an empty route. Programs that know no clearances obey both.
    private mutating func addWait(before stop: Stop, nowMs: Int64) {
        if drone.isAirborne {
            lacksClearance = drone.needsClearance && clearance == nil
            isWaiting = lacksClearance || nowMs + Self.clockSkewMs < clearance?.departureMs.lowerBound ?? .min
            return
        }
        if drone.position.distance(to: stop.position) <= Drone.overheadM {
            isWaiting = stop.action == .pickUp && nowMs < drone.mission?.earliestMs ?? .min
        } else if drone.needsClearance {
            (isWaiting, lacksClearance) = (
                clearance?.departureMs.contains(nowMs + Self.clockSkewMs) != true, clearance == nil
            )
        }
        if isWaiting { stops = [Stop(action: .hold, position: drone.position)] + (drone.mission == nil ? [] : stops) }
    }

    private static func stops(of mission: Mission, _ drone: Drone, _ city: City) -> [Stop] {
        guard mission.stage != .arrived else { return [] }
        if let place = city.holdingPlace(for: drone) { return [Stop(action: .hold, position: place)] }
        let dropOff = Stop(action: .dropOff, position: mission.destination)
        if drone.chargesBeforeDropOff, let point = city.chargePoint(for: drone) {
            return [Stop(action: .charge, position: point.position), dropOff]
        }
        return mission.stage == .toOrigin ? [Stop(action: .pickUp, position: mission.origin), dropOff] : [dropOff]
    }

    private static func chargeStop(of drone: Drone, _ city: City) -> [Stop] {
        guard drone.isSentToCharge, !city.hasReachedItsChargePoint(drone) else { return [] }
        // A vehicle never takes off inside a no-fly area.
        guard drone.isAirborne || !city.airspace.isForbidden(drone.position) else { return [] }
        return city.chargePoint(for: drone).map { [Stop(action: .charge, position: $0.position)] } ?? []
    }

    /// The waypoints from the vehicle's position to its next stop. Empty while it has to wait where it is.
    package func firstLeg() -> [GeoPoint] {
        if let site = drone.landingSite { return [site] }
        guard let stop = stops.first, !isWaiting, !waits(at: stop) else { return [] }
        return airspace.route(from: drone.position, to: stop.position)
            ?? airspace.exit(from: drone.position).map { [$0] } ?? []
    }

    /// The waypoints of all legs, as far as routes exist without a gap.
    package func route() -> [GeoPoint] {
        var route = firstLeg()
        for (from, to) in zip(stops, stops.dropFirst()) where route.last == from.position {
            route += city.airspace.route(from: from.position, to: to.position) ?? []
        }
        return route
    }

    private func waits(at stop: Stop) -> Bool {
        let isThere = stop.position.distance(to: drone.position) <= Self.arrivalM && !drone.isAirborne
        switch stop.action {
        case .pickUp, .dropOff: return false
        case .charge: return isThere && drone.isAtCharge
        case .hold: return isThere || (stop.position == drone.position && !drone.needsClearance)
        }
    }
}

extension City {
    /// Whether a vehicle stands at the charge point that it was sent to, or at a charger that the city does not list.
    func hasReachedItsChargePoint(_ drone: Drone) -> Bool {
        guard drone.isAtCharge else { return false }
        let near = chargePoints.filter { $0.position.distance(to: drone.position) <= Itinerary.arrivalM }
        guard drone.sentToID != nil, !near.isEmpty, let wanted = chargePoint(for: drone) else { return true }
        return near.contains(wanted)
    }
}
