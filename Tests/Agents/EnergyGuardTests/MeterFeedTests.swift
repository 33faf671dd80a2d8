import EnergyGuardRules
import Testing

@testable import EnergyGuard

struct MeterFeedTests {
    private let now = MeterFiles.nowMs

    /// The readings as `kwh kw amp volt seconds`, with the seconds counted from now; then the warnings and the past lines.
    private func run(_ lines: [String], _ flags: [String: String], after newest: Reading? = nil) throws -> [String] {
        let recognized = try MeterFeed(
            recognizing: Array(lines[0].utf8), options: MeterFiles.options(flags), nowMs: now)
        var feed = try #require(recognized)
        for (index, line) in lines.enumerated() { feed.add(Array(line.utf8), line: index + 1, nowMs: now) }
        feed.finish(line: lines.count)
        for floor in feed.floorsToBegin { feed.begin(floor, after: newest) }
        let (readings, past) = feed.takeReadings(nowMs: now)
        return readings.map { reading in
            let values = [reading.kwh, reading.kw, reading.amp, reading.volt].map { $0?.description ?? "-" }
            return values.joined(separator: " ") + " \((reading.timestampMs - now) / 1_000)"
        } + feed.findings.warnings + past.map { _ in "past" }
    }

    @Test func membersHaveUnitsAndWhatIsMissingIsNamed() throws {
        let flags = [
            "time": "Date", "energy": "total:Wh", "power": "p:W", "nominal-voltage": "230", "time-zone": "Europe/Rome",
        ]
        func read(total: String = "12500", p: String = "-2300", date: String = "2026-12-01 00:00:00") throws -> String {
            try run([#"{"date":"\#(date)","Total":"\#(total)","p":"\#(p)"}"#], flags)[0]
        }
        #expect(
            try read() == "12.5 -2.3 -10.0 230.0 -3600" && read(date: "1796079600") == read()
                && read(date: "1.12.2026 12:00 am") == read())
        #expect(try read(total: "unavailable") == "-1.0 -2.3 -10.0 230.0 -3600")
        #expect(try read(p: "0x10") == "line 1: p is not a number: \"0x10\"" && read(p: "") == "line 1: p is missing")
        #expect(try read(date: "noon").hasPrefix("line 1: \"noon\" is not a time"))
        for date in ["04/13/2024 08:15", "04/12/2024 08:15"] {
            let refusal = #expect(throws: MeterFileRefusal.self) { try read(date: date) }
            #expect(refusal?.choices.map(\.flag) == ["--day-first", "--month-first"])
        }
    }

    @Test func powersOfPhasesAreAddedAndTheirVoltagesAreNot() throws {
        let line = #"{"E":{"P":[1,2,4],"U":[230,150,220]},"A+":9}"#
        #expect(
            try run([line], ["energy": "a+:kWh", "power": "e.p.0+e.p.2:kW", "voltage": "e.u"]) == ["9.0 5.0 - 200.0 0"])
    }

    @Test func `a member without a unit is refused`() throws {
        let refusal = #expect(throws: MeterFileRefusal.self) { try run([#"{"total":9}"#], ["energy": "total"]) }
        #expect(refusal?.description.contains("--energy total:Wh") == true)
        #expect(try run([#"{"total":9000}"#], ["energy": "total", "unit": "Wh", "power": "none"])[0].hasPrefix("9.0 "))
    }

    @Test func aSummedRegisterContinuesTheNewestReading() throws {
        let newest = Reading(piano: 1, kwh: 7, kw: 2, timestampMs: now - 3_600_000)
        let times: [Int64] = [now - 7_200_000, now - 1_800_000]
        let lines = times.map { #"{"timestamp":\#($0),"v":2}"# }
        #expect(
            try run(lines, ["energy": "none", "power": "v:kW"], after: newest) == [
                "7.0 2.0 - - -3600", "8.0 2.0 - - -1800", "past",
            ])
        #expect(
            try run(lines, ["usage": "v:kWh", "every": "30m", "stamps": "end"], after: newest) == [
                "7.0 4.0 - - -3600", "9.0 4.0 - - -1800", "past",
            ])
    }

    @Test func aKnownDeviceNeedsNoFlagsAndASecondOneIsNamed() throws {
        let lines = ["a", "b"].map {
            #"tele/\#($0)/SENSOR {"Time":"2026-11-30T23:59:00","ENERGY":{"Total":5,"Power":400,"Current":2,"Voltage":229}}"#
        }
        let result = try run(lines, [:])
        #expect(
            result.count == 2 && result[0] == "5.0 0.4 2.0 229.0 -60" && result[1].hasSuffix("choose one with --select")
        )
    }
}
