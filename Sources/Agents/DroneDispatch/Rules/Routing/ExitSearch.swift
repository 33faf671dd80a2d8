/// Finds the shortest straight leg from a place in an area or its margin to a place outside all walls.
struct ExitSearch {
    /// The directions that are tried when the nearest border offers no way out.
    private static let directions = (0..<64).map { Vector(angle: 2 * .pi * Double($0) / 64) }
    /// The shortest step along a direction.
    private static let stepMinM = 0.25
    /// The longest way out of an area.
    private static let escapeMaxM = 100_000.0

    let obstacles: Obstacles
    let footprints: Footprints
    let plane: Plane
    let box: Box
    let marginM: Double

    /// The way out of an area. It may lead through further areas.
    func escape(from start: Vector) -> Vector? {
        guard let border = deepestBorder(at: start) else { return nil }
        let towards = plane.vector(border.point) - start
        return shortest(from: start, first: towards, atLeast: border.distanceM + marginM, atMost: Self.escapeMaxM) {
            _ in true
        }
    }

    /// The place at which routes join an end outside all areas: the end itself, unless it lies in a wall.
    func access(to end: Vector) -> Vector? {
        guard let wall = obstacles.wall(at: end) else { return end }
        let limit = 3 * (marginM + 2 * Obstacles.toleranceM)
        let borders = borders(near: Capsule(at: end, radius: limit + Obstacles.slackM))
        return shortest(from: end, first: end - wall.nearest(to: end), atLeast: -wall.distance(to: end), atMost: limit)
        {
            keepsAway(Capsule(a: end, b: $0), from: borders)
        }
    }

    /// Whether a leg within the margin approaches no border to less than half the margin, unless one of its ends is that near.
    func keepsAway(_ leg: Capsule) -> Bool { keepsAway(leg, from: borders(near: leg)) }

    private func keepsAway(_ leg: Capsule, from borders: [Capsule]) -> Bool {
        borders.allSatisfy {
            $0.distance(to: leg) + 1e-6 >= min(marginM / 2, $0.distance(to: leg.a), $0.distance(to: leg.b))
        }
    }

    private func borders(near probe: Capsule) -> [Capsule] {
        let wider = Capsule(a: probe.a, b: probe.b, radius: probe.radius + marginM)
        return footprints.parts(near: [wider]).flatMap { plane.borders(of: $0.shape) }
            .filter { $0.distance(to: wider) <= 0 }
    }

    /// The directions do not depend on the position, so a drone that asks again on its way out never gets a longer way.
    private func shortest(
        from start: Vector, first: Vector, atLeast: Double, atMost: Double, isAllowed: (Vector) -> Bool
    ) -> Vector? {
        var best: (direction: Vector, metres: Double)?
        for direction in [Vector(angle: first.angle)] + Self.directions {
            guard let metres = trace(from: start, along: direction, between: atLeast, and: best?.metres ?? atMost),
                isAllowed(start + direction * metres)
            else { continue }
            best = (direction, metres)
            if metres <= atLeast + Obstacles.toleranceM + 1 { break }
        }
        guard let best else { return nil }
        // A little further out, a route can go on in any direction without a detour to the nearest bend.
        let exit = start + best.direction * best.metres
        let further = exit + best.direction * Obstacles.slackM
        return box.contains(further) && obstacles.blocker(from: exit, to: further) == nil ? further : exit
    }

    /// The distance to the first free place in a direction. Each step is as long as the place is deep in a wall or an area.
    private func trace(from start: Vector, along direction: Vector, between least: Double, and most: Double) -> Double?
    {
        var metres = least + Self.stepMinM
        while metres < most {
            let place = start + direction * metres
            guard box.contains(place) || !box.contains(start) else { return nil }
            let depth =
                obstacles.wall(at: place).map { -$0.distance(to: place) }
                ?? deepestBorder(at: place).map { $0.distanceM + marginM }
            guard let depth else { return metres }
            metres += depth + Self.stepMinM
        }
        return nil
    }

    /// The nearest border of the area in which a place lies deepest; nil outside all areas.
    private func deepestBorder(at place: Vector) -> (point: GeoPoint, distanceM: Double)? {
        let point = plane.point(place)
        return footprints.parts(at: point).map { $0.shape.nearestBorder(to: point) }.max { $0.distanceM < $1.distanceM }
    }
}
