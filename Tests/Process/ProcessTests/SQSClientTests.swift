import Foundation
import Testing

extension ProcessTests {
    /// Runs `Tests/Process/SQS`: boto3 in both protocols, the AWS CLI and Celery, through HAProxy and under kills.
    @Suite struct SQSClientTests {
        private static let project = URL(filePath: #filePath).appending(path: "../../../..").standardized.path
        private static let hasPython = FileManager.default.isExecutableFile(
            atPath: "\(project)/.build/python/bin/python")

        @Test(
            .enabled(if: hasPython, "no Python environment: run `make test-tools`"),
            .enabled(if: Namespaces.obstacle == nil, "this machine gives no namespaces"),
            arguments: [["json"], ["query", "test_actions.py"]])
        func `unmodified SQS clients work`(selection: [String]) async throws {
            let directory = try TestDirectory()
            let command = [
                "/usr/bin/env", "STORMO_BINARY=\(StormoProcess.binary)", "\(Self.project)/Tests/Process/SQS/run",
            ]
            print(
                try await runCommand(
                    command + selection + ["--basetemp", directory.newPath("pytest")], in: directory, within: 500))
        }
    }
}
