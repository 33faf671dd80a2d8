import Foundation
import Testing

@Suite struct RunnerTests {
    @Test func `the runner isolates suites, and reports what failed or did not run`() throws {
        let script = "\(SourceTree.root)/Tests/Support/Runner/test_runner.py"
        let process = try Process.run(URL(filePath: "/usr/bin/env"), arguments: ["python3", "-B", script])
        process.waitUntilExit()
        #expect(process.terminationStatus == 0)
    }
}
