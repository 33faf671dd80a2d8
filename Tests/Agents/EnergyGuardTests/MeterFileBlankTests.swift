import ApplicationTestKit
import EnergyGuardRules
import Logging
import Testing
import Wire

@testable import EnergyGuard

/// An empty cell is unknown unless its file leaves out zeros, and a negative power is export.
struct MeterFileBlankTests {
    /// 2025-03-30T00:00:00Z, so that three days have two months.
    private static let startMs: Int64 = 1_743_292_800_000
    private static let dayMs = CivilTime.dayMs

    private func table(_ header: String, _ cells: (_ day: Int, _ hour: Int) -> String) -> String {
        "Start,\(header)\n"
            + (0..<72).map { "\(Self.startMs + Int64($0) * 3_600_000),\(cells($0 / 24, $0 % 24))\n" }.joined()
    }

    /// Imports files, and returns each day as `drawn/exported quality`.
    private func days(_ texts: String...) async throws -> [String] {
        var settings = EnergyAgentSettings()
        settings.catchUpMs = 0
        let store = EnergyStore(
            client: MemoryCluster(), settings: settings, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        )
        try await store.makeTopics()
        for text in texts { _ = try await store.importer.run(ImportFile(MeterFiles.read(text), name: "file")) }
        return try await store.consumption(
            floor: 1, by: .day, fromMs: Self.startMs, toMs: Self.startMs + 3 * Self.dayMs
        ).map {
            [$0.kwh, $0.exportedKwh].map { $0.map { "\(Int($0.rounded()))" } ?? "-" }.joined(separator: "/")
                + " \($0.quality)"
        }
    }

    @Test(arguments: ["", "n/a", "#REF!"], 0..<3)
    func `a day without one direction keeps the other, until a later file has both`(blank: String, day: Int)
        async throws
    {
        func file(drawn: Bool, exported: Bool) -> String {
            table("Import (kWh),Export (kWh)") {
                "\(drawn || $0 != day ? "\(1 + $1 % 2)" : blank),\(exported || $0 != day ? "\($1 % 2)" : blank)"
            }
        }
        func expected(_ odd: String) -> [String] { (0..<3).map { $0 == day ? odd : "36/12 measured" } }
        #expect(try await days(file(drawn: true, exported: false)) == expected("36/- missing"))
        #expect(try await days(file(drawn: false, exported: true))[day].hasSuffix("/12 missing"))
        #expect(
            try await days(file(drawn: true, exported: false), file(drawn: true, exported: true))
                == expected("36/12 measured"))
    }

    @Test func `an export that was unknown and turns out to be zero is imported again`() async throws {
        let files = ["", "0"].map { last in
            table("Import (kWh),Export (kWh)") { "\(1 + $1 % 2),\($0 == 2 ? last : "\($1 % 2)")" }
        }
        #expect(try await days(files[0], files[1])[2] == "36/0 measured")
    }

    @Test func `a file that writes no zeros is complete`() async throws {
        let night = table("Import (kWh),Export (kWh)") {
            "\(1 + $1 % 2),\((10..<14).contains($1) && $0 != 1 ? "\(2 + $1 % 2)" : "")"
        }
        #expect(try await days(night) == ["36/10 measured", "36/0 measured", "36/10 measured"])
        let either = table("Import (kWh),Export (kWh)") { (10..<14).contains($1) ? ",\(2 + $1 % 2)" : "\(1 + $1 % 2)," }
        #expect(try await days(either) == Array(repeating: "30/10 measured", count: 3))
        let tariffs = table("Usage T1 (kWh),Usage T2 (kWh)") {
            (16..<20).contains($1) ? ",\(1 + $1 % 2)" : "\($1 % 2 * 3),"
        }
        #expect(try await days(tariffs) == Array(repeating: "36/- measured", count: 3))
    }

    @Test(arguments: ["Usage L1 (kWh),Usage L2 (kWh)", "Usage T1 (kWh),Usage T2 (kWh)"])
    func `a sum without a part that it usually has is unknown`(header: String) async throws {
        let text = table(header) { "\(1 + $1 % 2),\($0 == 1 ? "n/a" : "\($1 % 2)")" }
        #expect(try await days(text) == ["48/- measured", "-/- missing", "48/- measured"])
    }

    @Test func `negative samples of power are export, unless they are one error code`() throws {
        func samples(_ watts: (Int) -> Int) throws -> MeterFileSummary {
            let rows = (0...144).map { "\(Self.startMs + Int64($0) * 600_000 + 7_000),\(watts($0))\n" }
            return try MeterFiles.read("Time,Grid power (W)\n" + rows.joined()).summary
        }
        let solar = try samples { (48..<96).contains($0) ? -2_000 - $0 % 2 : 500 }
        #expect(abs((solar.floors[0].exportedKwh ?? 0) - 16) < 0.2 && abs(solar.kwh - 8) < 0.2)
        let faulty = try samples { $0 % 50 == 1 ? -9_999 : 500 }
        #expect(faulty.kwh == 12 && faulty.floors[0].exportedKwh == nil && faulty.skipped == 3)
    }

    @Test func `named currents give the largest phase`() throws {
        let text = table("Usage (kWh),A,B,C") { "\(1 + $1 % 2),10,12,9" }
        #expect(try MeterFiles.read(text, ["current": "A+B+C"]).allReadings().allSatisfy { $0.amp == 12 })
    }
}
