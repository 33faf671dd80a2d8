import EnergyGuardRules
import Foundation
import Tables
import Testing

@testable import EnergyGuard

extension MeterSeries {
    init(text: String, settings: ReplaySettings = ReplaySettings()) throws {
        try self.init(ByteSource(Array(text.utf8)), settings: settings)
    }
}

/// Two days of a house, made up, in the household format: a row a minute from 2026-03-16 on, two of them missing. Whole numbers
/// all the way, so that the statistics that tests expect can be worked out elsewhere.
func householdText() -> String {
    func decimals(_ number: Int, _ count: Int) -> String {
        let digits = String(repeating: "0", count: max(0, count + 1 - "\(number)".count)) + "\(number)"
        return "\(digits.dropLast(count)).\(digits.suffix(count))"
    }
    let rows = (0..<2_880).map { minute in
        let time = minute % 1_440
        let stamp = "\(16 + minute / 1_440)/3/2026;\(time / 60):\(time % 60):00"
        guard !(2_123...2_124).contains(minute) else { return "\(stamp);?;?;?" }
        var watts = 260 + (minute * minute * 7 + minute * 331) % 640
        if (420..<500).contains(time) { watts += 1_900 + minute * 89 % 900 }
        if (1_110..<1_290).contains(time) { watts += 2_600 + minute * 53 % 2_100 }
        let volts = 23_050 + minute * 137 % 1_300 - watts / 20 + ((1_500..<1_520).contains(minute) ? 900 : 0)
        return "\(stamp);\(decimals(watts, 3));\(decimals(volts, 2));\(decimals(watts * 10 / 230, 1))"
    }
    return "Date;Time;Global_active_power;Voltage;Global_intensity\n" + rows.joined(separator: "\n") + "\n"
}

@Suite struct MeterFileTests {
    private let householdHeader =
        "Date;Time;Global_active_power;Global_reactive_power;Voltage;Global_intensity;Sub_metering_1;Sub_metering_2;"
        + "Sub_metering_3\n"

    private func parse(_ text: String) throws -> MeterSeries {
        try MeterSeries(text: text)
    }

    @Test func energyAndExtremesAreThoseOfTheRows() throws {
        let series = try parse(householdText())
        #expect(series.format == .household)
        #expect(series.samples.count == 2_878)
        #expect(series.lines.bad == 0)
        #expect(series.lines.missing == 2)
        #expect(series.lines.reported.map(\.number) == [2_125, 2_126])
        #expect(abs(series.totalKwh - 55.9028) < 0.000_05)
        #expect(series.samples.compactMap(\.kw).max() == 5.563)
        #expect(series.samples.compactMap(\.amp).max() == 24.1)
        #expect(series.samples.compactMap(\.volt).min() == 228.24)
        #expect(series.samples.compactMap(\.volt).max() == 251.83)
    }

    @Test func theShippedFileHasNoBadLines() throws {
        let shipped = URL(filePath: #filePath).deletingLastPathComponent().appending(
            path: "../../../deploy/sample-data/meter.csv")
        let series = try parse(String(contentsOf: shipped, encoding: .utf8))
        #expect(series.format == .readings && series.lines.bad == 0 && series.lines.missing == 0)
        #expect(Set(series.samples.map(\.piano)) == [1, 2, 3])
    }

    @Test func localTimeIsTakenToUTC() throws {
        let series = try parse(householdText())
        // 2026-03-16 00:00 and 2026-03-17 23:59 in UTC+1 (`date -d "2026-03-16 00:00 +0100" +%s`).
        #expect(series.samples.first?.timestampMs == 1_773_615_600_000)
        #expect(series.samples.last?.timestampMs == 1_773_788_340_000)
    }

    @Test func badLinesAreCountedAndNamedNeverFatal() throws {
        let series = try parse(
            householdHeader + """
                2/3/2026;9:04:00;4.5;0.1;230;19.5;0;0;20
                not a row
                31/2/2026;9:05:00;4.5;0.1;230;19.5;0;0;20
                2/3/2026;9:06:00;4.5;0.1;-230;19.5;0;0;20

                2/3/2026;9:07:00;nan;0.1;230;19.5;0;0;20
                2/3/2026;9:08:00;?;?;?;?;?;?;
                2/3/2026;9:03:00;4.5;0.1;230;19.5;0;0;20
                2/3/2026;9:09:00;6;0.1;230;26;0;0;20
                """)
        #expect(series.samples.compactMap(\.kw) == [4.5, 6])
        #expect(series.lines.bad == 5)
        #expect(series.lines.missing == 1)
        #expect(series.lines.reported.map(\.number) == [3, 4, 5, 7, 8, 9])
        #expect(abs(series.totalKwh - 10.5 / 60) < 1e-12)
    }

    @Test func linesMayEndAsOnWindows() throws {
        let text = householdHeader + "2/3/2026;9:04:00;4.5;0.1;230;19.5;0;0;20\n"
        let windows = "\u{FEFF}" + text.replacingOccurrences(of: "\n", with: "\r\n")
        #expect(try parse(windows).samples == parse(text).samples)
    }

    @Test func floorsKeepTheirRegister() throws {
        let series = try parse(
            """
            t_ms,power_w,current_a,energy_wh
            1700000000000,1400,2.05,5000100
            1700000030000,1410,2.06,5000112
            1700000060000,0,0,5000122
            """)
        #expect(series.format == .floors)
        #expect(series.samples.map(\.kwh) == [5_000.100, 5_000.112, 5_000.122])
        #expect(abs(series.totalKwh - 0.022) < 1e-9)
        // 1400 / (3 · 2.05 · 0.97) V; nothing can be derived from no current.
        #expect(abs((series.samples.first?.volt ?? 0) - 234.68) < 0.01)
        #expect(series.samples.last?.volt == 230)
    }

    @Test func withoutARegisterPowerIsIntegrated() throws {
        // A trapezoid of half an hour from 2 to 4 kW in steps of ten minutes: 1.5 kWh; then a gap that counts nothing.
        let series = try parse(
            """
            t_ms,power_w,current_a
            1000000000000,2000,3
            1000000600000,2666.6666,4
            1000001200000,3333.3333,5
            1000001800000,4000,6
            1000009000001,4000,6
            """)
        #expect(abs(series.totalKwh - 1.5) < 1e-6)
    }

    @Test func ourOwnReadingsAreReadInAnyColumnOrder() throws {
        let series = try MeterSeries(
            text: """
                timestamp,piano,sensore1_kwh,sensore2_kw,sensore3_corrente,sensore3_tensione
                1970-01-01T12:00:00Z,2,10.5,1,2,230
                1000,1,20.5,1.5,2,231
                never,1,1,1,1,1
                """)
        #expect(series.samples.map(\.piano) == [1, 2])
        #expect(series.samples.map(\.timestampMs) == [1_000, 43_200_000])
        #expect(series.lines.reported.map(\.number) == [4])
    }

    @Test func `times are seconds or milliseconds, and never guessed`() throws {
        let header = "timestamp,piano,sensore1_kwh,sensore2_kw,sensore3_corrente,sensore3_tensione\n"
        let series = try parse(header + "1779703200,1,1,1,1,230\n2026-05-25 10:00:00,1,1,1,1,230\n")
        #expect(series.samples.map(\.timestampMs) == [1_779_703_200_000] && series.lines.bad == 1)
        #expect(throws: MeterFileError.self) {
            try parse(householdHeader + "4/12/2026;9:04:00;4;0;230;19;0;0;2\n4/13/2026;9:04:00;4;0;230;19;0;0;2\n")
        }
    }

    @Test func `a last line that is cut short costs only itself`() throws {
        let series = try parse("t_ms,power_w,current_a\n1700000000000,1400,2\n1700000030000,1410,2\n17000000")
        #expect(series.samples.count == 2 && series.lines.reported.map(\.number) == [4])
    }

    @Test func `a file that an import reads is replayed without values that it lacks`() throws {
        let rows = (0..<24).map { "2025-10-20T\($0 < 10 ? "0" : "")\($0):00:00Z;\(100 + 2 * $0),5" }
        let series = try parse((["Zeit;Zählerstand (kWh)"] + rows + [""]).joined(separator: "\n"))
        #expect(series.format == nil && series.samples.count == 24 && series.totalKwh == 46)
        var replay = try MeterReplay(series: series, floors: [7], startMs: 0, speed: 1, stamps: .original)
        let last = replay.handle(nowMs: 86_400_000).last
        #expect(last?.piano == 7 && last?.kwh == 1_046 && last?.kw == 2 && last?.amp == nil && last?.volt == nil)

        let lines = ["Etage", "floor;Zeit;Zählerstand (kWh)"] + rows.map { "4;\($0)" } + ["4;2025-13-45;1,5", ""]
        let named = try parse(lines.joined(separator: "\n"))
        #expect(named.format == .readings && named.samples.allSatisfy { $0.piano == 4 } && named.totalKwh == 46)
        #expect(named.lines.bad == 1 && named.warnings.contains { $0.hasPrefix("line 27: ") })
    }

    @Test func whatIsNoMeterFileIsRefused() {
        let unknown = #expect(throws: MeterFileError.self) { try parse("a,b,c\n1,2,3\n") }
        #expect(unknown?.description.contains(#"found the line "a,b,c""#) == true)
        #expect(throws: MeterFileError.unknownFormat("the file is empty")) { try parse("") }
        #expect(throws: MeterFileError.self) { try parse(householdHeader + "?;?;?\n") }
    }
}

@Suite struct ReplayTests {
    private let start: Int64 = 1_800_000_000_000

    private func snapshot() throws -> MeterSeries {
        try MeterSeries(text: householdText())
    }

    /// Plays to the end; each reading with the clock at which it was made.
    private func play(_ replay: MeterReplay) -> [(clockMs: Int64, reading: Reading)] {
        var replay = replay
        var played: [(clockMs: Int64, reading: Reading)] = []
        while let due = replay.nextDueMs {
            played.append(contentsOf: replay.handle(nowMs: due).map { (due, $0) })
        }
        return played
    }

    @Test func theFirstFloorHasTheFilesOwnValues() throws {
        let series = try snapshot()
        let replay = try MeterReplay(
            series: series, floors: [1, 2], startMs: start, speed: 3_600, stamps: .original)
        let first = play(replay).map(\.reading).filter { $0.piano == 1 }
        #expect(first.map(\.kw) == series.samples.compactMap(\.kw))
        #expect(first.map(\.timestampMs) == series.samples.map(\.timestampMs))
        #expect(abs((first.last?.kwh ?? 0) - 1_055.9028) < 0.000_05)
    }

    @Test func floorsDifferByShiftAndFactor() throws {
        let series = try snapshot()
        let replay = try MeterReplay(
            series: series, floors: [1, 2], startMs: start, speed: 3_600, stamps: .original)
        let second = play(replay).map(\.reading).filter { $0.piano == 2 }
        #expect(second.count == series.samples.count)
        #expect(second.first?.timestampMs == series.samples[0].timestampMs + 420_000)
        #expect(abs((second.last?.kwh ?? 0) - (1_000 + 0.8 * 55.9028)) < 0.000_05)
        #expect(abs((second.compactMap(\.kw).max() ?? 0) - 0.8 * 5.563) < 0.000_6)
    }

    @Test func theSpeedFactorShortensTheReplayNotTheData() throws {
        let series = try snapshot()
        let played = play(try MeterReplay(series: series, floors: [1], startMs: start, speed: 60))
        // 2 days less a minute at 60 times the speed.
        #expect(played.last?.clockMs == start + 172_740_000 / 60)
        let steps = zip(played, played.dropFirst()).map { $1.reading.timestampMs - $0.reading.timestampMs }
        #expect(steps.filter { $0 != 60_000 } == [180_000])
    }

    @Test func shiftedStampsAreNeverAheadAndMeetTheClockAtTheEnd() throws {
        let series = try snapshot()
        for speed in [0.5, 1, 7, 60, 86_400] {
            let played = play(try MeterReplay(series: series, floors: [1, 2, 3], startMs: start, speed: speed))
            #expect(played.count == 3 * 2_878)
            #expect(played.allSatisfy { $0.reading.timestampMs <= $0.clockMs })
            if speed >= 1, let last = played.last {
                #expect(last.clockMs - last.reading.timestampMs <= 2)
            }
        }
    }

    @Test func registersGoOn() throws {
        let replay = try MeterReplay(
            series: snapshot(), floors: [5], registersKwh: [5: 321], startMs: start, speed: 3_600)
        let readings = play(replay).map(\.reading)
        #expect(abs((readings.last?.kwh ?? 0) - 376.9028) < 0.000_05)
        #expect((readings.first?.kwh ?? 0) >= 321)
    }

    @Test func aFileOfReadingsKeepsItsFloors() throws {
        let series = try MeterSeries(
            text: """
                piano,sensore1_kwh,sensore2_kw,sensore3_corrente,sensore3_tensione,timestamp
                1,10,1,2,230,1000000000000
                2,20,2,3,231,1000000000000
                1,11,1,2,230,1000000030000
                """)
        let all = play(try MeterReplay(series: series, floors: [], startMs: start, speed: 1, stamps: .original))
        #expect(all.map(\.reading.piano) == [1, 2, 1])
        #expect(all.map(\.clockMs) == [start, start, start + 30_000])
        #expect(all.map(\.reading.kwh) == [10, 20, 11])
        let second = play(try MeterReplay(series: series, floors: [2], startMs: start, speed: 1))
        #expect(second.map(\.reading.kwh) == [20])
        #expect(throws: MeterReplayError.noFloors) {
            try MeterReplay(series: series, floors: [9], startMs: start, speed: 1)
        }
    }

    @Test func aFileThatIsMovedToTheSameWeekdaysHasNoHole() throws {
        for days in [7, 10, 13, 14, 20] {
            let rows = (0..<days * 24).map { "1,\(100 + $0),1,2,230,\(1_800_000_000_000 + $0 * 3_600_000)" }
            let header = "piano,sensore1_kwh,sensore2_kw,sensore3_corrente,sensore3_tensione,timestamp"
            let series = try MeterSeries(text: ([header] + rows).joined(separator: "\n"))
            for day in Int64(0)..<7 {
                let moved = series.ending(atWeekTimeOf: start + day * 86_400_000).samples
                #expect(moved.count >= 7 * 24 && moved.count > (days - 7) * 24, "\(days) days, \(moved.count) rows")
                let steps = zip(moved, moved.dropFirst()).map { ($1.timestampMs - $0.timestampMs, $1.kwh - $0.kwh) }
                #expect(steps.allSatisfy { $0.0 == 3_600_000 })
                // What was used before the first row of the file is unknown.
                #expect(steps.count { $0.1 != 1 } <= 1 && steps.allSatisfy { $0.1 == 0 || $0.1 == 1 })
            }
        }
    }

    @Test func aStoppedReplayGoesOnWhereItWas() throws {
        let rows = (0..<600).flatMap { step in
            (1...2).map { "\($0),\(10 * $0 + step),2,3,230,\(1_000_000_000_000 + step * 30_000)" }
        }
        let header = "piano,sensore1_kwh,sensore2_kw,sensore3_corrente,sensore3_tensione,timestamp"
        let readings = try MeterSeries(
            text: ([header] + rows).joined(separator: "\n"))
        for (series, floors) in [(readings, []), (try snapshot(), [1, 2])] {
            let whole = play(try MeterReplay(series: series, floors: floors, startMs: start, speed: 60))
            let before = whole.prefix(whole.count / 2)
            let stopped = try #require(before.last)
            var registers: [Int: Double] = [:]
            for entry in before { registers[entry.reading.piano] = entry.reading.kwh }
            let againMs = stopped.clockMs + 20_000
            let after = play(
                try MeterReplay(
                    series: series, floors: floors, registersKwh: registers, newestMs: stopped.reading.timestampMs,
                    startMs: againMs, speed: 60))
            let first = try #require(after.first)
            #expect(first.clockMs - againMs <= 10_000, "nobody waits for what has been replayed already")
            #expect((1...600_000).contains(first.reading.timestampMs - stopped.reading.timestampMs))
            #expect(after.count >= whole.count - before.count - 2)
            #expect(after.allSatisfy { $0.reading.timestampMs <= $0.clockMs })
            for entry in after {
                #expect(
                    entry.reading.kwh ?? .nan >= registers[entry.reading.piano] ?? 0, "floor \(entry.reading.piano)")
                registers[entry.reading.piano] = entry.reading.kwh
            }
        }
    }

    @Test func impossibleSpeedsAreRefused() throws {
        let series = try snapshot()
        for speed in [0, -1, .nan, .infinity] {
            #expect(throws: MeterReplayError.self) {
                try MeterReplay(series: series, floors: [1], startMs: start, speed: speed)
            }
        }
    }

    @Test func alertsDoNotDependOnTheSpeed() throws {
        let limits = FloorThresholds(kw: 5.2, amp: 21.5, voltMin: 229, voltMax: 245, dkwh: 0.0821)
        func alerts(speed: Double) throws -> [String] {
            var engine = AlertEngine()
            let rules = BuildingRules(thresholds: Thresholds(standard: limits))
            let replay = try MeterReplay(series: snapshot(), floors: [1], startMs: start, speed: speed)
            var first: Int64?
            return play(replay).flatMap { clock, reading in
                let shiftMs = first ?? reading.timestampMs
                first = shiftMs
                return engine.handle(reading, rules: rules, nowMs: clock).alerts.map {
                    "\($0.timestampMs - shiftMs) \($0.type) \($0.cause)"
                }
            }
        }
        let slow = try alerts(speed: 1)
        #expect(slow.count > 20)
        #expect(try alerts(speed: 600) == slow)
    }
}
