/// The no-fly areas that are in force at one time, and the routes around them.
///
/// Routes are the shortest that keep the margin from every area's original shape and bend only within the bounds.
/// It never changes, and is a class because every copy of a ``City`` would otherwise retain dozens of arrays.
package final class Airspace: Sendable {
    /// A drone this near to the last leg of a route, in metres, is on it.
    private static let onLegM = 1.0

    /// The areas that are not above the cruise.
    package let areas: [NoFlyArea]
    package let rules: AirspaceRules
    /// Equal in all processes for the same shapes and the same margin.
    package let fingerprint: UInt64
    private let plane: Plane
    private let box: Box
    /// The areas that block the cruise.
    private let closed: Footprints
    /// The areas that block only take-off and landing.
    private let overflown: Footprints
    private let obstacles: Obstacles

    /// Treats all areas as in force, whatever their times of validity.
    package init(_ areas: [NoFlyArea], within bounds: GeoBounds, rules: AirspaceRules = AirspaceRules()) {
        self.areas = areas.filter { rules.effect(of: $0.band) != .none }
        self.rules = rules
        fingerprint = self.areas.lazy.flatMap(\.shapes).flatMap(\.numbers).reduce(rules.marginM.bitPattern) {
            bits, number in
            (bits ^ (bits >> 29) ^ number.bitPattern) &* 0x100_0000_01B3
        }
        plane = Plane(over: bounds.widened(byM: NoFlyArea.clipBeltM))
        box = plane.box(bounds)
        closed = Footprints(self.areas, plane: plane) { rules.effect(of: $0.band) == .noFlight }
        overflown = Footprints(self.areas, plane: plane) { rules.effect(of: $0.band) == .noLanding }
        obstacles = Obstacles(closed.shapes, marginM: rules.marginM, plane: plane, bounds: bounds)
    }

    // MARK: Places

    /// Whether an area forbids take-off and landing at a place.
    package func isForbidden(_ point: GeoPoint) -> Bool { closed.contains(point) || overflown.contains(point) }

    /// The areas over a place.
    package func areas(at point: GeoPoint) -> [NoFlyArea] {
        Set((closed.parts(at: point) + overflown.parts(at: point)).map(\.area)).sorted().map { areas[$0] }
    }

    /// Every area that a straight line touches, and some others nearby.
    func areas(nearLineFrom from: GeoPoint, to: GeoPoint) -> [NoFlyArea] {
        let probe = [Capsule(a: plane.vector(from), b: plane.vector(to))]
        return Set((closed.parts(near: probe) + overflown.parts(near: probe)).map(\.area)).sorted().map { areas[$0] }
    }

    /// The metres from a place to the border of an area: positive inside and negative outside.
    package func depthM(of point: GeoPoint, in area: NoFlyArea) -> Double {
        area.shapes.map { Self.depthM(of: point, in: $0) }.max() ?? -.infinity
    }

    /// The nearest area within a distance. A place inside an area is 0 m from it.
    package func nearestArea(to point: GeoPoint, withinM: Double) -> (area: NoFlyArea, distanceM: Double)? {
        let probe = [Capsule(at: plane.vector(point), radius: withinM)]
        return (closed.parts(near: probe) + overflown.parts(near: probe))
            .map { (area: areas[$0.area], distanceM: max(0, -Self.depthM(of: point, in: $0.shape))) }
            .filter { $0.distanceM <= withinM }.min { $0.distanceM < $1.distanceM }
    }

    private static func depthM(of point: GeoPoint, in shape: AreaShape) -> Double {
        shape.nearestBorder(to: point).distanceM * (shape.contains(point) ? 1 : -1)
    }

    /// Whether a route can begin or end at a place: it lies in no area, and not too deep between the margins of several.
    func isAccessible(_ point: GeoPoint) -> Bool { !isForbidden(point) && exits.access(to: plane.vector(point)) != nil }

    // MARK: Routes

    /// Whether the straight leg keeps the margin from every area that blocks the cruise.
    package func isClear(_ from: GeoPoint, _ to: GeoPoint) -> Bool {
        areas.isEmpty
            || obstacles.blocker(from: plane.vector(from), to: plane.vector(to)) == nil && !closed.contains(from)
    }

    /// The places to fly to one after another, the last being `to`; nil if no route leads there.
    ///
    /// A route from inside an area begins with the shortest way out. An end within the margin is joined by one short leg.
    package func route(from: GeoPoint, to: GeoPoint) -> [GeoPoint]? {
        guard !isForbidden(to) else { return nil }
        return isClear(from, to) || from == to ? [to] : detour(from: from, to: to)
    }

    /// The length of that route in metres.
    package func distance(from: GeoPoint, to: GeoPoint) -> Double? {
        guard !isForbidden(to) else { return nil }
        if isClear(from, to) || from == to { return from.distance(to: to) }
        return detour(from: from, to: to).map { route in
            zip([from] + route, route).reduce(0) { $0 + $1.0.distance(to: $1.1) }
        }
    }

    /// The nearest place outside all margins, for a place inside an area that blocks the cruise; nil for any other place.
    package func exit(from point: GeoPoint) -> GeoPoint? { exits.escape(from: plane.vector(point)).map(plane.point) }

    /// Polygons that cover the areas within a distance of a path, but not the path itself, nearest first.
    ///
    /// An area may be split into several. A shape that the path enters is left out, because the vehicle must be able to leave it.
    /// - Parameters:
    ///   - path: the vehicle's position, followed by its route.
    ///   - cornersMax: the corners of one polygon, at least 4.
    package func fences(near path: [GeoPoint], withinM: Double, cornersMax: Int) -> [Fence] {
        guard let start = path.first else { return [] }
        let places = path.map(plane.vector)
        let legs = zip([places[0]] + places, places).map { Capsule(a: $0, b: $1) }
        let builder = FenceBuilder(
            plane: plane, legs: legs, withinM: withinM, marginM: rules.marginM, cornersMax: max(4, cornersMax))
        return closed.parts(near: legs.map { Capsule(a: $0.a, b: $0.b, radius: withinM) })
            .filter { !$0.shape.contains(start) }
            .flatMap { builder.fences(around: $0.shape, areaID: areas[$0.area].id) }
            .sorted { $0.distanceM < $1.distanceM }
    }

    private var exits: ExitSearch {
        ExitSearch(obstacles: obstacles, footprints: closed, plane: plane, box: box, marginM: rules.marginM)
    }

    private func detour(from: GeoPoint, to: GeoPoint) -> [GeoPoint]? {
        let (start, goal, exits) = (plane.vector(from), plane.vector(to), exits)
        guard let entry = exits.access(to: goal) else { return nil }
        let isInside = closed.contains(from)
        // A drone on the last leg is within the margin, and must not be sent out of it again.
        if entry != goal, !isInside, Capsule(a: entry, b: goal).distance(to: start) <= Self.onLegM,
            exits.keepsAway(Capsule(a: start, b: goal))
        {
            return [to]
        }
        guard let exit = isInside ? exits.escape(from: start) : exits.access(to: start) else { return nil }
        if box.contains(exit), box.contains(entry), obstacles.enclosures.separates(exit, from: entry) { return nil }
        guard let bends = RouteSearch.bends(from: exit, to: entry, around: obstacles) else { return nil }
        let places = (exit == start ? [] : [exit]) + bends + (entry == goal ? [] : [entry])
        return places.map(plane.point) + [to]
    }
}

extension AreaShape {
    fileprivate var numbers: [Double] {
        switch self {
        case .circle(let center, let radiusM): return [center.latitude, center.longitude, radiusM]
        case .polygon(let border, let holes):
            let corners = ([border] + holes).flatMap(\.corners)
            return corners.map(\.latitude) + corners.map(\.longitude)
        }
    }
}
