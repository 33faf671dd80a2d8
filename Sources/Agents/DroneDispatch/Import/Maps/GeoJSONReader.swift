import DroneDispatchRules
import JSON
import Tables

/// Reads the features of GeoJSON, which includes ED-318, and the zones of ED-269, whose geometries are almost GeoJSON.
struct GeoJSONReader {
    /// The members that list the features in GeoJSON, in ED-269 and in OpenAIP's responses.
    private static let lists = ["features", "uaszonelist", "uaszones", "items"]
    /// The members that hold a shape or other properties.
    private static let structure: Set<String> = [
        "geometry", "geometries", "coordinates", "center", "horizontalProjection", "properties", "bbox", "crs",
    ]

    private let root: JSONValue
    private let system: CoordinateSystem

    init(_ text: [UInt8]) throws(FileProblem) {
        do { root = try JSONValue(parsing: text, takingNonFinite: true) } catch {
            guard error.offset < text.count else { throw .truncated("its JSON is not closed") }
            let line = text[..<error.offset].count { $0 == UInt8(ascii: "\n") } + 1
            throw FileProblem("line \(line) is not valid JSON: \(error)")
        }
        system = try Self.system(of: root) ?? .degrees
    }

    func features() throws(FileProblem) -> [GeoFeature] {
        guard let items = Self.items(in: root) else {
            throw FileProblem(
                root["elements"] == nil
                    ? "expected a GeoJSON FeatureCollection, ED-318 or ED-269 zones, or KML"
                    : "it is Overpass's own JSON: export the result as GeoJSON")
        }
        return items.enumerated().map { index, item in
            // ED-269 has its properties beside the geometry. The id of a GeoJSON feature is often only a row number.
            let outer = FeatureProperties(item, except: Self.structure.union(item["properties"] == nil ? [] : ["id"]))
            let properties = FeatureProperties(item["properties"]).falling(backOn: outer)
            let found = Result { () throws(FileProblem) -> [GeoFeature.Part] in
                let geometry = item["geometry"] ?? (item["coordinates"] == nil ? .null : item)
                return try parts(geometry, in: Self.system(of: item) ?? system)
            }
            return GeoFeature(number: index + 1, properties: properties, parts: found)
        }
    }

    /// The file's own properties, such as the period of an ED-318 edition.
    var edition: FeatureProperties { FeatureProperties(root["metadata"]).falling(backOn: FeatureProperties(root)) }

    /// The file's `bbox`, with or without heights.
    var box: GeoBounds? {
        let elements = root["bbox"]?.elements ?? []
        let numbers = elements.compactMap(Self.number)
        guard numbers.count == elements.count, numbers.count == 4 || numbers.count == 6,
            let low = try? system.point(x: numbers[0], y: numbers[1]),
            let high = try? system.point(x: numbers[numbers.count / 2], y: numbers[numbers.count / 2 + 1])
        else { return nil }
        return GeoBounds(
            minLatitude: low.latitude, minLongitude: low.longitude, maxLatitude: high.latitude,
            maxLongitude: high.longitude)
    }

    private static func items(in value: JSONValue) -> [JSONValue]? {
        switch value {
        case .array(let elements): return elements.flatMap { items(in: $0) ?? [$0] }
        case .object(let object):
            let nested = object.members.filter { lists.contains($0.name.lowercased()) }
            if !nested.isEmpty { return nested.flatMap { items(in: $0.value) ?? [] } }
            return object["geometry"] ?? object["coordinates"] == nil ? nil : [value]
        default: return nil
        }
    }

    private static func system(of value: JSONValue) throws(FileProblem) -> CoordinateSystem? {
        guard let crs = value["crs"], crs != .null else { return nil }
        let name = crs["properties"]?["name"] ?? crs["properties"]?["code"] ?? crs
        return try CoordinateSystem(named: name.scalarText ?? "not given by name")
    }

    private func parts(_ geometry: JSONValue, in outer: CoordinateSystem) throws(FileProblem) -> [GeoFeature.Part] {
        var all: [GeoFeature.Part] = []
        for member in geometry.elements {
            let system = try Self.system(of: member) ?? outer
            var own = FeatureProperties(member, except: Self.structure.union(["type"]))
            // ED-318 defines metres as the unit of a layer that names none, and of every radius.
            if member["layer"] != nil, own[.unit] == nil { own.add("uom", .string("m")) }
            // Readers of ED-269 disagree on whether a radius has the unit of the limits. Metres make the larger circle.
            if member["extent"] ?? member["horizontalProjection"] != nil { own.add("radius_unit", .string("m")) }
            if let nested = member["geometries"] ?? member["horizontalProjection"] {
                let found = try parts(nested, in: system)
                all += found.map { GeoFeature.Part(shape: $0.shape, properties: $0.properties.falling(backOn: own)) }
            } else {
                all += try Self.shapes(member, in: system).map { GeoFeature.Part(shape: $0, properties: own) }
            }
        }
        return all
    }

    private static func shapes(_ geometry: JSONValue, in system: CoordinateSystem) throws(FileProblem) -> [GeoFeature
        .Shape]
    {
        guard let type = geometry["type"]?.scalarText, let places = geometry["coordinates"] ?? geometry["center"] else {
            throw FileProblem("its geometry has no type or no coordinates")
        }
        let isMultiple = type.lowercased().hasPrefix("multi")
        return try (isMultiple ? places.elements : [places]).map { places throws(FileProblem) in
            switch type.lowercased().dropFirst(isMultiple ? 5 : 0) {
            case "point", "circle": return .point(try point(places, in: system))
            case "linestring": return GeoFeature.Shape(path: try path(places, in: system))
            case "polygon":
                let rings = try places.elements.map { ring throws(FileProblem) in GeoPolygon(try path(ring, in: system))
                }
                return .polygon(rings.first ?? GeoPolygon([]), holes: Array(rings.dropFirst()))
            default: throw FileProblem("its geometry is a \(type.prefix(40)), which is not read")
            }
        }
    }

    private static func path(_ value: JSONValue, in system: CoordinateSystem) throws(FileProblem) -> [GeoPoint] {
        try value.elements.map { position throws(FileProblem) in try point(position, in: system) }
    }

    private static func point(_ value: JSONValue, in system: CoordinateSystem) throws(FileProblem) -> GeoPoint {
        guard case .array(let axes) = value, axes.count >= 2, let x = number(axes[0]), let y = number(axes[1]) else {
            throw FileProblem("a position is not [longitude, latitude]")
        }
        return try system.point(x: x, y: y)
    }

    private static func number(_ value: JSONValue) -> Double? { value.scalarText.flatMap { Double($0) } }
}
