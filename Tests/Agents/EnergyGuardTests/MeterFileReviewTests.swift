import Testing

@testable import EnergyGuard

struct MeterFileReviewTests {
    private func hours(_ header: String, _ cells: (Int) -> String) -> String {
        "Start,\(header)\n" + (0..<24).map { "2026-11-16 \($0):00,\(cells($0))\n" }.joined()
    }

    @Test func `a result of zero is refused where another column has values`() {
        let refusal = MeterFiles.refusal(hours("Import,Load") { "0,\($0 % 2).5" })
        #expect(refusal.contains("--usage Load (about 24.0 kWh with --unit kWh)"))
    }

    @Test func `a refusal offers the field of a script, and the rows of one resolution`() {
        let script = (1...5).map { #"tele/a/SENSOR {"Time":"2026-11-16T0\#($0):00:00","Z":{"x":10\#($0)}}"# }
        #expect(MeterFiles.refusal(script.joined(separator: "\n")).contains("--energy Z.x"))
        let mixed = hours("Resolution,Usage kWh\n2026-11-16 0:00,P1D,30.0") { "PT1H,\($0 % 2).5" }
        #expect(MeterFiles.refusal(mixed).contains("--select Resolution=PT1H"))
    }

    @Test(arguments: [false, true], [1, 3])
    func `a daily total above or below its hours is left out`(isBelow: Bool, days: Int) throws {
        let rows = (1...days).flatMap { day in
            let hourly = (0..<24).map { "2026-11-2\(day) \($0):00,\(day + $0 % 2).5\n" }
            let total = ["2026-11-2\(day) 0:00,\(24 * (day + 1)).0\n"]
            return isBelow ? hourly + total : total + hourly
        }
        let summary = try MeterFiles.read("Time,Usage kWh\n" + rows.joined()).summary
        #expect(summary.floors[0].days.map(\.kwh) == Array([48, 72, 96].prefix(days)))
    }

    @Test func `an idle meter gets a warning, and daily means of power a question`() throws {
        let idle = try MeterFiles.read(hours("Usage (kWh),Row") { "0,\($0)" }).summary
        #expect(idle.floors[0].kwh == 0 && idle.warnings.joined().contains("These have values"))
        let daily = MeterFiles.refusal("Date,Load (kW)\n2026-11-16,1.5\n2026-11-17,2.5\n2026-11-18,1.0\n")
        #expect(daily.hasSuffix("--unit kWh (about 5.0 kWh) or --unit kW (about 120.0 kWh)"))
    }

    @Test func `a later block with another unit or medium does not continue the first`() throws {
        func file(then header: String) -> String {
            hours("Usage (kWh)") { "\($0 % 2).5" } + hours(header) { "\($0 % 2 + 1)500" }.replacing("-16", with: "-17")
        }
        #expect(MeterFiles.refusal(file(then: "Usage (Wh)")).contains("block 2' (about 48.0 kWh)"))
        for header in ["Gas (m3)", "Export (kWh)"] {
            #expect(try MeterFiles.read(file(then: header)).summary.floors[0].kwh == 24)
        }
    }

    @Test(arguments: ["Usage (kWh)", "Energy today (kWh)"])
    func `a daily counter gets a question unless its header or a flag announces it`(header: String) throws {
        let rows = (0..<72).map { "2026-11-2\($0 / 24) \($0 % 24):00,\($0 % 24).5\n" }
        let text = "Time,\(header)\n" + rows.joined()
        #expect(MeterFiles.refusal(text).contains("--usage") == header.hasPrefix("Usage"))
        #expect(try !MeterFiles.read(text, ["energy": header]).summary.warnings.joined().contains("--usage"))
        if header.hasPrefix("Usage") {
            #expect(try MeterFiles.read(text, ["usage": header]).summary.floors[0].kwh == 864)
        }
    }

    @Test func `no row of the grid in Home Assistant's download is passed over`() throws {
        func file(_ labels: String) -> String {
            """
            entity_id,type,unit,2026-11-16T00:00:00.000Z,2026-11-16T01:00:00.000Z,2026-11-16T02:00:00.000Z
            sensor.day,grid_consumption,kWh,1.5,0.5,2.0
            sensor.night,\(labels),2.5,0.5,3.0

            """
        }
        for labels in ["grid_consumption,kWh", "ｇｒｉｄ＿ｃｏｎｓｕｍｐｔｉｏｎ,ｋＷｈ"] {
            #expect(try MeterFiles.read(file(labels)).summary.floors[0].kwh == 10)
        }
        #expect(MeterFiles.refusal(file("grid_consumption,MJ")).contains("line 3: \"MJ\" is not a known unit"))
    }

    @Test func `energy that is left out is named`() throws {
        let refusal = MeterFiles.refusal(hours("Import (kWh),Heating (kWh)") { "\($0 % 2).5,\($0 % 3).5" })
        #expect(refusal.contains("or in \"Heating (kWh)\""))
    }

    @Test func `the newest version of a NEM12 day counts, without its null intervals`() throws {
        func day(_ kwh: Int, _ rest: String) -> String {
            "300,20261116,\(String(repeating: "\(kwh),", count: 48))\(rest)"
        }
        let lines = [
            "200,N1,E1,E1,E1,N1,S,kWh,30,", day(2, "V,,,20261119000000,"), "400,1,10,A,,", "400,11,18,N,,",
            "400,19,48,A,,",
            day(1, "A,,,20261117000000,"), "900",
        ]
        let summary = try MeterFiles.read(lines.joined(separator: "\n")).summary
        #expect(summary.floors[0].kwh == 80)
        #expect(summary.warnings.count == 1 && summary.warnings[0].hasPrefix("8 intervals have no row"))
        #expect(MeterFiles.refusal("100,NEM13,202611250900,A,B\n900\n").contains("NEM13"))
    }

    @Test func `a Green Button file may lack times and be in Windows-1252, but may not add both directions`() throws {
        func file(direction: Int) -> String {
            """
            <?xml version="1.0" encoding="Windows-1252"?><feed><entry><ReadingType><uom>72</uom><intervalLength>3600</intervalLength>
            <flowDirection>\(direction)</flowDirection></ReadingType></entry><entry><IntervalBlock>
            <interval><duration>7200</duration><start>1794783600</start></interval><IntervalReading><value>1000</value></IntervalReading>
            <IntervalReading><value>3000</value></IntervalReading></IntervalBlock></entry></feed>
            """
        }
        #expect(try MeterFiles.read(file(direction: 1)).summary.floors[0].days.map(\.kwh) == [1, 3])
        #expect(MeterFiles.refusal(file(direction: 20)).contains("flow direction 20"))
    }
}
