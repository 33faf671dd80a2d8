/// When a value is unusual.
package struct PatternSettings: Equatable, Sendable {
    /// Scores from here on are alerts: the negative decimal logarithm of the share of readings that deviate as far, here one in
    /// 3,200. The threshold is the same for all series.
    package var alertScore = SeriesModel.rareScore

    /// A building is known after this time, ms: every weekday has come twice.
    package var learningMs: Int64 = 14 * 86_400_000

    /// Values of a half hour of the week from which on it is known.
    package var bucketCountMin = 4

    /// Standard deviations from a half hour's mean that score as an alert. Loads have heavier tails than a normal
    /// distribution: five deviations happen a few times a year.
    package var deviations = 5.0

    /// The least spread of power, current and energy, as a share of their mean: what nobody would call unusual.
    package var loadSpread = 0.10

    /// The least spread of voltage as a share of its mean.
    package var voltageSpread = 0.01

    /// Readings closer together than this are averaged before their series is judged, ms. Five minutes: shorter changes of
    /// power are lifts and kettles.
    package var stepMs: Int64 = 300_000

    /// After an alert about a series, further ones need this many steps: eight hours.
    package var restSteps = 100

    package init() {}
}
