import EnergyGuardRules
import Testing

struct SampleBuildingTests {
    /// Whether the first floor surges in each live round of a night.
    private func surges(rate: Double) -> [Bool] {
        var settings = SimulatorSettings()
        settings.anomalyRate = rate
        settings.intervalMs = 1_000
        let midnightMs: Int64 = 1_735_689_600_000
        var building = SampleBuilding(
            latest: [Reading(piano: 1, kwh: 1, timestampMs: midnightMs)], nowMs: midnightMs, settings: settings)
        return (0..<400).map { _ in building.handle(nowMs: building.nextDueMs)[0].kw ?? 0 > settings.fullLoadKw }
    }

    @Test(arguments: 0..<Int64(7)) func `the past has one waste, in the offices`(weekday: Int64) {
        let (settings, nowMs) = (SimulatorSettings(), 1_735_732_800_000 + weekday * 53 * 86_400_000)
        var building = SampleBuilding(latest: [], nowMs: nowMs, settings: settings)
        let byFloor = Dictionary(grouping: building.quarterlyReadings(untilMs: nowMs), by: \.piano)
        let found = [1, 2, 3, 31].flatMap { floor in
            let samples = byFloor[floor, default: []].reduce(into: MeterSamples()) {
                $0.insert($1, atMs: $1.timestampMs)
            }
            let quarters = EnergyCurve(samples.drawn).quarters()
            return BaseLoadWatch.findings(in: quarters, calendar: HolidayCalendar(), zone: settings.zone).map { _ in
                floor
            }
        }
        #expect(found == [2])
    }

    @Test func `live readings follow the anomaly rate, and the second has an anomaly`() {
        #expect(!surges(rate: 0).contains(true))
        #expect(surges(rate: 1e-9).firstIndex(of: true) == 1)
        #expect((40...80).contains(surges(rate: 0.15).count { $0 }))
    }
}
