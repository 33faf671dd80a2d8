import EnergyGuardRules
import RealData
import Testing

@testable import EnergyGuard

/// Files of others, read as a user would have them read. What is expected comes from the descriptions of the data sets.
@Suite struct RealMeterTests {
    private func meter(_ path: String) throws -> MeterSeries {
        try MeterSeries(text: RealData.text(path))
    }

    @Test(.enabled(if: RealData.has("household-power"), Comment(rawValue: RealData.hint)))
    func `a house's power adds up`() throws {
        let series = try meter("household-power/household_power_2006-12.csv.gz")
        #expect(series.format == .household && series.lines.bad == 0 && series.lines.missing == 4)
        #expect(series.samples.count == 21_992)
        #expect(abs(series.totalKwh - 696.888) < 0.000_5)
        #expect(series.samples.compactMap(\.kw).max() == 9.132 && series.samples.compactMap(\.amp).max() == 39.4)
        #expect(series.samples.compactMap(\.volt).min() == 228.2 && series.samples.compactMap(\.volt).max() == 251.7)
    }

    @Test(
        .enabled(if: RealData.has("combed-floors"), Comment(rawValue: RealData.hint)),
        arguments: [("academic_floor1", 2_136.2), ("academic_floor4", 818.5)])
    func `a floor's register is read`(name: String, kwh: Double) throws {
        let series = try meter("combed-floors/\(name).csv.gz")
        #expect(series.format == .floors && series.lines.bad == 0 && series.samples.count > 41_000)
        #expect(abs(series.totalKwh - kwh) < 0.1)
    }

    /// What the engine makes of a file's readings as if they came from the meter itself: the alerts that people are notified of, and the
    /// energy of all quarters of an hour.
    private func evaluate(_ series: MeterSeries) -> (alerts: [Alert], kwh: Double) {
        var engine = AlertEngine()
        var alerts: [Alert] = []
        var samples = MeterSamples()
        for sample in series.samples {
            let reading = Reading(
                piano: 1, kwh: sample.kwh, kw: sample.kw, amp: sample.amp, volt: sample.volt,
                timestampMs: sample.timestampMs)
            let seen = engine.handle(reading, rules: BuildingRules(), nowMs: reading.timestampMs)
            alerts += seen.alerts.filter { $0.cause == .began || $0.cause == .escalated }
            if let atMs = seen.sampleMs { samples.insert(reading, atMs: atMs) }
        }
        return (alerts, EnergyCurve(samples.drawn).quarters().reduce(0) { $0 + $1.kwh })
    }

    @Test(
        .enabled(if: RealData.has("combed-floors"), Comment(rawValue: RealData.hint)),
        arguments: [
            "academic_floor1", "academic_floor2", "academic_floor3", "academic_floor4", "academic_floor5",
            "academic_lifts",
        ])
    func `consumption is what the floor's own register says`(name: String) throws {
        let series = try meter("combed-floors/\(name).csv.gz")
        let register = try #require(series.samples.last).kwh - series.samples[0].kwh
        let kwh = evaluate(series).kwh
        #expect(abs(kwh - register) <= register / 1_000, "\(kwh) kWh, the register says \(register)")
    }

    @Test(.enabled(if: RealData.has("household-power"), Comment(rawValue: RealData.hint)))
    func `two weeks of a house notify of what is over its limits, and of little else`() throws {
        let series = try meter("household-power/household_power_2006-12.csv.gz")
        let alerts = evaluate(series).alerts
        let days =
            Double(series.samples[series.samples.count - 1].timestampMs - series.samples[0].timestampMs) / 86_400_000
        let types = Dictionary(grouping: alerts, by: \.type.rawValue).mapValues(\.count)
        print("    \(alerts.count) alerts in \(days) days: \(types)")
        #expect(Double(alerts.count) / days < 3, "\(types)")
        #expect(types["amp_over"] != nil && types["dkwh_over"] == nil, "\(types)")
    }
}
