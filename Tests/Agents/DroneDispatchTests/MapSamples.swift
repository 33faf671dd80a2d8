import ApplicationKit
import DroneDispatch
import DroneDispatchRules
import Glibc
import Testing

/// Writes the files of a city of ±3,000 m. Places are metres east and north of its centre.
enum MapSamples {
    /// 2026-06-01T12:00:00Z, a Monday.
    static let nowMs: Int64 = 1_780_315_200_000
    static let hourMs: Int64 = 3_600_000

    static func at(_ east: Double, _ north: Double) -> GeoPoint {
        GeoPoint(
            latitude: 45.07 + north / Earth.metresPerDegree,
            longitude: 7.68 + east / Earth.metresPerDegree / cos(45.07 * .pi / 180))
    }

    static func corners(_ half: Double, east: Double = 0) -> [GeoPoint] {
        [(-1.0, -1.0), (1, -1), (1, 1), (-1, 1), (-1, -1)].map { at(east + $0.0 * half, $0.1 * half) }
    }

    static func position(_ point: GeoPoint) -> String { "[\(point.longitude),\(point.latitude)]" }

    static func ring(_ points: [GeoPoint]) -> String { "[\(points.map(position).joined(separator: ","))]" }

    static func square(_ half: Double = 400, east: Double = 0, _ more: String = "") -> String {
        #"{"type":"Polygon","coordinates":[\#(ring(corners(half, east: east)))]\#(more)}"#
    }

    static func point(_ east: Double = 0, _ north: Double = 0, _ more: String = "") -> String {
        #"{"type":"Point","coordinates":\#(position(at(east, north)))\#(more)}"#
    }

    static func feature(_ properties: String, _ geometry: String = square()) -> String {
        #"{"type":"Feature","properties":{\#(properties)},"geometry":\#(geometry)}"#
    }

    static func collection(_ features: String...) -> String {
        #"{"type":"FeatureCollection","features":[\#(features.joined(separator: ","))]}"#
    }

    /// The city with its bounds, one zone and two charge points; further features have the numbers from 5.
    static func city(_ features: String...) -> String {
        let ground = [
            feature(#""kind":"bounds""#, square(3_000)), feature(#""name":"Centre""#, square(3_000)),
            feature(#""name":"Depot","places":4"#, point(-2_000, -2_000)),
            feature(#""name":"Depot","places":4"#, point(2_000, 2_000)),
        ]
        return collection((ground + features).joined(separator: ","))
    }

    /// Loads files while the city without airspace, or `stored`, is the fleet's.
    static func load(
        bytes files: [[UInt8]], stored: City? = nil, _ choose: (inout CityImport.Options) -> Void = { _ in }
    ) throws -> CityImport {
        var options = CityImport.Options(nowMs: nowMs)
        let open = try CityImport([CityFile(bytes: Array(city().utf8), path: "open")], options: options).city
        choose(&options)
        return try CityImport(
            files.map { try CityFile(bytes: $0, path: "file") }, stored: stored ?? open, options: options)
    }

    static func load(
        _ files: String..., stored: City? = nil, choose: (inout CityImport.Options) -> Void = { _ in }
    ) throws -> CityImport {
        try load(bytes: files.map { Array($0.utf8) }, stored: stored, choose)
    }

    /// The message with which a file is refused.
    static func refusal(_ file: String) -> String {
        do { return "accepted: \(try load(file).reports.flatMap(\.lines))" } catch { return "\(error)" }
    }
}

extension CityImport {
    func isClosed(_ east: Double, _ north: Double) -> Bool { city.airspace.isForbidden(MapSamples.at(east, north)) }

    /// Whether the closed area ends `metres` east of the centre, and no zone or charge point was made of it.
    func closesCentre(to metres: Double) -> Bool {
        isClosed(0, 0) && isClosed(metres - 2, 0) && !isClosed(metres + 60, 0) && city.zones.count == 1
            && city.chargePoints.count == 2
    }

    var text: String { reports.flatMap(\.lines).joined(separator: "\n") }
}
