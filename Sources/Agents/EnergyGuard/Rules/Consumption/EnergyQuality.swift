/// How well the energy of a time is known, from best to worst. The raw values are the API's words.
package enum EnergyQuality: String, CaseIterable, Comparable, Sendable {
    case measured
    /// Some of the energy is interpolated, or derived from the power or from the neighbouring intervals.
    case estimated
    /// Some of the time has no data.
    case missing
    /// The register contradicts other evidence, and either may be right.
    case disputed

    /// The better quality comes first.
    package static func < (left: Self, right: Self) -> Bool {
        left != right && allCases.first { $0 == left || $0 == right } == left
    }
}

/// The reason why an amount of energy does not count as measured. A total is incomplete if its doubts are material.
package struct EnergyDoubt: Equatable, Sendable {
    /// What the meter did. The raw values are the API's words.
    package enum Cause: String, CaseIterable, Sendable {
        /// Readings or rows are lacking, and no register counted meanwhile.
        case gap
        /// The register fell, as after a reset or a change of meter.
        case fall
        /// The register rose by more than the load explains.
        case jump
        /// The register stood still under load.
        case stall
        /// The register counted far more or less than the power for hours.
        case scale
    }

    package var cause: Cause
    package var quality: EnergyQuality
    /// What the other interpretation of the evidence would add to the energy; negative if it would count less.
    package var differenceKwh = 0.0

    /// The most energy that either interpretation puts into the time in doubt. Nothing bounds that of a time without data.
    var stakeKwh = Double.infinity

    static let gap = Self(cause: .gap, quality: .missing)

    /// The doubt about the sum of two amounts, which has the cause of the worse one.
    static func sum(_ one: Self?, _ other: Self?) -> Self? {
        guard let one, let other else { return one ?? other }
        var worse = one.quality < other.quality ? other : one
        worse.differenceKwh = one.differenceKwh + other.differenceKwh
        worse.stakeKwh = one.stakeKwh + other.stakeKwh
        return worse
    }
}
