/// Checks a vehicle's position against its route and its stops.
struct PositionWatch: Sendable {
    /// The metres towards the stop, or up or down, that count as progress: more than a standing receiver drifts.
    private static let (progressM, climbM) = (20.0, 8.0)
    /// The distance between the points at which two routes are compared.
    private static let sampleM = 50.0

    let settings: FleetSettings
    let city: City

    // MARK: The route

    /// Compares the position with the stored route, and stores a new route when the vehicle is given one.
    ///
    /// Every response plans anew from the vehicle's position, so the latest plan cannot show a deviation. It replaces the
    /// stored route only for a new stop, or if it leads a vehicle that is on its route away from that route.
    func checkRoute(_ drone: inout Drone, leg: [GeoPoint], nowMs: Int64) {
        let stored = drone.route
        defer { checkProgress(&drone, along: leg, isNew: drone.route != stored, nowMs: nowMs) }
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
        // A straight line to the stop comes no farther from a straight route than it begins.
        guard planned.count > 2 || drone.route.count > 2 else { return }
        if Self.strays(planned, from: drone.route, byM: max(offM + 1, settings.offRouteM / 2)) { drone.route = planned }
    }

    /// A vehicle that has been told to wait has no leg, and is not stalled.
    private func checkProgress(_ drone: inout Drone, along leg: [GeoPoint], isNew: Bool, nowMs: Int64) {
        let now = FlightLog.Progress(
            remainingM: drone.position.length(along: leg).rounded(), altitudeM: drone.altitudeM, atMs: nowMs)
        guard !leg.isEmpty, !isNew, let last = drone.log.progress, last.remainingM - now.remainingM < Self.progressM,
            abs(last.altitudeM - now.altitudeM) < Self.climbM
        else {
            drone.log.progress = leg.isEmpty ? nil : now
            return drone.clear(.stalled)
        }
        guard nowMs - last.atMs >= settings.stalledAfterMs else { return }
        drone.raise(
            .stalled,
            "The vehicle has made no progress for \((nowMs - last.atMs) / 1_000) s, \(Int(now.remainingM)) m from its stop.",
            atMs: nowMs)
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
