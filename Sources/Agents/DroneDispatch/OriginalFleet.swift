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
