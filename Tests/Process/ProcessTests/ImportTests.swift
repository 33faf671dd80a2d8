import Foundation
import Testing

@testable import Stormo

extension ProcessTests {
    /// Imports of meters' files in `stormo up`.
    @Suite struct ImportTests {
        private static let script = "\(Project.root)/Tests/Process/BrowserTests/imports.py"

        @Test(.enabled(if: DashboardTests.hasBrowser, "no chromium: install Debian's package chromium"))
        func `files are imported, replaced and undone by command, over HTTP and on the page`() async throws {
            let directory = try TestDirectory()
            let (port, data) = (try FreePorts.take(1)[0], directory.newPath("data"))
            let up = try StormoProcess(
                "up", ["up", "--apps", "energy", "--data", data, "--http", "\(port)"], log: directory.newPath("up.log"))
            try await eventually("the gateway is ready", [up]) {
                try await HTTPCaller(port: port).call("GET", "/ready").status == 200
            }
            let arguments = [Self.script, "http://127.0.0.1:\(port)", StormoProcess.binary, data]
            do { try await runCommand(["/usr/bin/python3"] + arguments, in: directory, within: 150) } catch {
                Issue.record("\(error)\n\(up.logTail())")
            }
            up.signal(SIGINT)
            #expect(try await up.waitForExit() == .code(0), "\(up.logTail())")
        }

        @Test func `no bill, airspace or order rests on a guess`() async throws {
            let script = "\(Project.root)/Tests/Process/MeterFiles/no_guesses.py"
            try await runCommand(
                ["/usr/bin/python3", "-B", script, StormoProcess.binary, "\(try FreePorts.take(1)[0])"],
                in: TestDirectory(), within: 200)
        }

        @Test func `a file gives the same readings by every way in, and a terminal asks`() async throws {
            let script = "\(Project.root)/Tests/Process/MeterFiles/ways_in.py"
            try await runCommand(
                ["/usr/bin/python3", "-B", script, StormoProcess.binary, "\(try FreePorts.take(1)[0])"],
                in: TestDirectory(),
                within: 400)
        }
    }
}
