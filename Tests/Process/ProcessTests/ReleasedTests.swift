import Foundation
import Testing

extension ProcessTests {
    /// The two promises of docs/reference/compatibility.md. The scripts, the lists and the fixtures are in `Tests/Process/Released`.
    @Suite struct ReleasedTests {
        private static let scripts = "\(Project.root)/Tests/Process/Released"
        static let releases = ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0"]

        private func runScript(
            _ name: String, _ arguments: [String], environment: [String: String] = [:], python: String = "python3",
            in directory: TestDirectory
        ) async throws -> String {
            try await runCommand(
                ["/usr/bin/env"] + environment.map { "\($0.key)=\($0.value)" }
                    + [python, "-B", "\(Self.scripts)/\(name)"] + arguments, in: directory, within: 300)
        }

        @Test(arguments: releases.suffix(1))
        func `no released route, field, flag, setting, exit code or declaration has disappeared`(release: String)
            async throws
        {
            let list = "\(Self.scripts)/\(release)/interface.tsv"
            let output = try await runScript(
                "interface.py", ["check", StormoProcess.binary, Project.root, list], in: TestDirectory())
            #expect(output.contains("released entries are present"), "\(output)")
        }

        @Test func `the check names each entry that has disappeared, and accepts added defaults`() async throws {
            let directory = try TestDirectory()
            let gone = [
                "GET /gone: status 200", "GET /kv/{key} response 200: .gone", "stormo kv get: --gone",
                "setting cluster: STORMO_GONE", "exit codes: unknown flag: 65", "python Client.gone: function",
                "python Client.put: argument 1: value", "python Client.put: requires: key",
                "typescript Gone: class", "typescript Client.put: (3).gone optional",
                "typescript Client.put: requires: 1", "typescript Entry: .version:number",
            ]
            let kept = [
                "python Client.lock: requires: name ttl",
                "typescript Client.put: requires: 1 2 3", "typescript Client.put: (3).idempotencyKey optional",
            ]
            let list = (gone + kept).map { $0.replacing(": ", with: "\t", maxReplacements: 1) }
            let path = try directory.file("interface.tsv", list.joined(separator: "\n"))
            let failure = await #expect(throws: WaitedInVain.self) {
                try await runScript("interface.py", ["check", StormoProcess.binary, Project.root, path], in: directory)
            }
            #expect(failure?.description.split(separator: "\n").dropFirst().map(String.init) == gone)
        }

        @Test func `every kind of key that an application writes is either stored or computed`() async throws {
            let output = try await runScript("key_operations.py", [StormoProcess.binary], in: TestDirectory())
            #expect(output.contains("kinds of keys are either"), "\(output)")
        }

        @Test(arguments: releases, ["open", "restore", "salvage"])
        func `everything that the release stored is read back`(release: String, way: String) async throws {
            try await readBack(release, way: way, python: "python3")
        }

        @Test(
            .enabled(if: Project.hasTools, "no Python environment: run `make http-clients`"),
            arguments: releases.dropFirst(4))
        func `a Celery worker finishes the release's tasks`(release: String) async throws {
            try await readBack(release, way: "celery", python: "\(Project.tools)/python")
        }

        @Test(arguments: releases.dropFirst(6))
        func `a ring in zones keeps its placement, claims, copies and ids`(release: String) async throws {
            try await readBack(release, way: "open", python: "python3", script: "seventh_release_data.py")
        }

        @Test(arguments: releases.dropFirst(7), ["open", "salvage"])
        func `the transactions that killed nodes left take effect once or not at all`(release: String, way: String)
            async throws
        {
            try await readBack(release, way: way, python: "python3", script: "eighth_release_data.py")
        }

        /// The processes' clock is set to a minute after the fixture was written, so that nothing in it ever expires.
        private func readBack(_ release: String, way: String, python: String, script: String = "stored_data.py")
            async throws
        {
            let fixture = "\(Self.scripts)/\(release)"
            let directory = try TestDirectory()
            let text = try String(contentsOfFile: "\(fixture)/written-at", encoding: .utf8)
            let writtenAt = try #require(Double(text.trimmingCharacters(in: .newlines)))
            let clock = try await FakeClock(in: directory)
            try clock.set(aheadBySeconds: Int32(writtenAt + 60 - Date().timeIntervalSince1970))
            let output = try await runScript(
                script, [way, StormoProcess.binary, fixture], environment: clock.environment,
                python: python, in: directory)
            #expect(output.contains("are as stored"), "\(output)")
        }
    }
}
