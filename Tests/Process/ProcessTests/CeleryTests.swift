import Foundation
import Testing

extension ProcessTests {
    /// Runs `Tests/Process/Celery`: workers, beat and Flower on `stormo.celery`, through HAProxy and under kills.
    @Suite struct CeleryTests {
        private static let project = URL(filePath: #filePath).appending(path: "../../../..").standardized.path
        static let hasPython = FileManager.default.isExecutableFile(
            atPath: "\(project)/.build/python/bin/python")

        @Test(
            .enabled(if: hasPython, "no Python environment: run `make test-tools`"),
            .enabled(if: Namespaces.obstacle == nil, "this machine gives no namespaces"),
            arguments: [["test_rules.py", "test_tasks.py"], ["test_workers.py"], ["test_faults.py"]])
        func `the broker and the result backend serve Celery`(files: [String]) async throws {
            try await Self.run(files)
        }

        static func run(_ files: [String]) async throws {
            let directory = try TestDirectory()
            let command = [
                "/usr/bin/env", "STORMO_BINARY=\(StormoProcess.binary)", "\(Self.project)/Tests/Process/Celery/run",
            ]
            print(
                try await runCommand(
                    command + files + ["--basetemp", directory.newPath("pytest")], in: directory, within: 500))
        }
    }
}
