/// The flight that a vehicle has on board. Only its reports change this, so it outlasts the mission and the clearance.
package struct VehicleLeg: Sendable, Hashable {
    /// A vehicle this near to the path, in metres, follows it.
    private static let onPathM = 30.0

    /// The place of the take-off, to which a failsafe may return; nil if no report has shown it.
    package var home: GeoPoint?
    /// From the vehicle's position to its landing. A vehicle that was told to hover has only its position.
    package var path: [GeoPoint]
    /// The height of the cruise above ground.
    package var altitudeM: Double
    /// When the last report arrived, by the gateway's clock.
    package var heardMs: Int64
    /// The ``Airspace/fingerprint`` for which the path was planned.
    package var airspace: UInt64

    package init(home: GeoPoint?, path: [GeoPoint], altitudeM: Double, heardMs: Int64, airspace: UInt64) {
        self.home = home
        self.path = path
        self.altitudeM = altitudeM
        self.heardMs = heardMs
        self.airspace = airspace
    }

    /// The waypoints that are left for a vehicle at a position; nil if it has left the path.
    func rest(from position: GeoPoint) -> [GeoPoint]? {
        let offsetsM = zip(path, path.dropFirst()).map { position.distance(toLineFrom: $0, to: $1) }
        guard let leastM = offsetsM.min(), leastM <= Self.onPathM else { return nil }
        return offsetsM.firstIndex(of: leastM).map { Array(path[($0 + 1)...]) }
    }
}

/// Records with each report the leg that the response hands to the vehicle, and holds back a leg that no dispatcher has cleared.
struct LegWatch: Sendable {
    /// A flying vehicle hovers this long for a clearance, in ms: longer than a change of dispatcher. Then it flies without one.
    private static let clearanceWaitMs: Int64 = 20_000
    /// A clearance is out of date after a silence of this length, in ms.
    private static let gapMaxMs: Int64 = 15_000

    let city: City

    /// Returns the waypoints and the height of the flight to the next stop.
    /// - Parameter before: the vehicle without the report.
    func record(_ drone: inout Drone, after before: Drone, nowMs: Int64) -> (route: [GeoPoint], altitudeM: Double) {
        // An autopilot keeps its home until it has touched the ground, so no flight begins in the last metres of a landing.
        let isSettling =
            !drone.isAirborne && drone.altitudeM > 0 && drone.altitudeM < before.altitudeM
            && (before.isAirborne || before.leg?.path.count == 1)
        if isSettling || (before.isAirborne && !drone.isAirborne) { drone.clearance = nil }
        let itinerary = Itinerary(of: drone, in: city, nowMs: nowMs)
        let stop = drone.mission?.isAccepted == false ? nil : itinerary.stops.first?.position
        var route = stop == nil ? [] : itinerary.firstLeg()
        if let stop, drone.isAirborne, drone.needsClearance, drone.landingSite == nil,
            itinerary.lacksClearance || isOutdated(route, of: drone, nowMs: nowMs)
        {
            let endMs = nowMs + Self.clearanceWaitMs
            drone.clearance = Clearance(
                target: stop, altitudeM: itinerary.altitudeM, departureMs: endMs...endMs,
                heightChangedMs: drone.clearance?.heightChangedMs, isDiversion: drone.isDiverted)
            route = []
        }
        let keepsLeg = drone.isOverruled ? drone.isAirborne || drone.altitudeM > 0 : drone.isAirborne && stop == nil
        if keepsLeg, drone.leg?.rest(from: drone.position) != nil {
            drone.leg?.heardMs = nowMs
            drone.leg?.airspace = city.airspace.fingerprint
        } else if drone.isAirborne || isSettling || drone.position.length(along: route) > Drone.overheadM {
            let keepsHome = isSettling || (drone.isAirborne && (before.isAirborne || before.leg != nil))
            drone.leg = VehicleLeg(
                home: keepsHome ? drone.leg?.home : drone.isAirborne ? before.position : drone.position,
                path: [drone.position] + route, altitudeM: itinerary.altitudeM, heardMs: nowMs,
                airspace: city.airspace.fingerprint)
        } else {
            drone.leg = nil
        }
        return (route, itinerary.altitudeM)
    }

    /// Whether a silence, or a change of the areas along the route, has made it another flight than the one that was cleared.
    private func isOutdated(_ route: [GeoPoint], of drone: Drone, nowMs: Int64) -> Bool {
        guard let leg = drone.leg, !route.isEmpty else { return false }
        if nowMs - leg.heardMs > Self.gapMaxMs { return true }
        guard leg.airspace != city.airspace.fingerprint else { return false }
        return leg.rest(from: drone.position)?.elementsEqual(route) { $0.distance(to: $1) < Drone.overheadM } != true
    }
}
