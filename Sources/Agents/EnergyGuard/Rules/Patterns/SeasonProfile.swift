import JSON

/// The mean of a series in each half hour of its last three weeks.
struct SeasonProfile: Equatable, Sendable {
    static let weeks = 3
    /// Single values stray from the mean of their half hour by this share of the profile's range.
    private static let routineShare = 0.1
    /// Marks a half hour without a value. Unlike NaN it equals itself.
    private static let unknown = Float.infinity

    /// Means by half hour of the week, and within it the newest first.
    private var means = Array(repeating: unknown, count: Baseline.bucketCount * weeks)
    private var sum = 0.0
    private var values = 0.0
    /// The half hour of the week that `sum` belongs to; nil before the first value.
    private var halfHour: Int?

    /// Adds a value. It shows in the means once another half hour has begun.
    mutating func learn(_ value: Double, at place: Baseline.Place) {
        if place.index != halfHour {
            if let first = halfHour.map({ $0 * Self.weeks }) {
                for week in (1..<Self.weeks).reversed() { means[first + week] = means[first + week - 1] }
                means[first] = Float(sum / values)
            }
            (halfHour, sum, values) = (place.index, 0, 0)
        }
        sum += value
        values += 1
    }

    /// Lets a value from before the series began stand for its half hour, unless that is known.
    mutating func fill(_ value: Double, at place: Baseline.Place, weeksAgo: Int) {
        let index = place.index * Self.weeks + weeksAgo
        if (0..<Self.weeks).contains(weeksAgo), means[index] == Self.unknown { means[index] = Float(value) }
    }

    /// The known means of a half hour of the day on some weekdays, the newest week first.
    func means(slot: Int, weekdays: some Sequence<Int>) -> [Double] {
        var known: [Double] = []
        known.reserveCapacity(7 * Self.weeks)
        for week in 0..<Self.weeks {
            for weekday in weekdays {
                let mean = means[(weekday * Baseline.slotsPerDay + slot) * Self.weeks + week]
                if mean != Self.unknown { known.append(Double(mean)) }
            }
        }
        return known
    }

    /// The known means of a half hour on similar days: Monday to Friday, or Saturday and Sunday.
    func similarDays(at place: Baseline.Place) -> [Double] {
        means(slot: place.slot, weekdays: place.weekday < 5 ? 0..<5 : 5..<7)
    }

    /// Whether the series has a rhythm, and similar days had about this value at about this time. A first weekend may have any
    /// load between the lowest one and that of a working day. `widthMax` keeps a corrupt reading from making everything routine.
    func isRoutine(_ value: Double, at place: Baseline.Place, widthMax: Double, isRhythmKnown: Bool) -> Bool {
        let known = means.filter { $0 != Self.unknown }.map { Double($0) }.sorted()
        guard let lowest = known.first, let highest = known.last else { return false }
        // A rhythm dwells near both ends of its range, while noise and spikes only touch them.
        let tail = known.count * 15 / 100
        guard isRhythmKnown || known[known.count - 1 - tail] - known[tail] > (highest - lowest) / 2 else {
            return false
        }
        let near = (-1...1).map(place.advanced)
        var usual = near.flatMap(similarDays)
        if place.weekday >= 5, means(slot: place.slot, weekdays: [place.weekday]).isEmpty {
            usual += near.flatMap { means(slot: $0.slot, weekdays: 0..<5) } + [lowest]
        }
        guard let low = usual.min(), let high = usual.max() else { return false }
        let margin = min(highest - lowest, widthMax) * Self.routineShare
        return (low - margin...high + margin).contains(value)
    }

    /// The mean of each known day of a weekday. A day that lacks many half hours of the others is left out.
    func dailyMeans(weekday: Int) -> [Double] {
        var days = Array(repeating: RunningStatistics(), count: Self.weeks)
        let length = Baseline.slotsPerDay * Self.weeks
        for index in weekday * length..<(weekday + 1) * length where means[index] != Self.unknown {
            days[index % Self.weeks].add(Double(means[index]))
        }
        let fullest = days.reduce(1) { max($0, $1.count) }
        return days.filter { 4 * $0.count >= 3 * fullest }.map(\.mean)
    }
}

extension SeasonProfile: Codable {
    private enum CodingKeys: String, CodingKey {
        case usual, sum, values
        case halfHour = "half_hour"
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(PackedNumbers(means), forKey: .usual)
        try container.encodeIfPresent(halfHour, forKey: .halfHour)
        try container.encode(sum, forKey: .sum)
        try container.encode(values, forKey: .values)
    }

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        let usual = try container.decode(PackedNumbers<Float>.self, forKey: .usual).values
        halfHour = try container.decodeIfPresent(Int.self, forKey: .halfHour)
        sum = try container.decode(Double.self, forKey: .sum)
        values = try container.decode(Double.self, forKey: .values)
        // Release 0.1.0 stored two numbers for each half hour of a day before the weeks.
        guard [means.count, means.count + 2 * Baseline.slotsPerDay].contains(usual.count),
            usual.allSatisfy({ $0 > -.infinity }), (0..<Baseline.bucketCount).contains(halfHour ?? 0)
        else {
            throw DecodingError.dataCorruptedError(
                forKey: .usual, in: container, debugDescription: "expected the half hours of three weeks")
        }
        means = Array(usual.suffix(means.count))
    }
}

extension Collection<Double> {
    /// The middle value, or the mean of the middle two; nil without values.
    var median: Double? {
        let sorted = sorted()
        return isEmpty ? nil : (sorted[(count - 1) / 2] + sorted[count / 2]) / 2
    }
}
