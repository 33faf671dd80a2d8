import ApplicationKit
import EnergyGuardRules
import Foundation
import Testing
import Wire

@testable import EnergyGuard

@Suite struct SampleDayTests {
    /// 2026-10-29T00:00:00Z.
    private static let startMs: Int64 = 1_793_232_000_000

    /// The keys of a floor with a file of 4 kW until 02:00, and then a meter of 6 kW until 02:30 on the next day.
    private func stored<Document: StoredDocument>(_ key: String) throws -> Document {
        let file = URL(filePath: #filePath).appending(path: "../../../Process/Released/energy-samples-1.json")
            .standardized
        let keys = try JSONDecoder().decode([String: String].self, from: Data(contentsOf: file))
        return try Document.decode(Array(try #require(keys[key]).utf8), at: Key(key))
    }

    @Test func `days of version 1 and a detector's document of version 2 keep their energy`() throws {
        let days: [SampleDay] = try ["samples:2026-10-29", "samples:2026-10-30"].map(stored)
        let document: DetectorDocument = try stored("detector")
        #expect(document.migrated == document)
        let live = MeterSamples(merging: days.map(\.samples) + [document.meterSamples])
        let quarters = MeterSources(live: live, files: SampleDay.files(in: days)).quarters(in: 0..<Int64.max).drawn
        #expect(quarters.map(\.kwh) == Array(repeating: 1, count: 8) + Array(repeating: 1.5, count: 98))
        #expect(quarters.first?.startMs == Self.startMs)
    }

    @Test func `a day keeps the register of a file when the meter adds to it`() throws {
        let before: SampleDay = try stored("samples:2026-10-29")
        var day = before
        day.merge(MeterSamples(exported: RegisterSamples([.init(atMs: Self.startMs, kwh: 5)])))
        #expect(day.samples.exported.samples.count == 1)
        #expect(before.registers.allSatisfy { day.registers[$0] == $1 })
    }

    @Test func `a day of a later version is recognized`() throws {
        let error = #expect(throws: DocumentError.self) {
            try SampleDay.decode(Array(#"{"version":2,"registers":{}}"#.utf8), at: Key("day"))
        }
        #expect(error?.isLaterVersion == true)
    }
}
