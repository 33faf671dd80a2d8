extension NoFlyArea {
    /// Stored places and heights are rounded by less than this many metres.
    private static let toleranceM = 1.0
    /// Two borders are compared at up to this many of their corners, so that the time grows only with their length.
    private static let comparedCornersMax = 500

    /// Whether this area reaches as far, as high and as long as another, which is active at `fromMs`.
    package func covers(_ other: NoFlyArea, fromMs: Int64) -> Bool {
        func reaches(_ limit: KeyPath<AltitudeBand, AltitudeBand.Limit?>, sign: Double) -> Bool {
            guard let own = band[keyPath: limit] else { return true }
            let theirs = other.band[keyPath: limit] ?? .init(metres: sign > 0 ? .infinity : 0, reference: own.reference)
            return own.reference == theirs.reference && sign * (own.metres - theirs.metres) >= -Self.toleranceM
        }
        let endMs = other.validity.periods.map { $0.endMs ?? .max }.max() ?? .max
        return reaches(\.upper, sign: 1) && reaches(\.lower, sign: -1)
            && (validity == other.validity || validity.nextInactive(fromMs: fromMs) ?? .max >= endMs)
            && coversGround(of: other)
    }

    /// No corner of the other area lies outside this one, and no corner of this one, as of a notch or a hole, inside the other.
    private func coversGround(of other: NoFlyArea) -> Bool {
        guard let box = bounds?.widened(byM: Self.toleranceM), other.bounds?.corners.allSatisfy(box.contains) == true
        else { return false }
        let (own, theirs) = (borders, other.borders)
        return Self.corners(of: theirs, apartFrom: own).allSatisfy(contains)
            && !Self.corners(of: own, apartFrom: theirs).contains(where: other.contains)
    }

    private var borders: [[GeoPoint]] { shapes.flatMap { $0.rings(toleranceM: Self.toleranceM / 4) }.map(\.corners) }

    /// The corners of some rings that do not lie on the edges of others.
    private static func corners(of rings: [[GeoPoint]], apartFrom others: [[GeoPoint]]) -> [GeoPoint] {
        let (corners, otherCorners) = (Array(rings.joined()), Array(others.joined()))
        let moved = corners.indices.filter {
            $0 >= otherCorners.count || corners[$0].distance(to: otherCorners[$0]) > toleranceM
        }
        let compared = stride(from: 0, to: moved.count, by: moved.count / comparedCornersMax + 1).map {
            corners[moved[$0]]
        }
        return compared.filter { corner in
            !others.contains { ring in
                zip(ring, ring.dropFirst() + ring.prefix(1)).contains {
                    corner.distance(toLineFrom: $0, to: $1) <= toleranceM
                }
            }
        }
    }
}
