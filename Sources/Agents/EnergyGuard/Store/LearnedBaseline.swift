import EnergyGuardRules

/// What has been learned of a floor as it is kept in the cluster, under `energy:p{n}:baseline`, with how far it goes. Each
/// weekday has a document of its own (``LearnedDay``): learning rewrites one of them, not the whole week.
///
/// The time of its newest observation decides what it learns, so learning an observation twice changes nothing.
struct LearnedBaseline: Equatable, Sendable {
    /// What is usual at each half hour of the week.
    var baseline: Baseline
    /// The floor's power as a series.
    var series = LearnedSeries()
    /// What release 0.1.0 had counted, preserved for ``ReleasedConsumption``.
    private(set) var releasedMeter: [Double]?
    private(set) var releasedQuarters: ReleasedConsumption.Quarters?

    /// Returns `stored` with the observations that it lacks. `past` are those from before the floor's first reading.
    static func adding(
        _ observations: [Observation], past: [Observation] = [], to stored: LearnedBaseline?, _ settings: EnergySettings
    ) -> LearnedBaseline? {
        guard !observations.isEmpty || !past.isEmpty else { return stored }
        let zone = settings.baseline.zone
        var learned = stored ?? LearnedBaseline(baseline: Baseline(zoneName: zone.name))
        // The buckets of another time zone are other half hours.
        if learned.baseline.zoneName != zone.name {
            learned.baseline = Baseline(zoneName: zone.name, throughMs: learned.baseline.throughMs)
            learned.series = LearnedSeries()
        }
        for observation in observations where learned.baseline.learn(observation, zone: zone) {
            learned.series.learn(observation, zone: zone, settings: settings.patterns)
        }
        for observation in past {
            learned.baseline.learn(past: observation, zone: zone)
            learned.series.learn(past: observation, zone: zone)
        }
        return learned
    }

    /// Puts a baseline together from what is stored; nil when there is nothing. Weekdays that were learned by another clock have other
    /// half hours, and are left out.
    static func joined(_ stored: LearnedBaseline?, _ days: [LearnedDay]) -> LearnedBaseline? {
        // Weekdays are stored first: a detector may have died before the rest.
        let first = days.first.map { LearnedBaseline(baseline: Baseline(zoneName: $0.zoneName)) }
        guard var whole = stored ?? first else { return nil }
        for day in days where day.zoneName == whole.baseline.zoneName {
            whole.baseline[weekday: day.weekday] = day.day
        }
        return whole
    }

    /// The weekdays that differ from those of what is stored. They are stored before the rest, which says what needs not be learned again.
    func days(changedSince stored: LearnedBaseline?) -> [LearnedDay] {
        (0..<7).compactMap { weekday in
            let day = baseline[weekday: weekday]
            let isOfThisZone = stored?.baseline.zoneName == baseline.zoneName
            let known = isOfThisZone ? stored?.baseline[weekday: weekday] : nil
            return day == known ?? Baseline.Day()
                ? nil : LearnedDay(weekday: weekday, zoneName: baseline.zoneName, day: day)
        }
    }
}

extension LearnedBaseline: Codable {
    enum CodingKeys: String, CodingKey {
        case meter, consumption
        /// Each version of the series has its own member. An older detector then starts a new series, instead of refusing the document.
        case series = "power_series_2"
        case releasedSeries = "power_series"
        case sinceMs = "since_ms"
        case throughMs = "through_ms"
        case zone = "time_zone"
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encodeIfPresent(baseline.sinceMs, forKey: .sinceMs)
        try container.encodeIfPresent(baseline.throughMs, forKey: .throughMs)
        try container.encode(baseline.zoneName, forKey: .zone)
        try container.encode(series, forKey: .series)
        try container.encodeIfPresent(releasedMeter, forKey: .meter)
        try container.encodeIfPresent(releasedQuarters, forKey: .consumption)
    }

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        let seriesKey = container.contains(.series) ? CodingKeys.series : .releasedSeries
        series = try container.decodeIfPresent(LearnedSeries.self, forKey: seriesKey) ?? LearnedSeries()
        releasedMeter = try container.decodeIfPresent([Double].self, forKey: .meter)
        releasedQuarters = try container.decodeIfPresent(ReleasedConsumption.Quarters.self, forKey: .consumption)
        baseline = Baseline(
            zoneName: try container.decode(String.self, forKey: .zone),
            sinceMs: try container.decodeIfPresent(Int64.self, forKey: .sinceMs),
            throughMs: try container.decodeIfPresent(Int64.self, forKey: .throughMs))
    }
}
