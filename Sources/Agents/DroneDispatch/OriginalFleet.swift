import DroneDispatchRules
import Gateway
import JSON
import Settings

/// The fields and spellings that clients of the original DroneDispatch use. `docs/migration.md` lists them.
enum OriginalFleet {
    static let position = "pos"
    static let inFlight = "in-flight"
    static let poolSize = EnvironmentAlias("DRONE_POOL_MAX")

    static let positionMember = Schema.Member.optional(position, .position, "Another name of `position`.")
    static let edgeMembers: [Schema.Member] = edgeNames.map { .optional($0, .number) }
    static let zoneMembers: [Schema.Member] = [
        .optional("bounds", .object(edgeMembers), "The rectangle around the zone."),
        .optional("charge", .position, "The charge point nearest to its centre."),
    ]
    static let gridMembers: [Schema.Member] = [
        .optional("rows", .count, "Always 1, because zones need not form a grid."),
        .optional("cols", .count, "The number of zones."),
    ]

    static let droneMembers: [Schema.Member] = [
        .optional("zone", Schema.text.orNull, "The zone that it is in."),
        .optional("current_delivery", Schema.text.orNull, "Another name of `delivery_id`."),
    ]
    static let deliveryMembers: [Schema.Member] = [
        .optional("origin_zone", Schema.text.orNull, "Another name of `zone`."),
        .optional("destination_zone", Schema.text.orNull, "The zone of the destination."),
    ]

    /// A drone's document with ``droneMembers``. `stored` is its JSON, if that is at hand.
    static func shown(_ drone: Drone, stored: [UInt8]? = nil, in city: City?) -> [UInt8] {
        adding(
            ["current_delivery": drone.deliveryID, "zone": city?.zone(at: drone.position)?.id],
            to: stored ?? DroneDocument(drone).bytes)
    }

    /// A delivery's document with ``deliveryMembers``.
    static func shown(_ delivery: Delivery, in city: City?) -> [UInt8] {
        adding(
            ["destination_zone": city?.zone(at: delivery.destination)?.id, "origin_zone": delivery.zone],
            to: DeliveryDocument.shown(delivery).bytes)
    }

    /// A document that a user has written may have these members already, and then stays as it is.
    private static func adding(_ members: KeyValuePairs<String, String?>, to object: [UInt8]) -> [UInt8] {
        let isTaken = members.contains { name, _ in
            let quoted = Array("\"\(name)\"".utf8)
            return object.indices.contains { object[$0] == quoted[0] && object[$0...].starts(with: quoted) }
        }
        guard !isTaken, let end = object.lastIndex(of: UInt8(ascii: "}")) else { return object }
        var writer = JSONWriter(capacity: 96)
        writer.object { for (name, value) in members { $0.member(name, value) } }
        return object[..<end] + [UInt8(ascii: ",")] + writer.bytes.dropFirst()
    }

    private static let edgeNames = ["lat_min", "lat_max", "lon_min", "lon_max"]

    private static func edges(of box: GeoBounds) -> [String: Double] {
        Dictionary(
            uniqueKeysWithValues: zip(
                edgeNames, [box.minLatitude, box.maxLatitude, box.minLongitude, box.maxLongitude]))
    }

    /// One JSON object with the members of both parts.
    private struct Merged<Own: Encodable, Added: Encodable>: Encodable {
        let own: Own
        let added: Added

        func encode(to encoder: any Encoder) throws {
            try own.encode(to: encoder)
            try added.encode(to: encoder)
        }
    }

    /// The response of `GET /zones`: a ``ZonesConfig`` with the original's rectangles.
    struct Zones: Encodable {
        private struct Cell: Encodable {
            let bounds: [String: Double]
            let charge: PositionDocument?
        }

        private enum GridKeys: String, CodingKey { case rows, cols }

        private let city: City
        private let config: ZonesConfig

        init(_ city: City, isSimplified: Bool) {
            self.city = city
            config = ZonesConfig(city, isSimplified: isSimplified)
        }

        func encode(to encoder: any Encoder) throws {
            var own = encoder.container(keyedBy: ZonesConfig.CodingKeys.self)
            try own.encode(Merged(own: config.bounds, added: edges(of: city.bounds)), forKey: .bounds)
            try own.encode(zip(config.zones, city.zones).map { Merged(own: $0, added: cell(of: $1)) }, forKey: .zones)
            try own.encode(config.chargePoints, forKey: .chargePoints)
            try own.encode(config.noFly, forKey: .noFly)
            try own.encodeIfPresent(config.upcoming, forKey: .upcoming)
            try own.encodeIfPresent(config.changesAt, forKey: .changesAt)
            var grid = encoder.container(keyedBy: GridKeys.self)
            try grid.encode(1, forKey: .rows)
            try grid.encode(config.zones.count, forKey: .cols)
        }

        private func cell(of zone: Zone) -> Cell {
            let box = zone.polygon.bounds ?? city.bounds
            let nearest = city.chargePoints.map(\.position).min {
                $0.distance(to: box.center) < $1.distance(to: box.center)
            }
            return Cell(bounds: edges(of: box), charge: nearest.map { PositionDocument($0) })
        }
    }
}

extension Query {
    func deliveryStatus() throws(Problem) -> DeliveryStatus? {
        self["status"] == OriginalFleet.inFlight ? .inFlight : try word("status", DeliveryStatus.self)
    }
}

extension BodyValue {
    /// The member that places a drone. `position` takes precedence.
    var positionName: String { has("position") ? "position" : OriginalFleet.position }
}

extension FieldReader {
    /// The member that places a stored drone. The original's scripts add `freeze_until` when they change `pos`.
    var positionName: String {
        (has("freeze_until") || !has("position")) && has(OriginalFleet.position) ? OriginalFleet.position : "position"
    }

    mutating func deliveryStatus() -> DeliveryStatus? {
        object["status"] == .string(OriginalFleet.inFlight) ? .inFlight : word("status", DeliveryStatus.self)
    }
}
