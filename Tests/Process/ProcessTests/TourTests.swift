import Foundation
import Testing

extension ProcessTests {
    @Suite struct TourTests {
        private static let script = URL(filePath: #filePath).appending(path: "../../Tour/tour.py").standardized.path

        @Test func `the README's tour works after make up`() async throws {
            let port = try FreePorts.take(1)[0]
            let command = ["/usr/bin/env", "python3", "-B", Self.script, StormoProcess.binary, "\(port)"]
            #expect(try await runCommand(command, in: TestDirectory(), within: 600).contains("the tour works"))
        }
    }
}
