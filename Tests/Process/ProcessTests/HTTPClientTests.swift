import Foundation
import RealData
import Testing

@testable import Stormo

extension ProcessTests {
    /// Programs that know of a gateway what it says of itself, and those that mean it no good.
    @Suite(.serialized) struct HTTPClientTests {
        private static let token = "a-token-of-these-tests"

        /// A gateway with users in front of three nodes; `body` gets its address.
        private func withGateway(_ body: (String, TestDirectory) async throws -> Void) async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let port = try FreePorts.take(1)[0]
                let gateway = try StormoProcess(
                    "gateway",
                    [
                        "gateway", "--listen", "127.0.0.1:\(port)", "--seeds", cluster.seeds.joined(separator: ","),
                        "--drain", "0s",
                    ],
                    environment: [
                        "ADMIN_TOKEN": Self.token, "ADMIN_USER": "ada", "ADMIN_PASS": "correct horse battery",
                    ],
                    log: cluster.directory.newPath("gateway.log"))
                defer { gateway.signal(9) }
                let http = HTTPCaller(port: port, headers: ["Authorization": "Bearer \(Self.token)"])
                try await eventually("the gateway is ready", [gateway] + cluster.running) {
                    try await http.call("GET", "/ready").status == 200
                }
                try await body("http://127.0.0.1:\(port)", cluster.directory)
                let metrics = try await http.call("GET", "/metrics").text
                #expect(metrics.contains("stormo_gateway_unexpected_errors_total 0"), "\(gateway.logTail())")
                gateway.signal(15)
                #expect(try await gateway.waitForExit() == .code(0), "\(gateway.logTail())")
            }
        }

        @Test(.enabled(if: Project.hasTools, "no schemathesis: run `make http-clients`"))
        func `schemathesis finds nothing that differs from the description`() async throws {
            try await withGateway { address, directory in
                try await runCommand(
                    [
                        "/usr/bin/env", "SCHEMATHESIS_HOOKS=\(Project.root)/Tests/Process/HTTPClients/fresh_keys.py",
                        "\(Project.tools)/schemathesis", "--config-file",
                        "\(Project.root)/Tests/Process/HTTPClients/schemathesis.toml", "run", "\(address)/openapi.json",
                        "--header", "Authorization: Bearer \(Self.token)", "--phases", "examples,coverage",
                        "--generation-database", "none", "--no-color",
                    ], in: directory, within: 560)
            }
        }

        @Test(.enabled(if: Project.hasTools, "no openapi-python-client: run `make http-clients`"))
        func `a client that was generated from the description works`() async throws {
            try await withGateway { address, directory in
                try await runCommand(
                    [
                        "/usr/bin/env", "\(Project.tools)/python",
                        "\(Project.root)/Tests/Process/HTTPClients/generated_client.py", address,
                        "--token", Self.token,
                    ], in: directory, within: 120)
            }
        }

        @Test func `hostile input is refused by every call, and nothing fails`() async throws {
            var suite: [String] = []
            if RealData.has("json-test-suite"), let folder = RealData.folder(of: "json-test-suite") {
                suite = ["--json-suite", folder.path]
            } else {
                print("    the JSON suite is skipped: \(RealData.hint)")
            }
            try await withGateway { address, directory in
                try await runCommand(
                    [
                        "/usr/bin/env", "python3", "-B", "\(Project.root)/Tests/Process/HTTPClients/hostile_input.py",
                        address,
                        "--token", Self.token,
                    ] + suite, in: directory, within: 560)
            }
        }
    }
}
