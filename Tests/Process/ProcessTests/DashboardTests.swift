import Foundation
import Testing

@testable import Stormo

extension ProcessTests {
    /// The pages of `stormo up` in a browser.
    @Suite struct DashboardTests {
        static let hasBrowser = ["chromium", "chromium-browser", "google-chrome"].contains {
            FileManager.default.isExecutableFile(atPath: "/usr/bin/\($0)")
        }

        @Test(.enabled(if: hasBrowser, "no chromium: install Debian's package chromium"))
        func `every page shows live data without an error`() async throws {
            let directory = try TestDirectory()
            let port = try FreePorts.take(1)[0]
            let replay = [
                "STORMO_FLEET_REPLAY": "\(Project.root)/deploy/sample-data/orders.csv",
                "STORMO_ENERGY_REPLAY": "\(Project.root)/deploy/sample-data/meter.csv",
            ]
            let up = try StormoProcess(
                "up", ["up", "--data", directory.newPath("data"), "--http", "\(port)", "--speed", "60"],
                environment: replay, log: directory.newPath("up.log"))
            try await eventually("the gateway is ready", [up]) {
                try await HTTPCaller(port: port).call("GET", "/ready").status == 200
            }
            try await runCommand(
                ["/usr/bin/python3", "\(Project.root)/Tests/Process/BrowserTests/dashboards.py", "http://127.0.0.1:\(port)"],
                in: directory, within: 150)
            up.signal(SIGINT)
            #expect(try await up.waitForExit() == .code(0), "\(up.logTail())")
        }

        @Test(.enabled(if: hasBrowser, "no chromium: install Debian's package chromium"))
        func `the energy page finds the problems of a large building, and saves only what was edited`() async throws {
            try await run("energy.py", apps: "energy")
        }

        @Test(.enabled(if: hasBrowser, "no chromium: install Debian's package chromium"))
        func `the energy page opens on old data, edits the tree and the tariff, and shows the bill`() async throws {
            try await run(
                "building.py", apps: "none", agents: ["ingestor", "detector"],
                environment: ["STORMO_ENERGY_TIME_ZONE": "Europe/Rome"])
        }

        @Test(.enabled(if: hasBrowser && FakeClock.obstacle == nil, "needs chromium and a C compiler"))
        func `the building opens on a full chart on the first day of a month`() async throws {
            // 2027-03-01T02:31:00Z
            let now = Date(timeIntervalSince1970: 1_803_868_260)
            try await run(
                "first_screens.py", apps: "none", agents: ["ingestor", "detector"],
                environment: ["STORMO_ENERGY_TIME_ZONE": "UTC"], now: now)
        }

        @Test(.enabled(if: hasBrowser, "no chromium: install Debian's package chromium"))
        func `the fleet page shows tiles, closes areas, commands drones and finds orders`() async throws {
            let tiles = "http://127.0.0.1:\(try FreePorts.take(1)[0])/{z}/{x}/{y}.svg"
            try await run(
                "fleet_page.py", apps: "fleet",
                environment: [
                    "STORMO_FLEET_TILES": tiles, "STORMO_FLEET_TILES_ATTRIBUTION": "<i>Tiles</i>",
                    "STORMO_FLEET_ORDERS": "0", "STORMO_FLEET_AT_ONCE": "0",
                ])
        }

        @Test(.enabled(if: hasBrowser, "no chromium: install Debian's package chromium"))
        func `the console finds a job, edits a key and manages access, within each user's grants`() async throws {
            // Otherwise a gateway on loopback refuses other origins before it looks at the cookie.
            try await run("console.py", apps: "none", environment: ["STORMO_GATEWAY_CORS_ORIGINS": "*"])
        }

        @Test(.enabled(if: hasBrowser, "no chromium: install Debian's package chromium"))
        func `the console shows each job's fate, finds what it shows, and saves only edits`() async throws {
            try await run("console_truth.py", apps: "none")
        }

        @Test(.enabled(if: hasBrowser, "no chromium: install Debian's package chromium"))
        func `the console filters, sorts and pages its lists, and starts at a permitted page`() async throws {
            try await run("console_lists.py", apps: "none")
        }

        /// Runs a script of `Tests/Process/BrowserTests` against a new cluster that has the agents of `apps`, and `agents`.
        /// The cluster's clock starts at `now`, if that is given.
        private func run(
            _ script: String, apps: String, agents: [String] = [], environment: [String: String] = [:], now: Date? = nil
        ) async throws {
            let directory = try TestDirectory()
            var environment = environment
            if let now {
                let clock = try await FakeClock(in: directory)
                try clock.set(aheadBySeconds: Int32(now.timeIntervalSinceNow))
                environment.merge(clock.environment) { $1 }
            }
            let port = try FreePorts.take(1)[0]
            let (log, data) = (directory.newPath("up.log"), directory.newPath("data"))
            let up = try StormoProcess(
                "up", ["up", "--apps", apps, "--data", data, "--http", "\(port)"], environment: environment, log: log)
            @Sendable func password() throws -> Substring? {
                try String(contentsOfFile: log, encoding: .utf8).firstMatch(of: /sign in as admin with (\S+),/)?.1
            }
            try await eventually("the gateway is ready, and the password is shown", [up]) {
                try await HTTPCaller(port: port).call("GET", "/ready").status == 200 && password() != nil
            }
            let processes = try agents.map {
                try StormoProcess(
                    $0, ["agent", $0, "--data", data], environment: environment, log: directory.newPath("agent.log"))
            }
            defer { for process in processes { process.signal(SIGKILL) } }
            let arguments = ["http://127.0.0.1:\(port)", String(try #require(try password()))]
            try await runCommand(
                ["/usr/bin/python3", "\(Project.root)/Tests/Process/BrowserTests/\(script)"] + arguments, in: directory,
                within: 150)
            up.signal(SIGINT)
            #expect(try await up.waitForExit() == .code(0), "\(up.logTail())")
        }
    }
}
