import Wire

/// What is usual on one floor around the present, and whether a reading is.
///
/// Of the baseline it holds the half hours near by and those of a Sunday: an office on a holiday is as empty. A value that is usual in any
/// of them is usual: people come half an hour earlier or later.
package struct FloorPatterns: Equatable, Sendable {
    /// Half hours ahead that are held: the baseline is read again before they are over.
    private static let ahead = 4
    /// Smaller differences are none, in the unit of any metric.
    private static let leastSpread = 1e-3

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
        series.learn(observation, halfHour: place.index, settings: settings.patterns)
        // Before every weekday has come twice, a weekend would be an alert.
        guard let sinceMs, observation.timestampMs - sinceMs >= settings.patterns.learningMs else { return [] }
        var judgements: [(AlertType, AlertCondition.Judgement)] = []
        var isPowerUnusual = false
        for metric in Metric.allCases {
            guard let value = observation[metric],
                metric != .dkwh || isLearned(energyMs, at: place, observation.timestampMs, settings.patterns)
            else { continue }
            var judgement = judge(value, metric, at: place, observation.timestampMs, settings.patterns)
            if metric == .kw {
                if !judgement.isBeyond, let finding = series.finding {
                    judgement = isNews(finding, settings) ? .beyond(finding) : .undecided
                }
                isPowerUnusual = judgement.isBeyond
            } else if metric != .volt, isPowerUnusual, case .beyond = judgement {
                // Current and energy follow from power: one event is one alert.
                judgement = .undecided
            }
            judgements.append((.outlier(of: metric), judgement))
        }
        return judgements
    }

    /// Whether a finding of the series is recent, and the calendar does not explain it. The series knows nothing of holidays, nor that
    /// the first day of work after them is an ordinary one.
    private func isNews(_ finding: Alert.Finding, _ settings: EnergySettings) -> Bool {
        guard let atMs = finding.readings?.last?.timestampMs else { return false }
        let place = Baseline.Place(ms: atMs, zone: settings.baseline.zone)
        guard let own = buckets[place.index]?[.kw] else { return false }
        let distance = abs(finding.value - own.mean)
        switch finding.anomaly {
        case .drift: return true
        case .flatLine:
            guard let sunday = buckets[place.onSunday.index]?[.kw] else { return true }
            return abs(finding.value - sunday.mean) + sunday.standardDeviation > Self.leastSpread
        case .levelShift:
            guard finding.expected?.contains(finding.value) == false, distance > own.standardDeviation else {
                return false
            }
        case .jump, .variability, .outlier, nil:
            guard distance > 3 * own.standardDeviation else { return false }
        }
        guard distance > settings.patterns.loadSpread * abs(own.mean) else { return false }
        return !Self.places(like: place, isLow: finding.value < own.mean).contains { other in
            buckets[other.index].map { abs(finding.value - $0[.kw].mean) < distance / 2 } ?? false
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

    private func judge(
        _ value: Double, _ metric: Metric, at place: Baseline.Place, _ atMs: Int64, _ settings: PatternSettings
    ) -> AlertCondition.Judgement {
        guard let usual = usual(metric, at: place, atMs, settings) else { return .undecided }
        let near = Self.places(like: place, isLow: value < usual.mean)
        let others = near.compactMap { self.usual(metric, at: $0, atMs, settings) }
        let distance = ([usual] + others).map { abs(value - $0.mean) / $0.spread }.min() ?? 0
        let score = distance * settings.alertScore / settings.deviations
        if score < settings.alertScore { return score < settings.alertScore / 2 ? .cleared : .undecided }
        let width = usual.spread * settings.deviations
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
        let spread = max(statistics.standardDeviation * (1 + 2 / weeks), least * abs(statistics.mean), Self.leastSpread)
        return (statistics.mean, spread)
    }
}
