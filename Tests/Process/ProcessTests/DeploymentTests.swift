import Foundation
import Testing

extension ProcessTests {
    /// Runs the tests in `Tests/Process/Deployment`.
    @Suite struct DeploymentTests {
        private static let folder = URL(filePath: #filePath).appending(path: "../../Deployment").standardized.path

        @Test(.enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/deb-systemd-invoke")))
        func `the package's scripts obey the policy, and need no configuration file`() async throws {
            let directory = try TestDirectory()
            let output = try await runCommand(
                ["/usr/bin/env", "python3", "-B", "\(Self.folder)/package_scripts.py"], in: directory)
            #expect(output.contains("OK"), "\(output)")
        }

        @Test(.enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/promtool")))
        func `alert rules count each node once, and name an agent that is down`() async throws {
            let directory = try TestDirectory()
            let output = try await runCommand(
                ["/usr/bin/promtool", "test", "rules", "\(Self.folder)/alerts.test.yml"], in: directory)
            #expect(output.contains("SUCCESS"), "\(output)")
        }
    }
}
