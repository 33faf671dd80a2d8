import Wire

/// A night or the daytime of a weekend, with its load and the load that the weeks before make usual. Loads are in kW.
struct OffHours {
    static let night: Range<Int64> = 0..<5
    static let daytime: Range<Int64> = 9..<17
    /// The tolerated excess, as a share of the usual load. Erratic nights get more.
    static let toleratedShare = 0.3
    /// A weekly job may exceed its earlier loads by this factor.
    private static let weeklyFactor = 1.15
    /// An excess below this share of the busiest day's load is too small to report.
    private static let busyShareMin = 0.02
    /// Two weeks, so that every weekday has come twice.
    private static let nightsMin = 14

    let kind: Waste.Kind
    /// Local hours since 1970.
    let hours: Range<Int64>
    let kw: Double
    let usualKw: Double
    /// A higher load is waste.
    let limitKw: Double

    /// Whether solar panels make next to nothing in a local hour. The hour after a night is among them, and has that night judged.
    static func isDark(hour: Int64) -> Bool { !(night.upperBound + 1..<22).contains(hour % 24) }

    /// The first hours of a day; nil while too little is known.
    init?(nightOf day: Int64, in loads: HourlyLoads) {
        // Both are indexed by age in days.
        let all = (0...HourlyLoads.weeks * 7).map { loads.level(day: day - $0, hours: Self.night) }
        let usual = all.indices.map { $0 > 0 && loads.isUsual(day: day - Int64($0)) ? all[$0] : nil }
        let (known, recent) = (all.dropFirst().compactMap(\.self), usual.compactMap(\.self))
        guard let kw = all[0], known.count >= Self.nightsMin, recent.count >= 3, let week = recent.prefix(7).median
        else { return nil }
        let weekdayOffsets = [7, 14, 21].compactMap { age in
            usual[age].flatMap { night in usual[age - 3...age + 3].compactMap(\.self).median.map { night - $0 } }
        }
        // Last night follows the weather soonest, but an outage must not set the level.
        let lastNight = recent[0] < week / 2 ? week : recent[0]
        let expected = (week + (weekdayOffsets.median ?? 0) + lastNight) / 2
        guard expected >= 0 else { return nil }
        let spread = Self.spread(of: known.prefix(Self.nightsMin))
        // A load is a weekly job if it was usual in both of the last two weeks, or came in three of the last four.
        let weekly = max(min(usual[7] ?? 0, usual[14] ?? 0), [7, 14, 21, 28].map { all[$0] ?? 0 }.sorted()[1])
        let busiest = (1...7).compactMap { loads.level(day: day - $0, hours: Self.daytime) }.max() ?? 0
        (kind, hours, self.kw, usualKw) = (.night, Self.hours(Self.night, of: day), kw, expected)
        // Peaks are no base load: all hours but one must show half of the tolerated excess.
        let sustained = hours.compactMap { loads[$0] }.sorted()[1]
        let chance = max(2 * spread, kw - sustained + Self.toleratedShare * expected / 2)
        let tolerance = max(Self.toleratedShare * expected, chance, Self.busyShareMin * busiest)
        limitKw = max(expected + tolerance, Self.weeklyFactor * weekly)
    }

    /// The daytime of a Friday, Saturday or Sunday; nil unless the load usually stays near that of the night on this weekday, and
    /// rises in midweek.
    init?(weekendDay day: Int64, in loads: HourlyLoads) {
        let weekday = Int64(CivilTime.weekdayAndHour(localMs: day * CivilTime.dayMs).weekday)
        guard weekday >= 4 else { return nil }
        func rise(on day: Int64) -> Double? {
            guard loads.isUsual(day: day), let night = loads.level(day: day, hours: Self.night) else { return nil }
            return loads.level(day: day, hours: Self.daytime).map { $0 - night }
        }
        let earlier = (1...HourlyLoads.weeks).map { day - 7 * $0 }
        let rises = earlier.compactMap(rise)
        guard let kw = loads.level(day: day, hours: Self.daytime), let base = loads.level(day: day, hours: Self.night),
            rises.count >= 2, let usual = rises.median, let highest = rises.max(),
            let working = earlier.compactMap({ rise(on: $0 - weekday + 2 + 7) }).median,
            base >= 0, working > Self.toleratedShare * base, highest < working / 4
        else { return nil }
        (kind, hours, self.kw, usualKw) = (.weekend, Self.hours(Self.daytime, of: day), kw, base + max(0, usual))
        limitKw = max(0, highest) + base + max(Self.toleratedShare * base, working / 5)
    }

    private static func hours(_ hours: Range<Int64>, of day: Int64) -> Range<Int64> {
        day * 24 + hours.lowerBound..<day * 24 + hours.upperBound
    }

    /// The median absolute deviation, scaled to a standard deviation.
    private static func spread(of loads: ArraySlice<Double>) -> Double {
        let middle = loads.median ?? 0
        return 1.4826 * (loads.map { abs($0 - middle) }.median ?? 0)
    }
}
