package import Foundation

/// Data sets of others: measurements, recorded days, published histories. None of them ships with the project; tests read them
/// in place where `STORMO_TEST_DATA` names their folder, which has a folder for each set.
package enum RealData {
    /// Why a test is skipped.
    package static let hint = "STORMO_TEST_DATA names no folder with the data set"

    /// Whether a set is there.
    package static func has(_ set: String) -> Bool {
        folder(of: set).map { FileManager.default.fileExists(atPath: $0.path) } ?? false
    }

    /// The folder of a set; nil when no folder is named.
    package static func folder(of set: String) -> URL? {
        guard let all = ProcessInfo.processInfo.environment["STORMO_TEST_DATA"], !all.isEmpty else { return nil }
        return URL(filePath: all).appending(path: set)
    }

    /// The rows of a CSV file, each by the names of its columns.
    package static func rows(_ path: String) throws -> [[String: String]] {
        let rows = try text(path).split(whereSeparator: \.isNewline).map {
            $0.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        }
        guard let names = rows.first else { return [] }
        return rows.dropFirst().map { Dictionary(zip(names, $0)) { first, _ in first } }
    }

    /// The text of a file, as in `household-power/one.csv`; unpacked when its name ends in `.gz`.
    package static func text(_ path: String) throws -> String {
        guard let file = folder(of: path) else { throw CocoaError(.fileNoSuchFile) }
        guard file.pathExtension == "gz" else { return try String(contentsOf: file, encoding: .utf8) }
        let unpacking = Process()
        let output = Pipe()
        unpacking.executableURL = URL(filePath: "/usr/bin/env")
        unpacking.arguments = ["gzip", "-dc", file.path]
        unpacking.standardOutput = output
        try unpacking.run()
        let bytes = output.fileHandleForReading.readDataToEndOfFile()
        unpacking.waitUntilExit()
        guard unpacking.terminationStatus == 0 else { throw CocoaError(.fileReadCorruptFile) }
        return String(decoding: bytes, as: UTF8.self)
    }
}
