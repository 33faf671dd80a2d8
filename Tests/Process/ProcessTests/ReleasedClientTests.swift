import Foundation
import Testing

extension ProcessTests {
    /// Programs that were written against a release keep working, whether or not they upgrade their package.
    @Suite struct ReleasedClientTests {
        private static let project = URL(filePath: #filePath).appending(path: "../../../..").standardized.path
        static let python = "\(project)/.build/python/bin/python"
        static let hasPython = FileManager.default.isExecutableFile(atPath: python)

        /// The first release had no packages.
        @Test(
            .enabled(if: hasPython, "no Python environment: run `make http-clients`"),
            arguments: ReleasedTests.releases.dropFirst(), ["released", "present"])
        func `a release's own client scenarios pass`(release: String, packages: String) async throws {
            let scripts = "\(Self.project)/Tests/Process/Released"
            let ports = ProcessInfo.processInfo.environment["STORMO_TEST_PORTS"].map { ["STORMO_TEST_PORTS=\($0)"] }
            let command = [
                Self.python, "-B", "\(scripts)/released_clients.py", packages, StormoProcess.binary,
                "\(scripts)/\(release)",
            ]
            print(try await runCommand(["/usr/bin/env"] + (ports ?? []) + command, in: TestDirectory(), within: 600))
        }
    }
}
