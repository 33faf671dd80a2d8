/// Checks a vehicle's position against the no-fly areas, its route and its stops.
struct PositionWatch: Sendable {
    /// A vehicle must be this far outside an area before its alert is cleared, so that a flight along the border raises one alert.
    private static let areaHysteresisM = 5.0
    /// The distance between the points at which two routes are compared.
    private static let sampleM = 50.0

    let settings: FleetSettings
    let city: City

    // MARK: No-fly areas

    /// - Parameter earlier: the reports that arrived together with the last one. They show a violation during a lost connection.
    func checkAirspace(_ drone: inout Drone, earlier: [VehicleReport], nowMs: Int64) {
        let now = (position: drone.position, altitudeM: drone.altitudeM, atMs: nowMs)
        let past = earlier.map { (position: $0.position, altitudeM: $0.altitudeM ?? 0, atMs: $0.atMs ?? nowMs) }
        for (position, altitudeM, atMs) in past + [now] {
            guard let area = area(at: position, altitudeM: altitudeM, atMs: atMs) else { continue }
            let height = altitudeM > 0 ? " at a height of \(Int(altitudeM)) m" : ""
            let detail = "The vehicle is inside the no-fly area \"\(area.name.prefix(100))\"\(height)."
            return drone.raise(
                DroneAlert(.noFly, sinceMs: nowMs, detail: detail, position: position, deliveryID: drone.deliveryID))
        }
        guard drone.has(.noFly), drone.fault != .inNoFlyArea else { return }
        let near = city.airspace.nearestArea(to: drone.position, withinM: Self.areaHysteresisM)?.area
        if near.map({ applies($0, altitudeM: drone.altitudeM, atMs: nowMs) }) != true { drone.clear(.noFly) }
    }

    private func area(at position: GeoPoint, altitudeM: Double, atMs: Int64) -> NoFlyArea? {
        // The planner's index leaves out the areas above the cruise.
        let isAboveCruise = altitudeM > settings.cruiseAltitudeM
        let above = isAboveCruise ? city.inForce.filter { $0.band.lower != nil && $0.contains(position) } : []
        return (city.airspace.areas(at: position) + above).first { applies($0, altitudeM: altitudeM, atMs: atMs) }
    }

    /// A vehicle that reports no height may be at any.
    private func applies(_ area: NoFlyArea, altitudeM: Double, atMs: Int64) -> Bool {
        area.validity.isActive(atMs: atMs) && (altitudeM <= 0 || area.band.contains(altitudeM: altitudeM))
    }

    // MARK: The route

    /// Compares the position with the stored route, and stores a new route when the vehicle is given one.
    ///
    /// Every response plans anew from the vehicle's position, so the latest plan cannot show a deviation. It replaces the
    /// stored route only for a new stop, or if it leads a vehicle that is on its route away from that route.
    func checkRoute(_ drone: inout Drone, nowMs: Int64) {
        let leg = drone.mission?.isAccepted == false ? [] : Itinerary(of: drone, in: city).firstLeg()
        let planned = leg.isEmpty ? [] : [drone.position] + leg
        guard let stop = planned.last, let storedStop = drone.route.last, stop.distance(to: storedStop) < 1 else {
            drone.route = planned
            return drone.clear(.offRoute)
        }
        let offM = Self.distanceM(of: drone.position, from: drone.route)
        guard offM < settings.offRouteM else {
            return drone.raise(.offRoute, "The vehicle is \(Int(offM)) m away from its route.", atMs: nowMs)
        }
        if offM < settings.offRouteM * 2 / 3 { drone.clear(.offRoute) }
        if Self.strays(planned, from: drone.route, byM: max(offM + 1, settings.offRouteM / 2)) { drone.route = planned }
    }

    private static func distanceM(of position: GeoPoint, from route: [GeoPoint]) -> Double {
        zip(route, route.dropFirst()).map { position.distance(toLineFrom: $0, to: $1) }.min() ?? 0
    }

    private static func strays(_ planned: [GeoPoint], from route: [GeoPoint], byM limitM: Double) -> Bool {
        zip(planned, planned.dropFirst()).contains { from, to in
            let lengthM = from.distance(to: to)
            return stride(from: 0, to: lengthM, by: sampleM).contains {
                distanceM(of: from.stepped(towards: to, metres: $0, length: lengthM), from: route) > limitM
            }
        }
    }

    // MARK: Pick-ups and drop-offs

    /// Notes a pick-up or drop-off that is far from the vehicle's last position.
    func checkStop(_ drone: inout Drone, _ kind: DroneAlert.Kind, at place: GeoPoint, nowMs: Int64) {
        drone.raiseDoubtfulStop()
        let metres = drone.position.distance(to: place)
        guard metres >= settings.offRouteM else { return }
        let (event, name) = kind == .farPickUp ? ("picked_up", "origin") : ("delivered", "destination")
        let detail = "The vehicle reported \(event) \(Int(metres)) m away from the \(name)."
        drone.doubtfulStop = DoubtfulStop(place: place, alert: DroneAlert(kind, of: drone, detail, atMs: nowMs))
    }

    /// Decides a doubtful stop by the report that follows it.
    func confirmStop(_ drone: inout Drone) {
        guard let place = drone.doubtfulStop?.place else { return }
        if drone.position.distance(to: place) < settings.offRouteM { drone.doubtfulStop = nil }
        drone.raiseDoubtfulStop()
    }
}

extension Drone {
    mutating func raiseDoubtfulStop() {
        if let stop = doubtfulStop { raise(stop.alert) }
        doubtfulStop = nil
    }
}
