import EnergyGuardRules
import Testing

@testable import EnergyGuard

/// What comes in from other systems' meters, and what goes out to them.
@Suite struct ExchangeTests {
    /// 2024-05-19T12:00:00Z.
    private let now: Int64 = 1_716_120_000_000

    private func read(_ meter: ImportedMeter, _ fields: [String: String]) -> String {
        do throws(ImportedMeter.Problem) {
            let reading = try meter.reading(nowMs: now) { fields[$0] ?? "" }
            let values = [reading.kwh, reading.kw, reading.amp, reading.volt].map { $0?.description ?? "-" }
            return "\(reading.piano) \(values.joined(separator: " ")) \(reading.timestampMs)"
        } catch {
            return error.description
        }
    }

    @Test func columnsHaveUnitsAndWhatIsMissingIsNamed() throws {
        var meter = ImportedMeter()
        meter.floor = 3
        meter.time = ImportedMeter.Column("Date")
        meter.energy = ImportedMeter.Column("total:Wh", .energy)
        meter.power = ImportedMeter.Column("p:W", .power)
        let fields = ["date": "2024-05-19 11:00:00", "total": "12500", "p": "-2300"]
        #expect(read(meter, fields) == "there is no voltage: give --nominal-voltage, as in 230")
        meter.nominalVoltage = 230
        #expect(read(meter, fields) == "3 12.5 -2.3 -10.0 230.0 1716116400000")
        meter.zone = CivilZone(name: "x", utcOffsetMinutes: 120)
        #expect(read(meter, fields) == "3 12.5 -2.3 -10.0 230.0 1716109200000")
        #expect(read(meter, fields.merging(["p": "n/a"]) { $1 }) == "p is no number: \"n/a\"")
        #expect(read(meter, fields.merging(["p": "0x10"]) { $1 }) == "p is no number: \"0x10\"")
        #expect(read(meter, fields.merging(["p": ""]) { $1 }) == "p is missing")
        for register in ["", "unavailable"] {
            #expect(read(meter, fields.merging(["total": register]) { $1 }) == "3 -1.0 -2.3 -10.0 230.0 1716109200000")
        }
        var counter = meter
        counter.power = nil
        #expect(read(counter, fields.merging(["total": ""]) { $1 }) == "total is missing")
        #expect(read(meter, fields.merging(["date": "noon"]) { $1 }).hasPrefix("\"noon\" is no time"))
        #expect(read(meter, fields.merging(["date": "1716116400"]) { $1 }).hasSuffix("1716116400000"))
        #expect(ImportedMeter.Column("x:bushel", .energy) == nil && ImportedMeter.Column("") == nil)
        #expect(ImportedMeter.Column("x:kWh", .power) == nil, "energy is no power")
    }

    @Test func datesOfTheOtherOrderAreNoticed() {
        var meter = ImportedMeter()
        (meter.floor, meter.energy, meter.nominalVoltage) = (3, nil, 230)
        func read(_ time: String) -> String { self.read(meter, ["timestamp": time, "sensore2_kw": "1"]) }
        let evening = read("2024-04-12T20:15:00Z")
        #expect(read("12/04/2024 20:15") == evening && read("12.4.2024 8:15 pm") == evening)
        #expect(read("2024-04-12T22:15:00+0200") == evening && read("2024-04-12 22:15:00+02:00") == evening)
        #expect(read("04/31/2024 08:15").contains("no time"))
        #expect(read("04/13/2024 08:15").hasSuffix("has the month first: give --month-first"))
        meter.isMonthFirst = true
        #expect(read("04/12/2024 20:15") == evening && read("2024-04-12 20:15") == evening)
        #expect(read("13/04/2024 08:15").hasSuffix("has the day first: leave out --month-first"))
        #expect(read("04/12/2024 12:05 AM") == read("04/12/2024 00:05"))
        #expect(read("04/12/2024 13:05 AM").contains("no time"))
    }

    @Test func theEndOfADayIsTheBeginningOfTheNext() {
        #expect(ClockText.milliseconds("31/12/2026 24:00") == ClockText.milliseconds("2027-01-01 00:00"))
        #expect(ClockText.milliseconds("31/12/2026 24:15") == nil)
        #expect(ClockText.milliseconds("2027-01-01") == ClockText.milliseconds("01.01.2027 00:00"))
    }

    @Test func midnightMayStandAtTheEndOfItsDay() throws {
        var meter = ImportedMeter()
        (meter.floor, meter.energy, meter.nominalVoltage) = (3, nil, 230)
        func time(_ text: String, after earlier: Int64?) throws -> Int64 {
            try meter.reading(nowMs: now, after: earlier.map { [3: $0] } ?? [:]) {
                ["timestamp": text, "sensore2_kw": "1"][$0] ?? ""
            }.timestampMs
        }
        let evening = try time("01/01/2018 23:45", after: nil)
        #expect(try time("01/01/2018 0:00", after: evening) == evening + 900_000)
        #expect(try time("02/01/2018 0:00", after: evening) == evening + 900_000)
    }

    @Test func datesMayHaveNoMarks() {
        let morning = ClockText.milliseconds("2026-12-01 08:15")
        #expect(
            ["202612010815", "20261201 0815", "20261201T081500", "20261201081500"].map { ClockText.milliseconds($0) }
                == Array(repeating: morning, count: 4))
        #expect(ClockText.milliseconds("20261201") == ClockText.milliseconds("2026-12-01"))
        #expect(ClockText.milliseconds("20261301") == nil && ClockText.milliseconds("2026120108") == nil)
    }

    @Test func twoReadingsOfOneMomentAreTwo() {
        func reading(_ kw: Double, _ second: Int64 = 0) -> Reading {
            Reading(piano: 1, kwh: 1, kw: kw, amp: 0, volt: 230, timestampMs: now + second * 1_000)
        }
        let distinct = EnergyStore.distinct([reading(2), reading(25), reading(25), reading(3), reading(2, 1)])
        #expect(distinct.map { $0.timestampMs - now } == [0, 1, 1, 2, 1_000])
    }

    @Test func aDocumentsMembersAreFields() throws {
        let document = try ImportedMeter.document(Array(#"{"Id":7,"kwh":"1.5","on":true}"#.utf8))
        #expect(["id", "kwh", "on", "off"].map { ImportedMeter.text($0, in: document) } == ["7", "1.5", "", ""])
        #expect(throws: ImportedMeter.Problem.self) { try ImportedMeter.document(Array("{".utf8)) }
    }

    @Test func phasesAreChosenAndAdded() throws {
        let document = try ImportedMeter.document(Array(#"{"E":{"P":[1,2,4]},"A+":9}"#.utf8))
        var meter = ImportedMeter()
        (meter.floor, meter.energy, meter.nominalVoltage, meter.isTimeOptional) = (3, nil, 230, true)
        let powers = ["e.p.1", "e.p.0+e.p.1+e.p.2", "e.p.0+e.p.3", "a+"].map { path in
            meter.power = ImportedMeter.Column(path)
            return try? meter.reading(nowMs: now) { ImportedMeter.text($0, in: document) }.kw
        }
        #expect(powers == [2, 7, nil, 9])
        meter.power = ImportedMeter.Column("L1+L2:W", .power)
        #expect(meter.headers == [["l1+l2", "timestamp"], ["l1", "l2", "timestamp"]])
        #expect(read(meter, ["l1": "1500", "l2": "500"]).hasPrefix("3 0.0 2.0 "))
    }

    @Test func aCorpusIsScoredByItsRules() {
        var score = CorpusScore(CorpusScore.Profile.all[0])
        #expect(score.normalised == nil)
        // Found with its first row, and nothing else.
        #expect(score.add(rows: 1_000, windows: [400...499], detected: [400]) == 1)
        #expect(score.normalised == 100)
        // A window that is missed, a false row far behind it, and one in the rows that are not scored.
        let points = score.add(rows: 1_000, windows: [200...299], detected: [10, 900])
        #expect(abs(points + 1.11) < 1e-9)
        #expect(abs((score.normalised ?? 0) - 47.25) < 1e-9)
    }
}
