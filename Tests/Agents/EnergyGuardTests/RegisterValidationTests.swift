import EnergyGuardRules
import Testing

@testable import EnergyGuard

@Suite struct RegisterValidationTests {
    /// The readings of a load whose power is given by the minute. `change` alters or drops each.
    private func readings(
        days: Int = 1, every step: Int = 15, kw: (Int) -> Double, _ change: (Int, inout Reading?) -> Void = { _, _ in }
    ) -> [Reading] {
        var kwh = 8_000.0
        return (0...days * 1_440).compactMap { minute in
            defer { kwh += kw(minute) / 60 }
            guard minute.isMultiple(of: step) else { return nil }
            var reading: Reading? = Reading(
                piano: 1, kwh: kwh, kw: kw(minute), timestampMs: FaultyMeter.startMs + Int64(minute) * 60_000)
            change(minute, &reading)
            return reading
        }
    }

    private func summary(_ readings: [Reading], days: Int = 1, _ corrections: [MeterCorrection] = []) -> String {
        summary(FaultyMeter.live(readings, corrections: corrections), days: days)
    }

    private func summary(_ quarters: MeterQuarters, days: Int = 1) -> String {
        let row = FaultyMeter.report(quarters, 0..<96 * days)
        let review = row.review.map {
            ", \($0.cause) \($0.drawn.countedKwh.thousandths) or \($0.drawn.alternativeKwh.thousandths)"
        }
        return
            "\(row.current.total.kwh?.thousandths ?? -1) \(row.current.total.quality), peak \(row.current.peak?.kw.thousandths ?? -1)"
            + review.joined()
    }

    @Test func `a short load is explained by its power`() {
        #expect(summary(readings(every: 1) { (62..<72).contains($0) ? 21.1 : 0.1 }) == "5.9 measured, peak 14.1")
    }

    @Test func `a load in an outage counts, and another meter does not`() {
        func outage(kw: Double) -> String {
            summary(
                readings(kw: { (600..<840).contains($0) ? kw + 0.01 : 0.01 }) {
                    if (481..<840).contains($0) { $1 = nil }
                })
        }
        #expect(outage(kw: 11) == "44.24 disputed, peak 0.01, jump 44.06 or 0.06")
        #expect(outage(kw: 1_000) == "0.18 missing, peak 0.01, jump 0.0 or 4000.06")
    }

    @Test func `a register that changes its scale is disputed, unless its power never agreed`() {
        func scaled(by factor: Double, after minute: Int) -> String {
            summary(
                readings(kw: { _ in 4 }) {
                    if $0 > minute { $1?.kwh = 8_000 + (Double(minute) + Double($0 - minute) * factor) / 15 }
                })
        }
        #expect(scaled(by: 0.1, after: 720) == "52.8 disputed, peak 4.0, scale 4.8 or 48.0")
        #expect(scaled(by: 1_000, after: 720) == "48048.0 disputed, peak 4.0, scale 48000.0 or 48.0")
        #expect(scaled(by: 0.1, after: 0) == "9.6 measured, peak 0.4")
    }

    @Test func `a stuck register is estimated until a correction settles it`() {
        let stuck = readings(kw: { _ in 4 }) { if $0 > 720 { $1?.kwh = 8_048 } }
        #expect(summary(stuck) == "96.0 estimated, peak 4.0, stall 48.0 or 0.0")
        #expect(summary(stuck, [.factor(factor: 2, fromMs: nil)]) == "192.0 estimated, peak 8.0, stall 96.0 or 0.0")
        let accepted = MeterCorrection.energy(
            fromMs: FaultyMeter.time(48), toMs: FaultyMeter.time(96), kwh: 48, exportedKwh: nil)
        #expect(summary(stuck, [accepted]) == "96.0 measured, peak 4.0")
    }

    @Test(arguments: [true, false])
    func `a late register sets no peak`(hasPower: Bool) {
        let late = readings(every: 5, kw: { _ in 30 }) {
            if (120..<180).contains($0) { $1?.kwh = 8_060 }
            if !hasPower { $1?.kw = nil }
        }
        #expect(summary(late) == "720.0 measured, peak 30.0")
    }

    @Test(arguments: [true, false])
    func `zeros before the first value are no register`(hasPower: Bool) {
        let inverter = readings(kw: { $0 < 360 ? 0 : 5 }) {
            if $0 < 360 { $1?.kwh = 0 }
            if !hasPower { $1?.kw = nil }
        }
        #expect(summary(inverter) == "90.0 disputed, peak 5.0, jump 0.0 or 8000.0")
    }

    @Test(arguments: [8, 40, 48, 200])
    func `a swap is found by its registers`(statedQuarter: Int) {
        let swapped = readings(kw: { _ in 4 }) { if $0 > 600 { $1?.kwh? -= 8_037 } }
        #expect(
            summary(swapped, [.swap(atMs: FaultyMeter.time(statedQuarter), oldKwh: 8_040, newKwh: 3)])
                == "96.0 measured, peak 4.0")
        #expect(
            summary(swapped, [.swap(atMs: FaultyMeter.time(statedQuarter), oldKwh: 500, newKwh: 3)]) == summary(swapped)
        )
    }

    @Test(arguments: [true, false], [1, 3])
    func `innocent standstills are measured`(hasPower: Bool, days: Int) {
        let meters = [
            "off at night": readings(days: days) { (480..<960).contains($0 % 1_440) ? 450 : 0 },
            "one charge": readings(days: days) { (487..<600).contains($0) ? 11 : 0 },
            "whole kWh": readings(days: days, every: 5, kw: { _ in 0.7 }) { $1?.kwh?.round(.down) },
            "updated hourly": readings(days: days, every: 5, kw: { _ in 30 }) { $1?.kwh = Double(100 + $0 / 60 * 30) },
            "exports at noon": readings(days: days, kw: { (600..<900).contains($0 % 1_440) ? 0 : 2 }) {
                if $1?.kw == 0 { $1?.kw = -3 }
            },
        ]
        for (name, var meter) in meters {
            for index in meter.indices where !hasPower { meter[index].kw = nil }
            #expect(summary(meter, days: days).contains("measured"), "\(name)")
        }
    }

    @Test(arguments: [true, false])
    func `a lacking row is missing, and a row of zero is measured`(recordsGaps: Bool) throws {
        func file(without lacking: Range<Int>) throws -> String {
            let rows = (0..<24).filter { !lacking.contains($0) }.map {
                "\(EnergyTime.text(FaultyMeter.time(4 * $0))),\($0 % 3)\n"
            }
            return summary(
                try FaultyMeter.imported("Start,Consumption (kWh)\n" + rows.joined(), recordsGaps: recordsGaps))
        }
        #expect(try file(without: 0..<0) == "24.0 measured, peak 2.0")
        #expect(try file(without: 6..<12) == "18.0 missing, peak 2.0, gap 0.0 or 0.0")
        #expect(try file(without: 7..<8) == "23.0 missing, peak 2.0, gap 0.0 or 0.0")
        if recordsGaps { #expect(try file(without: 8..<9) == "22.0 missing, peak 2.0, gap 0.0 or 0.0") }
    }
}
