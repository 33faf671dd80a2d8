import Foundation
import Testing

extension ProcessTests {
    /// Runs `Tests/Process/PythonClient`, which starts its own nodes and gateways in order to kill them.
    @Suite struct PythonClientTests {
        private static let project = URL(filePath: #filePath).appending(path: "../../../..").standardized.path
        private static let python = "\(project)/.build/python/bin/python"
        private static let hasPython = FileManager.default.isExecutableFile(atPath: python)

        @Test(.enabled(if: hasPython, "no Python environment: run `make http-clients`"))
        func `the Python and TypeScript packages, the guide's snippets and the queues page work`() async throws {
            let directory = try TestDirectory()
            let ports = ProcessInfo.processInfo.environment["STORMO_TEST_PORTS"].map { ["STORMO_TEST_PORTS=\($0)"] }
            let command = [
                "STORMO_BINARY=\(StormoProcess.binary)", Self.python, "-B", "-m", "pytest", "--quiet", "--tb=short",
                "--basetemp", directory.newPath("pytest"), "\(Self.project)/Tests/Process/PythonClient",
            ]
            print(try await runCommand(["/usr/bin/env"] + (ports ?? []) + command, in: directory, within: 600))
        }
    }
}
