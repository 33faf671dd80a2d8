package import ApplicationKit
package import DroneDispatchRules

/// The city as it is stored under `zones_config`, and in the fleet's history.
///
/// A city that release 0.1.0 can express is stored in that release's form, which has no `version`. Any other city has version 2, and
/// its areas are in `areas` or `parts`, and in `closures`. Processes of the release ignore those members. For them `no_fly` covers
/// every area at all times, or is absent so that they refuse the document: they never read a city with fewer restrictions.
package struct StoredCity: Codable, StoredDocument, Hashable {
    /// The keys that hold the JSON of the published areas when it is too large for this document. They never change.
    struct Parts: Codable, Sendable, Hashable {
        /// Sorts by the time of writing.
        var id: String
        var count: Int
    }

    static let key = "zones_config"
    /// The format of a city that release 0.1.0 cannot express.
    package static let formatVersion = 2
    /// The corners that release 0.1.0 accepts in all no-fly areas together.
    static let releasedCornersMax = 400

    private var version: Int?
    private var bounds: ZonesConfig.Bounds
    private var zones: [ZonesConfig.Area]
    private var chargePoints: [ZonesConfig.Charger]
    private var noFly: [ZonesConfig.Area]?
    private var areas: [StoredArea]?
    private(set) var parts: Parts?
    private var closures: [StoredArea]?
    /// See ``AirspaceRules/highestGroundM``. Releases before 0.5.0 ignore it, and so close more.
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
        let cover = Self.cover(of: city)
        noFly = cover?.map(ZonesConfig.Area.init)
        guard cover?.map({ NoFlyArea($0) }) != city.areas else { return }
        version = Self.formatVersion
        self.parts = parts
        areas = parts == nil ? city.publishedAreas.map(StoredArea.init) : nil
        closures = city.areas.filter(\.isClosure).map(StoredArea.init)
    }

    /// Whether the document has the form of release 0.1.0, so that its processes lose nothing of it.
    var hasReleasedForm: Bool { version == nil }

    /// Whether processes of release 0.1.0 accept the document.
    var isReadByRelease: Bool { noFly != nil }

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

    /// Polygons with unique ids that cover all areas; nil if release 0.1.0 would refuse them.
    private static func cover(of city: City) -> [Zone]? {
        var (cover, corners, ids) = ([Zone](), 0, Set<String>())
        for area in city.areas {
            for outline in area.shapes.lazy.map(\.outline) {
                corners += outline.corners.count
                guard corners <= releasedCornersMax,
                    !city.chargePoints.contains(where: { outline.contains($0.position) })
                else { return nil }
                var id = area.id
                while !ids.insert(id).inserted { id += "-\(cover.count)" }
                cover.append(Zone(id: id, name: area.name, polygon: outline))
            }
        }
        return cover
    }
}
