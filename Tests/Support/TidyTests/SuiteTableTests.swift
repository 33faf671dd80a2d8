import Foundation
import Testing

@Suite struct SuiteTableTests {
    @Test func `every process suite is in the table, with paths that exist`() throws {
        #expect(try exitCode(of: "Tests/select-suites", "--check") == 0)
    }

    @Test func `suites are chosen by changed paths, and a run names what it left out`() throws {
        #expect(try exitCode(of: "Tests/Support/test_runners.py") == 0)
    }

    private func exitCode(of script: String, _ flags: String...) throws -> Int32 {
        let process = try Process.run(
            URL(filePath: "/usr/bin/env"), arguments: ["python3", "-B", "\(SourceTree.root)/\(script)"] + flags)
        process.waitUntilExit()
        return process.terminationStatus
    }
}
