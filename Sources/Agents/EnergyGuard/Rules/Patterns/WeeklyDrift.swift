/// Notices a change that is too slow for moving averages, which follow it.
///
/// The mean of each day is compared with the same weekday three and four weeks earlier. Seven days in a row on the same side are
/// a drift. A week of holidays is none: its weekend is like any other.
struct WeeklyDrift: Equatable, Sendable {
    /// The last day of a drift.
    struct Found: Equatable, Sendable {
        /// The mean of the day.
        let mean: Double
        /// The range in which it was expected.
        let expected: ClosedRange<Double>
    }

    /// How much a day may differ from earlier ones, as a share of them.
    private static let tolerance = 0.15
    private static let weeks = 4
    /// Values that a day needs to have a mean: hourly ones, with a few missing.
    private static let valuesMin = 20.0

    /// Daily means by weekday, and within it the newest first.
    private var means = [Double?](repeating: nil, count: 7 * weeks)
    private var sum = 0.0
    private var values = 0.0
    /// Days in a row above (positive) or below (negative) the expected range.
    private var streak = 0.0
    /// Set during the day after the seventh.
    private(set) var found: Found?

    /// Takes in a value of the present day.
    mutating func add(_ value: Double) {
        sum += value
        values += 1
    }

    /// Ends a weekday, 0 (Monday) to 6. Differences below `floor` are noise.
    mutating func endDay(weekday: Int, floor: Double) {
        defer { (sum, values) = (0, 0) }
        found = nil
        guard values >= Self.valuesMin else { return }
        let mean = sum / values
        let days = weekday * Self.weeks..<(weekday + 1) * Self.weeks
        let earlier = means[days].suffix(2).compactMap { $0 }
        means.replaceSubrange(days, with: [mean] + means[days].dropLast())
        guard let low = earlier.min(), let high = earlier.max() else { return }
        let expected = low - max(floor, abs(low) * Self.tolerance)...high + max(floor, abs(high) * Self.tolerance)
        if expected.contains(mean) {
            streak = 0
        } else {
            streak = mean > high ? max(streak, 0) + 1 : min(streak, 0) - 1
        }
        if abs(streak) == 7 { found = Found(mean: mean, expected: expected) }
    }
}

extension WeeklyDrift {
    /// Its numbers, in the order in which they are stored.
    var fields: [Double?] {
        means + [sum, values, streak, found?.mean, found?.expected.lowerBound, found?.expected.upperBound]
    }

    /// Reads ``fields``.
    init(_ fields: inout PackedFields) throws {
        for index in means.indices { means[index] = try fields.next() }
        (sum, values, streak) = (try fields.nextKnown(), try fields.nextKnown(), try fields.nextKnown())
        let (mean, low, high) = (try fields.next(), try fields.next(), try fields.next())
        if let mean, let low, let high, low <= high { found = Found(mean: mean, expected: low...high) }
    }
}
