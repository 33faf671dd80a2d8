/// A take-off or a landing at a charge point for which another take-off there would have to wait.
struct PadUse: Sendable {
    /// The slack between two uses of a pad, in ms of flight.
    private static let gapMs = 8_000.0

    let chargePointID: String
    /// An estimate from the drone's position alone, in flight time.
    let waitMs: Double

    init?(of drone: Drone, settings: FleetSettings, city: City) {
        guard drone.needsClearance, drone.isTraffic else { return nil }
        let rates = drone.rates ?? settings.rates
        let climbMs = settings.cruiseAltitudeM / rates.climb * 1_000
        if drone.mission != nil, drone.speed == 0, let point = city.pad(at: drone.position) {
            (chargePointID, waitMs) = (
                point.id, max(0, climbMs - drone.altitudeM / rates.climb * 1_000) + Self.gapMs
            )
            return
        }
        guard drone.mission == nil, drone.isAirborne, let target = drone.clearance?.target else { return nil }
        let cruiseMs = drone.position.distance(to: target) / settings.profile(of: drone).cruiseSpeedMps * 1_000
        guard cruiseMs < climbMs + Self.gapMs, let point = city.pad(at: target) else { return nil }
        (chargePointID, waitMs) = (
            point.id, cruiseMs + rates.secondsToLand(fromM: drone.altitudeM) * 1_000 + Self.gapMs
        )
    }
}

extension City {
    /// The charge point whose pad is at a place.
    func pad(at place: GeoPoint) -> ChargePoint? {
        let degrees = Drone.overheadM / Earth.metresPerDegree
        return chargePoints.first {
            abs($0.position.latitude - place.latitude) <= degrees && $0.position.distance(to: place) <= Drone.overheadM
        }
    }
}
