import Foundation
import Testing

extension ProcessTests {
    /// The two promises of docs/compatibility.md. The scripts, the list and the fixture are in `Tests/Released`.
    @Suite struct ReleasedTests {
        private static let project = URL(filePath: #filePath).appending(path: "../../..").standardized.path
        private static let scripts = "\(project)/Tests/Released"
        private static let release = "\(scripts)/0.1.0"

        private func runScript(
            _ name: String, _ arguments: [String], environment: [String: String] = [:], in directory: TestDirectory
        ) async throws -> String {
            try await runCommand(
                ["/usr/bin/env"] + environment.map { "\($0.key)=\($0.value)" }
                    + ["python3", "-B", "\(Self.scripts)/\(name)"] + arguments, in: directory, within: 300)
        }

        @Test func `no released route, field, flag, setting, exit code or declaration has disappeared`() async throws {
            let output = try await runScript(
                "interface.py", ["check", StormoProcess.binary, Self.project, "\(Self.release)/interface.tsv"],
                in: TestDirectory())
            #expect(output.contains("released entries are present"), "\(output)")
        }

        @Test func `the check names each entry that has disappeared, and accepts added defaults`() async throws {
            let directory = try TestDirectory()
            let gone = [
                "GET /gone: status 200", "GET /kv/{key} response 200: .gone", "stormo kv get: --gone",
                "setting cluster: STORMO_GONE", "exit codes: unknown flag: 65", "swift Wire.Key: init(gone: String)",
                "swift Wire.Key: init()", "swift Wire.Key: set bytes",
            ]
            let kept = "swift Wire.TopicConfiguration: init(partitions: UInt32)"
            let list = (gone + [kept]).map { $0.replacing(": ", with: "\t", maxReplacements: 1) }
            let path = try directory.file("interface.tsv", list.joined(separator: "\n"))
            let failure = await #expect(throws: WaitedInVain.self) {
                try await runScript("interface.py", ["check", StormoProcess.binary, Self.project, path], in: directory)
            }
            #expect(failure?.description.split(separator: "\n").dropFirst().map(String.init) == gone)
        }

        /// The processes' clock is set to a minute after the fixture was written, so that nothing in it ever expires.
        @Test(arguments: ["open", "restore", "salvage"])
        func `everything that the release stored is read back`(way: String) async throws {
            let directory = try TestDirectory()
            let text = try String(contentsOfFile: "\(Self.release)/written-at", encoding: .utf8)
            let writtenAt = try #require(Double(text.trimmingCharacters(in: .newlines)))
            let clock = try await FakeClock(in: directory)
            try clock.set(aheadBySeconds: Int32(writtenAt + 60 - Date().timeIntervalSince1970))
            let output = try await runScript(
                "stored_data.py", [way, StormoProcess.binary, Self.release], environment: clock.environment,
                in: directory)
            #expect(output.contains("are as stored"), "\(output)")
        }
    }
}
