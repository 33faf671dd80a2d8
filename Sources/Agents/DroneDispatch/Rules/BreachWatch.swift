/// Checks a vehicle's track against the no-fly areas, the city's bounds and its height.
///
/// A breach that is over when it is reported still raises its alert, and the next report clears it.
struct BreachWatch: Sendable {
    /// A vehicle must be this far outside an area before its alert is cleared, so that a flight along the border raises one alert.
    private static let areaHysteresisM = 5.0
    /// The error of a position at the bounds, in metres.
    private static let boundsToleranceM = 30.0
    /// Between reports that are farther apart in time, the vehicle may have flown around an area.
    private static let straightMaxMs: Int64 = 30_000
    /// The time that a vehicle has for a change of height.
    private static let heightChangeMs: Int64 = 45_000
    /// A vehicle may climb and descend within this many metres of the ends of its route.
    private static let slopeM = 200.0

    let settings: FleetSettings
    let city: City

    private var topM: Double { max(settings.ceilingM, settings.cruiseAltitudeM) + AirspaceRules.verticalMarginM }

    /// Returns the breaches along a track, one for each kind and area. `previous` has been checked before.
    func breaches(along track: [Fix], after previous: Fix?, of drone: Drone, nowMs: Int64) -> [DroneAlert] {
        var found: [DroneAlert] = []
        func add(_ kind: DroneAlert.Kind, _ detail: String, at position: GeoPoint, area: NoFlyArea? = nil) {
            guard found.count < DroneAlert.openMax,
                !found.contains(where: { $0.kind == kind && $0.subject == area?.id })
            else { return }
            found.append(
                DroneAlert(kind, sinceMs: nowMs, detail: detail, position: position, deliveryID: drone.deliveryID))
            found[found.count - 1].subject = area?.id
        }
        let unindexed = unindexedAreas(near: (previous.map { [$0] } ?? []) + track, nowMs: nowMs)
        let bounds = city.bounds.widened(byM: Self.boundsToleranceM)
        for (before, fix) in zip([previous] + track, track) {
            for area in city.airspace(atM: .infinity).areas(nearLineFrom: (before ?? fix).position, to: fix.position)
                + unindexed
            {
                let name = "the no-fly area \"\(area.name.prefix(100))\""
                if isInside(area, fix) {
                    let height = fix.altitudeM > 0 ? " at a height of \(Int(fix.altitudeM)) m" : ""
                    add(.noFly, "The vehicle is inside \(name)\(height).", at: fix.position, area: area)
                } else if let before, !isInside(area, before), let place = crossing(of: area, from: before, to: fix),
                    !mayHaveFlownAround(from: before, to: fix, drone)
                {
                    add(.noFly, "The line between two reports crosses \(name).", at: place, area: area)
                }
            }
            if !bounds.contains(fix.position) {
                add(.outOfBounds, "The vehicle is outside the city's bounds.", at: fix.position)
            }
            if fix.altitudeM > topM {
                add(.wrongHeight, "The vehicle is at \(Int(fix.altitudeM)) m, above the ceiling.", at: fix.position)
            }
        }
        return found
    }

    /// Returns the first report of the present leg that is not at the height of the mission.
    func wrongHeight(along track: [Fix], of drone: Drone, plannedM: Double, nowMs: Int64) -> DroneAlert? {
        guard let start = drone.route.first, let end = drone.route.last, drone.landingSite == nil else { return nil }
        let settledMs = drone.clearance?.heightChangedMs.map { $0 + Self.heightChangeMs } ?? .min
        return track.first { fix in
            let isCruise = min(fix.position.distance(to: start), fix.position.distance(to: end)) > Self.slopeM
            let offM = isCruise ? abs(fix.altitudeM - plannedM) : fix.altitudeM - plannedM
            return fix.altitudeM > 0 && fix.atMs >= settledMs && offM > AirspaceRules.verticalMarginM
        }.map {
            DroneAlert(
                .wrongHeight, sinceMs: nowMs,
                detail: "The vehicle is at \(Int($0.altitudeM)) m, and its mission at \(Int(plannedM)) m.",
                position: $0.position, deliveryID: drone.deliveryID)
        }
    }

    /// Clears the alerts of the breaches that are not among the present ones.
    func clearEnded(_ drone: inout Drone, present: [DroneAlert], nowMs: Int64) {
        let judged = drone
        drone.alerts.removeAll { alert in
            guard !present.contains(where: { $0.kind == alert.kind && $0.subject == alert.subject ?? $0.subject })
            else { return false }
            switch alert.kind {
            case .wrongHeight: return true
            case .outOfBounds: return city.bounds.contains(judged.position)
            case .noFly:
                let near = city.airspace.nearestArea(to: judged.position, withinM: Self.areaHysteresisM)?.area
                return judged.fault != .inNoFlyArea
                    && near.map { applies($0, altitudeM: judged.altitudeM, atMs: nowMs) } != true
            default: return false
            }
        }
    }

    /// The planner's index lacks the areas above the highest level, and those that have ended since a buffered report.
    private func unindexedAreas(near track: [Fix], nowMs: Int64) -> [NoFlyArea] {
        let rules = city.airspace(atM: .infinity).rules
        let highestM = city.airspace.rules.level(nearest: settings.ceilingM) + AirspaceRules.verticalMarginM
        let isHigh = track.contains { $0.altitudeM > highestM }
        let isOld = track.contains { nowMs - $0.atMs > Self.straightMaxMs }
        guard isHigh || isOld, let box = GeoBounds(enclosing: track.map(\.position)) else { return [] }
        return city.areas.filter {
            (rules.effect(of: $0.band) == .none ? isHigh : isOld && !$0.validity.isActive(atMs: nowMs))
                && $0.bounds?.intersects(box) == true
        }
    }

    private func isInside(_ area: NoFlyArea, _ fix: Fix) -> Bool {
        applies(area, altitudeM: fix.altitudeM, atMs: fix.atMs) && area.contains(fix.position)
    }

    /// A vehicle that reports no height may be at any up to the cruise.
    private func applies(_ area: NoFlyArea, altitudeM: Double, atMs: Int64) -> Bool {
        guard area.validity.isActive(atMs: atMs) else { return false }
        return altitudeM <= 0
            ? city.airspace.rules.effect(of: area.band) != .none
            : area.band.contains(altitudeM: altitudeM, highestGroundM: city.airspace.rules.highestGroundM)
    }

    /// A place at which the straight line meets the area, at the height and the time that the vehicle would have had there.
    private func crossing(of area: NoFlyArea, from: Fix, to: Fix) -> GeoPoint? {
        guard from.position != to.position else { return nil }
        let plane = Plane(over: GeoBounds(at: from.position))
        let line = Capsule(a: plane.vector(from.position), b: plane.vector(to.position))
        return area.shapes.flatMap(plane.borders).compactMap { border in
            border.radius > 0 && line.distance(to: border) < 0 ? line.nearest(to: border.a) : line.crossing(border)
        }.first { place in
            let share = min(1, place.length / max(1e-9, line.b.length))
            return applies(
                area, altitudeM: from.altitudeM + (to.altitudeM - from.altitudeM) * share,
                atMs: from.atMs + Int64(Double(to.atMs - from.atMs) * share))
        }.map(plane.point)
    }

    private func mayHaveFlownAround(from: Fix, to: Fix, _ drone: Drone) -> Bool {
        guard let metres = city.airspace.distance(from: from.position, to: to.position) else { return false }
        let isOnRoute = [from, to].allSatisfy { fix in
            zip(drone.route, drone.route.dropFirst()).contains {
                fix.position.distance(toLineFrom: $0, to: $1) < settings.marginM
            }
        }
        // The times cannot tell a slight detour that the vehicle was given from the straight line.
        if isOnRoute, drone.route.count > 2, metres < 1.2 * from.position.distance(to: to.position) { return true }
        // Buffered reports can come newest first.
        let gapMs = abs(to.atMs - from.atMs)
        guard gapMs > Self.straightMaxMs else { return false }
        return metres <= Double(gapMs) / 1_000
            * (1.1 * settings.profile(of: drone).cruiseSpeedMps + city.wind.speedMps)
    }
}
