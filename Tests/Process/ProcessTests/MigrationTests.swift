import Foundation
import Testing

extension ProcessTests {
    @Suite struct MigrationTests {
        @Test func `the originals' names work as the migration guide says`() async throws {
            let script = URL(filePath: #filePath).appending(path: "../../Migration/migration.py").standardized.path
            let output = try await runCommand(
                ["/usr/bin/env", "python3", "-B", script, StormoProcess.binary, "\(FreePorts.take(1)[0])"],
                in: TestDirectory(), within: 600)
            #expect(output.contains("the guide holds"))
        }
    }
}
