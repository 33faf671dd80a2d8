import DroneDispatchRules

extension NoFlyArea {
    /// Stored places and heights are rounded by less than this many metres.
    private static let toleranceM = 1.0

    /// Whether this area reaches as far, as high and as long as another, which is active at `fromMs`. Shapes count by their rectangles.
    func covers(_ other: NoFlyArea, fromMs: Int64) -> Bool {
        guard let box = bounds?.widened(byM: Self.toleranceM), other.bounds?.corners.allSatisfy(box.contains) == true
        else { return false }
        func reaches(_ limit: KeyPath<AltitudeBand, AltitudeBand.Limit?>, sign: Double) -> Bool {
            guard let own = band[keyPath: limit] else { return true }
            let theirs = other.band[keyPath: limit] ?? .init(metres: sign > 0 ? .infinity : 0, reference: own.reference)
            return own.reference == theirs.reference && sign * (own.metres - theirs.metres) >= -Self.toleranceM
        }
        let endMs = other.validity.periods.map { $0.endMs ?? .max }.max() ?? .max
        return reaches(\.upper, sign: 1) && reaches(\.lower, sign: -1)
            && (validity == other.validity || validity.nextInactive(fromMs: fromMs) ?? .max >= endMs)
    }
}
