import Wire

/// The power of one floor as a series: readings that follow closely are averaged into steps, and each step is judged.
///
/// It depends only on the floor's observations and their order, so a detector that replays them reaches the same state.
package struct LearnedSeries: Equatable, Sendable {
    /// Step means that an alert shows.
    private static let evidenceMax = 5
    private static let currentVersion = 2

    private var model = SeriesModel()
    private var episode = AnomalyEpisode()
    private var sum = 0.0
    private var readings = 0.0
    private var stepFromMs: Int64?
    private var lastMs: Int64?
    /// The energy used up to the last observation, if that had a register and no power.
    private var lastUsedKwh: Double?
    /// The local day of the last step, counted from 1970.
    private var day: Int64?
    private var recent: [Alert.Evidence] = []
    /// The latest high score of the episode that is going on.
    private(set) var finding: Alert.Finding?
    /// Set while the present day is idle, and the working day before it was not.
    private(set) var idleFinding: Alert.Finding?
    /// Whether the last working day ended idle.
    private var isClosed = false
    private var baseLoad = BaseLoadWatch()

    var waste: Waste? { baseLoad.waste }

    /// A series of which nothing is known.
    package init() {}

    /// See ``OutlierTolerance``.
    var toleratedDeviations: Double { model.tolerance.deviations }

    /// Whether a power is within the tolerance of the last weeks' similar days; nil while too few are known.
    func isCommon(_ kw: Double, at place: Baseline.Place, settings: PatternSettings) -> Bool? {
        model.deviations(of: kw, at: place, settings: settings)
            .map { $0 < max(settings.deviations / 2, toleratedDeviations) }
    }

    /// The means of the last steps, followed by a newer reading.
    func evidence(upTo reading: Alert.Evidence) -> [Alert.Evidence] {
        recent.filter { $0.timestampMs < reading.timestampMs }.suffix(Self.evidenceMax - 1) + [reading]
    }

    /// Learns a floor's next observation. The model skips holidays, so they neither count as usual nor age what is.
    package mutating func learn(_ observation: Observation, zone: CivilZone, settings: PatternSettings) {
        guard let mean = completeStep(with: observation, stepMs: settings.stepMs) else { return }
        let atMs = observation.timestampMs
        recent = recent.suffix(Self.evidenceMax - 1) + [Alert.Evidence(timestampMs: atMs, value: mean)]
        baseLoad.learn(mean, atMs: atMs, isHoliday: observation.isHoliday, zone: zone)
        if mean < 0 || observation.hasExported { baseLoad.recordExport() }
        guard !observation.isHoliday else {
            (episode, finding, idleFinding) = (AnomalyEpisode(), nil, nil)
            return
        }
        let place = Baseline.Place(ms: atMs, zone: zone)
        let today = CivilTime.floorDivide(zone.localMs(atMs: atMs), CivilTime.dayMs)
        if let day, day != today {
            if model.idleDay.isWorkingDay { isClosed = model.idleDay.isIdle }
            model.changeDay(to: place.weekday)
        }
        day = today
        let wasIdle = model.idleDay.isIdle
        let surprise = model.handle(mean, at: place, settings: settings)
        episode.handle(surprise, settings: settings)
        if !episode.isActive {
            finding = nil
        } else if surprise.score >= settings.alertScore {
            finding = Alert.Finding(
                value: surprise.value, expected: surprise.expected, score: surprise.score, anomaly: surprise.kind,
                readings: recent, severity: settings.severity(score: surprise.score))
        }
        if wasIdle, !model.idleDay.isIdle { isClosed = false }
        idleFinding = isClosed ? nil : model.idleDay.finding
    }

    /// Learns the weekly profile from an observation that precedes the floor's first reading.
    package mutating func learn(past observation: Observation, zone: CivilZone) {
        guard let kw = observation.kw, let lastMs, !observation.isHoliday else { return }
        baseLoad.learn(past: kw, atMs: observation.timestampMs, zone: zone)
        let weeksAgo = CivilTime.floorDivide(lastMs - observation.timestampMs, 7 * CivilTime.dayMs)
        model.learn(past: kw, at: Baseline.Place(ms: observation.timestampMs, zone: zone), weeksAgo: Int(weeksAgo))
    }

    /// Adds an observation to the present step, and returns the step's mean power if that completes it.
    private mutating func completeStep(with observation: Observation, stepMs: Int64) -> Double? {
        let atMs = observation.timestampMs
        let elapsedMs = lastMs.map { atMs - $0 } ?? stepMs
        let isRegisterOnly = observation.kw == nil && observation.dkwh != nil
        defer { (lastMs, lastUsedKwh) = (atMs, isRegisterOnly ? observation.usedKwh : nil) }
        guard let kw = observation.kw ?? registerPower(of: observation, elapsedMs: elapsedMs) else { return nil }
        let fromMs = stepFromMs ?? atMs
        (sum, readings, stepFromMs) = (sum + kw, readings + 1, fromMs)
        // The next reading is expected after the same time. If that lies in the next step, this one is complete.
        guard atMs - fromMs + elapsedMs >= stepMs else { return nil }
        defer { (sum, readings, stepFromMs) = (0, 0, nil) }
        return sum / readings
    }

    /// The mean power since the previous observation, for meters that report only their register.
    private func registerPower(of observation: Observation, elapsedMs: Int64) -> Double? {
        guard let lastUsedKwh, observation.dkwh != nil, elapsedMs > 0 else { return nil }
        return (observation.usedKwh - lastUsedKwh) * 3_600_000 / Double(elapsedMs)
    }
}

extension LearnedSeries: Codable {
    private enum CodingKeys: String, CodingKey {
        case version, model, episode, sum, readings, day, recent, finding
        case stepFromMs = "step_from_ms"
        case lastMs = "last_ms"
        case lastUsedKwh = "last_used_kwh"
        case idleFinding = "idle_finding"
        case isClosed = "closed"
        /// The name has the member's version. Releases up to 0.3.0 drop it, and it is then learned anew.
        case baseLoad = "base_load_1"
    }

    /// Writes version 2.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(Self.currentVersion, forKey: .version)
        try container.encode(model, forKey: .model)
        try container.encode(episode, forKey: .episode)
        try container.encode(sum, forKey: .sum)
        try container.encode(readings, forKey: .readings)
        try container.encodeIfPresent(stepFromMs, forKey: .stepFromMs)
        try container.encodeIfPresent(lastMs, forKey: .lastMs)
        try container.encodeIfPresent(lastUsedKwh, forKey: .lastUsedKwh)
        try container.encodeIfPresent(day, forKey: .day)
        try container.encode(recent, forKey: .recent)
        try container.encodeIfPresent(finding, forKey: .finding)
        try container.encodeIfPresent(idleFinding, forKey: .idleFinding)
        if isClosed { try container.encode(true, forKey: .isClosed) }
        try container.encode(baseLoad, forKey: .baseLoad)
    }

    /// Reads version 2 and the series of release 0.1.0, which has no version. Refuses a later version.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        switch try container.decodeIfPresent(Int.self, forKey: .version) {
        case nil:
            model = try SeriesModel(released: container.superDecoder(forKey: .model))
        case Self.currentVersion:
            model = try container.decode(SeriesModel.self, forKey: .model)
            episode = try container.decode(AnomalyEpisode.self, forKey: .episode)
            finding = try container.decodeIfPresent(Alert.Finding.self, forKey: .finding)
        case let version?:
            throw DecodingError.dataCorruptedError(
                forKey: .version, in: container, debugDescription: "version \(version) needs a later release")
        }
        sum = try container.decode(Double.self, forKey: .sum)
        readings = try container.decode(Double.self, forKey: .readings)
        stepFromMs = try container.decodeIfPresent(Int64.self, forKey: .stepFromMs)
        lastMs = try container.decodeIfPresent(Int64.self, forKey: .lastMs)
        lastUsedKwh = try container.decodeIfPresent(Double.self, forKey: .lastUsedKwh)
        day = try container.decodeIfPresent(Int32.self, forKey: .day).map { Int64($0) }
        recent = try container.decode([Alert.Evidence].self, forKey: .recent)
        idleFinding = try container.decodeIfPresent(Alert.Finding.self, forKey: .idleFinding)
        isClosed = try container.decodeIfPresent(Bool.self, forKey: .isClosed) ?? false
        baseLoad = try container.decodeIfPresent(BaseLoadWatch.self, forKey: .baseLoad) ?? BaseLoadWatch()
    }
}
