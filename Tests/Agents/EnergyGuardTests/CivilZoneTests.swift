import ApplicationKit
import EnergyGuardRules
import Foundation
import Testing

@testable import EnergyGuard

@Suite struct CivilZoneTests {
    private func zone(_ name: String) throws -> CivilZone {
        let file = try Data(contentsOf: URL(filePath: "/usr/share/zoneinfo/\(name)"))
        return try #require(CivilZone(name: name, file: Array(file)))
    }

    private func ms(_ text: String) throws -> Int64 {
        let date = try #require(ISO8601DateFormatter().date(from: text))
        return Int64(date.timeIntervalSince1970) * 1_000
    }

    /// A zone file with one offset, no changes and a rule.
    private func file(offset: Int32, rule: String) -> [UInt8] {
        var header = Array("TZif2".utf8) + [UInt8](repeating: 0, count: 39)
        header[39] = 1
        let block = header + withUnsafeBytes(of: offset.bigEndian) { Array($0) } + [0, 0]
        return block + block + Array("\n\(rule)\n".utf8)
    }

    @Test func anImpossibleOffsetIsRefused() {
        #expect(CivilZone(name: "z", file: file(offset: 93_599, rule: "")) != nil)
        #expect(CivilZone(name: "z", file: file(offset: 93_600, rule: "")) == nil)
    }

    @Test(arguments: [
        "CET-9223372036854775807", "CET-1:9223372036854775807", "CET-99", "CET-2CEST-99,M3.5.0,M10.5.0",
        "CET-2CEST,M3.5.0/9223372036854775807,M10.5.0",
    ])
    func aRuleWithAnImpossibleTimeIsNotApplied(rule: String) {
        #expect(CivilZone(name: "z", file: file(offset: 3_600, rule: rule))?.offsetSeconds(atMs: 0) == 3_600)
    }

    @Test(arguments: ["Europe/Rome", "America/New_York", "Asia/Kolkata", "Australia/Lord_Howe", "America/Santiago"])
    func offsetsAreThoseOfTheSystem(name: String) throws {
        let zone = try zone(name)
        let system = try #require(TimeZone(identifier: name))
        // Every 31 hours from 1990 to 2060: behind 2037 the file's rule holds.
        for hour in stride(from: 175_320, to: 788_900, by: 31) {
            let seconds = hour * 3_600
            let expected = system.secondsFromGMT(for: Date(timeIntervalSince1970: Double(seconds)))
            guard zone.offsetSeconds(atMs: Int64(seconds) * 1_000) != expected else { continue }
            Issue.record("\(name) at \(seconds): \(zone.offsetSeconds(atMs: Int64(seconds) * 1_000)), not \(expected)")
            return
        }
    }

    @Test func theHourThatComesTwiceHasTwoMoments() throws {
        let rome = try zone("Europe/Rome")
        #expect(
            try rome.moments(localMs: ms("2024-10-27T02:30:00Z"))
                == [ms("2024-10-27T00:30:00Z"), ms("2024-10-27T01:30:00Z")])
        #expect(try rome.moments(localMs: ms("2024-03-31T02:30:00Z")) == [])
        #expect(try rome.moments(localMs: ms("2024-07-01T12:00:00Z")) == [ms("2024-07-01T10:00:00Z")])
    }

    @Test func whatIsNoZoneFileIsRefused() throws {
        #expect(CivilZone(name: "x", file: []) == nil)
        #expect(CivilZone(name: "x", file: Array("TZif2".utf8)) == nil)
        let whole = Array(try Data(contentsOf: URL(filePath: "/usr/share/zoneinfo/Europe/Rome")))
        for length in stride(from: 0, to: whole.count, by: 7) {
            _ = CivilZone(name: "x", file: Array(whole[..<length]))
        }
    }

    @Test func aMeterFileCoversTheEndOfSummerTime() throws {
        // A minute a row by the wall clock, from half past one to half past three: three hours.
        var rows = ["Date;Time;Global_active_power;Voltage;Global_intensity"]
        let starts = [90, 120, 120, 180]
        for (part, start) in starts.enumerated() {
            for minute in start..<start + (part == 0 || part == 3 ? 30 : 60) {
                let time = "0\(minute / 60):\(minute % 60 < 10 ? "0" : "")\(minute % 60):00"
                rows.append("27/10/2024;\(time);2.0;230.0;9.0")
            }
        }
        var settings = ReplaySettings()
        settings.zone = try zone("Europe/Rome")
        let series = try MeterSeries(text: rows.joined(separator: "\n"), settings: settings)
        #expect(series.samples.count == 180 && series.lines.bad == 0)
        let steps = Set(zip(series.samples, series.samples.dropFirst()).map { $1.timestampMs - $0.timestampMs })
        #expect(steps == [60_000])
    }
}
