import Glibc

/// The borders of the no-fly areas, widened by the margin into walls, and the places at which routes bend around them.
///
/// A leg is safe if it starts outside all areas and touches no wall. Overlapping areas therefore need no union.
struct Obstacles: Sendable {
    /// A corner of the polygon that is drawn around the rounded end of a wall.
    struct Bend: Sendable {
        var point: Vector
        /// Unit directions of the polygon's edges into and out of the corner, with the wall on their left.
        var before: Vector
        var after: Vector
        /// Another obstacle whose wall covers this place.
        var coveredBy: Int?
    }

    /// One ring or circle.
    struct Obstacle: Sendable {
        var bends: Range<Int>
        /// Holds all of its bends.
        var disc: Capsule
    }

    /// Simplification moves a border by at most this. The border's walls are thicker by as much, so they cover the original.
    static let toleranceM = 2.0
    /// A bend lies at most this far outside its wall.
    static let slackM = 3.0
    /// Legs between bends pass their walls at this distance, so that the rounding of a stored position does not block them.
    static let padM = 0.1
    /// A view that so many walls do not close counts as open.
    private static let horizonWallsMax = 24

    private(set) var obstacles: [Obstacle] = []
    private(set) var bends: [Bend] = []
    let enclosures: Enclosures
    private let box: Box
    private let walls: CapsuleGrid
    /// The obstacle of each wall.
    private let owners: [Int]

    init(_ shapes: [AreaShape], marginM: Double, plane: Plane, bounds: GeoBounds) {
        let belt = bounds.widened(byM: NoFlyArea.clipBeltM)
        let rings = shapes.flatMap { Self.walls(of: $0, marginM: marginM, plane: plane, belt: belt) }
        walls = CapsuleGrid(rings.flatMap { $0 })
        owners = rings.indices.flatMap { repeatElement($0, count: rings[$0].count) }
        box = plane.box(bounds)
        let contacts = WallContacts(rings, walls: walls, within: box)
        enclosures = Enclosures(contacts)
        var wall = 0
        for (owner, ring) in rings.enumerated() {
            let first = bends.count
            var extent = Box()
            for index in ring.indices {
                let previous = ring[(index + ring.count - 1) % ring.count].a
                for var bend in Self.bends(at: ring[index], after: previous, narrows: contacts.narrows[wall])
                where box.contains(bend.point) {
                    bend.coveredBy = blocker(from: bend.point, to: bend.point)
                    guard bend.coveredBy != owner else { continue }
                    bends.append(bend)
                    extent.include(bend.point)
                }
                wall += 1
            }
            let disc = bends.count > first ? extent.disc : Capsule(at: ring[0].a)
            obstacles.append(Obstacle(bends: first..<bends.count, disc: disc))
        }
    }

    /// An obstacle whose wall the leg touches, near its start if there are several.
    func blocker(from: Vector, to: Vector) -> Int? { blockingWall(from: from, to: to).map { owners[$0] } }

    /// The distance beyond which walls block every leg in the directions counterclockwise from `right` to `left`, and the
    /// obstacles of those walls; nil if the view is open.
    func horizon(from point: Vector, right: Vector, left: Vector) -> (metres: Double, obstacles: [Int])? {
        var (direction, metres, hidingObstacles) = (right, 0.0, [Int]())
        let far = (box.high - box.low).length
        while hidingObstacles.count < Self.horizonWallsMax {
            guard let index = blockingWall(from: point, to: point + direction * far) else { return nil }
            let wall = walls.capsules[index]
            let (a, b) = (wall.a - point, wall.b - point)
            metres = max(metres, max(a.length, b.length) + wall.radius)
            hidingObstacles.append(owners[index])
            // The next ray passes just left of this wall.
            let radius = wall.radius + Self.padM / 2
            let (pastA, pastB) = (a.leftTangent(radius: radius), b.leftTangent(radius: radius))
            direction = pastA.cross(pastB) > 0 ? pastB : pastA
            if direction.cross(left) <= 0 { return (metres, hidingObstacles) }
        }
        return nil
    }

    private func blockingWall(from: Vector, to: Vector) -> Int? {
        let leg = Capsule(a: from, b: to)
        let along = to - from
        let length = along.length
        return walls.first(near: leg) { index in
            let wall = walls.capsules[index]
            // Most walls lie wholly on one side of the leg's line.
            let (start, end, reach) = (along.cross(wall.a - from), along.cross(wall.b - from), wall.radius * length)
            if min(start, end) > reach || max(start, end) < -reach { return false }
            return wall.distance(to: leg) < 0
        }
    }

    /// The wall in which a place lies deepest; nil outside all walls.
    func wall(at point: Vector) -> Capsule? { deepestWall(at: point).map { walls.capsules[$0] } }

    /// For a place just outside a wall, one a little further out that it can reach; nil for any other place.
    func sidestep(from point: Vector) -> Vector? {
        guard let index = deepestWall(at: point, within: Self.slackM - Self.padM) else { return nil }
        let wall = walls.capsules[index]
        let outwards = Vector(angle: (point - wall.nearest(to: point)).angle)
        return [Self.slackM - wall.distance(to: point), 3 * Self.padM].map { point + outwards * $0 }
            .first { box.contains($0) && blocker(from: point, to: $0) == nil }
    }

    private func deepestWall(at point: Vector, within metres: Double = 0) -> Int? {
        var deepest: (index: Int?, distance: Double) = (nil, metres)
        _ = walls.first(near: Capsule(at: point, radius: metres)) { index in
            let distance = walls.capsules[index].distance(to: point)
            if distance < deepest.distance { deepest = (index, distance) }
            return false
        }
        return deepest.index
    }

    /// The walls of each ring of a shape. A circle is a single disc, unless the plane distorts it noticeably.
    private static func walls(of shape: AreaShape, marginM: Double, plane: Plane, belt: GeoBounds) -> [[Capsule]] {
        if case .circle(let center, let radiusM) = shape, radiusM <= NoFlyArea.clipBeltM,
            abs(plane.distortion(at: center)) * radiusM < toleranceM
        {
            return [[Capsule(at: plane.vector(center), radius: radiusM + marginM)]]
        }
        return shape.rings(toleranceM: toleranceM / 4).compactMap { $0.clipped(to: belt) }.map { ring in
            let simple = ring.simplified(toleranceM: toleranceM)
            let radius = marginM + (simple.corners.count < ring.corners.count ? toleranceM : 0)
            let edges = Capsule.ring(simple.corners.map(plane.vector), radius: radius)
            let proper = edges.filter { $0.a != $0.b }
            return proper.isEmpty ? [edges[0]] : proper
        }
    }

    /// The bends around the start of a wall, on the outer side of the turn that the border makes there.
    /// - Parameter narrows: the angles at which another wall is near. The polygon is flat there, so that it leaves the gap open.
    private static func bends(at wall: Capsule, after previous: Vector, narrows: [Double]) -> [Bend] {
        let (incoming, outgoing) = (wall.a - previous, wall.b - wall.a)
        let side = incoming.cross(outgoing)
        let first = side >= 0 ? incoming.angle : outgoing.angle + .pi
        let turn = wall.a == wall.b ? 2 * .pi : atan2(abs(side), incoming.dot(outgoing))
        let radius = wall.radius + padM
        let steps = max(1, (turn / min(.pi / 3, 2 * acos(radius / (wall.radius + slackM)))).rounded(.up))
        var headings = (0...Int(steps)).map { turn * Double($0) / steps }
        for angle in narrows {
            let heading = (angle + .pi / 2 - first + 4 * .pi).truncatingRemainder(dividingBy: 2 * .pi)
            if heading < turn, headings.allSatisfy({ abs($0 - heading) > 1e-3 }) { headings.append(heading) }
        }
        headings.sort()
        return zip(headings, headings.dropFirst()).map { from, to in
            let outwards = Vector(angle: first + (from + to) / 2 - .pi / 2)
            return Bend(
                point: wall.a + outwards * (radius / cos((to - from) / 2)), before: Vector(angle: first + from),
                after: Vector(angle: first + to))
        }
    }
}
