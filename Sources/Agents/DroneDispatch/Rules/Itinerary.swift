/// The stops that a vehicle has left, and the routes between them.
package struct Itinerary: Sendable {
    /// The vehicle's task at a stop.
    package enum Action: String, Sendable, Hashable, CaseIterable {
        case pickUp = "pick_up"
        case dropOff = "drop_off"
        case charge
        /// Land and wait until the airspace opens.
        case hold
    }

    /// A place at which the vehicle lands.
    package struct Stop: Sendable, Hashable {
        package let action: Action
        package let position: GeoPoint
    }

    /// A vehicle within this many metres of a stop or a charge point is there.
    static let arrivalM = 50.0

    package let stops: [Stop]
    private let drone: Drone
    private let airspace: Airspace

    /// Finds the stops; routes are planned only on demand.
    package init(of drone: Drone, in city: City) {
        self.drone = drone
        airspace = city.airspace
        stops = drone.mission.map { Self.stops(of: $0, drone, city) } ?? Self.chargeStop(of: drone, city)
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
        guard let stop = stops.first, !waits(at: stop) else { return [] }
        return airspace.route(from: drone.position, to: stop.position)
            ?? airspace.exit(from: drone.position).map { [$0] } ?? []
    }

    /// The waypoints of all legs, as far as routes exist without a gap.
    package func route() -> [GeoPoint] {
        var route = firstLeg()
        for (from, to) in zip(stops, stops.dropFirst()) where route.last == from.position {
            route += airspace.route(from: from.position, to: to.position) ?? []
        }
        return route
    }

    private func waits(at stop: Stop) -> Bool {
        let isThere = stop.position.distance(to: drone.position) <= Self.arrivalM && !drone.isAirborne
        switch stop.action {
        case .pickUp, .dropOff: return false
        case .charge: return isThere && drone.isAtCharge
        case .hold: return isThere || stop.position == drone.position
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
