package import DroneDispatchRules

/// What a vehicle is to do, as it gets it over HTTP: the stops in their order, and the way around the no-fly areas.
package struct MissionDocument: Encodable, Sendable, Hashable {
    /// A place where it has something to do.
    package struct Stop: Encodable, Sendable, Hashable {
        /// `pick_up`, `drop_off` or `charge`.
        package var action: String
        /// Where.
        package var position: PositionDocument
    }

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
    /// Areas that it must not fly over, as `[longitude, latitude]` corners.
    package var noFly: [[[Double]]]
    /// Until when it should be accepted.
    package var acceptBy: Moment?

    private enum CodingKeys: String, CodingKey {
        case stage, weight, stops, route
        case deliveryID = "delivery_id"
        case isAccepted = "accepted"
        case noFly = "no_fly"
        case acceptBy = "accept_by"
    }

    /// The mission of a drone as it stands; nil when it has nothing to do.
    package init?(_ drone: Drone, city: City, rules: FleetSettings) {
        noFly = city.noFly.map { $0.polygon.corners.map { [$0.longitude, $0.latitude] } }
        if let mission = drone.mission {
            let pickUp = Stop(action: "pick_up", position: PositionDocument(mission.origin))
            let dropOff = Stop(action: "drop_off", position: PositionDocument(mission.destination))
            deliveryID = mission.deliveryID
            stage = mission.stage.rawValue
            isAccepted = mission.isAccepted
            weight = mission.weightKg
            switch mission.stage {
            case .toOrigin: stops = [pickUp, dropOff]
            case .toDestination: stops = [dropOff]
            case .arrived: stops = []
            }
            acceptBy = mission.isAccepted ? nil : Moment(mission.givenAtMs + rules.acceptWithinMs)
        } else {
            guard drone.status == .charging || drone.status == .retiring, !drone.isAtCharge,
                let point = city.chargePoint(for: drone)
            else { return nil }
            stage = "to_charge"
            isAccepted = true
            stops = [Stop(action: "charge", position: PositionDocument(point.position))]
        }
        route = []
        var last = drone.position
        for stop in stops {
            route += (city.airspace.route(from: last, to: stop.position.point) ?? []).map { PositionDocument($0) }
            last = stop.position.point
        }
    }
}
