import Foundation
import Testing

extension ProcessTests {
    /// Runs `Tests/Process/Soak` for as long as it takes to draw every kind of fault once.
    @Suite struct SoakTests {
        private static let pairs =
            "kill kill-gateway kill-most kill-workers sick-topic pause cut full-disk slow-disk wrong-clock clock-leap replace"
        private static let project = URL(filePath: #filePath).appending(path: "../../../..").standardized.path
        private static let python = "\(project)/.build/python/bin/python"
        private static let hasPython = FileManager.default.isExecutableFile(atPath: python)

        @Test(
            .enabled(if: hasPython, "no Python environment: run `make test-tools`"),
            .enabled(if: Namespaces.obstacle == nil, "this machine gives no namespaces"),
            arguments: [(pairs, 120), ("boot-behind unclean-election", 40)])
        func `all kinds of work keep their promises under faults and recoveries`(faults: String, seconds: Int)
            async throws
        {
            try await soak(["--seconds", "\(seconds)", "--faults"] + faults.split(separator: " ").map(String.init))
        }

        @Test(
            .enabled(if: hasPython, "no Python environment: run `make test-tools`"),
            .enabled(if: Namespaces.obstacle == nil, "this machine gives no namespaces"))
        func `deleted data leaves nothing after a month, also on a node that was absent`() async throws {
            try await soak(["--month"])
        }

        private func soak(_ arguments: [String]) async throws {
            let script = "\(Self.project)/Tests/Process/Soak/soak.py"
            // Python finds its environment by its first argument, which `env` sets to the whole path.
            let command =
                ["/usr/bin/env", Self.python, "-B", script, StormoProcess.binary, "--seed", "119"] + arguments
            let output = try await runCommand(command, in: TestDirectory(), within: 590)
            #expect(output.contains("verdict: PASSED"), "\(output)")
        }
    }
}
