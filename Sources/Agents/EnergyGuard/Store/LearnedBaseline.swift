import EnergyGuardRules

/// What has been learned of a floor as it is kept in the cluster, under `energy:p{n}:baseline`, with how far it goes. Each
/// weekday has a document of its own (``LearnedDay``): learning rewrites one of them, not the whole week.
///
/// What decides what is learned is the time of the newest observation in it, as with the detector's state: it also
/// holds when the topic has been recreated and counts from zero. Partition and offset show operators where that is.
struct LearnedBaseline: Equatable, Sendable {
    /// Partition of the readings topic that the floor's readings are in.
    var partition: UInt32
    /// All of the floor's readings before this offset are learned.
    var offset: UInt64
    /// What is usual at each half hour of the week.
    var baseline: Baseline
    /// The floor's power as a series.
    var series = LearnedSeries()
    /// Where the known consumption ends; nil before the first observation.
    private(set) var meter: QuarterMeter?
    /// Energy use that has not been moved to the monthly documents yet: at most about a day.
    private(set) var consumption = ConsumptionQuarters()

    /// What is to be stored once `observations` are learned, given what is stored (nil for nothing); nil when there is
    /// nothing new among them.
    static func learning(
        _ observations: [Observation], stored: LearnedBaseline?, partition: UInt32, offset: UInt64,
        settings: EnergySettings
    ) -> LearnedBaseline? {
        let zone = settings.baseline.zone
        var learned = continuing(stored, zone: zone)
        var isNew = false
        for observation in observations where learned.baseline.learn(observation, zone: zone) {
            isNew = true
            let place = Baseline.Place(ms: observation.timestampMs, zone: zone)
            learned.series.learn(observation, halfHour: place.index, settings: settings.patterns)
            learned.count(observation)
        }
        guard isNew else { return nil }
        learned.partition = partition
        learned.offset = offset
        return learned
    }

    /// The baseline to go on with. One that was learned by another clock is started again: its buckets are other half hours.
    static func continuing(_ stored: LearnedBaseline?, zone: CivilZone) -> LearnedBaseline {
        var learned = stored ?? LearnedBaseline(partition: 0, offset: 0, baseline: Baseline(zoneName: zone.name))
        if learned.baseline.zoneName != zone.name {
            learned.baseline = Baseline(zoneName: zone.name, throughMs: learned.baseline.throughMs)
        }
        return learned
    }

    /// Puts a baseline together from what is stored; nil when there is nothing. Weekdays that were learned by another clock have other
    /// half hours, and are left out.
    static func joined(_ stored: LearnedBaseline?, _ days: [LearnedDay]) -> LearnedBaseline? {
        // Weekdays are stored first: a detector may have died before the rest.
        let first = days.first.map {
            LearnedBaseline(partition: 0, offset: 0, baseline: Baseline(zoneName: $0.zoneName))
        }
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

    private mutating func count(_ observation: Observation) {
        // While the register is in doubt the consumption is unknown, not zero.
        guard meter == nil || observation.dkwh != nil else { return }
        let (atMs, usedKwh) = (observation.timestampMs, observation.usedKwh)
        var present = meter ?? QuarterMeter(atMs: atMs, usedKwh: usedKwh)
        consumption.add(present.pass(atMs: atMs, usedKwh: usedKwh))
        meter = present
    }

    /// Removes and returns the energy use once a day, to be stored in the monthly documents. Those are large, so they are not
    /// written more often, and each floor has its own time of day for it.
    mutating func takeConsumption(floor: Int) -> [QuarterEnergy] {
        guard consumption.spansDays(shiftedBy: floor) else { return [] }
        defer { consumption = ConsumptionQuarters() }
        return consumption.sorted
    }
}

extension LearnedBaseline: Codable {
    enum CodingKeys: String, CodingKey {
        case partition, offset, meter, consumption
        case series = "power_series"
        case sinceMs = "since_ms"
        case throughMs = "through_ms"
        case zone = "time_zone"
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(partition, forKey: .partition)
        try container.encode(offset, forKey: .offset)
        try container.encodeIfPresent(baseline.sinceMs, forKey: .sinceMs)
        try container.encodeIfPresent(baseline.throughMs, forKey: .throughMs)
        try container.encode(baseline.zoneName, forKey: .zone)
        try container.encode(series, forKey: .series)
        try container.encodeIfPresent(meter, forKey: .meter)
        try container.encode(consumption, forKey: .consumption)
    }

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        partition = try container.decode(UInt32.self, forKey: .partition)
        offset = try container.decode(UInt64.self, forKey: .offset)
        series = try container.decodeIfPresent(LearnedSeries.self, forKey: .series) ?? LearnedSeries()
        meter = try container.decodeIfPresent(QuarterMeter.self, forKey: .meter)
        consumption =
            try container.decodeIfPresent(ConsumptionQuarters.self, forKey: .consumption) ?? ConsumptionQuarters()
        baseline = Baseline(
            zoneName: try container.decode(String.self, forKey: .zone),
            sinceMs: try container.decodeIfPresent(Int64.self, forKey: .sinceMs),
            throughMs: try container.decodeIfPresent(Int64.self, forKey: .throughMs))
    }
}
