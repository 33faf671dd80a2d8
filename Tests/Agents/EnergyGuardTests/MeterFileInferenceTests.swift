import EnergyGuardRules
import Tables
import Testing

@testable import EnergyGuard

struct MeterFileInferenceTests {
    /// 2026-11-01T00:00:00Z.
    private static let startMs: Int64 = 1_793_491_200_000

    private func table(_ header: String, _ rows: [(hours: Double, cells: String)]) -> String {
        header + "\n" + rows.map { "\(Self.startMs + Int64($0.hours * 3_600_000)),\($0.cells)\n" }.joined()
    }

    private func hourly(_ header: String, _ values: [Double]) -> String {
        table(header, values.enumerated().map { (Double($0), "\($1)") })
    }

    /// The readings as `hour:kwh:kw`, and then the warnings.
    private func texts(_ rows: [(hours: Double, cells: String)], _ flags: [String: String] = ["usage": "e:kWh"]) throws
        -> [String]
    {
        let file = try MeterFiles.read(table("time,e", rows), flags)
        return try file.allReadings().map {
            "\(Double($0.timestampMs - Self.startMs) / 3_600_000):\($0.kwh ?? -1):\($0.kw ?? -1)"
        }
            + file.summary.warnings.map { String($0.prefix(19)) }
    }

    @Test(arguments: ["REVISION_DATE", "UPDATED_DATE"])
    func aTimeOfDayBelongsToTheDateOfUsage(_ revised: String) throws {
        let rows = (0..<23).map { "11/14/2026,11/15/2026,\($0):00,\($0 + 1):00,\($0 % 3 + 1)\n" }
        let file = try MeterFiles.read("USAGE_DATE,\(revised),START_TIME,END_TIME,USAGE_KWH\n" + rows.joined())
        #expect(file.summary.floors[0].days.map(\.date) == ["2026-11-14"])
    }

    @Test func aCutLastCellDecidesNothingAndIsNamed() throws {
        let rows = (0..<24).map { "14.11.2026 \($0):00;\($0 % 3 + 1).470\n" }
        let text = "Zeit;Verbrauch (Wh)\n" + rows.joined().dropLast(2)
        #expect(MeterFiles.refusal(text).contains("--decimal"))
        #expect(try MeterFiles.read(text, ["decimal": "comma"]).summary.warnings.contains { $0.contains("cut off") })
    }

    @Test(arguments: [
        (["1,190", "1,250"], 2.44, true), (["1,190", "0,250"], 1.44, false), (["1,190", "980"], 2_170, false),
        (["１１９０", "980"], 2_170, false),
    ])
    func `a comma between semicolons is decimal, and in doubt unless its column settles it`(
        cells: [String], kwh: Double, isInDoubt: Bool
    ) throws {
        let rows = (0..<20).map { "14.11.2026 \($0):00;\(cells[$0 % 2])\n" }
        let summary = try MeterFiles.read("Beginn;Verbrauch (kWh)\n" + rows.joined()).summary
        #expect(abs(summary.floors[0].kwh - 10 * kwh) < 1e-6)
        #expect(summary.warnings.contains { $0.contains("--decimal point") } == isInDoubt)
    }

    @Test func anInvertersPowerIsNoConsumption() {
        let rows = (0..<24).map { (hours: Double($0), cells: "\(5_000 + 2 * $0),2") }
        #expect(MeterFiles.refusal(table("time,Gesamtertrag [kWh],Leistung [kW]", rows)).contains("no consumption"))
    }

    @Test func columnsOfHoursMayHaveTheHalfOfTheDay() throws {
        let names = (1...24).map { "\(($0 + 11) % 12 + 1):00 \($0 % 24 < 12 ? "am" : "pm") kwh usage" }
        let day = (1...24).map { "\($0 % 2 + 1)" }.joined(separator: ",")
        let text = "Reading Date,\(names.joined(separator: ","))\n2026-11-14,\(day)\n2026-11-15,\(day)\n"
        #expect(try MeterFiles.read(text).summary.floors[0].days.map(\.kwh) == [36, 36])
    }

    @Test func intervalsAddUpToARegisterThatStandsStillInGaps() throws {
        let starts = ["usage": "e:kWh", "stamps": "start"]
        #expect(
            try texts([(0, "1"), (1, "1"), (5, "3")], starts) == [
                "0.0:0.0:1.0", "1.0:1.0:1.0", "2.0:2.0:1.0", "5.0:2.0:3.0", "6.0:5.0:3.0",
                "3 intervals have no",
            ])
        #expect(
            try texts([(0, "1"), (1, "1e9"), (2, "1")], starts).prefix(4) == [
                "0.0:0.0:1.0", "1.0:1.0:1.0", "2.0:1.0:1.0", "3.0:2.0:1.0",
            ])
    }

    @Test func daysAndMonthsAreThoseOfTheCalendar() throws {
        #expect(try texts([(0, "24"), (24, "48")]) == ["0.0:0.0:1.0", "24.0:24.0:1.0", "48.0:72.0:2.0"])
        #expect(try texts([(-744, "744"), (0, "720")]) == ["-744.0:0.0:1.0", "0.0:744.0:1.0", "720.0:1464.0:1.0"])
    }

    @Test func theFirstAndLastRowShowWhetherTimesAreEnds() throws {
        let ends = (1...96).map { (hours: Double($0) / 4, cells: "0.25") }
        #expect(try texts(ends).first == "0.0:0.0:1.0" && texts(ends).last == "24.0:24.0:1.0")
        #expect(try texts(ends, ["usage": "e:kWh", "stamps": "start"]).last == "24.25:24.0:1.0")
        #expect(
            MeterFiles.offers(table("time,e", [(0, "")] + ends), ["usage": "e:kWh"]).count == 2,
            "the row of midnight is there, and empty")
    }

    @Test func aDayOfUTCMayAlsoBeALocalDayOfEndTimes() {
        let text = hourly("time,kWh", (0..<24).map { 1 + Double($0 % 2) })
        #expect(MeterFiles.refusal(text, ["time-zone": "Europe/Berlin"]).contains(/--stamps start .* or --stamps end/))
    }

    @Test func samplesOfPowerAreIntegratedExceptAcrossGaps() throws {
        let rows = [(0.0, "2"), (0.25, "6"), (3, "2"), (3.5, "2")]
        #expect(
            try texts(rows, ["energy": "none", "power": "e:kW"]) == [
                "0.0:0.0:2.0", "0.25:1.0:6.0", "3.0:1.0:2.0", "3.5:2.0:2.0", "The energy is an es",
                "1 gaps of over two ",
            ])
    }

    @Test func negativeIntervalsAreExportUnlessTheyAreAnErrorCode() throws {
        let net = try MeterFiles.read(hourly("time,Net usage (kWh)", [2, -0.5, 3, -1.5, 1]), ["stamps": "start"])
            .summary
        #expect(net.floors[0].kwh == 6 && net.floors[0].exportedKwh == 2)
        let faulty = try MeterFiles.read(hourly("time,Usage (kWh)", [2, -1, 3, -1, 1]), ["stamps": "start"]).summary
        #expect(faulty.floors[0].kwh == 6 && faulty.floors[0].exportedKwh == nil && faulty.skipped == 2)
    }

    @Test func aFlagThatContradictsTheFileIsAnError() {
        let usage = hourly("End,E (Wh)", [500, 900, 400, 800, 300, 700])
        let register = hourly("time,Total", (0..<20).map { 900 + Double($0) })
        for (text, flags, reason) in [
            (usage, ["power": "E (Wh)"], "is in Wh, but --power names power"),
            (usage, ["every": "15m"], "last 1h"), (usage, ["usage": "F"], "has no column \"F\""),
            (register, ["energy": "Total:bushel"], "after a colon"), (register, ["energy": "Total:W"], "after a colon"),
            ("time,kWh\n13/01/2026 00:00,1\n", ["month-first": "true"], "has the day first"),
            ("time,kWh\n2026-01-01 00:00,1\n", ["usage": "kWh"], "give --every"),
        ] as [(String, [String: String], String)] {
            #expect(MeterFiles.refusal(text, flags).contains(reason), "\(flags)")
        }
    }

    @Test func `a flag overrules the shape of the values with a warning`() throws {
        let added = try MeterFiles.read(hourly("End,Total", (0..<20).map { 900 + Double($0) }), ["usage": "Total:kWh"])
            .summary
        #expect(added.kwh == 18_190 && added.warnings.joined().contains("only rises"))
        let register = try MeterFiles.read(hourly("End,E (Wh)", [500, 900, 400, 800, 300, 700]), ["energy": "E (Wh)"])
            .summary
        #expect(register.warnings.joined().contains("goes up and down"))
    }

    @Test(arguments: [["usage": "E (Wh):kWh"], ["unit": "kWh"], ["unit": "kWh", "stamps": "start"]])
    func aFlagOverrulesAHeaderWithAWarning(_ flags: [String: String]) throws {
        let summary = try MeterFiles.read(hourly("End,E (Wh)", [5, 9, 4, 8, 3, 7]), flags).summary
        #expect(summary.floors[0].kwh == 36)
        #expect(summary.warnings.filter { $0.contains("although") }.count == flags.count)
    }

    @Test func otherMediaAreNotTakenForElectricity() {
        let gas = table(
            "Start,Volume,Unit",
            [(0, "0.5,m³"), (0, "5.5,kWh"), (1, "0.2,m³"), (1, "2.2,kWh"), (2, "0.3,m³"), (2, "3.3,kWh")])
        #expect(MeterFiles.refusal(gas).contains("the file is of gas"))
        let water = "Wasser;\nDatum;Zählerstand\n13.01.2026;10,5\n14.01.2026;10,7\n"
        #expect(MeterFiles.refusal(water).contains("no consumption of electricity"))
    }

    @Test func aTitleOverMergedCellsAppliesToEachColumn() throws {
        let text =
            ",Levering,,Teruglevering,\nDatum,Stand dal,Stand piek,Stand dal,Stand piek\n2026-01-13,500,700,100,200\n2026-01-14,503,704,101,201\n"
        let floor = try MeterFiles.read(text, ["unit": "kWh"]).summary.floors[0]
        #expect(floor.kwh == 7 && floor.exportedKwh == 2)
    }

    @Test func namesMayContainColonsAndPlusSigns() throws {
        let text = table("start,1-0:1.29.1,A+ (low: night)", [(0, "500,100"), (1, "250,150")])
        #expect(try MeterFiles.read(text, ["usage": "1-0:1.29.1", "unit": "kWh"]).summary.floors[0].kwh == 750)
        #expect(try MeterFiles.read(text, ["usage": "1-0:1.29.1+a+ (low: night):Wh"]).summary.floors[0].kwh == 1)
    }

    @Test func ownReadingsOfSeveralFloorsNeedNoFlagAndKeepTheirPowerWithoutARegister() throws {
        let header = "timestamp,piano,sensore1_kwh,sensore2_kw,sensore3_corrente,sensore3_tensione"
        let text =
            table(header, [(1, "7,12,2,9,230"), (0, "7,10,2,9,230"), (0, "3,,25,99,231")])
            + "noon,3,1,1,1,1\n1793494800,3,5,1,4,229\n"
        let file = try MeterFile(
            ByteSource(Array(text.utf8)), options: MeterFileOptions(zone: .utc), nowMs: MeterFiles.nowMs)
        #expect(
            try file.allReadings().map { [Double($0.piano), $0.kwh, $0.kw, $0.amp, $0.volt] } == [
                [3, -1, 25, 99, 231], [3, 5, 1, 4, 229], [7, 10, 2, 9, 230], [7, 12, 2, 9, 230],
            ])
        #expect(file.summary.skipped == 1 && file.summary.withoutRegister == 1)
    }

    @Test func theHourThatComesTwiceIsPlacedHoweverTheRowsAreSorted() throws {
        let rows = ["01:30,1", "02:00,2", "02:30,3", "02:00,4", "02:30,5", "03:00,6"].map { "2025-10-26 \($0)\n" }
        for order in [rows, rows.reversed(), rows.sorted(), rows.sorted(by: >)] {
            let file = try MeterFiles.read("t,e\n" + order.joined(), ["energy": "e:kWh", "time-zone": "Europe/Rome"])
            #expect(try file.allReadings().map(\.kwh) == [1, 2, 3, 4, 5, 6], "\(order)")
        }
    }

    @Test func aClockThatIgnoresSummerTimeIsNoticed() {
        let text = "Start,kWh\n" + (0..<6).map { "2026-03-29 0\($0):00,\(1 + $0 % 2)\n" }.joined()
        #expect(MeterFiles.refusal(text, ["time-zone": "Europe/Rome"]).contains("--time-zone Etc/GMT-1"))
    }

    @Test func midnightMayStandAtTheEndOfItsDay() throws {
        let text = "End,Usage kWh\n13/01/2018 23:30,1\n13/01/2018 23:45,2\n13/01/2018 0:00,1\n14/01/2018 0:15,3\n"
        #expect(try MeterFiles.read(text).summary.floors[0].days.map(\.kwh) == [4, 3])
    }

    @Test func thePreviewOfALongRegisterHasEveryDayOnce() throws {
        let days = try MeterFiles.read(
            table("time,Meter reading kWh", (-300...0).map { (Double($0) * 24, "\(9_000 + 12 * $0)") })
        ).summary.floors[0].days
        #expect(days.count == 300 && days.allSatisfy { $0.kwh == 12 })
    }

    @Test func seriesThatDoNotFitInMemoryComeBackSorted() throws {
        var spool = SeriesSpool(pointsInMemory: 1_500)
        let series = [spool.addSeries(), spool.addSeries()]
        for index in 0..<Int64(5_000) {
            for (number, ms) in zip(series, [4_999 - index, index * 2_003 % 5_000]) {
                try spool.append(SeriesPoint(ms: ms, value: 0, lengthSeconds: 0, line: 0), to: number)
            }
        }
        spool.finish()
        for number in series {
            var (cursor, times) = (spool.cursor(number), [Int64]())
            while let point = try cursor.next() { times.append(point.ms) }
            #expect(times == Array(0..<5_000))
        }
    }
}
