import JSON

/// What a series usually is at each half hour of the day and, once it is known, of the week.
///
/// Of the week it keeps the last three. A value between them is usual, so the week after a holiday is not compared with the holiday.
struct SeasonProfile: Equatable, Sendable {
    private static let day = Baseline.slotsPerDay
    private static let weeks = 3
    /// The weight of the newest day among the earlier ones.
    private static let newest: Float = 0.3
    /// Marks a half hour that has not come yet. Unlike NaN it equals itself.
    private static let unknown = Float.infinity

    private var daily = Array(repeating: Float(0), count: day)
    private var dailyCount = Array(repeating: Float(0), count: day)
    /// Means by half hour of the week, and within it the newest first.
    private var weekly = Array(repeating: unknown, count: Baseline.bucketCount * weeks)
    private var sum = 0.0
    private var values = 0.0
    /// The half hour of the week of the last value; nil before the first.
    private(set) var halfHour: Int?

    /// Takes in a value. Returns the usual value nearest to it, once its half hour has come on two days or in two weeks.
    mutating func handle(_ value: Double, halfHour place: Int) -> (usual: Double, isWeekly: Bool)? {
        if place != halfHour {
            if let halfHour { learn(Float(sum / values), halfHour: halfHour) }
            (halfHour, sum, values) = (place, 0, 0)
        }
        sum += value
        values += 1
        let first = place * Self.weeks
        guard weekly[first + 1] != Self.unknown else {
            return dailyCount[place % Self.day] >= 2 ? (Double(daily[place % Self.day]), false) : nil
        }
        var (low, high) = (weekly[first], weekly[first])
        for mean in weekly[first..<first + Self.weeks] where mean != Self.unknown {
            (low, high) = (min(low, mean), max(high, mean))
        }
        return (min(max(value, Double(low)), Double(high)), true)
    }

    private mutating func learn(_ mean: Float, halfHour: Int) {
        let (slot, first) = (halfHour % Self.day, halfHour * Self.weeks)
        dailyCount[slot] += 1
        daily[slot] += max(Self.newest, 1 / dailyCount[slot]) * (mean - daily[slot])
        for week in (1..<Self.weeks).reversed() { weekly[first + week] = weekly[first + week - 1] }
        weekly[first] = mean
    }
}

extension SeasonProfile: Codable {
    private enum CodingKeys: String, CodingKey {
        case usual, sum, values
        case halfHour = "half_hour"
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(PackedNumbers(daily + dailyCount + weekly), forKey: .usual)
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
        guard usual.count == 2 * Self.day + weekly.count, usual.prefix(2 * Self.day).allSatisfy({ $0.isFinite }),
            usual.allSatisfy({ $0 > -.infinity }), (0..<Baseline.bucketCount).contains(halfHour ?? 0)
        else {
            throw DecodingError.dataCorruptedError(
                forKey: .usual, in: container, debugDescription: "expected the half hours of a day and three weeks")
        }
        daily = Array(usual[..<Self.day])
        dailyCount = Array(usual[Self.day..<2 * Self.day])
        weekly = Array(usual[(2 * Self.day)...])
    }
}
