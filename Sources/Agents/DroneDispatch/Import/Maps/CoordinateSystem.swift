import DroneDispatchRules
import Glibc
import Tables

/// The system in which a file gives positions. Datums within about two metres of WGS 84 count as WGS 84.
enum CoordinateSystem {
    case degrees
    case webMercator
    case utm(zone: Int, isSouth: Bool)

    private static let advice = "export the file in WGS 84 (EPSG:4326), as with ogr2ogr -t_srs EPSG:4326"
    /// The WGS 84 ellipsoid.
    private static let equatorRadiusM = 6_378_137.0
    private static let flattening = 1 / 298.257_223_563

    /// Reads a name such as `EPSG:32632` or `urn:ogc:def:crs:OGC:1.3:CRS84`.
    init(named name: String) throws(FileProblem) {
        let code = name.split { $0 == ":" || $0 == "/" }.last.map { $0.uppercased() } ?? ""
        switch code.hasPrefix("CRS84") || code == "CRS83" ? 4_326 : Int(code) ?? 0 {
        case 4_326, 4_979, 4_258, 4_269, 4_171, 4_283, 6_706, 7_844: self = .degrees
        case 3_857, 900_913, 102_100: self = .webMercator
        case let code where [32_601...32_660, 25_828...25_838, 26_901...26_923].contains { $0.contains(code) }:
            self = .utm(zone: code % 100, isSouth: false)
        case let code where (32_701...32_760).contains(code): self = .utm(zone: code % 100, isSouth: true)
        default: throw FileProblem("its coordinate system is \(name.prefix(100)), which is not read: \(Self.advice)")
        }
    }

    /// Converts a position, given east first.
    func point(x: Double, y: Double) throws(FileProblem) -> GeoPoint {
        let point =
            switch self {
            case .degrees: GeoPoint(latitude: y, longitude: x)
            case .webMercator:
                Self.point(latitude: atan(sinh(y / Self.equatorRadiusM)), longitude: x / Self.equatorRadiusM)
            case .utm(let zone, let isSouth):
                Self.point(eastM: x - 500_000, northM: isSouth ? y - 10_000_000 : y, meridian: Double(6 * zone - 183))
            }
        let fitsDegrees = abs(x) <= 180 && abs(y) <= 180
        switch self {
        case .degrees where point.isValid: return point
        case .degrees where fitsDegrees:
            throw FileProblem("\(y) is not a latitude: the axes seem swapped, and the longitude must come first")
        case .degrees where abs(x) > 360 || abs(y) > 360:
            throw FileProblem(
                "[\(x), \(y)] looks projected, but the file names no such coordinate system: \(Self.advice)")
        case .webMercator where fitsDegrees, .utm where fitsDegrees:
            throw FileProblem("[\(x), \(y)] looks like degrees, but the file's crs is projected: remove the crs")
        default:
            guard point.isValid else { throw FileProblem("[\(x), \(y)] is not on the globe") }
            return point
        }
    }

    private static func point(latitude: Double, longitude: Double) -> GeoPoint {
        GeoPoint(latitude: latitude * 180 / .pi, longitude: longitude * 180 / .pi)
    }

    /// The inverse transverse Mercator projection by Krüger's series to the third order, exact to millimetres.
    private static func point(eastM: Double, northM: Double, meridian: Double) -> GeoPoint {
        let n = flattening / (2 - flattening)
        let (n2, n3) = (n * n, n * n * n)
        let radius: Double = 0.9996 * equatorRadiusM / (1 + n) * (1 + n2 / 4)
        let toSphere: [Double] = [n / 2 - n2 * (2.0 / 3) + n3 * (37.0 / 96), n2 / 48 + n3 / 15, n3 * (17.0 / 480)]
        let toLatitude: [Double] = [2 * n - n2 * (2.0 / 3) - 2 * n3, n2 * (7.0 / 3) - 1.6 * n3, n3 * (56.0 / 15)]
        let (north, east) = (northM / radius, eastM / radius)
        var (xi, eta) = (north, east)
        for (order, factor) in zip([2.0, 4, 6], toSphere) {
            xi -= factor * sin(order * north) * cosh(order * east)
            eta -= factor * cos(order * north) * sinh(order * east)
        }
        let conformal = asin(sin(xi) / cosh(eta))
        let latitude = zip([2.0, 4, 6], toLatitude).reduce(conformal) { $0 + $1.1 * sin($1.0 * conformal) }
        return point(latitude: latitude, longitude: meridian * .pi / 180 + atan2(sinh(eta), cos(xi)))
    }
}
