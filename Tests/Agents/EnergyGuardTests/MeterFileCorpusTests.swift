import EnergyGuardRules
import Foundation
import Tables
import Testing

@testable import EnergyGuard

/// The files in `Tests/Agents/MeterFiles`, against results that were worked out when they were written.
struct MeterFileCorpusTests {
    private struct Case: Decodable {
        var file: String
        var timeZone: String
        var kwhByLocalDay: [String: Double]
        var kwhByUtcHour: [String: Double]?
        var exportedKwh: Double?
        var latestKw: Double?
        /// A flag that the refusal names, and flags with which the file is read.
        var refusal: String?
        var flags: [String: String]?
    }

    private static let root = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../MeterFiles")

    private func read(_ path: String, _ flags: [String: String]) throws -> MeterFile {
        try MeterFile(
            ByteSource(path: Self.root.appending(path: path).path), options: MeterFiles.options(flags),
            nowMs: MeterFiles.nowMs)
    }

    @Test(arguments: ["samples", "layouts"])
    func everyFileGivesItsEnergy(_ folder: String) throws {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        let cases = try decoder.decode(
            [Case].self, from: Data(contentsOf: Self.root.appending(path: "\(folder)/expected.json")))
        #expect(cases.count >= 20)
        for expected in cases {
            let (path, zone) = ("\(folder)/\(expected.file)", ["time-zone": expected.timeZone])
            if let flag = expected.refusal {
                let refusal = #expect(throws: MeterFileRefusal.self, "\(path)") { try read(path, zone) }
                #expect(refusal?.description.contains(flag) == true, "\(path)")
            }
            #expect(throws: Never.self, "\(path)") {
                try check(read(path, zone.merging(expected.flags ?? [:]) { $1 }), expected)
            }
        }
    }

    private func check(_ file: MeterFile, _ expected: Case) throws {
        func agree(_ found: [String: Double], _ wanted: [String: Double]) -> Bool {
            Set(found.keys).union(wanted.keys).allSatisfy { abs((found[$0] ?? 0) - (wanted[$0] ?? 0)) <= 0.002 }
        }
        let (floor, readings) = (file.summary.floors[0], try file.allReadings())
        let days = Dictionary(uniqueKeysWithValues: floor.days.map { ($0.date, $0.kwh) })
        #expect(agree(days, expected.kwhByLocalDay) && file.summary.skipped == 0, "\(expected.file): \(file.summary)")
        #expect(zip(readings, readings.dropFirst()).allSatisfy { $0.timestampMs < $1.timestampMs }, "\(expected.file)")
        if let kwh = expected.exportedKwh { #expect(floor.exportedKwh == kwh, "\(expected.file)") }
        if let kw = expected.latestKw { #expect(readings.last?.kw == kw, "\(expected.file)") }
        guard let wanted = expected.kwhByUtcHour, !wanted.isEmpty else { return }
        let samples = readings.reduce(into: MeterSamples()) { $0.insert($1, atMs: $1.timestampMs) }
        var hours: [String: Double] = [:]
        for quarter in EnergyCurve(samples.drawn).quarters() {
            hours[String(EnergyTime.text(quarter.startMs).prefix(13)), default: 0] += quarter.kwh
        }
        #expect(agree(hours, wanted), "\(expected.file): \(hours.sorted { $0.key < $1.key })")
    }

    @Test func noMemberOfAnArchiveHidesAnother() throws {
        let refusal = #expect(throws: MeterFileRefusal.self) { try read("samples/alike-names.zip", [:]) }
        for (member, kwh) in [("%e4%ee%ec.csv", 4.0), ("%f6%e5%f5.csv", 8), ("a.csv", 12), ("a.csv (4)", 16)] {
            #expect(refusal?.description.contains(member) == true)
            #expect(try read("samples/alike-names.zip", ["member": member]).summary.floors[0].kwh == kwh)
        }
    }

    private func hour(_ number: Int) -> String { EnergyTime.text(1_769_990_400_000 + Int64(number) * 3_600_000) }

    @Test(arguments: [false, true])
    func tablesSideBySideKeepTheirOwnTimes(daysComeFirst: Bool) throws {
        let rows = (0..<72).map { row in
            let (hours, days) = ("\(hour(row));1.5", row < 3 ? "\(hour(24 * row));\(40 - row)" : ";")
            return daysComeFirst ? "\(days);\(hours)\n" : "\(hours);\(days)\n"
        }
        let text = "Start;Usage (kWh);Start;Usage (kWh)\n" + rows.joined()
        let days = try ["column 2", "column 4"].map {
            try MeterFiles.read(text, ["usage": $0]).summary.floors[0].days.map(\.kwh)
        }
        #expect((daysComeFirst ? days : days.reversed()) == [[40, 39, 38], [36, 36, 36]])
        #expect(MeterFiles.refusal(text).contains("--time"))
        #expect(MeterFiles.refusal(text, ["usage": "column 2+column 4"]).contains("name the columns of one"))
    }

    @Test func repeatedTimesAreOneTable() throws {
        let text =
            "Start;Import (kWh);Start;Export (kWh)\n"
            + (0..<24).map { "\(hour($0));\(1 + $0 % 2);\(hour($0));0.5\n" }.joined()
        #expect(try MeterFiles.read(text).summary.totals == "36.0 kWh, 12.0 kWh exported")
    }

    @Test func mergedCellsCountForTheRowsBelow() throws {
        func rows(_ meter: String, _ wh: Int) -> String {
            (0..<24).map { "\($0 == 0 ? meter : ";");\(hour($0));\(wh)\n" }.joined()
        }
        let text = "Meter ID;Unit;Start;Consumption\n" + rows("X1001;Wh", 500)
        #expect(try MeterFiles.read(text).summary.floors[0].kwh == 12)
        let two = text + rows("X1002;Wh", 250)
        #expect(MeterFiles.refusal(two).contains("2 meters"))
        #expect(try MeterFiles.read(two, ["select": "X1002"]).summary.floors[0].kwh == 6)
    }

    @Test func exportAndASagOfOnePhaseAreKept() throws {
        #expect(try read("samples/fluvius.csv", ["time-zone": "Europe/Brussels"]).summary.floors[0].exportedKwh == 10.8)
        for flags in [
            [:], ["energy": "ENERGY.Total:kWh", "voltage": "ENERGY.Voltage.0+ENERGY.Voltage.1+ENERGY.Voltage.2"],
        ] {
            let readings = try read("samples/tasmota-three-phases.jsonl", flags).allReadings()
            #expect(readings.contains { $0.phases.map(\.volt) == [231, 150, 230] })
            #expect(readings.allSatisfy { $0.volt ?? .infinity < 240 })
        }
    }

    @Test(arguments: [
        "nem12.csv", "green-button.xml", "e-redes.xlsx", "fluvius.csv", "dsmr-reader.jsonl", "e-distribuzione.csv",
    ])
    func aTruncatedFileIsRefused(_ name: String) throws {
        let bytes = try Data(contentsOf: Self.root.appending(path: "samples/\(name)")).dropLast(40)
        let refusal = #expect(throws: MeterFileRefusal.self) {
            try MeterFile(ByteSource(Array(bytes)), options: MeterFiles.options([:]), nowMs: MeterFiles.nowMs)
        }
        #expect(refusal?.reason.hasPrefix("the file is truncated") == true)
    }
}
