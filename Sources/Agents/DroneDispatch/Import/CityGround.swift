import ApplicationKit
import DroneDispatchRules
import Tables

/// The bounds, zones and charge points that files describe.
struct CityGround {
    /// No place of a zone's border moves by more than this when it is simplified.
    private static let toleranceM = 10.0
    /// How far bounds that no file gives reach beyond the outermost places, as a share of their size.
    private static let margin = 0.02

    private var bounds: GeoBounds?
    private var zones: [Zone] = []
    private var chargePoints: [ChargePoint] = []
    private var zoneIDs = UniqueIDs()
    private var chargePointIDs = UniqueIDs()

    init(_ files: [CityFile]) throws(DocumentError) {
        let cities = files.filter(\.isCity)
        for file in cities {
            try file.forEachFeature { feature, _, role throws(FileProblem) in try add(feature, as: role) }
        }
        // The bbox of one layer among several encloses only that layer.
        if bounds == nil, cities.count == 1 { bounds = cities[0].box }
    }

    /// The city without any airspace.
    func city(orRefusal refusal: (String) -> DocumentError) throws(DocumentError) -> City {
        guard let bounds = bounds ?? enclosingBounds else {
            throw refusal("it says nowhere how far the city reaches: add a polygon of the kind bounds")
        }
        let city = City(bounds: bounds, zones: zones, chargePoints: chargePoints, areas: [])
        if let problem = city.problem { throw refusal(problem) }
        return city
    }

    private var enclosingBounds: GeoBounds? {
        guard let box = GeoBounds(enclosing: zones.flatMap(\.polygon.corners) + chargePoints.map(\.position)),
            box.hasArea
        else { return nil }
        let high = (box.maxLatitude - box.minLatitude) * Self.margin
        let wide = (box.maxLongitude - box.minLongitude) * Self.margin
        return GeoBounds(
            minLatitude: box.minLatitude - high, minLongitude: box.minLongitude - wide,
            maxLatitude: box.maxLatitude + high, maxLongitude: box.maxLongitude + wide)
    }

    private mutating func add(_ feature: GeoFeature, as role: FeatureRole) throws(FileProblem) {
        guard role != .restriction, role != .information else { return }
        for (index, part) in try feature.parts.get().enumerated() {
            switch (role, part.shape) {
            case (.chargePoint, .point(let position)):
                // Vehicles know a charge point by its id, so a repeated one is refused and not renamed.
                let id = chargePointIDs.claim(feature.wantedID)
                chargePoints.append(
                    ChargePoint(
                        id: index == 0 ? feature.id ?? id : id, position: position, places: try Self.places(feature)))
            case (.zone, .polygon(let border, _)):
                // The holes of a zone belong to it.
                let border = border.simplified(toleranceM: Self.toleranceM)
                guard border.corners.count > 2 else { throw FileProblem("it has fewer than three corners") }
                zones.append(
                    Zone(id: zoneIDs.claim(feature.wantedID), name: feature.name ?? feature.wantedID, polygon: border))
            case (.bounds, .polygon(let border, _)) where border.isRectangle: bounds = border.bounds
            case (.bounds, _):
                throw FileProblem(
                    "the bounds are a rectangle from one latitude and longitude to another: "
                        + "draw it, and what is closed within it as no_fly")
            default: throw FileProblem(role == .zone ? "a zone must be a polygon" : "a charge point must be a point")
            }
        }
    }

    private static func places(_ feature: GeoFeature) throws(FileProblem) -> Int? {
        guard let entry = feature.properties[.places] else { return nil }
        guard let places = entry.text.flatMap({ Double($0) }).flatMap({ Int(exactly: $0) }) else {
            throw FileProblem("its places are not a whole number")
        }
        return places
    }
}
