import Wire

/// What is usual on one floor around the present, and whether a reading is.
///
/// Of the baseline it holds the half hours near by and those of a Sunday: a value that is usual in any of them is no outlier.
/// People come half an hour earlier or later, and ``IdleDay`` reports a day that is as quiet as a Sunday.
package struct FloorPatterns: Equatable, Sendable {
    /// Half hours ahead that are held: the baseline is read again before they are over.
    private static let ahead = 4

    private var buckets: [Int: Baseline.Bucket] = [:]
    private let first: Baseline.Place
    private let sinceMs: Int64?
    private var series: LearnedSeries

    /// The weekdays, 0 (Monday) to 6, that judging readings from `atMs` (ms since 1970) on needs.
    package static func weekdays(atMs: Int64, zone: CivilZone) -> Set<Int> {
        let first = Baseline.Place(ms: atMs, zone: zone)
        return Set([-1, Self.ahead].map { first.advanced(by: $0).weekday } + [first.onSunday.weekday])
    }

    /// What has been learned of a floor, for readings from `atMs` (ms since 1970) on. Without a baseline nothing is usual yet.
    package init(baseline: Baseline?, series: LearnedSeries?, atMs: Int64, zone: CivilZone) {
        first = Baseline.Place(ms: atMs, zone: zone)
        sinceMs = baseline?.sinceMs
        self.series = series ?? LearnedSeries()
        guard let baseline else { return }
        for offset in -1...Self.ahead {
            let place = first.advanced(by: offset)
            for near in [place, place.onSunday] { buckets[near.index] = baseline[near] }
        }
    }

    /// Whether a moment, ms since 1970, lies in the half hours that are held.
    func covers(atMs: Int64, zone: CivilZone) -> Bool {
        let place = Baseline.Place(ms: atMs, zone: zone)
        return (0..<Self.ahead).contains { first.advanced(by: $0) == place }
    }

    /// Judges an observation, whose energy was used in `energyMs`, and takes it in.
    mutating func handle(
        _ observation: Observation, energyMs: Int64?, settings: EnergySettings
    ) -> [(AlertType, AlertCondition.Judgement)] {
        let place = Baseline.Place(ms: observation.timestampMs, zone: settings.baseline.zone)
        let wasteFromMs = series.waste?.range.lowerBound
        series.learn(observation, zone: settings.baseline.zone, settings: settings.patterns)
        // Before every weekday has come twice, the baseline would take a weekend for an outlier.
        let isKnown = sinceMs.map { observation.timestampMs - $0 >= settings.patterns.learningMs } ?? false
        let outlier = isKnown ? judge(.kw, of: observation, at: place, settings.patterns) : nil
        let power = judgePower(observation, outlier: outlier, at: place, isBaselineKnown: isKnown, settings)
        var judgements: [(AlertType, AlertCondition.Judgement)] = [
            (.patternOutlierKw, power), (.idleDay, series.idleFinding.map { .beyond($0) } ?? .cleared),
        ]
        // Waste with another beginning is another alert.
        let waste = series.waste
        if waste == nil || waste?.range.lowerBound != wasteFromMs { judgements.append((.waste, .cleared)) }
        if let waste { judgements.append((.waste, .beyond(waste.finding))) }
        guard isKnown else { return judgements }
        for metric in [Metric.amp, .volt, .dkwh] {
            guard metric != .dkwh || isLearned(energyMs, at: place, observation.timestampMs, settings.patterns),
                let judgement = judge(metric, of: observation, at: place, settings.patterns)
            else { continue }
            // Current and energy follow from power: one event is one alert.
            let isRepetition = metric != .volt && (power.isBeyond || outlier?.isBeyond == true) && judgement.isBeyond
            judgements.append((.outlier(of: metric), isRepetition ? .undecided : judgement))
        }
        return judgements
    }

    /// Power is unusual by the baseline or by the series, and usual again once both agree.
    private func judgePower(
        _ observation: Observation, outlier: AlertCondition.Judgement?, at place: Baseline.Place, isBaselineKnown: Bool,
        _ settings: EnergySettings
    ) -> AlertCondition.Judgement {
        // The baseline is slow to follow a lasting change, and its neighbouring half hours soon learn an outlier. So the last weeks
        // must confirm both the beginning and the end.
        let isCommon = observation.kw.flatMap { series.isCommon($0, at: place, settings: settings.patterns) }
        if let outlier, outlier.isBeyond, isCommon != true { return outlier }
        guard var finding = series.finding else {
            let isOver = outlier == nil || outlier == .cleared && (isCommon != false || observation.isHoliday)
            return isOver ? .cleared : .undecided
        }
        if !isBaselineKnown { finding.severity = .info }
        return isExplained(finding, settings) ? .undecided : .beyond(finding)
    }

    /// Whether the baseline expects what has surprised the series, which remembers only a few weeks: people who come half an hour
    /// early, a day as quiet as a Sunday, or the first day of work after a long closure.
    private func isExplained(_ finding: Alert.Finding, _ settings: EnergySettings) -> Bool {
        guard let atMs = finding.readings?.last?.timestampMs, let expected = finding.expected else { return false }
        let place = Baseline.Place(ms: atMs, zone: settings.baseline.zone)
        func power(at place: Baseline.Place) -> RunningStatistics? {
            buckets[place.index].flatMap { $0[.kw].count > 0 ? $0[.kw] : nil }
        }
        switch finding.anomaly {
        case .drift:
            return false
        case .flatLine:
            guard let sunday = power(at: place.onSunday) else { return false }
            return abs(finding.value - sunday.mean) + sunday.standardDeviation <= settings.patterns.leastSpread
        case .jump, .levelShift, .variability, .outlier, nil:
            let deviation = finding.value - (expected.lowerBound + expected.upperBound) / 2
            func isNear(_ value: Double, spread: Double) -> Bool {
                abs(finding.value - value) < min(max(spread, abs(deviation) / 2), abs(deviation))
            }
            // A load that has just dropped to its Sunday level has failed; one that never rose has a day off.
            let staysLow = deviation < 0 && isNear(finding.readings?.first?.value ?? finding.value, spread: 0)
            return ([place] + Self.places(like: place, isLow: staysLow)).compactMap(power).contains {
                isNear($0.mean, spread: $0.standardDeviation)
            }
        }
    }

    /// Other half hours whose values are usual at a place, too.
    private static func places(like place: Baseline.Place, isLow: Bool) -> [Baseline.Place] {
        [place.advanced(by: -1), place.advanced(by: 1)] + (isLow ? [place.onSunday] : [])
    }

    /// Whether energy was used in about the time in which that was learned on the floor: a meter may report more often since.
    private func isLearned(
        _ energyMs: Int64?, at place: Baseline.Place, _ atMs: Int64, _ settings: PatternSettings
    ) -> Bool {
        guard let energyMs, let kw = usual(.kw, at: place, atMs, settings),
            let kwh = usual(.dkwh, at: place, atMs, settings), kw.mean > 0
        else { return true }
        let learnedMs = kwh.mean / kw.mean * 3_600_000
        return (0.5...2).contains(Double(energyMs) / learnedMs)
    }

    /// Compares a value with the baseline; nil if either is missing.
    private func judge(
        _ metric: Metric, of observation: Observation, at place: Baseline.Place, _ settings: PatternSettings
    ) -> AlertCondition.Judgement? {
        let atMs = observation.timestampMs
        guard let value = observation[metric], let usual = usual(metric, at: place, atMs, settings) else { return nil }
        // On a holiday any part of the building may be closed.
        if observation.isHoliday, metric != .volt, value < usual.mean { return .cleared }
        let near = Self.places(like: place, isLow: value < usual.mean)
        let others = near.compactMap { self.usual(metric, at: $0, atMs, settings) }
        let distance = ([usual] + others).map { abs(value - $0.mean) / $0.spread }.min() ?? 0
        let deviations = metric == .volt ? settings.deviations : max(settings.deviations, series.toleratedDeviations)
        let score = distance * settings.alertScore / deviations
        if score < settings.alertScore { return score < settings.alertScore / 2 ? .cleared : .undecided }
        let width = usual.spread * deviations
        let reading = Alert.Evidence(timestampMs: atMs, value: value)
        return .beyond(
            Alert.Finding(
                value: value, expected: usual.mean - width...usual.mean + width, score: score, anomaly: .outlier,
                readings: metric == .kw ? series.evidence(upTo: reading) : [reading],
                severity: settings.severity(score: score)))
    }

    /// Mean and spread of a half hour that is known well enough.
    private func usual(
        _ metric: Metric, at place: Baseline.Place, _ atMs: Int64, _ settings: PatternSettings
    ) -> (mean: Double, spread: Double)? {
        guard let statistics = buckets[place.index]?[metric], statistics.count >= settings.bucketCountMin, let sinceMs
        else { return nil }
        // The readings of one half hour are alike: how much the weeks differ is known from as many weeks.
        let weeks = max(2, Double(atMs - sinceMs) / Double(7 * CivilTime.dayMs))
        let least = metric == .volt ? settings.voltageSpread : settings.loadSpread
        let spread = max(
            statistics.standardDeviation * (1 + 2 / weeks), least * abs(statistics.mean), settings.leastSpread)
        return (statistics.mean, spread)
    }
}
