import EnergyGuardRules
import Tables
import Testing

@testable import EnergyGuard

/// Reads meters' files as the command does.
enum MeterFiles {
    /// 2026-12-01T00:00:00Z.
    static let nowMs: Int64 = 1_796_083_200_000

    static func options(_ flags: [String: String]) throws(MeterFileRefusal) -> MeterFileOptions {
        try MeterFileOptions(zone: .utc) { flags[$0] ?? ($0 == "floor" && flags["floor-column"] == nil ? "1" : nil) }
    }

    static func read(_ text: String, _ flags: [String: String] = [:]) throws(MeterFileRefusal) -> MeterFile {
        try MeterFile(ByteSource(Array(text.utf8)), options: options(flags), nowMs: nowMs)
    }

    /// The flags that a refusal offers; none if the file is read.
    static func offers(_ text: String, _ flags: [String: String] = [:]) -> [String] {
        do { _ = try read(text, flags) } catch { return error.choices.map(\.flag) }
        return []
    }

    static func refusal(_ text: String, _ flags: [String: String] = [:]) -> String {
        do { return "read as \(try read(text, flags).summary.understood)" } catch { return error.description }
    }
}

extension MeterFile {
    func allReadings() throws -> [Reading] {
        var (source, all) = (readings(), [Reading]())
        while let batch = try source.next() { all += batch }
        return all
    }
}
