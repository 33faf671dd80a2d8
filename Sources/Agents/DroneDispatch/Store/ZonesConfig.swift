import ApplicationKit
package import DroneDispatchRules

/// The city at one time, as `GET /zones` returns it. Polygons are `[longitude, latitude]` pairs.
package struct ZonesConfig: Encodable, Sendable, Hashable {
    /// A rectangle.
    package struct Bounds: Codable, Sendable, Hashable {
        /// The southern edge, degrees.
        package var minLat: Double
        /// The western edge, degrees.
        package var minLon: Double
        /// The northern edge, degrees.
        package var maxLat: Double
        /// The eastern edge, degrees.
        package var maxLon: Double

        private enum CodingKeys: String, CodingKey {
            case minLat = "min_lat"
            case minLon = "min_lon"
            case maxLat = "max_lat"
            case maxLon = "max_lon"
        }
    }

    /// A named polygon.
    package struct Area: Codable, Sendable, Hashable {
        /// Unique among its kind.
        package var id: String
        /// What people call it.
        package var name: String
        /// `[longitude, latitude]` pairs.
        package var polygon: [[Double]]
    }

    /// A charge point.
    package struct Charger: Codable, Sendable, Hashable {
        /// Unique.
        package var id: String
        /// Where it stands.
        package var position: PositionDocument
        /// Drones that charge there at the same time; absent: a share of the fleet.
        package var places: Int?
    }

    /// The rectangle that orders lie in.
    package var bounds: Bounds
    /// The zones.
    package var zones: [Area]
    /// The charge points.
    package var chargePoints: [Charger]
    /// The areas that routes avoid now.
    package var noFly: [AreaDocument]
    /// The areas that come into force later; nil if there are none.
    package var upcoming: [AreaDocument]?
    /// When the next area comes into force or ends.
    package var changesAt: Moment?

    enum CodingKeys: String, CodingKey {
        case bounds, zones, upcoming
        case chargePoints = "charge_points"
        case noFly = "no_fly"
        case changesAt = "changes_at"
    }

    /// The corners that a map draws without delay: about a megabyte.
    static let drawnCornersMax = 50_000
    /// The tolerances that are tried in turn to get there, in metres.
    private static let tolerancesM: [Double] = [1, 4, 16, 64]

    /// The document of a city at the time for which it was planned.
    /// - Parameter isSimplified: whether to simplify the areas if they have more than ``drawnCornersMax`` corners.
    package init(_ city: City, isSimplified: Bool = false) {
        bounds = Bounds(city.bounds)
        zones = city.zones.map(Area.init)
        chargePoints = city.chargePoints.map(Charger.init)
        changesAt = city.nextChangeMs.map { Moment($0) }
        let nowMs = city.atMs ?? 0
        let later = city.areas.filter { area in
            city.atMs != nil && area.validity.nextActive(fromMs: nowMs) ?? nowMs > nowMs + city.airspace.rules.leadMs
        }
        func documents(toleranceM: Double?) -> [[AreaDocument]] {
            [city.airspace.areas, later].map {
                $0.flatMap { AreaDocument.all(of: $0, atMs: nowMs, toleranceM: toleranceM) }
            }
        }
        var lists = documents(toleranceM: nil)
        for toleranceM in Self.tolerancesM
        where isSimplified && lists.joined().reduce(0, { $0 + $1.cornerCount }) > Self.drawnCornersMax {
            lists = documents(toleranceM: toleranceM)
        }
        noFly = lists[0]
        upcoming = lists[1].isEmpty ? nil : lists[1]
    }
}

extension ZonesConfig.Bounds {
    init(_ bounds: GeoBounds) {
        self.init(
            minLat: bounds.minLatitude, minLon: bounds.minLongitude, maxLat: bounds.maxLatitude,
            maxLon: bounds.maxLongitude)
    }

    var bounds: GeoBounds {
        GeoBounds(minLatitude: minLat, minLongitude: minLon, maxLatitude: maxLat, maxLongitude: maxLon)
    }
}

extension ZonesConfig.Charger {
    init(_ point: ChargePoint) {
        self.init(id: point.id, position: PositionDocument(point.position), places: point.places)
    }

    var chargePoint: ChargePoint { ChargePoint(id: id, position: position.point, places: places) }
}

extension ZonesConfig.Area {
    init(_ zone: Zone) { self.init(id: zone.id, name: zone.name, polygon: zone.polygon.pairs) }

    /// The zone; `field` names its list in errors.
    func zone(in field: String) throws(DocumentError) -> Zone {
        func refusal(_ problem: String) -> DocumentError { DocumentError(key: StoredCity.key, problem: problem) }
        var corners: [GeoPoint] = []
        for pair in polygon {
            guard pair.count >= 2 else { throw refusal("a corner of \(field).\(id) is no [lon, lat] pair") }
            let corner = GeoPoint(latitude: pair[1], longitude: pair[0])
            guard corner.isValid else { throw refusal("a corner of \(field).\(id) is not on the globe") }
            corners.append(corner)
        }
        let border = GeoPolygon(corners)
        guard border.corners.count > 2 else { throw refusal("\(field).\(id) has fewer than three corners") }
        return Zone(id: id, name: name, polygon: border)
    }
}
