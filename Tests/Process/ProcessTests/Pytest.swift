import Foundation

/// Runs tests that are written in Python, and start their own nodes and gateways.
enum Pytest {
    private static let project = URL(filePath: #filePath).appending(path: "../../../..").standardized.path
    private static let python = "\(project)/.build/python/bin/python"
    static let isInstalled = FileManager.default.isExecutableFile(atPath: python)

    /// - Parameter path: a file or folder in `Tests/Process`.
    static func run(_ path: String, _ arguments: [String] = [], within seconds: Double) async throws {
        let directory = try TestDirectory()
        var command = ["/usr/bin/env", "STORMO_BINARY=\(StormoProcess.binary)"]
        if let ports = ProcessInfo.processInfo.environment["STORMO_TEST_PORTS"] {
            command.append("STORMO_TEST_PORTS=\(ports)")
        }
        command += [python, "-B", "-m", "pytest", "--quiet", "--tb=short", "--basetemp", directory.newPath("pytest")]
        command += arguments + ["\(project)/Tests/Process/\(path)"]
        print(try await runCommand(command, in: directory, within: seconds))
    }
}
