import EnergyGuardRules
import Foundation
import Testing

@testable import EnergyGuard

@Suite struct SampleDayTests {
    /// 2026-10-29T00:00:00Z.
    private static let startMs: Int64 = 1_793_232_000_000

    private func file(quarters: some Sequence<Int>) -> RegisterSamples {
        RegisterSamples(quarters.map { .init(atMs: Self.startMs + Int64($0) * 900_000, kwh: Double($0)) })
    }

    private func name(_ number: Int) -> String { SampleDay.filePrefix + "\(1_000 + number)" }

    /// The keys of a floor with a file of 4 kW until 02:00, and then a meter of 6 kW until 02:30 on the next day.
    private func stored<Document: Decodable>(_ key: String) throws -> Document {
        let file = URL(filePath: #filePath).appending(path: "../../Released/energy-samples-1.json").standardized
        let keys = try JSONDecoder().decode([String: String].self, from: Data(contentsOf: file))
        return try EnergyJSON.decode(Document.self, Array(try #require(keys[key]).utf8))
    }

    @Test func `days of version 1 and a detector's document of version 2 keep their energy`() throws {
        let days: [SampleDay] = try ["samples:2026-10-29", "samples:2026-10-30"].map(stored)
        let document: DetectorDocument = try stored("detector")
        #expect(days.allSatisfy { $0.isKnownVersion } && document.migrated == document)
        let registers = days.map { $0.registers[SampleDay.imported] } + [document.samples]
        let file = try #require(days[0].files.first.flatMap { days[0].registers[$0] })
        let quarters = EnergyCurve(RegisterSamples(registers.flatMap { $0?.samples ?? [] })).quarters()
            .refined(by: EnergyCurve(cumulative: file.samples).quarters())
        #expect(quarters.map(\.kwh) == Array(repeating: 1, count: 8) + Array(repeating: 1.5, count: 98))
        #expect(quarters.first?.startMs == Self.startMs)
    }

    @Test func `a day of a later version is recognized`() throws {
        #expect(try !EnergyJSON.decode(SampleDay.self, Array(#"{"version":2,"registers":{}}"#.utf8)).isKnownVersion)
    }

    @Test func `a day keeps every file with hours of its own, and refuses one too many`() {
        var day = SampleDay(generation: nil)
        for number in 0..<SampleDay.filesMax { _ = day.merge(file(quarters: number...number + 1), into: name(number)) }
        #expect(day.files.count == SampleDay.filesMax)
        let full = day
        let hasRoomForMore = day.merge(file(quarters: 90...91), into: name(100))
        #expect(!hasRoomForMore && day == full)
        let hasRoomForMeter = day.merge(file(quarters: 90...91), into: SampleDay.imported)
        let hasRoomForWholeDay = day.merge(file(quarters: 0..<96), into: name(101))
        #expect(hasRoomForMeter && hasRoomForWholeDay && day.files.count == 8)
    }

    @Test func `a file that is imported again and again does not displace another`() {
        var day = SampleDay(generation: nil)
        _ = day.merge(file(quarters: 0...8), into: name(0))
        for number in 1...200 { _ = day.merge(file(quarters: 8..<96), into: name(number)) }
        #expect(day.files == ((193...200).reversed() + [0]).map(name))
    }
}
