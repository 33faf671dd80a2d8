import Glibc

/// Metres east and north on a ``Plane``.
struct Vector: Sendable, Equatable {
    var x: Double
    var y: Double

    static func + (a: Vector, b: Vector) -> Vector { Vector(x: a.x + b.x, y: a.y + b.y) }
    static func - (a: Vector, b: Vector) -> Vector { Vector(x: a.x - b.x, y: a.y - b.y) }
    static func * (a: Vector, factor: Double) -> Vector { Vector(x: a.x * factor, y: a.y * factor) }

    func dot(_ other: Vector) -> Double { x * other.x + y * other.y }
    /// Positive if `other` points to the left of this vector.
    func cross(_ other: Vector) -> Double { x * other.y - y * other.x }

    var length: Double { dot(self).squareRoot() }
    /// Radians counterclockwise from east.
    var angle: Double { atan2(y, x) }

    /// The unit direction from the origin that just passes left of a disc around this point.
    func leftTangent(radius: Double) -> Vector {
        let sine = min(1, radius / length)
        return (self * (1 - sine * sine).squareRoot() + Vector(x: -y, y: x) * sine) * (1 / length)
    }
}

extension Vector {
    /// The unit vector at an angle.
    init(angle: Double) { self.init(x: cos(angle), y: sin(angle)) }
}

/// An axis-parallel rectangle on a ``Plane``.
struct Box: Sendable {
    var low = Vector(x: .infinity, y: .infinity)
    var high = Vector(x: -.infinity, y: -.infinity)

    mutating func include(_ point: Vector) {
        low = Vector(x: min(low.x, point.x), y: min(low.y, point.y))
        high = Vector(x: max(high.x, point.x), y: max(high.y, point.y))
    }

    func contains(_ point: Vector) -> Bool {
        low.x <= point.x && point.x <= high.x && low.y <= point.y && point.y <= high.y
    }

    func widened(by metres: Double) -> Box {
        Box(low: low - Vector(x: metres, y: metres), high: high + Vector(x: metres, y: metres))
    }

    var corners: [Vector] { [low, Vector(x: high.x, y: low.y), high, Vector(x: low.x, y: high.y)] }

    /// The disc through the corners.
    var disc: Capsule { Capsule(at: (low + high) * 0.5, radius: (high - low).length / 2) }
}

/// All points within `radius` of the segment from `a` to `b`. It is a disc if the ends are equal, and a segment if the radius is 0.
struct Capsule: Sendable {
    var a: Vector
    var b: Vector
    var radius = 0.0

    /// The point of the segment that is nearest to `point`.
    func nearest(to point: Vector) -> Vector {
        let along = b - a
        let reached = (point - a).dot(along)
        if reached <= 0 { return a }
        let whole = along.dot(along)
        return reached >= whole ? b : a + along * (reached / whole)
    }

    /// Negative inside.
    func distance(to point: Vector) -> Double { (nearest(to: point) - point).length - radius }

    /// Negative if the two overlap.
    func distance(to other: Capsule) -> Double { gap(to: other).length - radius - other.radius }

    /// The shortest vector from this segment to the other.
    func gap(to other: Capsule) -> Vector {
        if crossing(other) != nil { return Vector(x: 0, y: 0) }
        func shorter(_ u: Vector, _ v: Vector) -> Vector { u.dot(u) <= v.dot(v) ? u : v }
        return shorter(
            shorter(other.nearest(to: a) - a, other.nearest(to: b) - b),
            shorter(other.a - nearest(to: other.a), other.b - nearest(to: other.b)))
    }

    /// The point at which the two segments cross.
    ///
    /// An end that lies on the other segment counts as right of it, so a chain of segments crosses once at a shared end.
    func crossing(_ other: Capsule) -> Vector? {
        let (along, across) = (b - a, other.b - other.a)
        guard (along.cross(other.a - a) > 0) != (along.cross(other.b - a) > 0) else { return nil }
        let (start, end) = (across.cross(a - other.a), across.cross(b - other.a))
        return (start > 0) != (end > 0) ? a + along * (start / (start - end)) : nil
    }

    /// The edges of a closed ring.
    static func ring(_ corners: [Vector], radius: Double = 0) -> [Capsule] {
        corners.indices.map { Capsule(a: corners[$0], b: corners[($0 + 1) % corners.count], radius: radius) }
    }
}

extension Capsule {
    init(at center: Vector, radius: Double = 0) { self.init(a: center, b: center, radius: radius) }
}

/// A flat map of a city. It is linear in latitude and longitude, so a drone's straight leg is straight on it.
///
/// It has the scale of the city's edge nearest to the pole. No distance on it is therefore longer than on the ground, and a margin that
/// holds on the plane holds on the ground.
struct Plane: Sendable {
    private let origin: GeoPoint
    private let metresPerLongitude: Double

    init(over bounds: GeoBounds) {
        origin = bounds.center
        let poleward = max(abs(bounds.minLatitude), abs(bounds.maxLatitude))
        metresPerLongitude = Earth.metresPerDegree * max(0.01, cos(poleward.radians))
    }

    func vector(_ point: GeoPoint) -> Vector {
        Vector(
            x: (point.longitude - origin.longitude) * metresPerLongitude,
            y: (point.latitude - origin.latitude) * Earth.metresPerDegree)
    }

    func point(_ vector: Vector) -> GeoPoint {
        GeoPoint(
            latitude: origin.latitude + vector.y / Earth.metresPerDegree,
            longitude: origin.longitude + vector.x / metresPerLongitude)
    }

    func box(_ bounds: GeoBounds) -> Box { Box(low: vector(bounds.corners[0]), high: vector(bounds.corners[2])) }

    /// The share by which east-west distances at a place are longer on the ground than on the plane.
    func distortion(at point: GeoPoint) -> Double {
        Earth.metresPerDegree * cos(point.latitude.radians) / metresPerLongitude - 1
    }

    /// The edges of a polygon, or the disc of a circle.
    func borders(of shape: AreaShape) -> [Capsule] {
        switch shape {
        case .circle(let center, let radiusM): [Capsule(at: vector(center), radius: radiusM)]
        case .polygon(let border, let holes): ([border] + holes).flatMap { Capsule.ring($0.corners.map(vector)) }
        }
    }
}
