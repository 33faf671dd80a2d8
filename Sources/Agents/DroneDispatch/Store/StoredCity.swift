package import ApplicationKit
package import DroneDispatchRules

/// The city as it is stored under `zones_config`, and in the fleet's history.
///
/// A city whose areas are a few plain polygons has them in `no_fly`, and no `version`, because users edit that form. Any other city
/// has version 2, and its areas are in `areas` or `parts`, and in `closures`. A `no_fly` beside those means nothing.
package struct StoredCity: Codable, StoredDocument, Hashable {
    /// The keys that hold the JSON of the published areas when it is too large for this document. They never change.
    struct Parts: Codable, Sendable, Hashable {
        /// Sorts by the time of writing.
        var id: String
        var count: Int
    }

    static let key = "zones_config"
    /// The format of a city that is not plain.
    package static let formatVersion = 2
    /// The corners of a plain city's no-fly areas together.
    static let plainCornersMax = 400

    private var version: Int?
    private var bounds: ZonesConfig.Bounds
    private var zones: [ZonesConfig.Area]
    private var chargePoints: [ZonesConfig.Charger]
    private var noFly: [ZonesConfig.Area]?
    private var areas: [StoredArea]?
    private(set) var parts: Parts?
    private var closures: [StoredArea]?
    /// See ``AirspaceRules/highestGroundM``.
    var highestGroundM: Double?

    private enum CodingKeys: String, CodingKey {
        case version, bounds, zones, areas, parts, closures
        case chargePoints = "charge_points"
        case noFly = "no_fly"
        case highestGroundM = "ground_elevation"
    }

    /// The document of a city that holds its published areas itself.
    package init(_ city: City) { self.init(city, parts: nil) }

    /// The document of a city whose published areas are in `parts`, if that is not nil.
    init(_ city: City, parts: Parts?) {
        bounds = ZonesConfig.Bounds(city.bounds)
        zones = city.zones.map(ZonesConfig.Area.init)
        chargePoints = city.chargePoints.map(ZonesConfig.Charger.init)
        highestGroundM = city.airspace.rules.highestGroundM
        noFly = Self.plainAreas(of: city)?.map(ZonesConfig.Area.init)
        guard noFly == nil else { return }
        version = Self.formatVersion
        self.parts = parts
        areas = parts == nil ? city.publishedAreas.map(StoredArea.init) : nil
        closures = city.areas.filter(\.isClosure).map(StoredArea.init)
    }

    /// The city at a time. Of the stored elevation and that of `rules` the higher one counts, because it closes more.
    /// - Parameter partAreas: the areas that were read from ``parts``.
    package func city(
        partAreas: [NoFlyArea]? = nil, rules: AirspaceRules = AirspaceRules(), atMs: Int64
    ) throws(DocumentError) -> City {
        var rules = rules
        rules.highestGroundM = [rules.highestGroundM, highestGroundM].compactMap(\.self).max()
        var all: [NoFlyArea]
        if version == nil, let noFly {
            all = try noFly.map { area throws(DocumentError) in NoFlyArea(try area.zone(in: "no_fly")) }
        } else if let partAreas {
            all = partAreas
        } else if let areas {
            all = try areas.map { area throws(DocumentError) in try area.area(isClosure: false) }
        } else {
            throw DocumentError(key: Self.key, problem: "\(version == nil ? "no_fly" : "areas") is missing")
        }
        for closure in closures ?? [] { all.append(try closure.area(isClosure: true)) }
        let city = City(
            bounds: bounds.bounds, zones: try zones.map { area throws(DocumentError) in try area.zone(in: "zones") },
            chargePoints: chargePoints.map(\.chargePoint), areas: all, rules: rules, atMs: atMs)
        if let problem = city.problem { throw DocumentError(key: Self.key, problem: problem) }
        return city
    }

    /// Nil unless `no_fly` can say everything about the areas.
    private static func plainAreas(of city: City) -> [Zone]? {
        var (zones, corners) = ([Zone](), 0)
        for area in city.areas {
            guard let outline = area.shapes.first?.outline else { return nil }
            corners += outline.corners.count
            let zone = Zone(id: area.id, name: area.name, polygon: outline)
            guard corners <= plainCornersMax, NoFlyArea(zone) == area else { return nil }
            zones.append(zone)
        }
        return zones
    }
}
