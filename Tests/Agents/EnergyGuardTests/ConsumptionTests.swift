import EnergyGuardRules
import Foundation
import JSON
import Testing
import Wire

@testable import EnergyGuard

@Suite struct ConsumptionTests {
    private typealias Sample = RegisterSamples.Sample

    /// 2024-05-06T00:00:00Z, a Monday.
    private static let startMs: Int64 = 1_714_953_600_000

    private func sample(_ minute: Int64, _ kwh: Double, kw: Double = 6) -> Sample {
        Sample(atMs: Self.startMs + minute * 60_000, kwh: kwh, kw: kw)
    }

    private func periods(
        _ period: ConsumptionPeriod, _ samples: some Sequence<Sample>, minutes: Int64 = 1_440, zone: CivilZone = .utc
    ) -> [Consumption] {
        Consumption.list(
            EnergyCurve(RegisterSamples(samples)).quarters(), by: period, fromMs: Self.startMs,
            toMs: Self.startMs + minutes * 60_000, zone: zone)
    }

    private func kwh(_ periods: [Consumption]) -> [Double?] {
        periods.map { $0.kwh.map { ($0 * 1_000).rounded() / 1_000 } }
    }

    /// The energy up to a minute of a floor that draws 6 kW, and in every other 25 minutes 1.2 kW.
    private func pulsing(_ minute: Int64) -> Double {
        let high: Int64 = minute / 50 * 25 + min(minute % 50, 25)
        return Double(minute + 4 * high) / 50
    }

    /// A day of minutes with a rollover, a reset, wrong values and gaps. `lostKwh` was used between a reading and the reset.
    private func troubledDay(_ random: inout SplitMix64) -> (samples: [Sample], lostKwh: Double) {
        func minute(_ range: Range<Int64>) -> Int64 { .random(in: range, using: &random) }
        let (rollover, reset) = (minute(40..<300), minute(700..<900))
        let wrong = [minute(330..<450): 0, minute(1_000..<1_100): 4e9, minute(1_150..<1_200): 0]
        let gaps = [minute(470..<500)..<minute(500..<680), minute(1_220..<1_300)..<minute(1_300..<1_400)]
        let samples = (Int64(0)...1_440).filter { minute in !gaps.contains { $0.contains(minute) } }.map { minute in
            let shown = (10_000.01 - pulsing(rollover) + pulsing(minute)).truncatingRemainder(dividingBy: 10_000)
            return sample(minute, wrong[minute] ?? (minute < reset ? shown : pulsing(minute) - pulsing(reset)))
        }
        return (samples, pulsing(reset) - pulsing(reset - 1))
    }

    @Test(arguments: UInt64(1)...60)
    func `every order, repetition and grouping of readings gives the same result`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let (samples, lostKwh) = troubledDay(&random)
        let expected = RegisterSamples(samples)
        let day = try #require(periods(.day, expected.samples).first)
        #expect(abs((day.kwh ?? 0) - (pulsing(1_440) - lostKwh)) < 1e-3 && day.isComplete, "\(day)")
        #expect(expected.samples.count < 200)
        // As a detector does: samples gather in the floor's state, and are merged into the stored day from time to time.
        var (stored, waiting) = (RegisterSamples(), RegisterSamples())
        for sample in (samples + samples.filter { _ in Bool.random(using: &random) }).shuffled(using: &random) {
            waiting.insert(sample)
            guard Int.random(in: 0..<150, using: &random) == 0 else { continue }
            stored.merge(try JSONDocument.decode(RegisterSamples.self, from: JSONDocument.encode(waiting)))
            if Bool.random(using: &random) { waiting.subtract(waiting) }
        }
        stored.merge(waiting)
        #expect(stored == expected)
        #expect(periods(.hour, stored.samples) == periods(.hour, samples))
    }

    @Test func `all permutations of one quarter keep the same samples`() {
        let samples = [sample(1, 7), sample(3, 9), sample(3, 9, kw: 1), sample(5, 0), sample(9, 0), sample(9, 2)]
        func check(_ inserted: RegisterSamples, rest: [Sample]) {
            if rest.isEmpty { #expect(inserted.samples == [samples[0], samples[1], samples[3], samples[5]]) }
            for sample in rest {
                var next = inserted
                next.insert(sample)
                check(next, rest: rest.filter { $0 != sample })
            }
        }
        check(RegisterSamples(), rest: samples)
    }

    @Test(arguments: [Int64.max, 175, 180, 181, 194])
    func `each hour is exact, also around a reset`(resetAt: Int64) {
        let hours = periods(
            .hour,
            (0...1_440).map { sample($0, $0 < resetAt ? 1_000 + pulsing($0) : pulsing($0) - pulsing(resetAt - 1)) })
        for (hour, found) in zip(Int64(0)..., hours) {
            let expected = pulsing(60 * hour + 60) - pulsing(60 * hour)
            #expect(abs((found.kwh ?? 0) - expected) < 1e-3 && found.isComplete, "hour \(hour): \(found)")
        }
    }

    @Test func `the first and the last quarter count`() {
        let hours = periods(.hour, (2...21).map { sample($0, Double($0)) }, minutes: 1)
        #expect(kwh(hours) == [19] && hours.map(\.isComplete) == [false])
    }

    @Test func `a backlog replaces the estimate of its gap`() {
        func reading(_ minute: Int64) -> Sample {
            sample(minute, 100 + Double(max(0, minute - 120)) / 30, kw: minute > 120 ? 2 : 0)
        }
        let estimated = periods(.hour, [0, 240].map(reading), minutes: 240)
        #expect(kwh(estimated) == [1, 1, 1, 1] && !estimated.contains(where: \.isComplete))
        let half = periods(.hour, [0, 60, 120, 240].map(reading), minutes: 240)
        #expect(kwh(half) == [0, 0, 2, 2] && half.map(\.isComplete) == [true, true, false, false])
    }

    @Test(arguments: [0.0, 0.5])
    func `a clock that is set back loses no energy`(shiftMinutes: Double) {
        let samples = (Int64(0)...240).map { minute in
            let backMs = minute > 120 ? Int64((60 - shiftMinutes) * 60_000) : 0
            return Sample(atMs: Self.startMs + minute * 60_000 - backMs, kwh: 500 + Double(minute) / 10, kw: 6)
        }
        #expect(kwh(periods(.day, samples)) == [24])
    }

    @Test func `a counter that restarts each day loses nothing`() {
        // It is read hourly, and shows the whole day at midnight.
        let samples = (0...72).map { (hour: Int) in
            let hours: Int = hour == 0 ? 0 : (hour - 1) % 24 + 1
            return sample(Int64(hour) * 60, Double(hours) * 1.5, kw: 1.5)
        }
        #expect(kwh(periods(.day, samples, minutes: 3 * 1_440)) == [36, 36, 36])
    }

    @Test func `a register that is wrong for hours and returns keeps its total`() {
        for fault in [{ $0 / 3 }, { $0 * 1_000 }, { _ in 0 }] as [(Double) -> Double] {
            let samples = (Int64(0)...1_440).map { minute in
                sample(minute, (400..<700).contains(minute) ? fault(9_000 + pulsing(minute)) : 9_000 + pulsing(minute))
            }
            #expect(abs((periods(.day, samples).first?.kwh ?? 0) - pulsing(1_440)) < 1e-3, "\(fault(9_000))")
        }
    }

    @Test func `files that each count from zero are joined where they meet`() {
        let samples = (Int64(0)..<3).flatMap { day in
            (Int64(0)...96).map { sample(day * 1_440 + $0 * 15, Double($0) / 2) }
        }
        #expect(kwh(periods(.day, samples, minutes: 3 * 1_440)) == [48, 48, 48])
    }

    @Test(
        arguments: [
            (48 + 72.0, [48, 24, 24, 24, 48]), (0, [48, nil, nil, nil, 48]), (9_000, [48, nil, nil, nil, 48]),
        ] as [(Double, [Double?])])
    func `a gap of days is bridged only by a register that can be the same`(nextKwh: Double, expected: [Double?]) {
        let samples = (Int64(0)...96).flatMap {
            [sample($0 * 15, Double($0) / 2, kw: 2), sample(4 * 1_440 + $0 * 15, nextKwh + Double($0) / 2, kw: 2)]
        }
        #expect(kwh(periods(.day, samples, minutes: 5 * 1_440)) == expected)
    }

    @Test func `days follow daylight saving time, and are exact across a gap`() throws {
        let file = try Data(contentsOf: URL(filePath: "/usr/share/zoneinfo/Europe/Rome"))
        let rome = try #require(CivilZone(name: "Europe/Rome", file: Array(file)))
        let first = try #require(EnergyTime.milliseconds("2024-10-25T22:00:00Z"))
        // One kilowatt, a reading every ten minutes, and none for five hours on the second day.
        let minutes = stride(from: Int64(0), through: 4 * 1_440, by: 10).filter { !(1_800..<2_100).contains($0) }
        let quarters = EnergyCurve(
            RegisterSamples(minutes.map { Sample(atMs: first + $0 * 60_000, kwh: Double($0) / 60) })
        )
        .quarters()
        func list(_ period: ConsumptionPeriod, days: Range<Int64>) -> [Consumption] {
            Consumption.list(
                quarters, by: period, fromMs: first + days.lowerBound * 86_400_000,
                toMs: first + days.upperBound * 86_400_000, zone: rome)
        }
        let days = list(.day, days: 0..<3)
        #expect(kwh(days) == [24, 25, 24] && days.allSatisfy(\.isComplete))
        #expect(days.map { ($0.toMs - $0.fromMs) / 3_600_000 } == [24, 25, 24])
        let hours = list(.hour, days: 1..<2)
        #expect(kwh(hours) == Array(repeating: 1, count: 24) && hours.count { !$0.isComplete } == 6)
        func borders(_ period: Consumption) -> [String] {
            [period.fromMs, period.toMs].map { EnergyTime.text($0, zone: rome) }
        }
        let (month, week) = (list(.month, days: 0..<1)[0], list(.week, days: 0..<1)[0])
        #expect(borders(month) == ["2024-10-01T00:00:00+02:00", "2024-11-01T00:00:00+01:00"] && !month.isComplete)
        #expect(borders(week) == ["2024-10-21T00:00:00+02:00", "2024-10-28T00:00:00+01:00"])
    }

    @Test func `a register that is read once a day gives exact days and estimated hours`() {
        let samples = (Int64(0)...3).map { sample($0 * 1_440, Double($0 * 12)) }
        let days = periods(.day, samples, minutes: 3 * 1_440)
        #expect(kwh(days) == [12, 12, 12] && days.allSatisfy(\.isComplete))
        #expect(periods(.hour, samples, minutes: 60).map(\.isComplete) == [false])
    }

    @Test func `an unmoved register is complete only if the meter reported`() {
        #expect(periods(.day, [sample(0, 5), sample(1_440, 5)]).map(\.isComplete) == [false])
        let quiet = periods(.day, (0...96).map { sample($0 * 15, 5, kw: 0) })
        #expect(kwh(quiet) == [0] && quiet.map(\.isComplete) == [true])
        #expect(periods(.day, (0...96).map { sample($0 * 15, 5, kw: 6) }).map(\.quality) == [.disputed])
        #expect(kwh(periods(.day, [])) == [nil])
    }

    @Test(arguments: [Int64(60), 1_440])
    func `a file fills in only what the meter knows less well`(everyMinutes: Int64) {
        func register(days: ClosedRange<Int64>, kw: Double) -> [Sample] {
            stride(from: days.lowerBound * 1_440, through: days.upperBound * 1_440, by: Int(everyMinutes)).map {
                sample($0, Double($0 - days.lowerBound * 1_440) / 60 * kw)
            }
        }
        // The meter has days 1 and 4, and stands still between them. The file has days 0 to 3.
        let later = register(days: 4...5, kw: 1).map { Sample(atMs: $0.atMs, kwh: $0.kwh + 24) }
        let quarters = EnergyCurve(RegisterSamples(register(days: 1...2, kw: 1) + later)).quarters()
            .refined(by: EnergyCurve(cumulative: register(days: 0...4, kw: 2)).quarters())
        let days = Consumption.list(
            quarters, by: .day, fromMs: Self.startMs, toMs: Self.startMs + 5 * 86_400_000, zone: .utc)
        #expect(kwh(days) == [48, 24, 48, 48, 24] && days.allSatisfy(\.isComplete))
    }

    @Test func `a range yields the same quarters as the whole curve`() {
        var random = SplitMix64(seed: 1)
        let curve = EnergyCurve(RegisterSamples(troubledDay(&random).samples))
        for hour in Int64(0)..<24 {
            let range = Self.startMs + hour * 3_600_000..<Self.startMs + (hour + 1) * 3_600_000
            #expect(curve.quarters(in: range) == curve.quarters().filter { range.contains($0.startMs) })
        }
    }
}
