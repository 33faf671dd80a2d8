extension Mission {
    /// Where the drone lands next; nil once it has arrived.
    var nextLanding: GeoPoint? {
        switch stage {
        case .toOrigin: origin
        case .toDestination: destination
        case .arrived: nil
        }
    }
}

extension City {
    /// Where a drone waits while the next stop of its mission cannot be reached; nil when it can fly on.
    ///
    /// That is the nearest open charge point. A drone that reaches none lands outside the areas, and one that stands inside
    /// an area stays there.
    package func holdingPlace(for drone: Drone) -> GeoPoint? {
        guard let stop = drone.mission?.nextLanding else { return nil }
        if forbidsTakeOff(of: drone) { return drone.position }
        guard blockage(ofWayFrom: drone.position, to: stop) != nil else { return nil }
        return chargeRoute(for: drone)?.point.position ?? airspace.exit(from: drone.position) ?? drone.position
    }

    /// Whether a drone stands on the ground inside an area.
    func forbidsTakeOff(of drone: Drone) -> Bool {
        drone.altitudeM <= 0 && drone.speed == 0 && airspace.isForbidden(drone.position)
    }

    /// The drone's own charge point, or else the nearest open one, with the route to it. The route must satisfy `isFlyable`.
    func chargeRoute(
        for drone: Drone, where isFlyable: ([GeoPoint]) -> Bool = { _ in true }
    ) -> (point: ChargePoint, route: [GeoPoint])? {
        func flight(to point: ChargePoint?) -> (point: ChargePoint, route: [GeoPoint])? {
            guard let point, let route = airspace.route(from: drone.position, to: point.position) else { return nil }
            return isFlyable(route) ? (point, route) : nil
        }
        return flight(to: chargePoint(for: drone)) ?? flight(to: nearestChargePoint(to: drone.position)?.chargePoint)
    }
}

extension GeoPoint {
    /// The metres from here through all waypoints.
    package func length(along waypoints: [GeoPoint]) -> Double {
        zip([self] + waypoints, waypoints).reduce(0) { $0 + $1.0.distance(to: $1.1) }
    }
}
