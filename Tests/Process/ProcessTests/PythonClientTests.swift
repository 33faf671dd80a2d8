import Foundation
import Testing

extension ProcessTests {
    /// Runs `Tests/Process/PythonClient`, which starts its own nodes and gateways in order to kill them.
    @Suite struct PythonClientTests {
        private static let project = URL(filePath: #filePath).appending(path: "../../../..").standardized.path
        private static let python = "\(project)/.build/python/bin/python"
        private static let hasPython = FileManager.default.isExecutableFile(atPath: python)
        /// The tests that concern both packages get a cluster and a deadline of their own.
        private static let shared = "test_browser or test_examples or test_scenarios or test_workers"
        private static let model = "test_worker_model"

        @Test(
            .enabled(if: hasPython, "no Python environment: run `make http-clients`"),
            arguments: [shared, model, "test_sharing", "not (\(shared) or \(model) or test_sharing)"])
        func `the Python and TypeScript packages, the guide's snippets and the queues page work`(selection: String)
            async throws
        {
            let directory = try TestDirectory()
            let ports = ProcessInfo.processInfo.environment["STORMO_TEST_PORTS"].map { ["STORMO_TEST_PORTS=\($0)"] }
            let command = [
                "STORMO_BINARY=\(StormoProcess.binary)", Self.python, "-B", "-m", "pytest", "--quiet", "--tb=short",
                "-k", selection,
                "--basetemp", directory.newPath("pytest"), "\(Self.project)/Tests/Process/PythonClient",
            ]
            print(try await runCommand(["/usr/bin/env"] + (ports ?? []) + command, in: directory, within: 600))
        }
    }
}
