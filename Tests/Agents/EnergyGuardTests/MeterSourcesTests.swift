import EnergyGuardRules
import Testing
import Wire

@Suite struct MeterSourcesTests {
    /// 2026-03-01T00:00:00Z.
    private static let startMs: Int64 = 1_772_323_200_000

    private func samples(minutes: some Sequence<Int>, _ values: (Double, inout Reading) -> Void) -> MeterSamples {
        var samples = MeterSamples()
        for minute in minutes {
            var reading = Reading(piano: 1, timestampMs: Self.startMs + Int64(minute) * 60_000)
            values(Double(minute), &reading)
            samples.insert(reading, atMs: reading.timestampMs)
        }
        return samples
    }

    /// A register that shows `origin` at the start, and rises steadily.
    private func register(_ minutes: some Sequence<Int>, origin: Double, kw: Double = 6) -> MeterSamples {
        samples(minutes: minutes) { $1.kwh = origin + $0 * kw / 60 }
    }

    private func hours(
        _ count: Int64, live: MeterSamples = MeterSamples(), _ files: [MeterSources.File] = [],
        corrections: [MeterCorrection] = []
    )
        -> [Consumption]
    {
        let range = Self.startMs..<Self.startMs + count * 3_600_000
        let meter = MeterSources(live: live, files: files, corrections: MeterCorrections(corrections)).quarters(
            in: range)
        return Consumption.list(of: meter, by: .hour, fromMs: range.lowerBound, toMs: range.upperBound, zone: .utc)
    }

    private func rounded(_ values: [Double?]) -> [Double?] { values.map { $0.map { ($0 * 1e4).rounded() / 1e4 } } }

    @Test func `a factor and netting apply from their dates, and not to a utility's intervals`() {
        let live = samples(minutes: 0...180) { ($1.kwh, $1.exportedKwh) = ($0 / 10, $0 / 30) }
        let file = MeterSources.File(register(180...240, origin: 0), isSummed: true)
        let found = hours(
            4, live: live, [file],
            corrections: [
                .factor(factor: 10, fromMs: Self.startMs + 3_600_000),
                .netPhases(isOn: true, fromMs: Self.startMs + 7_200_000),
            ])
        #expect(rounded(found.map(\.kwh)) == [6, 60, 40, 6])
        #expect(rounded(found.map(\.exportedKwh)) == [2, 20, 0, nil])
    }

    @Test func `an overriding file replaces live values except in its gaps, and stated energy replaces both`() {
        let sums: [Double] = [0, 1, 1, 2, 3]
        let file = samples(minutes: [0, 60, 120, 180, 240]) { ($1.kwh, $1.kw) = (sums[Int($0) / 60], 1) }
        let stated = MeterCorrection.energy(
            fromMs: Self.startMs, toMs: Self.startMs + 3_600_000, kwh: 9, exportedKwh: nil)
        let found = hours(
            4, live: register(0...240, origin: 5), [.init(file, isSummed: true, overrides: true)], corrections: [stated]
        )
        #expect(rounded(found.map(\.kwh)) == [9, 6, 1, 1])
    }

    @Test func `a load that often runs between the samples of power is no change of meter`() {
        let live = samples(minutes: stride(from: 0, through: 1_380, by: 60)) { minute, reading in
            let runs = (minute / 360).rounded(.down)
            (reading.kwh, reading.kw) = (10 + minute / 600 + 5 * runs, 0.1)
        }
        #expect(rounded([hours(23, live: live).compactMap(\.kwh).reduce(0, +)]) == [17.3])
    }

    @Test func `limits apply to power and current times the factor, from its date on`() {
        var probe = EngineProbe()
        probe.rules.factors[1] = MeterCorrections([.factor(factor: 40, fromMs: EngineProbe.start + 10_000)]).factors
        #expect(probe.read(0, kw: 1, amp: 4).isEmpty)
        #expect(probe.read(10, kw: 1, amp: 4).map(\.finding.value) == [40, 160])
    }

    @Test func `a change of meter is found by its power, or recorded`() {
        func meter(kw: Double?) -> MeterSamples {
            samples(minutes: stride(from: 0, through: 120, by: 5)) { minute, reading in
                let origin: Double = minute < 40 ? 10 : 30
                (reading.kwh, reading.kw) = (origin + minute / 100, kw)
            }
        }
        #expect(rounded(hours(2, live: meter(kw: 0.6)).map(\.kwh)) == [0.6, 0.6])
        #expect(rounded(hours(2, live: meter(kw: nil)).map(\.kwh)) == [20.6, 0.6])
        let swap = MeterCorrection.swap(atMs: Self.startMs + 1_800_000, oldKwh: 10.37, newKwh: 30.37)
        #expect(rounded(hours(2, live: meter(kw: nil), corrections: [swap]).map(\.kwh)) == [0.6, 0.6])
    }

    @Test func `exported energy has its own register, and is unknown without one`() {
        let both = hours(2, live: samples(minutes: 0...120) { ($1.kwh, $1.exportedKwh) = (50 + $0 / 60, 9 + $0 / 20) })
        #expect(rounded(both.map(\.kwh)) == [1, 1] && rounded(both.map(\.exportedKwh)) == [3, 3])
        #expect(hours(2, live: register(0...120, origin: 50)).map(\.exportedKwh) == [nil, nil])
    }

    @Test func `power alone is integrated in any order, and not across an outage`() {
        var random = SplitMix64(seed: 1)
        let minutes = Array(0...60) + Array(240...300)
        let arrivals = (minutes + minutes).shuffled(using: &random)
        let found = hours(5, live: samples(minutes: arrivals) { $1.kw = $0 <= 60 ? $0 / 10 : -2 })
        #expect(rounded(found.map(\.kwh)) == [3, nil, nil, nil, 0])
        #expect(rounded(found.map(\.exportedKwh)) == [0, nil, nil, nil, 2])
        #expect(found.map(\.isComplete) == [true, false, false, false, true])
    }

    @Test func `a rare register outranks frequent power`() {
        let live = MeterSamples(merging: [register([0, 120], origin: 70), samples(minutes: 0...180) { $1.kw = 5 }])
        #expect(rounded(hours(3, live: live).map(\.kwh)) == [6, 6, 5])
    }

    @Test func `a large site that reports no power keeps its energy and loses its spikes`() {
        let live = samples(minutes: stride(from: 0, through: 180, by: 15)) { $1.kwh = $0 == 90 ? 9e6 : 1e5 + $0 * 20 }
        #expect(rounded(hours(3, live: live).map(\.kwh)) == [1_200, 1_200, 1_200])
    }

    @Test func `files of the meter's register are joined to each other and to live readings`() {
        let files = [register(70...110, origin: 900), register(0...40, origin: 900)]
        let found = hours(3, live: register(130...180, origin: 900), files.map { .init($0, isSummed: false) })
        #expect(rounded(found.map(\.kwh)) == [6, 6, 6] && found.allSatisfy(\.isComplete))
    }

    @Test(arguments: [false, true])
    func `a file with another origin fills in only what the meter lacks`(isSummed: Bool) {
        let file = register(stride(from: 0, through: 240, by: 15), origin: 0, kw: 4)
        let found = hours(4, live: register(60...180, origin: 12), [.init(file, isSummed: isSummed)])
        #expect(rounded(found.map(\.kwh)) == [4, 6, 6, 4])
    }

    @Test(arguments: [false, true])
    func `the newer of two overlapping files counts`(isSummed: Bool) {
        let files = [register(60...180, origin: 100, kw: 7), register(0...120, origin: 100)]
        #expect(rounded(hours(3, files.map { .init($0, isSummed: isSummed) }).map(\.kwh)) == [6, 7, 7])
    }

    @Test func `summed files that meet inside a quarter lose nothing`() {
        let files = [20...50, 0...20, 50...60].map { register($0, origin: -Double($0.lowerBound) / 10 + 1) }
        let found = hours(1, files.map { .init($0, isSummed: true) })
        #expect(rounded(found.map(\.kwh)) == [6] && found[0].isComplete)
    }

    @Test func `quarters and years divide the same energy`() {
        let quarters = EnergyCurve(register(stride(from: -90_000, through: 60, by: 60), origin: 1e4).drawn).quarters()
        func list(by period: ConsumptionPeriod, fromMs: Int64) -> [Consumption] {
            Consumption.list(quarters, by: period, fromMs: fromMs, toMs: Self.startMs + 3_600_000, zone: .utc)
        }
        #expect(rounded(list(by: .quarter, fromMs: Self.startMs + 1).map(\.kwh)) == [1.5, 1.5, 1.5, 1.5])
        // January and February have 1,416 of the 1,500 hours before the start.
        let years = list(by: .year, fromMs: Self.startMs - 90_000 * 60_000)
        #expect(rounded(years.map(\.kwh)) == [504, 8_502])
        #expect(years.map(\.fromMs) == [1_735_689_600_000, 1_767_225_600_000])
    }
}
