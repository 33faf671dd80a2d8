/// Random no-fly areas and places in a square, for benchmarks and tests.
package struct RandomAreas<Generator: RandomNumberGenerator> {
    package let bounds: GeoBounds
    private var generator: Generator

    /// The same generator state draws the same areas and places.
    package init(center: GeoPoint, sideM: Double, using generator: Generator) {
        bounds = GeoBounds(at: center).widened(byM: sideM / 2)
        self.generator = generator
    }

    /// A uniformly random place within the bounds, which may lie in an area.
    package mutating func place() -> GeoPoint {
        GeoPoint(
            latitude: .random(in: bounds.minLatitude...bounds.maxLatitude, using: &generator),
            longitude: .random(in: bounds.minLongitude...bounds.maxLongitude, using: &generator))
    }

    /// Areas that may overlap. In turn: a circle, a concave polygon, a round polygon of 64 corners, and a ring with a hole.
    package mutating func areas(count: Int, radiusM: ClosedRange<Double>) -> [NoFlyArea] {
        (0..<count).map { index in
            let (center, radius) = (place(), Double.random(in: radiusM, using: &generator))
            let shape: AreaShape =
                switch index % 4 {
                case 0: .circle(center: center, radiusM: radius)
                case 1: .polygon(ring(center, corners: 3 + index / 4 % 14, radiusM: 0.3 * radius...radius), holes: [])
                case 2: .polygon(ring(center, corners: 64, radiusM: radius...radius), holes: [])
                default:
                    .polygon(
                        ring(center, corners: 8, radiusM: 0.8 * radius...radius),
                        holes: [ring(center, corners: 5, radiusM: 0.4 * radius...0.7 * radius)])
                }
            return NoFlyArea(id: "area-\(index + 1)", name: "Area \(index + 1)", shapes: [shape])
        }
    }

    private mutating func ring(_ center: GeoPoint, corners: Int, radiusM: ClosedRange<Double>) -> GeoPolygon {
        let plane = Plane(over: GeoBounds(at: center))
        let first = Double.random(in: 0..<2 * .pi, using: &generator)
        return GeoPolygon(
            (0..<corners).map { index in
                let direction = Vector(angle: first + 2 * .pi * Double(index) / Double(corners))
                return plane.point(direction * .random(in: radiusM, using: &generator))
            })
    }
}
