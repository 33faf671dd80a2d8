import DroneDispatchRules
import Glibc

/// Judges routes by brute force against the original shapes. It shares no geometry with the planner.
struct RouteOracle {
    let shapes: [AreaShape]

    init(_ areas: [NoFlyArea]) { shapes = areas.flatMap(\.shapes) }

    /// The least distance in metres between a leg and any area; 0 if the leg enters one.
    func clearance(_ a: GeoPoint, _ b: GeoPoint) -> Double {
        var least = Double.infinity
        for shape in shapes where least > 0 {
            switch shape {
            case .circle(let center, let radiusM): least = min(least, center.distance(toLineFrom: a, to: b) - radiusM)
            case .polygon(let border, let holes):
                if border.contains(a), !holes.contains(where: { $0.contains(a) }) { return 0 }
                for ring in [border] + holes { least = min(least, Self.distance(a, b, to: ring.corners)) }
            }
        }
        return max(0, least)
    }

    func clearance(_ place: GeoPoint) -> Double { clearance(place, place) }

    /// The length of a short route that keeps a margin, from all pairs of places around all corners; nil if there is none.
    func referenceM(from: GeoPoint, to: GeoPoint, marginM: Double, within bounds: GeoBounds) -> Double? {
        let around = shapes.flatMap { shape -> [GeoPoint] in
            switch shape {
            case .circle(let center, let radiusM): Self.places(around: center, radiusM: radiusM + marginM, count: 24)
            case .polygon(let border, let holes):
                ([border] + holes).flatMap(\.corners).flatMap { Self.places(around: $0, radiusM: marginM, count: 8) }
            }
        }
        var open = (around.filter { bounds.contains($0) && clearance($0) >= marginM } + [to]).map {
            ($0, Double.infinity)
        }
        var (last, lastM) = (from, 0.0)
        while last != to {
            for (index, (place, metres)) in open.enumerated()
            where lastM + last.distance(to: place) < metres && clearance(last, place) >= marginM {
                open[index].1 = lastM + last.distance(to: place)
            }
            let bound = open.map { $0.1 + $0.0.distance(to: to) }
            guard let next = bound.indices.min(by: { bound[$0] < bound[$1] }), bound[next].isFinite else { return nil }
            (last, lastM) = open.remove(at: next)
        }
        return lastM
    }

    private static func places(around center: GeoPoint, radiusM: Double, count: Int) -> [GeoPoint] {
        let reach = radiusM / cos(.pi / Double(count)) + 0.5
        return (0..<count).map { 2 * .pi * Double($0) / Double(count) }.map {
            center.moved(east: reach * cos($0), north: reach * sin($0))
        }
    }

    private static func distance(_ a: GeoPoint, _ b: GeoPoint, to ring: [GeoPoint]) -> Double {
        var (least, previous) = (Double.infinity, ring[ring.count - 1])
        for corner in ring {
            if GeoPoint.segmentsCross(a, b, previous, corner) { return 0 }
            least = min(least, corner.distance(toLineFrom: a, to: b))
            least = min(least, a.distance(toLineFrom: previous, to: corner))
            least = min(least, b.distance(toLineFrom: previous, to: corner))
            previous = corner
        }
        return least
    }
}

extension GeoPoint {
    func moved(east: Double, north: Double) -> GeoPoint {
        GeoPoint(
            latitude: latitude + north / Earth.metresPerDegree,
            longitude: longitude + east / Earth.metresPerDegree / cos(latitude * .pi / 180))
    }
}

/// A city of 6 by 6 km, whose places are given in metres east and north of its middle.
enum SquareCity {
    static let bounds = GeoBounds(at: at(0, 0)).widened(byM: 3_000)

    static func at(_ east: Double, _ north: Double) -> GeoPoint {
        GeoPoint(latitude: 45.07, longitude: 7.68).moved(east: east, north: north)
    }

    static func ring(_ corners: [(Double, Double)]) -> GeoPolygon { GeoPolygon(corners.map(at)) }

    static func box(_ x: ClosedRange<Double>, _ y: ClosedRange<Double>) -> GeoPolygon {
        ring([
            (x.lowerBound, y.lowerBound), (x.upperBound, y.lowerBound), (x.upperBound, y.upperBound),
            (x.lowerBound, y.upperBound),
        ])
    }

    static func area(_ border: GeoPolygon, holes: [GeoPolygon] = []) -> NoFlyArea {
        NoFlyArea(id: "prison", name: "Prison", shapes: [.polygon(border, holes: holes)])
    }

    static func circle(_ east: Double, _ north: Double, _ radiusM: Double) -> NoFlyArea {
        NoFlyArea(id: "heliport", name: "Heliport", shapes: [.circle(center: at(east, north), radiusM: radiusM)])
    }

    static func city(_ areas: [NoFlyArea], rules: AirspaceRules = AirspaceRules(), atMs: Int64? = nil) -> City {
        let points = [
            ChargePoint(id: "south", position: at(-2_000, -2_000)),
            ChargePoint(id: "north", position: at(2_000, 2_000)),
        ]
        return City(bounds: bounds, zones: [], chargePoints: points, areas: areas, rules: rules, atMs: atMs)
    }
}
