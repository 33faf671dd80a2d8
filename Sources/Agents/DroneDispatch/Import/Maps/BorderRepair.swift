import DroneDispatchRules

/// Removes the small loops and slivers that simplification and rounding leave in a border.
///
/// Each is cut out of its ring and covered by a rectangle, so the area only grows.
enum BorderRepair {
    /// A loop that reaches farther than this from its own axis, in metres, may mean another shape.
    static let faultMaxM = 10.0
    /// The loops of one ring. Each takes a pass over the ring.
    private static let faultsMax = 100

    /// A larger fault stays, so that the area is still refused for it.
    static func repaired(_ shape: AreaShape, faultMaxM: Double) -> [AreaShape] {
        guard case .polygon(let border, let holes) = shape else { return [shape] }
        var patches: [AreaShape] = []
        let rings = ([border] + holes).map { untangled($0, faultMaxM: faultMaxM, patches: &patches) }
        return [.polygon(rings[0], holes: Array(rings.dropFirst()))] + patches
    }

    /// Turns each hole outside its border into a part of the area, which its publisher may have meant.
    static func closingStrayHoles(_ shape: AreaShape) -> [AreaShape] {
        guard case .polygon(let border, let holes) = shape else { return [shape] }
        let strays = holes.filter { !border.canHave(hole: $0) }
        return [.polygon(border, holes: holes.filter(border.canHave))] + strays.map { .polygon($0, holes: []) }
    }

    private static func untangled(_ ring: GeoPolygon, faultMaxM: Double, patches: inout [AreaShape]) -> GeoPolygon {
        var ring = ring
        for _ in 0..<faultsMax {
            guard let (first, second, place) = ring.crossingEdges else { break }
            let inner = [place] + Array(ring.corners[(first + 1)...second])
            var outer = ring.corners
            outer.replaceSubrange((first + 1)...second, with: [place])
            let (kept, cut) = axis(of: inner).reachM < axis(of: outer).reachM ? (outer, inner) : (inner, outer)
            let (start, end, reachM) = axis(of: cut)
            guard reachM <= faultMaxM else { break }
            patches.append(.polygon(RestrictionReader.corridor(start, end, radiusM: reachM + 1), holes: []))
            ring = GeoPolygon(kept)
        }
        return ring
    }

    /// A long chord of a loop, and the greatest distance of a corner from it.
    private static func axis(of loop: [GeoPoint]) -> (start: GeoPoint, end: GeoPoint, reachM: Double) {
        func farthest(from point: GeoPoint) -> GeoPoint {
            loop.max { point.distance(to: $0) < point.distance(to: $1) } ?? point
        }
        let start = farthest(from: loop[0])
        let end = farthest(from: start)
        return (start, end, loop.map { $0.distance(toLineFrom: start, to: end) }.max() ?? 0)
    }
}
