/// The original shapes of no-fly areas, indexed by place.
struct Footprints: Sendable {
    struct Part: Sendable {
        /// The index of its area.
        var area: Int
        var shape: AreaShape
        var box: Box
    }

    private let parts: [Part]
    private let grid: CapsuleGrid
    private let plane: Plane

    /// Indexes the well-formed shapes of the areas that pass the test.
    init(_ areas: [NoFlyArea], plane: Plane, where isIncluded: (NoFlyArea) -> Bool) {
        parts = areas.indices.filter { isIncluded(areas[$0]) }.flatMap { area in
            areas[area].shapes.filter { $0.malformation == nil }.compactMap { shape in
                shape.bounds.map { Part(area: area, shape: shape, box: plane.box($0)) }
            }
        }
        grid = CapsuleGrid(parts.map(\.box.disc))
        self.plane = plane
    }

    var shapes: [AreaShape] { parts.map(\.shape) }

    func contains(_ point: GeoPoint) -> Bool {
        let place = plane.vector(point)
        return grid.first(near: Capsule(at: place)) {
            parts[$0].box.contains(place) && parts[$0].shape.contains(point)
        } != nil
    }

    func parts(at point: GeoPoint) -> [Part] {
        parts(near: [Capsule(at: plane.vector(point))]).filter { $0.shape.contains(point) }
    }

    /// Every part that touches one of the probes, and some others nearby, in the order of their areas.
    func parts(near probes: [Capsule]) -> [Part] {
        let found = probes.flatMap { probe in grid.all(near: probe) { grid.capsules[$0].distance(to: probe) <= 0 } }
        return Set(found).sorted().map { parts[$0] }
    }
}

extension AreaShape {
    /// The nearest place on the border, and how far away it is in metres.
    func nearestBorder(to point: GeoPoint) -> (point: GeoPoint, distanceM: Double) {
        let plane = Plane(over: GeoBounds(at: point))
        let origin = Vector(x: 0, y: 0)
        if case .circle(let center, let radiusM) = self {
            let depth = radiusM - center.distance(to: point)
            return (plane.point(Vector(angle: (origin - plane.vector(center)).angle) * depth), abs(depth))
        }
        let nearest = plane.borders(of: self).lazy.map { $0.nearest(to: origin) }.min { $0.dot($0) < $1.dot($1) }
        return (plane.point(nearest ?? origin), nearest?.length ?? .infinity)
    }
}
