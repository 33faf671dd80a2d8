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

    @Test func `live readings follow the anomaly rate, and the second has an anomaly`() {
        #expect(!surges(rate: 0).contains(true))
        #expect(surges(rate: 1e-9).firstIndex(of: true) == 1)
        #expect((40...80).contains(surges(rate: 0.15).count { $0 }))
    }
}
