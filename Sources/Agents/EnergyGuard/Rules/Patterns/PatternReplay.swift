/// Feeds one series to the alert engine as the power of a floor, without a cluster.
///
/// It learns and renews the floor's patterns through the same calls as the live detector, so both raise the same alerts.
package struct PatternReplay: Sendable {
    /// Series may be in any unit. The models keep values as `Float`, whose range leaves room for their differences.
    package static let values = -1e30...1e30

    private static let floor = 0

    private let settings: EnergySettings
    private let rules: BuildingRules
    private var engine: AlertEngine
    private var baseline: Baseline
    private var series = LearnedSeries()
    private var receivedMs = Int64.min

    /// A floor of which nothing is known, in a building with these holidays and without limits.
    package init(settings: EnergySettings, calendar: HolidayCalendar = HolidayCalendar()) {
        var settings = settings
        (settings.reading.kw, settings.reading.earliestMs) = (Self.values, 0)
        var rules = BuildingRules(thresholds: Thresholds(standard: FloorThresholds()))
        rules.calendar = calendar
        (self.settings, self.rules) = (settings, rules)
        engine = AlertEngine(settings: settings)
        baseline = Baseline(zoneName: settings.baseline.zone.name)
    }

    /// Evaluates the value of a moment, ms since 1970, and returns the pattern alerts, idle days and waste that begin with it.
    package mutating func handle(_ value: Double, atMs: Int64) -> [Alert] {
        let zone = settings.baseline.zone
        if atMs > receivedMs, !engine.knowsPatterns(floor: Self.floor, atMs: atMs) {
            engine.restore(FloorPatterns(baseline: baseline, series: series, atMs: atMs, zone: zone), floor: Self.floor)
        }
        receivedMs = max(receivedMs, atMs)
        let evaluation = engine.handle(
            Reading(piano: Self.floor, kw: value, timestampMs: atMs), rules: rules, nowMs: receivedMs)
        if let observation = evaluation.observation, baseline.learn(observation, zone: zone) {
            series.learn(observation, zone: zone, settings: settings.patterns)
        }
        return evaluation.alerts.filter { $0.revision == 1 && [.patternOutlierKw, .idleDay, .waste].contains($0.type) }
    }
}
