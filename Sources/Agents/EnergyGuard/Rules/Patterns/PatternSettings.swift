/// When a value is unusual.
package struct PatternSettings: Equatable, Sendable {
    /// The models that score a series.
    package enum Models: String, CaseIterable, Sendable {
        /// The mean of the two others.
        case both
        /// The distance from all shapes that the series has had.
        case shapes
        /// The excess over the extremes of its features.
        case extremes

        func combine(shapes: Double, extremes: Double) -> Double {
            switch self {
            case .both: (shapes + extremes) / 2
            case .shapes: shapes
            case .extremes: extremes
            }
        }
    }

    /// The models, and the strength of their surprise that raises an alert. ``CrossValidation`` selects both.
    package var models = Models.both
    /// See ``models``.
    package var threshold = 0.35

    /// The score that an alert shows at its rule's threshold.
    package var alertScore = 3.5

    /// The baseline is known after this time, ms: every weekday has come twice. Before, a finding of the series is at most `info`.
    package var learningMs: Int64 = 14 * 86_400_000

    /// Values of a half hour of the week from which on it is known.
    package var bucketCountMin = 4

    /// Standard deviations from a half hour's mean that raise an alert, unless the floor's ``OutlierTolerance`` is higher.
    package var deviations = 5.0

    /// The least spread of power, current and energy, as a share of their mean: what nobody would call unusual.
    package var loadSpread = 0.10

    /// Smaller differences are none, in the unit of any metric.
    package var leastSpread = 1e-3

    /// The least spread of voltage as a share of its mean.
    package var voltageSpread = 0.01

    /// Readings closer together than this are averaged before their series is judged, ms. Five minutes: shorter changes of
    /// power are lifts and kettles.
    package var stepMs: Int64 = 300_000

    /// After an alert about a series, further ones need this many steps: four hours.
    package var restSteps = 48

    package init() {}

    /// Nothing unusual is critical by itself: what is dangerous has a limit.
    func severity(score: Double) -> AlertSeverity { score >= alertScore * 1.5 ? .warning : .info }
}
