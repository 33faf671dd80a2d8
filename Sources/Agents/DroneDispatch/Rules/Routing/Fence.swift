/// A polygon of few corners and without holes that covers a no-fly area or a piece of one, as an autopilot's geofence needs it.
package struct Fence: Sendable, Hashable {
    /// Several fences may cover the same area.
    package var areaID: String
    package var polygon: GeoPolygon
    /// From the path for which it was made.
    package var distanceM: Double
}

/// Covers shapes with fences that stay clear of one path.
///
/// A shape gets one convex fence. If that comes too near to the path, the shape is cut in two, and so on.
struct FenceBuilder {
    /// A piece that is smaller than this and still touches the path is dropped.
    private static let pieceMinM = 0.5
    private static let padM = 0.1

    let plane: Plane
    let legs: [Capsule]
    let withinM: Double
    let marginM: Double
    let cornersMax: Int

    func fences(around shape: AreaShape, areaID: String) -> [Fence] {
        let borders = plane.borders(of: shape)
        let distanceM = approach(to: borders).distanceM
        guard distanceM <= withinM, let bounds = shape.bounds else { return [] }
        if case .polygon(let border, let holes) = shape, holes.isEmpty, border.corners.count <= cornersMax {
            return distanceM > 0 ? [Fence(areaID: areaID, polygon: border, distanceM: distanceM)] : []
        }
        var rings = [convexFence(around: borders)].compactMap { $0 }
        if rings.isEmpty {
            let edges = shape.rings(toleranceM: 0.1).flatMap { Capsule.ring($0.corners.map(plane.vector)) }
            guard approach(to: edges).distanceM > 0 else { return [] }
            rings = pieces(of: shape, edges: edges, in: plane.box(bounds).widened(by: 1))
        }
        return rings.map {
            Fence(areaID: areaID, polygon: GeoPolygon($0.corners.map(plane.point)), distanceM: $0.distanceM)
        }
    }

    private typealias Ring = (corners: [Vector], distanceM: Double)

    private func pieces(of shape: AreaShape, edges: [Capsule], in cell: Box) -> [Ring] {
        let edges = edges.compactMap { Self.clipped($0, to: cell) }
        let content = edges + cell.corners.filter { shape.contains(plane.point($0)) }.map { Capsule(at: $0) }
        guard approach(to: content).distanceM <= withinM else { return [] }
        if let ring = convexFence(around: content) { return [ring] }
        let size = cell.high - cell.low
        guard size.length > Self.pieceMinM else { return [] }
        let half = size.x > size.y ? Vector(x: size.x / 2, y: 0) : Vector(x: 0, y: size.y / 2)
        return [Box(low: cell.low, high: cell.high - half), Box(low: cell.low + half, high: cell.high)]
            .flatMap { pieces(of: shape, edges: edges, in: $0) }
    }

    /// The polygon of evenly turned lines that touch the content, one of which faces the path; nil if it takes more than half of
    /// the path's margin.
    private func convexFence(around content: [Capsule]) -> Ring? {
        let (direction, distanceM) = approach(to: content)
        let lines = (0..<cornersMax).map { index in
            let turn = 2 * .pi * Double(index) / Double(cornersMax)
            let (normal, square) = (Vector(angle: direction.angle + turn), Vector(angle: turn))
            let reach = content.reduce(-Double.infinity) {
                max($0, max(normal.dot($1.a), normal.dot($1.b)) + $1.radius)
            }
            // A small square around each point covers the rounding of coordinates, and keeps the polygon from collapsing.
            return (normal: normal, reach: reach + Self.padM * (abs(square.x) + abs(square.y)))
        }
        let crossings = zip(lines, lines.dropFirst() + [lines[0]]).map { u, v in
            Vector(x: u.reach * v.normal.y - v.reach * u.normal.y, y: v.reach * u.normal.x - u.reach * v.normal.x)
                * (1 / u.normal.cross(v.normal))
        }
        let corners = Capsule.ring(crossings).filter { ($0.b - $0.a).length > 1e-3 }.map(\.a)
        let kept = approach(to: Capsule.ring(corners)).distanceM
        let holdsPath = lines.allSatisfy { $0.normal.dot(legs[0].a) <= $0.reach }
        return !holdsPath && kept > 0 && kept >= min(marginM, distanceM) / 2 ? (corners, kept) : nil
    }

    /// The direction in which the path is nearest to the content, and how near it is.
    private func approach(to content: [Capsule]) -> (direction: Vector, distanceM: Double) {
        var nearest = (direction: Vector(x: 0, y: 0), distanceM: Double.infinity)
        for capsule in content {
            for leg in legs {
                let gap = capsule.gap(to: leg)
                if gap.length - capsule.radius < nearest.distanceM { nearest = (gap, gap.length - capsule.radius) }
            }
        }
        return nearest
    }

    private static func clipped(_ edge: Capsule, to cell: Box) -> Capsule? {
        let (along, low, high) = (edge.b - edge.a, cell.low - edge.a, cell.high - edge.a)
        var (enters, leaves) = (0.0, 1.0)
        for (step, low, high) in [(along.x, low.x, high.x), (along.y, low.y, high.y)] {
            if step != 0 {
                enters = max(enters, min(low / step, high / step))
                leaves = min(leaves, max(low / step, high / step))
            } else if low > 0 || high < 0 {
                return nil
            }
        }
        return enters <= leaves ? Capsule(a: edge.a + along * enters, b: edge.a + along * leaves) : nil
    }
}
