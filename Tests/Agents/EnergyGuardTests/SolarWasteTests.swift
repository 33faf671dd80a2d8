import Testing
import Wire

@testable import EnergyGuard
@testable import EnergyGuardRules

/// An office with solar panels. Day 26 is a Saturday without sun.
struct SolarWasteTests {
    private static func sunKw(day: Double) -> Double {
        Int(day) != 26 && (0.3..<0.75).contains(day - day.rounded(.down)) ? 7 : 0
    }

    /// A steady process of 5 kW runs by day, which the panels usually cover.
    private static func usedKw(day: Double, _ kw: Double, wasted: Range<Double>) -> Double {
        let processKw: Double = (0.3..<0.75).contains(day - day.rounded(.down)) ? 5 : 0
        return kw + processKw + (wasted.contains(day) ? 5 : 0)
    }

    private func quarters(_ change: (Double, Double) -> Double) -> [QuarterEnergy] {
        LiveFloor.office(days: 0..<28, everyMinutes: 60, change).map {
            QuarterEnergy(startMs: $0.timestampMs, kwh: max(0, $0.kw ?? 0) / 4, start: .measured, end: .measured)
        }
    }

    private func kinds(in quarters: [QuarterEnergy]) -> [Waste.Kind] {
        BaseLoadWatch.findings(in: quarters, calendar: HolidayCalendar([]), zone: .utc).map(\.kind)
    }

    /// The inverter's meter reports only while the sun is up.
    private func kinds(hasGeneratorMeter: Bool, used: (Double, Double) -> Double) -> [Waste.Kind] {
        var (main, solar) = (MeterQuarters(), MeterQuarters())
        main.drawn = quarters { used($0, $1) - Self.sunKw(day: $0) }
        main.exported = quarters { Self.sunKw(day: $0) - used($0, $1) }
        solar.exported = quarters { day, _ in Self.sunKw(day: day) }.filter {
            (7..<19).contains($0.startMs / 3_600_000 % 24)
        }
        var consumed = ConsumedEnergy(in: 0..<Int64.max, zone: .utc)
        let visits = MeterTree(main: 1).walk(from: .meter(1), floors: hasGeneratorMeter ? [1, 2] : [1])
        return visits.reversed().flatMap { kinds(in: consumed.add($0, quarters: $0.node.floor == 1 ? main : solar)) }
    }

    @Test(arguments: [true, false]) func `clouds are no waste, and a raised night still is`(hasMeter: Bool) {
        let drawn = quarters { Self.usedKw(day: $0, $1, wasted: 0..<0) - Self.sunKw(day: $0) }
        #expect(kinds(in: drawn) == [.weekend], "the drawn energy alone would mislead")
        #expect(kinds(hasGeneratorMeter: hasMeter) { Self.usedKw(day: $0, $1, wasted: 0..<0) } == [])
        #expect(kinds(hasGeneratorMeter: hasMeter) { Self.usedKw(day: $0, $1, wasted: 22..<22.25) } == [.night])
    }

    @Test func `waste that the sun hides is found by the generator's meter`() {
        #expect(kinds(hasGeneratorMeter: true) { (27.33..<27.75).contains($0) ? $1 + 5 : $1 } == [.weekend])
    }

    @Test(arguments: [true, false]) func `live alerts judge only the nights of a meter that exports`(
        isPowerSigned: Bool
    ) {
        var readings = LiveFloor.office(days: 0..<28, everyMinutes: 60) {
            max(isPowerSigned ? -100 : 0, Self.usedKw(day: $0, $1, wasted: 22..<22.25) - Self.sunKw(day: $0))
        }
        for index in readings.indices where !isPowerSigned { readings[index].exportedKwh = 500 }
        var floor = LiveFloor()
        for first in stride(from: 0, to: readings.count, by: 7) { floor.evaluate(readings[first...].prefix(7)) }
        #expect(floor.alerts.filter { $0.cause == .began }.compactMap(\.unpricedWaste?.kind) == [.night])
    }
}
