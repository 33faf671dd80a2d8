/// Where a simulated drone flies until its next landing. It holds until the city changes or another process changes the drone.
package struct FlightPlan: Sendable, Hashable {
    enum Goal: Sendable, Hashable {
        /// The next stop of its mission.
        case stop
        case chargePoint(id: String)
        /// It waits on the ground.
        case ground
        /// It will never reach a charge point.
        case stranded
    }

    var goal: Goal
    /// The remaining waypoints; the drone lands at the last one.
    var waypoints: [GeoPoint] = []
    /// The height of its clearance; nil for the cruise altitude.
    var altitudeM: Double?
}

/// Decides where a simulated drone goes: on with its mission, to a charge point, or down.
struct FlightPlanner: Sendable {
    private let settings: FleetSettings
    private let energy: EnergyModel
    private let city: City

    init(settings: FleetSettings, city: City) {
        self.settings = settings
        energy = EnergyModel(settings)
        self.city = city
    }

    func plan(for drone: Drone) -> FlightPlan {
        if drone.landingSite != nil { return FlightPlan(goal: .ground) }
        var plan = planAtCruiseAltitude(for: drone)
        guard let level = drone.clearance?.altitudeM, let target = plan.waypoints.last else { return plan }
        if city.layer(atM: level) > 0 {
            guard let route = city.airspace(atM: level).route(from: drone.position, to: target) else { return plan }
            plan.waypoints = route
        }
        plan.altitudeM = level
        return plan
    }

    private func planAtCruiseAltitude(for drone: Drone) -> FlightPlan {
        let stop = drone.status == .busy ? drone.mission?.nextLanding : nil
        let isSentToCharge = drone.status == .charging || drone.status == .retiring
        guard stop != nil || isSentToCharge || drone.altitudeM > 0 else { return FlightPlan(goal: .ground) }
        if city.forbidsTakeOff(of: drone) {
            return FlightPlan(goal: drone.chargePointID.map { .chargePoint(id: $0) } ?? .ground)
        }
        let route = stop.flatMap { city.airspace.route(from: drone.position, to: $0) }
        if let route, goesOnWithMission(drone, along: route) { return FlightPlan(goal: .stop, waypoints: route) }
        if let (point, route) = city.chargeRoute(for: drone, where: { percent(drone, along: $0) <= drone.battery }) {
            return FlightPlan(goal: .chargePoint(id: point.id), waypoints: route)
        }
        // No charge point is within reach, so a mission goes on unless waiting is better.
        if let route, !mayImprove || percent(drone, along: route) <= drone.battery {
            return FlightPlan(goal: .stop, waypoints: route)
        }
        if drone.altitudeM > 0 {
            return FlightPlan(goal: .ground, waypoints: city.airspace.exit(from: drone.position).map { [$0] } ?? [])
        }
        return FlightPlan(goal: isSentToCharge && !mayReachChargePointLater(drone) ? .stranded : .ground)
    }

    /// Whether the rest of the mission is open, and the drone need not charge for it and for the flight to a charge point afterwards. A
    /// detour may use up the reserve, but a drone that charges on the way restores it if it can.
    private func goesOnWithMission(_ drone: Drone, along route: [GeoPoint]) -> Bool {
        guard let mission = drone.mission else { return false }
        var needed = percent(drone, along: route)
        if mission.stage == .toOrigin {
            guard let loadedM = city.airspace.distance(from: mission.origin, to: mission.destination) else {
                return false
            }
            needed += energy.percent(
                drone, metres: loadedM * stretch(drone, mission.origin, mission.destination),
                payloadKg: mission.weightKg)
        }
        if let (home, metres) = city.nearestChargePoint(to: mission.destination) {
            needed += energy.percent(drone, metres: metres * stretch(drone, mission.destination, home.position))
        }
        // Charging does not help a drone that stands at its stop, or whose mission no battery will ever cover.
        if drone.altitudeM <= 0, drone.position.length(along: route) <= settings.arrivalToleranceM { return true }
        if needed > settings.chargedPercent { return !mayImprove }
        let wanted = drone.isAtCharge ? min(needed + settings.reservePercent, settings.chargedPercent) : 0
        return drone.battery >= max(needed, wanted)
    }

    private func mayReachChargePointLater(_ drone: Drone) -> Bool {
        mayImprove
            && city.chargePoints.contains {
                energy.reaches(drone.position.distance(to: $0.position), drone, reservePercent: 0)
            }
    }

    /// The battery that a route takes from where the drone is, with what it has on board.
    private func percent(_ drone: Drone, along route: [GeoPoint]) -> Double {
        energy.percent(
            drone,
            metres: drone.position.length(along: route) * stretch(drone, drone.position, route.last ?? drone.position),
            payloadKg: drone.carriedKg, altitudeM: drone.altitudeM)
    }

    private func stretch(_ drone: Drone, _ from: GeoPoint, _ to: GeoPoint) -> Double {
        city.wind.stretch(from: from, to: to, airspeed: settings.profile(of: drone).cruiseSpeedMps)
    }

    /// Whether areas may open or the wind may drop.
    private var mayImprove: Bool { city.hasTemporaryAreas || city.wind.speedMps > 0 }
}

extension Drone {
    var carriedKg: Double { mission.map { $0.stage == .toDestination ? $0.weightKg : 0 } ?? 0 }
}
