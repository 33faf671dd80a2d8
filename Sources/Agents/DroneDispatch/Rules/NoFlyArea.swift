import Glibc

/// A restricted part of the airspace, as it was published or closed by an operator.
package struct NoFlyArea: Sendable, Hashable {
    /// Clipping keeps this much around a city's bounds, so that margins are also kept from areas just outside.
    package static let clipBeltM = 1_000.0
    /// No order waits for an area that opens later than this.
    private static let temporaryMaxMs: Int64 = 366 * 86_400_000

    /// Need not be unique.
    package var id: String
    package var name: String
    /// The area is their union.
    package var shapes: [AreaShape]
    package var band: AltitudeBand
    package var validity: Validity
    /// Whether an operator closed it. A closure is temporary even if it has no end.
    package var isClosure: Bool

    package init(
        id: String, name: String, shapes: [AreaShape], band: AltitudeBand = AltitudeBand(),
        validity: Validity = Validity(), isClosure: Bool = false
    ) {
        self.id = id
        self.name = name
        self.shapes = shapes
        self.band = band
        self.validity = validity
        self.isClosure = isClosure
    }

    /// Tests the ground under the area, whatever its band and times.
    package func contains(_ point: GeoPoint) -> Bool { shapes.contains { $0.contains(point) } }

    package var bounds: GeoBounds? { GeoBounds(enclosing: shapes.compactMap(\.bounds).flatMap(\.corners)) }

    /// A circle counts with the corners of its ``AreaShape/outline``.
    package var cornerCount: Int { shapes.reduce(0) { $0 + $1.cornerCount } }

    /// The part within ``clipBeltM`` of the bounds; nil if there is none. Malformed shapes stay, for ``problem`` to report.
    package func clipped(to bounds: GeoBounds) -> NoFlyArea? {
        let box = bounds.widened(byM: Self.clipBeltM)
        var area = self
        area.shapes = shapes.compactMap { $0.malformation == nil ? $0.clipped(to: box) : $0 }
        return area.shapes.isEmpty ? nil : area
    }

    /// Whether the area is a closure or will be open within a year. A break that is shorter than the lead time is of no use, and does not count.
    package func isTemporary(atMs: Int64, leadMs: Int64 = AirspaceRules().leadMs) -> Bool {
        !state(atMs: atMs, leadMs: leadMs).isPermanent
    }

    /// Without a time, the area is in force.
    func state(atMs: Int64?, leadMs: Int64) -> (isInForce: Bool, isPermanent: Bool, changesAtMs: Int64?) {
        guard let atMs else { return (true, !isClosure && validity.isEndless, nil) }
        guard let startMs = validity.nextActive(fromMs: atMs) else { return (false, false, nil) }
        guard startMs - leadMs <= atMs else { return (false, false, startMs - leadMs) }
        guard let endMs = validity.nextInactive(fromMs: atMs, leadMs: leadMs) else { return (true, !isClosure, nil) }
        let temporaryFromMs = endMs - Self.temporaryMaxMs
        return isClosure || temporaryFromMs <= atMs ? (true, false, endMs) : (true, true, temporaryFromMs)
    }
}

/// The ground under one part of a no-fly area.
package enum AreaShape: Sendable, Hashable {
    case circle(center: GeoPoint, radiusM: Double)
    case polygon(GeoPolygon, holes: [GeoPolygon])

    private static let outlineCorners = 32

    /// One ring that covers the shape: a polygon without its holes, or a regular polygon around a circle.
    package var outline: GeoPolygon {
        switch self {
        case .circle(let center, let radiusM): GeoPolygon(around: center, radiusM: radiusM, count: Self.outlineCorners)
        case .polygon(let border, _): border
        }
    }

    /// Tests the exact shape, without a margin.
    package func contains(_ point: GeoPoint) -> Bool {
        switch self {
        case .circle(let center, let radiusM): center.distance(to: point) <= radiusM
        // A ring within a hole is an island.
        case .polygon(let border, let holes): border.contains(point) && holes.count { $0.contains(point) } % 2 == 0
        }
    }

    var bounds: GeoBounds? {
        guard case .circle(let center, let radiusM) = self else { return outline.bounds }
        return GeoPolygon(around: center, radiusM: radiusM, count: 8).bounds
    }

    fileprivate var cornerCount: Int {
        guard case .polygon(let border, let holes) = self else { return Self.outlineCorners }
        return holes.reduce(border.corners.count) { $0 + $1.corners.count }
    }

    /// All rings of the shape. A circle becomes a polygon that reaches at most `toleranceM` beyond it.
    func rings(toleranceM: Double) -> [GeoPolygon] {
        switch self {
        case .circle(let center, let radiusM):
            let count = Int((.pi / acos(radiusM / (radiusM + toleranceM))).rounded(.up))
            return [GeoPolygon(around: center, radiusM: radiusM, count: max(8, count))]
        case .polygon(let border, let holes): return [border] + holes
        }
    }

    /// A circle is kept whole or dropped.
    func clipped(to box: GeoBounds) -> AreaShape? {
        switch self {
        case .circle(let center, let radiusM):
            let nearest = GeoPoint(
                latitude: min(max(center.latitude, box.minLatitude), box.maxLatitude),
                longitude: min(max(center.longitude, box.minLongitude), box.maxLongitude))
            return center.distance(to: nearest) <= radiusM ? self : nil
        case .polygon(let border, let holes):
            return border.clipped(to: box).map { .polygon($0, holes: holes.compactMap { $0.clipped(to: box) }) }
        }
    }
}

extension GeoPolygon {
    /// The regular polygon whose edges touch a circle from outside.
    fileprivate init(around center: GeoPoint, radiusM: Double, count: Int) {
        // The ten-thousandth covers the curvature of the edges, and the rounding of stored coordinates.
        let metres = radiusM / cos(.pi / Double(count)) * 1.0001 + 0.02
        self.init((0..<count).map { center.moved(byM: metres, bearing: -360 * Double($0) / Double(count)) })
    }

    /// The part within a box, by the Sutherland–Hodgman algorithm; nil if there is none.
    ///
    /// Where a concave ring falls into pieces, edges along the box join them.
    func clipped(to box: GeoBounds) -> GeoPolygon? {
        guard let bounds, bounds.intersects(box) else { return nil }
        guard !bounds.corners.allSatisfy(box.contains) else { return self }
        var ring = Self.cut(corners, \.latitude, at: box.minLatitude, keeping: >=)
        ring = Self.cut(ring, \.latitude, at: box.maxLatitude, keeping: <=)
        ring = Self.cut(ring, \.longitude, at: box.minLongitude, keeping: >=)
        ring = Self.cut(ring, \.longitude, at: box.maxLongitude, keeping: <=)
        let clipped = GeoPolygon(ring)
        return clipped.corners.count > 2 ? clipped : nil
    }

    private static func cut(
        _ ring: [GeoPoint], _ axis: WritableKeyPath<GeoPoint, Double>, at limit: Double,
        keeping isKept: (Double, Double) -> Bool
    ) -> [GeoPoint] {
        guard var previous = ring.last else { return [] }
        var kept: [GeoPoint] = []
        for corner in ring {
            let (from, to) = (previous[keyPath: axis], corner[keyPath: axis])
            if isKept(from, limit) != isKept(to, limit) {
                var crossing = previous.stepped(towards: corner, metres: (limit - from) / (to - from), length: 1)
                crossing[keyPath: axis] = limit
                kept.append(crossing)
            }
            if isKept(to, limit) { kept.append(corner) }
            previous = corner
        }
        return kept
    }
}
