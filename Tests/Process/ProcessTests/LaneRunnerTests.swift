import Foundation
import Testing

@testable import Stormo

extension ProcessTests {
    /// `Tests/run-lanes`, with a shell script in place of the test binary.
    @Suite struct LaneRunnerTests {
        private static let runner = URL(filePath: #filePath).appending(path: "../../../run-lanes").standardized.path

        /// Each suite has one test. The first two can end only if they run together.
        private static let binary = #"""
            #!/bin/bash
            cd "$(dirname "$0")"
            if [ "$3" = --list-tests ]; then
              printf 'M.Outer/%sTests/`a test`()\n' Inventory Energy Released New Failing Idle Hanging
              exit
            fi
            suite=${5#*/} suite=${suite%%Tests/*}
            echo "begin $suite $STORMO_TEST_PORTS" >> events
            case $suite in
              Inventory) until grep -q 'end Energy' events; do sleep 0.01; done ;;
              Energy) until grep -q 'begin Inventory' events; do sleep 0.01; done ;;
              Failing) echo '✘ Test "a test" recorded an issue'; exit 1 ;;
              Idle) echo 'Test run with 0 tests in 0 suites passed'; exit ;;
              Hanging) echo waiting; setsid sleep 600 & echo $! > server; wait ;;
            esac
            echo "end $suite" >> events
            echo 'Test run with 1 test in 2 suites passed'
            """#

        private let directory: TestDirectory

        init() throws { directory = try TestDirectory() }

        private func start(_ filter: String) throws -> StormoProcess {
            let binary = try directory.file("tests", Self.binary)
            try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: binary)
            return try StormoProcess(
                "run-lanes", command: [Self.runner, binary, filter], log: directory.newPath("log"))
        }

        private func lines(of name: String) throws -> [Substring] {
            try String(contentsOfFile: "\(directory.path)/\(name)", encoding: .utf8).split(separator: "\n")
        }

        @Test func `every suite runs once, busy ones in turn, and an unlisted one alone`() async throws {
            let runner = try start("Inventory|Energy|Released|New")
            #expect(try await runner.waitForExit() == .code(0), "\(runner.log)")
            let events = try lines(of: "events")
            #expect(Set(events.prefix(2)) == ["begin Inventory 12000-21500", "begin Energy 21500-31000"])
            #expect(
                events.dropFirst(2) == [
                    "end Energy", "end Inventory", "begin Released 12000-21500", "end Released",
                    "begin New 12000-21500",
                    "end New",
                ])
        }

        @Test(arguments: [
            ("Failing|New", "suites: 1 passed, 1 failed"), ("Idle", "IdleTests did not run its 1 tests"),
            ("Unknown", "no test matches"),
        ])
        func `a suite that fails or does not run fails the run`(filter: String, message: String) async throws {
            let runner = try start(filter)
            #expect(try await runner.waitForExit() == .code(1))
            #expect(runner.log.contains(message), "\(runner.log)")
        }

        @Test func `a terminated run shows the unfinished output and leaves no process`() async throws {
            let runner = try start("Hanging")
            try await eventually("the suite has started a server", [runner]) { try !lines(of: "server").isEmpty }
            runner.signal(SIGTERM)
            #expect(try await runner.waitForExit() == .code(128 + SIGTERM))
            #expect(runner.log.contains("HangingTests was interrupted\nwaiting"), "\(runner.log)")
            let server = try #require(Int32(try lines(of: "server")[0]))
            #expect(!StormoProcess.isRunning(server))
        }
    }
}
