package import ApplicationKit
package import DroneDispatchRules
import FoundationEssentials
import JSON

/// A city from a GeoJSON file (RFC 7946), as map programs write it.
///
/// Points are charge points. Polygons are zones, or no-fly areas where their property `kind` is `no_fly`. Properties `id`, `name` and,
/// of a charge point, `places` are taken over. The bounds are a polygon of kind `bounds`, else `bbox`, else what encloses everything.
package enum CityFile {
    /// No place of a border moves by more than this when a file is simplified, metres.
    private static let toleranceM = 10.0
    /// Largest file, in bytes.
    private static let bytesMax = 64 << 20
    /// How much bounds that are not given reach beyond the outermost places, as a share.
    private static let margin = 0.02

    /// Reads a file. Throws ``DocumentError`` that names the feature for whatever cannot be used.
    package static func city(path: String) throws(DocumentError) -> City {
        let data: Data
        do { data = try Data(contentsOf: URL(filePath: path)) } catch {
            throw DocumentError(key: path, problem: "cannot be read: is it there, and may you read it?", isFile: true)
        }
        guard data.count <= bytesMax else {
            throw DocumentError(
                key: path, problem: "it has \(data.count) bytes, at most \(bytesMax) are read", isFile: true)
        }
        return try city(bytes: Array(data), path: path)
    }

    /// The same for a file that was read already.
    package static func city(bytes: [UInt8], path: String) throws(DocumentError) -> City {
        let bytes = bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? Array(bytes.dropFirst(3)) : bytes
        guard let root = try? JSONValue(parsing: bytes), case .array(let features)? = root["features"] else {
            throw DocumentError(key: path, problem: "expected a GeoJSON FeatureCollection", isFile: true)
        }
        var draft = Draft(path: path)
        for (index, feature) in features.enumerated() { try draft.add(feature, number: index + 1) }
        let city = try draft.city(box: root["bbox"].flatMap(Self.numbers))
        if let problem = city.problem { throw DocumentError(key: path, problem: problem, isFile: true) }
        return city
    }

    fileprivate static func numbers(_ value: JSONValue) -> [Double]? {
        guard case .array(let elements) = value else { return nil }
        let numbers = elements.compactMap { element -> Double? in
            if case .number(let number) = element { number.double } else { nil }
        }
        return numbers.count == elements.count ? numbers : nil
    }

    private struct Draft {
        let path: String
        var bounds: GeoBounds?
        var zones: [Zone] = []
        var noFly: [Zone] = []
        var chargePoints: [ChargePoint] = []

        mutating func add(_ feature: JSONValue, number: Int) throws(DocumentError) {
            let properties = feature["properties"]
            func text(_ name: String) -> String? {
                switch properties?[name] ?? .null {
                case .string(let text) where !text.isEmpty: text
                case .number(let number): number.text
                default: nil
                }
            }
            let kind = text("kind")
            let name = text("name")
            let id = text("id") ?? name.map(Self.identifier) ?? "\(kind ?? "feature")-\(number)"
            guard case .string(let shape)? = feature["geometry"]?["type"],
                let places = feature["geometry"]?["coordinates"]
            else { throw problem(number, "it has no geometry") }
            switch shape {
            case "Point":
                guard let point = Self.point(places) else { throw problem(number, "expected [longitude, latitude]") }
                var count: Int?
                switch properties?["places"] ?? .null {
                case .null: break
                case .number(let places) where Int(exactly: places.double) != nil: count = Int(exactly: places.double)
                default: throw problem(number, "its places are no whole number")
                }
                chargePoints.append(ChargePoint(id: id, position: point, places: count))
            case "Polygon": try add([places], kind, id, name, number)
            case "MultiPolygon":
                guard case .array(let polygons) = places else { throw problem(number, "expected polygons") }
                try add(polygons, kind, id, name, number)
            default: throw problem(number, "expected a Point, a Polygon or a MultiPolygon, found a \(shape)")
            }
        }

        private mutating func add(
            _ polygons: [JSONValue], _ kind: String?, _ id: String, _ name: String?, _ number: Int
        ) throws(DocumentError) {
            for (index, polygon) in polygons.enumerated() {
                guard case .array(let rings) = polygon, case .array(let corners)? = rings.first else {
                    throw problem(number, "expected rings of corners")
                }
                // What lies in the holes of a zone belongs to it. Into those of a no-fly area leads no way.
                guard rings.count == 1 || kind != "no_fly" else {
                    throw problem(number, "a no-fly area has no holes, since no drone could fly there: remove them")
                }
                let points = corners.compactMap(Self.point)
                guard points.count == corners.count else {
                    throw problem(number, "a corner is no [longitude, latitude]")
                }
                let border = GeoPolygon(points).simplified(toleranceM: toleranceM)
                guard border.corners.count > 2 else { throw problem(number, "it has fewer than three corners") }
                let area = Zone(id: index == 0 ? id : "\(id)-\(index + 1)", name: name ?? id, polygon: border)
                switch kind {
                case "no_fly": noFly.append(area)
                case "bounds":
                    guard border.isRectangle else {
                        throw problem(
                            number,
                            "the bounds are a rectangle from one latitude and longitude to another: draw it, and what is closed within it as no_fly"
                        )
                    }
                    bounds = border.bounds
                case nil, "zone": zones.append(area)
                case let other?:
                    // A misspelt no-fly area would be one to deliver to.
                    throw problem(number, "its kind is \"\(other)\": expected no_fly, zone or bounds")
                }
            }
        }

        func city(box: [Double]?) throws(DocumentError) -> City {
            var enclosing = bounds
            if enclosing == nil, let box, box.count == 4 {
                enclosing = GeoBounds(
                    minLatitude: box[1], minLongitude: box[0], maxLatitude: box[3], maxLongitude: box[2])
            }
            if enclosing == nil {
                let places = zones.flatMap(\.polygon.corners) + chargePoints.map(\.position)
                enclosing = GeoBounds(enclosing: places).map { bounds in
                    let high = (bounds.maxLatitude - bounds.minLatitude) * margin
                    let wide = (bounds.maxLongitude - bounds.minLongitude) * margin
                    return GeoBounds(
                        minLatitude: bounds.minLatitude - high, minLongitude: bounds.minLongitude - wide,
                        maxLatitude: bounds.maxLatitude + high, maxLongitude: bounds.maxLongitude + wide)
                }
            }
            guard let enclosing else { throw DocumentError(key: path, problem: "it has no features", isFile: true) }
            guard bounds != nil || box != nil || enclosing.hasArea else {
                throw DocumentError(
                    key: path, problem: "it says nowhere how far the city reaches: add a polygon of the kind bounds",
                    isFile: true)
            }
            return City(bounds: enclosing, zones: zones, chargePoints: chargePoints, noFly: noFly)
        }

        private func problem(_ number: Int, _ text: String) -> DocumentError {
            DocumentError(key: path, problem: "feature \(number): \(text)", isFile: true)
        }

        private static func point(_ value: JSONValue) -> GeoPoint? {
            guard let pair = numbers(value), pair.count >= 2 else { return nil }
            let point = GeoPoint(latitude: pair[1], longitude: pair[0])
            return point.isValid ? point : nil
        }

        /// A name as an id: small letters and digits, joined by hyphens.
        private static func identifier(_ name: String) -> String {
            name.lowercased().split { !$0.isLetter && !$0.isNumber }.joined(separator: "-")
        }
    }
}
