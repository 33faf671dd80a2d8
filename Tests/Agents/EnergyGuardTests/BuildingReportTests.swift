import ApplicationKit
import EnergyGuardRules
import Testing
import Wire

@testable import EnergyGuard

/// Reports on meters whose registers are sampled from a given power.
private struct Site {
    var zone = CivilZone.utc
    var tree = MeterTree()
    var tariff: Tariff?
    var later: [Tariff] = []
    var marketPrices: [Int64: Double] = [:]
    var meters: [Int: MeterQuarters] = [:]

    /// Milliseconds since 1970 of a local time such as `2024-03-31` or `2024-03-31T14:15`.
    func ms(_ text: String) throws -> Int64 {
        let localMs = try #require(EnergyTime.milliseconds(text + (text.count == 10 ? "T00:00:00Z" : ":00Z")))
        return try #require(zone.moments(localMs: localMs).first)
    }

    /// Adds readings every `minutes`. `kw` returns the mean power from a local hour on, negative for export.
    mutating func meter(
        _ floor: Int, _ from: String, _ to: String, minutes: Int64 = 15, kw: (_ hour: Double, _ ms: Int64) -> Double
    ) throws {
        var (drawn, exported) = ([RegisterSamples.Sample](), [RegisterSamples.Sample]())
        var (drawnKwh, exportedKwh) = (0.0, 0.0)
        for atMs in stride(from: try ms(from), through: try ms(to), by: Int(minutes) * 60_000) {
            drawn.append(.init(atMs: atMs, kwh: drawnKwh))
            exported.append(.init(atMs: atMs, kwh: exportedKwh))
            let kwh = kw(CivilTime.weekdayAndHour(localMs: zone.localMs(atMs: atMs)).hour, atMs) * Double(minutes) / 60
            (drawnKwh, exportedKwh) = (drawnKwh + max(0, kwh), exportedKwh + max(0, -kwh))
        }
        meters[floor, default: MeterQuarters()].drawn += EnergyCurve(cumulative: drawn).quarters()
        if exportedKwh > 0 { meters[floor]?.exported += EnergyCurve(cumulative: exported).quarters() }
    }

    func range(_ from: String, _ to: String, now: String = "2030-01-01") throws -> ReportRange {
        ReportRange(fromMs: try ms(from), toMs: try ms(to), nowMs: try ms(now), zone: zone)
    }

    func rows(_ from: String, _ to: String, now: String = "2030-01-01") throws -> [BuildingReport.Row] {
        let range = try range(from, to, now: now)
        var tariffs = TariffSchedule([tariff].compactMap(\.self) + later, zone: zone)
        tariffs?.marketPrices = marketPrices
        var report = BuildingReport(
            range: range, tariffs: tariffs, supply: tree.root,
            periods: range.periods(.day), periodsDepth: .max)
        return tree.walk(from: tree.root, floors: Array(meters.keys)).reversed().map {
            report.add($0, quarters: $0.node.floor.flatMap { meters[$0] } ?? MeterQuarters())
        }
        .reversed()
    }
}

@Suite struct BuildingReportTests {
    @Test func `each day has its own tariff, with taxes and market prices`() throws {
        var site = Site(tariff: Tariff(currency: "EUR", price: 0.25))
        try site.meter(1, "2026-04-01", "2026-04-04") { _, _ in 2 }
        var new = Tariff(currency: "EUR", price: 0.1)
        (new.fromDay, new.isDynamic, new.demandPrice) = (EnergyTime.day("2026-04-02"), true, 15)
        new.taxes = [.init(name: "VAT", rate: 10, isPercent: true), .init(name: "Levy", rate: 0.05, isPercent: false)]
        site.later = [new]
        let startMs = try site.ms("2026-04-02")
        for quarter: Int64 in 0..<96 { site.marketPrices[startMs + quarter * 900_000] = quarter < 48 ? -0.1 : 0.3 }
        #expect(try site.rows("2026-04-01", "2026-04-02")[0].current.bill?.total == 12)
        let bill = try #require(site.rows("2026-04-01", "2026-04-03")[0].current.bill)
        #expect(bill.lines.map(\.amount) == [12, 4.8, 4.8, 1, 2.4, 1.3])
        #expect(bill.isComplete)
        let open = try #require(site.rows("2026-04-01", "2026-04-04")[0].current.bill)
        #expect(!open.isComplete && open.lines.last?.kind == .unpriced)
    }

    @Test func `a meter is missing from a sum only in its time of service`() throws {
        var site = Site()
        try site.meter(1, "2026-03-01", "2026-05-01") { _, _ in 1 }
        try site.meter(2, "2026-04-10T08:05", "2026-04-20") { _, _ in 1 }
        let firstMs = try site.ms("2026-04-10T08:05")
        site.meters[2]?.firstDataMs = firstMs
        let march = try site.rows("2026-03-01", "2026-04-01")
        #expect(
            march.map(\.current.total.quality) == [.measured, .measured, .missing]
                && march[0].current.missingFloors.isEmpty)
        #expect(try site.rows("2026-04-01", "2026-04-15")[0].current.total.isComplete)
        #expect(try site.rows("2026-04-01", "2026-05-01")[0].current.total.quality == .missing)
        #expect(try site.rows("2026-02-01", "2026-03-01")[0].current.total.quality == .missing)
    }

    @Test func `a small doubt is reviewed and marks its day, but not its month`() throws {
        let startMs = try Site().ms("2026-04-01")
        // The register stands for three hours under a load of 1 kW, and never catches up.
        let samples = (0...2_880).map { index in
            RegisterSamples.Sample(
                atMs: startMs + Int64(index) * 900_000, kwh: Double(index - min(max(0, index - 1_000), 12)) / 4 + 100,
                kw: 1)
        }
        var site = Site()
        site.meters[1] = MeterQuarters(drawn: EnergyCurve(RegisterSamples(samples)).quarters())
        let month = try site.rows("2026-04-01", "2026-05-01")[1]
        #expect(month.current.total.isComplete && month.review.map(\.cause) == [.stall])
        #expect(month.periods.map(\.isComplete) == (0..<30).map { $0 != 10 })
    }

    @Test func `solar energy is used or exported, and only the building earns a credit`() throws {
        var site = Site(tree: MeterTree(main: 1), tariff: Tariff(currency: "EUR", price: 0.25))
        site.tariff?.exportPrice = 0.1
        try site.meter(1, "2026-04-01", "2026-04-02") { hour, _ in hour >= 10 && hour < 14 ? -2 : 6 }
        try site.meter(2, "2026-04-01", "2026-04-02") { hour, _ in hour >= 10 && hour < 14 ? -8 : 0 }
        let rows = try site.rows("2026-04-01", "2026-04-02")
        let solar = try #require(rows[0].current.solar)
        #expect([solar.generatedKwh, solar.selfConsumedKwh, solar.consumptionKwh, solar.saving] == [32, 24, 144, 6])
        #expect(rows.map(\.current.bill?.total) == [29.2, 0])
    }

    @Test func `a generator that starts later takes nothing from the days before`() throws {
        var site = Site(tree: MeterTree(main: 1))
        try site.meter(1, "2026-04-01", "2026-04-03") { hour, _ in hour >= 10 && hour < 14 ? -2 : 6 }
        for (floor, from) in [(2, "2026-04-01"), (3, "2026-04-02")] {
            try site.meter(floor, from, "2026-04-03") { hour, _ in hour >= 10 && hour < 14 ? -8 : 0 }
        }
        #expect(try site.rows("2026-04-01", "2026-04-03")[0].current.solar?.selfConsumedKwh == 80)
    }

    @Test func `the peak of a sum counts the meters that measured it`() throws {
        var site = Site()
        try site.meter(1, "2026-04-01", "2026-04-02") { hour, _ in hour == 9 ? 400 : 30 }
        let stuck = try (0...96).map { (quarter: Int64) in
            RegisterSamples.Sample(
                atMs: try site.ms("2026-04-01") + quarter * 900_000, kwh: Double(min(quarter, 8)), kw: 4)
        }
        site.meters[2] = MeterQuarters(drawn: EnergyCurve(RegisterSamples(stuck)).quarters())
        let building = try site.rows("2026-04-01", "2026-04-02")[0].current
        #expect(building.peak?.kw == 400)
        #expect(building.total.quality == .estimated)
    }

    @Test func `a February is compared with the whole February of a leap year`() throws {
        let site = Site()
        let range = try ReportRange(
            fromMs: site.ms("2025-02-01"), toMs: site.ms("2025-03-01"), nowMs: site.ms("2026-01-01"), zone: .utc,
            comparison: .lastYear)
        #expect(try range.previous == site.range("2024-02-01", "2024-03-01").current)
    }

    @Test func `without a tree the building is the sum of its floors, and its peak is that of the sum`() throws {
        var site = Site()
        try site.meter(1, "2024-05-06", "2024-05-07") { hour, _ in hour == 9 ? 10 : 2 }
        try site.meter(2, "2024-05-06", "2024-05-07") { hour, _ in hour == 15 ? 12 : 1 }
        let rows = try site.rows("2024-05-06", "2024-05-07")
        #expect(rows.map(\.visit.node) == [.site, .meter(1), .meter(2)])
        #expect(rows.map(\.current.total.kwh) == [76.75, 50, 26.75])
        let building = rows[0].current
        #expect(building.total.isComplete && building.total.exportedKwh == nil && building.rest == nil)
        #expect(building.peak?.kw == 14 && building.peak?.isComplete == true)
        #expect(try building.peak?.atMs == site.ms("2024-05-06T15:00"))
        #expect(building.baseLoadKw == 3 && building.bill == nil)
        #expect(rows[0].previous.total.kwh == nil && rows[0].change == nil)
    }

    @Test func `sub-meters are not counted twice, and the rest allows for generation`() throws {
        var site = Site(
            tree: MeterTree(
                main: 0,
                entries: [
                    .init(.group("Wing")), .init(.meter(1), parent: .group("Wing")),
                    .init(.meter(2), parent: .group("Wing")),
                    .init(.meter(21), parent: .meter(2)), .init(.meter(9), isReversed: true),
                ]))
        func solar(_ hour: Double) -> Double { (10..<14).contains(hour) ? 20 : 0 }
        for (floor, kw) in [(1, 3.0), (2, 5), (21, 2)] {
            try site.meter(floor, "2024-05-06", "2024-05-07") { _, _ in kw }
        }
        try site.meter(9, "2024-05-06", "2024-05-07") { hour, _ in solar(hour) }
        try site.meter(0, "2024-05-06", "2024-05-07") { hour, _ in 9 - solar(hour) }
        let rows = try site.rows("2024-05-06", "2024-05-07")
        #expect(rows.map(\.visit.node) == [.meter(0), .group("Wing"), .meter(1), .meter(2), .meter(21), .meter(9)])
        #expect(rows.map(\.current.total.kwh) == [180, 192, 72, 120, 48, nil])
        #expect(rows.map(\.current.total.exportedKwh) == [44, nil, nil, nil, nil, 80])
        #expect(rows.map(\.current.rest?.kwh) == [24, nil, nil, 72, nil, nil])
        #expect(rows.allSatisfy { $0.current.total.isComplete && $0.current.rest?.isComplete ?? true })
        // At noon the main meter draws nothing, which is not the base load.
        #expect(rows[0].current.baseLoadKw == 9)
    }

    @Test func `gaps are unknown and never zero`() throws {
        var site = Site(tree: MeterTree(main: 0))
        try site.meter(0, "2024-05-05", "2024-05-09") { _, _ in 5 }
        try site.meter(1, "2024-05-05", "2024-05-07") { _, _ in 3 }
        var rows = try site.rows("2024-05-06", "2024-05-08")
        #expect(rows[1].periods.map(\.kwh) == [72, nil] && !rows[1].current.total.isComplete && rows[1].change == nil)
        #expect(rows[1].current.peak?.isComplete == false)
        #expect(rows[0].restPeriods.map(\.kwh) == [48, nil] && rows[0].current.rest?.isComplete == false)
        #expect(rows[0].current.total.isComplete)

        site.tree = MeterTree()
        rows = try site.rows("2024-05-06", "2024-05-08")
        #expect(rows[0].periods.map(\.kwh) == [192, 120] && rows[0].periods.map(\.isComplete) == [true, false])
        #expect(rows[0].current.baseLoadKw == 8)
        rows = try site.rows("2024-05-08", "2024-05-09")
        #expect(
            rows[0].current.total.kwh == 120 && !rows[0].current.total.isComplete
                && rows[0].current.missingFloors == [1])
    }

    @Test func `coarse readings give a total, but neither an exact peak nor exact bands`() throws {
        var site = Site(tariff: Tariff(currency: "EUR", price: 0.5))
        try site.meter(1, "2024-05-06", "2024-05-08", minutes: 1_440) { _, _ in 2 }
        try site.meter(2, "2024-05-06", "2024-05-08", minutes: 60) { _, _ in 2 }
        var rows = try site.rows("2024-05-06", "2024-05-08")
        #expect(rows.allSatisfy { $0.current.total.isComplete && $0.current.peak?.isComplete == false })
        #expect(rows.map(\.current.baseLoadKw) == [nil, nil, 2])
        #expect(rows[0].current.bill?.total == 96 && rows[0].current.bill?.isComplete == true)
        site.tariff?.bands = [Tariff.Band(name: "Day", price: 1, fromMinute: 480, toMinute: 1_200)]
        site.tariff?.demandPrice = 1
        rows = try site.rows("2024-05-06", "2024-05-08")
        #expect(rows.map(\.current.bill?.isComplete) == [false, false, true])
    }

    @Test(arguments: [("2024-03-31", "2024-04-01", 23.0), ("2024-10-27", "2024-10-28", 25)])
    func `a day with a clock change is billed by the clock`(day: String, next: String, hours: Double) throws {
        var tariff = Tariff(currency: "EUR", price: 0.3)
        tariff.bands = [Tariff.Band(name: "Night", price: 0.1, fromMinute: 22 * 60, toMinute: 6 * 60)]
        (tariff.standingPerDay, tariff.standingPerMonth) = (2, 31)
        var site = Site(zone: try ZoneFile.zone(named: "Europe/Rome"), tariff: tariff)
        try site.meter(1, day, next) { _, _ in 10 }
        let bill = try #require(try site.rows(day, next)[0].current.bill)
        #expect(bill.lines.map(\.quantity).prefix(3) == [(hours - 16) * 10, 160, 1])
        #expect(bill.lines.map(\.amount) == [hours - 16, 48, 2, 1] && bill.isComplete)
    }

    @Test func `a bill has bands by weekday and month, the export credit, and each month's demand`() throws {
        var tariff = Tariff(currency: "GBP", price: 0.1)
        tariff.bands = [
            Tariff.Band(
                name: "Peak", price: 0.4, weekdays: [0, 1, 2, 3, 4], months: [2], fromMinute: 480, toMinute: 600),
            Tariff.Band(name: "Peak", price: 0.4, weekdays: [5], months: [2], fromMinute: 480, toMinute: 540),
        ]
        (tariff.exportPrice, tariff.standingPerMonth, tariff.demandPrice) = (0.05, 20, 3)
        var site = Site(tariff: tariff)
        let surges = [try site.ms("2024-02-10T20:00"): 44.0, try site.ms("2024-03-31T23:45"): 24]
        try site.meter(1, "2024-02-01", "2024-04-01") { hour, ms in surges[ms] ?? (hour == 12 ? -8 : 4) }
        let rows = try site.rows("2024-02-01", "2024-04-01")
        let bill = try #require(rows[0].current.bill)
        // February 2024 has 21 weekdays and 4 Saturdays. A day draws 95 kWh and exports 2; the surges add 10 and 5.
        #expect(bill.lines.map(\.kind) == [.energy, .energy, .export, .standingPerMonth, .demand, .demand])
        #expect(bill.lines.map(\.quantity) == [184, 60 * 95 + 15 - 184, 120, 2, 44, 24])
        #expect(bill.lines.map(\.amount) == [73.6, 553.1, -6, 40, 132, 72] && bill.total == 864.7 && bill.isComplete)
        #expect(rows[1].current.bill?.total == 620.7)
        let day = try #require(try site.rows("2024-02-10", "2024-02-11")[0].current.bill)
        #expect(day.lines.last?.amount == 4.55, "a 29th of 44 kW at 3")
    }

    @Test func `a month in progress is compared with the same part of the one before`() throws {
        var tariff = Tariff(currency: "EUR", price: 0)
        (tariff.standingPerMonth, tariff.demandPrice) = (30, 1)
        var site = Site(tariff: tariff)
        let june = try site.ms("2024-06-01")
        try site.meter(1, "2024-05-01", "2024-06-10T23:30") { _, ms in ms < june ? 4 : 5 }
        let row = try site.rows("2024-06-01", "2024-07-01", now: "2024-06-10T23:50")[0]
        #expect(row.change == 0.25 && row.previous.total.kwh == 2_976)
        #expect(row.current.total.isComplete && row.current.bill?.lines.map(\.amount) == [0, 10, 5])
        #expect(row.periods.map(\.isComplete).firstIndex(of: false) == 9 && row.periods[10].kwh == nil)
        #expect(try !site.rows("2024-06-01", "2024-07-01", now: "2024-06-11T02:00")[0].current.total.isComplete)
    }

    @Test(arguments: [
        ("2024-03-01", "2024-04-01", "2024-02-01"), ("2024-01-01", "2025-01-01", "2023-01-01"),
        ("2024-04-01", "2024-04-02", "2024-03-31"), ("2024-10-28", "2024-11-04", "2024-10-21"),
        ("2024-05-06T10:00", "2024-05-06T12:15", "2024-05-06T07:45"),
    ])
    func `the previous period follows the calendar`(from: String, to: String, previous: String) throws {
        let site = Site(zone: try ZoneFile.zone(named: "Europe/Rome"))
        let range = try site.range(from, to)
        #expect(try range.previous == site.ms(previous)..<site.ms(from))
        #expect(range.periods(.week).reduce(0) { $0 + $1.count } == range.current.count)
    }

    @Test func `one table has all meters, and names stay text`() throws {
        var site = Site(tree: MeterTree(main: 0))
        try site.meter(0, "2024-05-06", "2024-05-07") { _, _ in 2 }
        try site.meter(1, "2024-05-06", "2024-05-07") { _, _ in 0.5 }
        let rows = try site.rows("2024-05-06", "2024-05-08")
        let part = BuildingPart(
            tree: site.tree, visits: rows.map(\.visit), floors: [1: FloorDocument(name: " =1,\"è\"")])
        let periods = try site.range("2024-05-06", "2024-05-08").periods(.day)
        let (first, second) = ("2024-05-06T00:00:00Z,2024-05-07T00:00:00Z", "2024-05-07T00:00:00Z,2024-05-08T00:00:00Z")
        #expect(
            ConsumptionTable.text(rows, of: part, periods: periods, zone: .utc).split(separator: "\r\n") == [
                "\u{FEFF}kind,floor,name,parent,level,from,to,kwh,exported_kwh,complete,quality",
                #"meter,0,"Floor 0",,0,\#(first),48.0,,true,measured"#,
                #"meter,0,"Floor 0",,0,\#(second),,,false,missing"#,
                #"rest,,"Unmetered rest","Floor 0",1,\#(first),36.0,,true,measured"#,
                #"rest,,"Unmetered rest","Floor 0",1,\#(second),,,false,missing"#,
                #"meter,1,"' =1,""è""","Floor 0",1,\#(first),12.0,,true,measured"#,
                #"meter,1,"' =1,""è""","Floor 0",1,\#(second),,,false,missing"#,
            ])
    }

    @Test func `the sample building has two whole months, exports in winter, and continues after a restart`() throws {
        var site = Site(tree: SampleSite.tree, tariff: SampleSite.tariff)
        var settings = SimulatorSettings()
        settings.zone = .utc
        var readings: [Reading] = []
        for now in ["2025-01-01T10:07", "2025-01-02T08:00"] {
            let nowMs = try site.ms(now)
            var building = SampleBuilding(
                latest: readings.suffix(SampleSite.names.count), nowMs: nowMs, settings: settings)
            while building.nextDueMs <= nowMs { readings += building.handle(nowMs: nowMs) }
            #expect(readings.last?.timestampMs == nowMs)
        }
        #expect(readings.allSatisfy { $0.problems(nowMs: $0.timestampMs, limits: ReadingLimits()).isEmpty })
        for (floor, readings) in Dictionary(grouping: readings, by: \.piano) {
            func quarters(_ register: KeyPath<Reading, Double?>) -> [QuarterEnergy] {
                let samples = readings.compactMap { reading in
                    reading[keyPath: register].map { RegisterSamples.Sample(atMs: reading.timestampMs, kwh: $0) }
                }
                #expect(zip(samples, samples.dropFirst()).allSatisfy { $0.kwh <= $1.kwh })
                return EnergyCurve(cumulative: samples).quarters()
            }
            site.meters[floor] = MeterQuarters(drawn: quarters(\.kwh), exported: quarters(\.exportedKwh))
        }
        let rows = try site.rows("2024-12-01", "2025-01-01")
        #expect(rows.count == 6 && rows.allSatisfy { $0.current.total.isComplete && $0.previous.total.isComplete })
        #expect(try #require(rows[0].current.total.exportedKwh) > 10 && rows[0].current.bill?.isComplete == true)
        #expect(rows.flatMap(\.restPeriods).count { $0.kwh ?? 0 > 0 } == 2 * 31)
    }
}
