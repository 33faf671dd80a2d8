package import DroneDispatchRules
import Wire

/// What a vehicle is to do, as it gets it over HTTP: the stops in their order, and the way around the no-fly areas.
package struct MissionDocument: Encodable, Sendable, Hashable {
    /// A place where it has something to do.
    package struct Stop: Encodable, Sendable, Hashable {
        /// An ``Itinerary/Action``.
        package var action: String
        /// Where.
        package var position: PositionDocument
    }

    /// A mission has the fences within this many metres of its route: more than the MAVLink bridge considers.
    private static let fenceReachM = 1_000.0
    /// The fences of one mission, and the corners of each, at most. They bound the response to every report.
    private static let fencesMax = 100
    private static let fenceCornersMax = 32

    /// The delivery; nil for a flight to a charge point.
    package var deliveryID: String?
    /// `to_origin`, `to_destination`, `arrived`, or `to_charge`.
    package var stage: String
    /// Whether the vehicle has accepted it.
    package var isAccepted: Bool
    /// The parcel's weight, kilograms.
    package var weight: Double?
    /// The stops that are left.
    package var stops: [Stop]
    /// Places to fly to one after another, from where it is to the last stop.
    package var route: [PositionDocument]
    /// The height above ground for which the route is planned, in metres.
    package var altitude: Double
    /// Polygons that cover the no-fly areas, or in a larger airspace those near the route, as `[longitude, latitude]` corners.
    package var noFly: [[[Double]]]
    /// Changes whenever the no-fly areas in force do.
    package var airspace: String
    /// Until when it should be accepted.
    package var acceptBy: Moment?
    /// When a vehicle that waits for other traffic is expected to get its route.
    package var departAt: Moment?
    /// True if it has to descend where it is.
    package var landNow: Bool?

    private enum CodingKeys: String, CodingKey {
        case stage, weight, stops, route, altitude, airspace
        case deliveryID = "delivery_id"
        case isAccepted = "accepted"
        case noFly = "no_fly"
        case acceptBy = "accept_by"
        case departAt = "depart_at"
        case landNow = "land_now"
    }

    /// The mission of a drone as it stands; nil when it has nothing to do.
    package init?(_ drone: Drone, city: City, rules: FleetSettings, nowMs: Int64? = nil) {
        let itinerary = Itinerary(of: drone, in: city, nowMs: nowMs)
        guard drone.mission != nil || !itinerary.stops.isEmpty else { return nil }
        deliveryID = drone.deliveryID
        stage = drone.mission?.stage.rawValue ?? "to_charge"
        isAccepted = drone.mission?.isAccepted ?? true
        weight = drone.mission?.weightKg
        acceptBy = isAccepted ? nil : drone.mission.map { Moment($0.givenAtMs + rules.acceptWithinMs) }
        stops = itinerary.stops.map { Stop(action: $0.action.rawValue, position: PositionDocument($0.position)) }
        let waypoints = itinerary.route()
        route = waypoints.map { PositionDocument($0) }
        altitude = itinerary.altitudeM
        departAt = itinerary.clearance.flatMap {
            $0.departureMs.lowerBound > nowMs ?? .max ? Moment($0.departureMs.lowerBound) : nil
        }
        landNow = itinerary.landsNow ? true : nil
        noFly = Self.noFly(in: city, atM: altitude, along: [drone.position] + waypoints)
        airspace = Hex.fixed(itinerary.airspace.fingerprint)
    }

    /// A plain city's borders are all listed, unchanged, as docs/fleet/vehicles.md says.
    private static func noFly(in city: City, atM level: Double, along path: [GeoPoint]) -> [[[Double]]] {
        if city.layer(atM: level) == 0, let borders = city.plainBorders(cornersMax: StoredCity.plainCornersMax) {
            return borders.map { $0.corners.map { [$0.longitude, $0.latitude] } }
        }
        return city.airspace(atM: level).fences(near: path, withinM: fenceReachM, cornersMax: fenceCornersMax).prefix(
            fencesMax
        ).map {
            $0.polygon.corners.map { [$0.longitude.rounded(decimals: 7), $0.latitude.rounded(decimals: 7)] }
        }
    }

    /// What makes a mission another one: its stops, its airspace, its height and whether it has a route. The route changes with every report, and so does the
    /// position of a vehicle that holds where it is.
    var identity: [UInt8] {
        let stops = stops.map { $0.action == Itinerary.Action.hold.rawValue ? $0.action : "\($0.position)" }
        return Array(
            "\(deliveryID ?? "") \(stage) \(stops) \(airspace) \(landNow == nil ? altitude : 0) \(route.isEmpty)".utf8)
    }
}
