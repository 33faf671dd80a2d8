import Glibc
import Wire

/// A made-up office with a main meter, three floors, a sub-meter and solar panels, whose meters agree with each other.
///
/// It reports its past by quarters of an hour, and the present at the interval and the anomaly rate of its settings.
/// Call ``handle(nowMs:)`` again at ``nextDueMs``.
package struct SampleBuilding: Sendable {
    private let shape: LoadShape
    private let settings: SimulatorSettings
    /// Seeded by the time of each reading, so that a past that is generated again after an interruption is the same.
    private var generator = SplitMix64(seed: 0)
    private var registers: [Int: (drawnKwh: Double, exportedKwh: Double)] = [:]
    private var lastMs: Int64
    private var liveRounds = 0
    /// Three nights of the last week, in which the offices' heating stays on.
    private let wastedMs: Range<Int64>

    /// Continues from the meters' newest readings. Without any, it begins with the month before the previous one, so that the
    /// previous month can be compared too.
    package init(latest: [Reading], nowMs: Int64, settings: SimulatorSettings) {
        (self.settings, shape) = (settings, LoadShape(settings: settings))
        let firstMs = (0..<3).reduce(nowMs + 1) { ms, _ in
            ConsumptionPeriod.month.start(of: ms - 1, zone: settings.zone)
        }
        let todayMs = ConsumptionPeriod.day.start(of: nowMs, zone: settings.zone)
        wastedMs = todayMs - 4 * CivilTime.dayMs - CivilTime.dayMs / 2..<todayMs - CivilTime.dayMs - CivilTime.dayMs / 2
        lastMs = latest.map(\.timestampMs).reduce(firstMs - QuarterEnergy.lengthMs, max)
        for reading in latest { registers[reading.piano] = (reading.registerKwh ?? 0, reading.exportedKwh ?? 0) }
    }

    /// When the next readings are due, in milliseconds since 1970.
    package var nextDueMs: Int64 { lastMs + settings.intervalMs }

    /// Returns at most one batch of the readings that are due.
    package mutating func handle(nowMs: Int64) -> [Reading] {
        guard nextDueMs <= nowMs else { return [] }
        let rounds = Int64(max(1, settings.maxBatch / SampleSite.names.count))
        let readings = quarterlyReadings(untilMs: min(nowMs, lastMs + rounds * QuarterEnergy.lengthMs))
        guard readings.isEmpty else { return readings }
        liveRounds += 1
        let rate = settings.anomalyRate
        let isPlanted = liveRounds == SampleSite.firstSurgeRound && rate > 0
        return measure(atMs: nowMs) { isPlanted && $0 == SampleSite.floors[0] ? 1 : rate }
    }

    /// Advances to the last quarter of an hour that begins by `untilMs`, and returns the readings of all quarters on the way.
    package mutating func quarterlyReadings(untilMs: Int64) -> [Reading] {
        let firstMs = ConsumptionPeriod.quarter.start(of: lastMs, zone: .utc) + QuarterEnergy.lengthMs
        let rate = min(SampleSite.pastSurgeRate, settings.anomalyRate)
        return stride(from: firstMs, through: untilMs, by: Int(QuarterEnergy.lengthMs)).flatMap { ms in
            measure(atMs: ms) { _ in rate }
        }
    }

    private mutating func measure(atMs ms: Int64, surgeRate: (_ floor: Int) -> Double) -> [Reading] {
        let hours = Double(ms - lastMs) / 3_600_000
        (lastMs, generator) = (ms, SplitMix64(seed: UInt64(truncatingIfNeeded: ms)))
        let share = shape.share(atMs: ms)
        var loadsKw = zip(SampleSite.floors, settings.floorFactors).map { floor, factor in
            (floor: floor, kw: noisy(settings.fullLoadKw * factor * share) + surgeKw(rate: surgeRate(floor)))
        }
        let hour = CivilTime.weekdayAndHour(localMs: settings.zone.localMs(atMs: ms)).hour
        if wastedMs.contains(ms), !(7..<20).contains(hour) { loadsKw[1].kw += SampleSite.wasteKw }
        let solarKw = noisy(solarKw(atMs: ms))
        // Lifts and stairwells have no meter of their own.
        let mainKw = loadsKw.reduce(0) { $0 + $1.kw } + noisy(0.5 + 2 * share) - solarKw
        loadsKw += [(SampleSite.servers, noisy(1.3)), (SampleSite.solar, -solarKw), (SampleSite.main, mainKw)]
        return loadsKw.map { reading(floor: $0.floor, kw: $0.kw, hours: hours, atMs: ms) }
    }

    private mutating func reading(floor: Int, kw: Double, hours: Double, atMs ms: Int64) -> Reading {
        var register = registers[floor] ?? (settings.initialKwh, 0)
        register.drawnKwh += max(0, kw) * hours
        register.exportedKwh += max(0, -kw) * hours
        registers[floor] = register
        let phases = [0.36, 0.31, 0.33].map { share in
            let volt = settings.nominalVolt + settings.voltNoise * standardNormal(using: &generator)
            let amp = abs(kw) * share * 1_000 / (volt * settings.powerFactor)
            return Reading.Phase(kw: rounded(kw * share, 1_000), amp: rounded(amp, 100), volt: rounded(volt, 10))
        }
        let exports = floor == SampleSite.main || floor == SampleSite.solar
        return Reading(
            piano: floor, kwh: rounded(register.drawnKwh, 10_000),
            exportedKwh: exports ? rounded(register.exportedKwh, 10_000) : nil, kw: rounded(kw, 1_000), phases: phases,
            timestampMs: ms)
    }

    /// The panels' power: a sine over the hours of daylight, which follow the northern seasons, dimmed by each day's clouds.
    private func solarKw(atMs ms: Int64) -> Double {
        let localMs = settings.zone.localMs(atMs: ms)
        let day = Double(CivilTime.floorDivide(localMs, CivilTime.dayMs))
        let summer = -cos(2 * .pi * (day + 10) / 365.25)
        let fromNoon = (CivilTime.weekdayAndHour(localMs: localMs).hour - 12.5) / (6 + 1.5 * summer)
        guard abs(fromNoon) < 1 else { return 0 }
        let clearness = 0.6 + 0.25 * sin(day * 1.7) + 0.15 * sin(day * 0.45)
        return SampleSite.solarPeakKw * (0.85 + 0.15 * summer) * clearness * cos(fromNoon * .pi / 2)
    }

    /// Now and then a floor draws more than its limit, so that there are alerts to see.
    private mutating func surgeKw(rate: Double) -> Double {
        Double.random(in: 0..<1, using: &generator) < rate ? 1.5 * settings.fullLoadKw : 0
    }

    private mutating func noisy(_ kw: Double) -> Double {
        max(0, kw * (1 + settings.powerNoise * standardNormal(using: &generator)))
    }
}

/// The meters, tree and tariff of ``SampleBuilding``.
package enum SampleSite {
    fileprivate static let floors = [1, 2, 3]
    fileprivate static let servers = 31
    fileprivate static let main = 100
    fileprivate static let solar = 101
    fileprivate static let solarPeakKw = 28.0
    /// It doubles the offices' load at night, and is too little to show on the main meter.
    fileprivate static let wasteKw = 1.6
    /// A surge of the past lasts a quarter of an hour, so these are rare.
    fileprivate static let pastSurgeRate = 0.002
    /// This round of live readings always has a surge, so that the first alert comes soon.
    fileprivate static let firstSurgeRound = 2

    /// The name of every meter.
    package static let names: [(floor: Int, name: String)] = [
        (1, "Canteen"), (2, "Offices"), (3, "Workshop"), (servers, "Server room"), (main, "Main meter"),
        (solar, "Solar roof"),
    ]

    /// The server room is fed from the third floor, and everything from the main meter.
    package static let tree = MeterTree(
        name: "Sample building", main: main, entries: [MeterTree.Entry(.meter(servers), parent: .meter(3))])

    /// A business tariff with made-up prices.
    package static var tariff: Tariff {
        var tariff = Tariff(currency: "EUR", price: 0.22)
        tariff.bands = [
            Tariff.Band(name: "Peak", price: 0.29, weekdays: Array(0..<5), fromMinute: 8 * 60, toMinute: 19 * 60),
            Tariff.Band(name: "Night", price: 0.17, fromMinute: 23 * 60, toMinute: 7 * 60),
        ]
        (tariff.exportPrice, tariff.standingPerMonth, tariff.demandPrice) = (0.08, 45, 6.5)
        return tariff
    }
}
