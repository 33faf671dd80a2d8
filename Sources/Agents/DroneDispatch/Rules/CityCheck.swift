extension City {
    /// Corners of one zone, at most: more than any screen shows. A file with more is simplified.
    package static let cornersMax = 2_000
    /// Published no-fly areas that reach into the bounds, at most.
    package static let areasMax = 5_000
    /// Corners of all no-fly areas together, at most.
    package static let areaCornersMax = 500_000

    /// What makes a city unusable at all times, as a sentence that names the part; nil when nothing does.
    package var problem: String? {
        guard bounds.hasArea else { return "bounds are reversed or empty" }
        if let twice = Self.repeated(zones.map(\.id)) { return "two zones have the id \(twice)" }
        if let twice = Self.repeated(chargePoints.map(\.id)) { return "two charge points have the id \(twice)" }
        return Self.sizeProblem(of: areas, within: bounds) ?? zoneProblem ?? areaProblem ?? chargePointProblem
            ?? coverageProblem { !$0.isClosure && $0.validity.isEndless }
    }

    /// A sentence that names the areas in force if they cover every charge point; nil if one is open.
    package var coverageProblem: String? { coverageProblem { _ in true } }

    /// Sentences about the parts of a usable city that its operator may not expect.
    package var warnings: [String] {
        let closed = chargePoints.filter { !airspace.isAccessible($0.position) }.map { point in
            guard let area = airspace.areas(at: point.position).first else {
                return "charge point \(point.id) cannot be used: no route to it keeps the margin from the no-fly areas"
            }
            return "charge point \(point.id) cannot be used while the no-fly area \(area.label) is in force"
        }
        let raised = areas.filter(hasUnknownFloor)
        guard !raised.isEmpty else { return closed }
        return closed + ["\(Self.unknownFloor): \(Self.list(raised))"]
    }

    static func sizeProblem(of areas: [NoFlyArea], within bounds: GeoBounds) -> String? {
        let published = areas.filter { !$0.isClosure }
        let count = published.count > areasMax ? published.count { $0.bounds?.intersects(bounds) ?? false } : 0
        if count > areasMax {
            return "\(count) no-fly areas lie within the bounds, at most \(areasMax) may: choose smaller bounds"
        }
        let corners = published.reduce(0) { $0 + $1.cornerCount }
        guard corners > areaCornersMax else { return nil }
        return "the no-fly areas have \(corners) corners together, at most \(areaCornersMax): choose smaller bounds"
    }

    private var zoneProblem: String? {
        for zone in zones {
            let count = zone.polygon.corners.count
            if count > Self.cornersMax { return "zone \(zone.id) has \(count) corners, at most \(Self.cornersMax)" }
            if let place = zone.polygon.crossing { return "the border of zone \(zone.id) crosses itself near \(place)" }
        }
        return nil
    }

    private var areaProblem: String? {
        for area in areas {
            if let problem = area.clipped(to: bounds)?.problem { return "no-fly area \(area.label): \(problem)" }
        }
        return nil
    }

    private var chargePointProblem: String? {
        guard !chargePoints.isEmpty else { return "there is no charge point; drones need one at least" }
        for point in chargePoints {
            guard point.position.isValid else { return "charge point \(point.id) is not on the globe" }
            guard bounds.contains(point.position) else { return "charge point \(point.id) lies outside the bounds" }
            guard point.places ?? 1 > 0 else { return "charge point \(point.id) has no places: give 1 or more" }
        }
        return nil
    }

    private func coverageProblem(counting isCounted: (NoFlyArea) -> Bool) -> String? {
        var covering: [NoFlyArea] = []
        for point in chargePoints {
            guard let area = airspace.areas(at: point.position).last(where: isCounted) else { return nil }
            if !covering.contains(area) { covering.append(area) }
        }
        guard !covering.isEmpty else { return nil }
        let cause = covering.contains(where: hasUnknownFloor) ? "; \(Self.unknownFloor)" : ""
        return "every charge point lies in the no-fly area\(covering.count > 1 ? "s" : "") \(Self.list(covering)), "
            + "so no drone could fly\(cause)"
    }

    private static let unknownFloor =
        "without --ground-elevation, an area whose lower limit is not measured from the ground is closed down to the ground"

    private func hasUnknownFloor(_ area: NoFlyArea) -> Bool {
        guard let lower = area.band.lower, airspace.rules.highestGroundM == nil else { return false }
        return lower.reference != .ground && lower.metres > airspace.rules.cruiseAltitudeM
    }

    private static func list(_ areas: [NoFlyArea]) -> String {
        areas.prefix(3).map(\.label).joined(separator: ", ") + (areas.count > 3 ? " and \(areas.count - 3) more" : "")
    }

    private static func repeated(_ ids: [String]) -> String? {
        var known: Set<String> = []
        return ids.first { !known.insert($0).inserted }
    }
}

extension NoFlyArea {
    /// What makes the area unusable, as a clause to follow its name; nil when nothing does.
    package var problem: String? {
        guard !shapes.isEmpty else { return "it has no shape" }
        for shape in shapes {
            if let problem = shape.malformation ?? shape.ringProblem { return problem }
        }
        return band.problem ?? validity.problem
    }

    /// Names repeat, so messages add the id. The quoting escapes control characters.
    fileprivate var label: String {
        let quoted = { (text: String) in
            "\"\(text.unicodeScalars.map { $0.value < 0xA0 ? $0.escaped(asASCII: true) : "\($0)" }.joined())\""
        }
        return name == id ? quoted(name) : "\(quoted(name)) (id \(quoted(id)))"
    }
}

extension AreaShape {
    private static let radiusMaxM = 1_000_000.0

    /// Why nothing can be computed with the shape; nil if its numbers are in range.
    var malformation: String? {
        switch self {
        case .circle(let center, let radiusM):
            guard center.isValid else { return "its centre \(center) is not a latitude and longitude" }
            if radiusM > 0, radiusM <= Self.radiusMaxM { return nil }
            return "its radius is \(radiusM) m: expected more than 0 and at most \(Int(Self.radiusMaxM))"
        case .polygon(let border, let holes):
            for ring in [border] + holes {
                if let corner = ring.corners.first(where: { !$0.isValid }) {
                    return "its corner \(corner) is not a latitude and longitude"
                }
                if ring.corners.count < 3 { return "it has a ring of fewer than three corners" }
            }
            return nil
        }
    }

    fileprivate var ringProblem: String? {
        guard case .polygon(let border, let holes) = self else { return nil }
        if let place = border.crossing { return "its border crosses itself near \(place)" }
        for hole in holes {
            if let place = hole.crossing { return "the border of a hole crosses itself near \(place)" }
            guard border.canHave(hole: hole) else {
                return "the hole at \(hole.corners[0]) lies outside its border: write separate parts as a MultiPolygon"
            }
        }
        return nil
    }
}

extension GeoBounds {
    /// Whether there is anything between its edges.
    package var hasArea: Bool { minLatitude < maxLatitude && minLongitude < maxLongitude }
}

extension GeoPolygon {
    /// Whether a ring lies at least partly inside. The corners of a clipped hole may all lie on the border.
    package func canHave(hole: GeoPolygon) -> Bool {
        hole.corners.contains(where: contains) || hole.bounds.map { contains($0.center) } == true
    }

    /// Whether it has a corner at each of those of its bounds, to a hundredth of its size: somebody may have drawn it by hand.
    package var isRectangle: Bool {
        guard let bounds else { return false }
        let high = (bounds.maxLatitude - bounds.minLatitude) / 100
        let wide = (bounds.maxLongitude - bounds.minLongitude) / 100
        return [bounds.minLatitude, bounds.maxLatitude].allSatisfy { latitude in
            [bounds.minLongitude, bounds.maxLongitude].allSatisfy { longitude in
                corners.contains { abs($0.latitude - latitude) <= high && abs($0.longitude - longitude) <= wide }
            }
        }
    }

    /// A place at which two edges cross, to six decimals; nil for a border that does not cross itself.
    var crossing: GeoPoint? {
        crossingEdges.map {
            GeoPoint(
                latitude: ($0.place.latitude * 1e6).rounded() / 1e6,
                longitude: ($0.place.longitude * 1e6).rounded() / 1e6)
        }
    }

    /// Two edges that cross, by the indices of their first corners in ascending order.
    package var crossingEdges: (first: Int, second: Int, place: GeoPoint)? {
        guard let bounds, corners.allSatisfy(\.isValid) else { return nil }
        let plane = Plane(over: bounds)
        let grid = CapsuleGrid(Capsule.ring(corners.map(plane.vector)))
        let ring = corners + [corners[0]]
        for (index, edge) in grid.capsules.enumerated() {
            let other = grid.first(near: edge) {
                $0 > index && GeoPoint.segmentsCross(ring[index], ring[index + 1], ring[$0], ring[$0 + 1])
            }
            guard let other else { continue }
            return (index, other, plane.point(edge.crossing(grid.capsules[other]) ?? edge.a))
        }
        return nil
    }

    /// The same border without the corners that hardly change it: no place of it moves by more than `toleranceM` metres
    /// (Douglas and Peucker, Cartographica 10, 1973).
    package func simplified(toleranceM: Double) -> GeoPolygon {
        guard corners.count > 4 else { return self }
        // Between two corners far from each other, so that a closed border has two ends.
        let far =
            corners.indices.max { corners[0].distance(to: corners[$0]) < corners[0].distance(to: corners[$1]) } ?? 0
        var isKept = [Bool](repeating: false, count: corners.count + 1)
        let ring = corners + [corners[0]]
        for end in [0, far, corners.count] { isKept[end] = true }
        var spans = [(0, far), (far, corners.count)]
        while let (first, last) = spans.popLast() {
            var (farthest, most) = (first, toleranceM)
            for place in first + 1..<max(first + 1, last) {
                let away = ring[place].distance(toLineFrom: ring[first], to: ring[last])
                if away > most { (farthest, most) = (place, away) }
            }
            guard farthest != first else { continue }
            // Splitting a long zigzag at its farthest corner would take quadratic time.
            if last - first > 512 { farthest = (first + last) / 2 }
            isKept[farthest] = true
            spans += [(first, farthest), (farthest, last)]
        }
        let kept = corners.indices.filter { isKept[$0] }.map { corners[$0] }
        return kept.count > 2 ? GeoPolygon(kept) : self
    }
}

extension GeoPoint: CustomStringConvertible {
    /// As people write places: latitude, longitude.
    package var description: String { "\(latitude), \(longitude)" }
}
