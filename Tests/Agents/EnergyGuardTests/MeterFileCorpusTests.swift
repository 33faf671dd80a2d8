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
        let samples = readings.compactMap { reading in
            reading.registerKwh.map { RegisterSamples.Sample(atMs: reading.timestampMs, kwh: $0, kw: reading.kw ?? 0) }
        }
        var hours: [String: Double] = [:]
        for quarter in EnergyCurve(RegisterSamples(samples)).quarters() {
            hours[String(EnergyTime.text(quarter.startMs).prefix(13)), default: 0] += quarter.kwh
        }
        #expect(agree(hours, wanted), "\(expected.file): \(hours.sorted { $0.key < $1.key })")
    }

    @Test func exportAndASagOfOnePhaseAreKept() throws {
        #expect(try read("samples/fluvius.csv", ["time-zone": "Europe/Brussels"]).summary.floors[0].exportedKwh == 10.8)
        for flags in [[:], ["voltage": "ENERGY.Voltage.0+ENERGY.Voltage.1+ENERGY.Voltage.2"]] {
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
