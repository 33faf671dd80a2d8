import CommandKit
import Glibc
import WireTransport

/// The operator's shell command that takes a finished backup elsewhere.
struct CopyCommand: Sendable {
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    /// How long it may run, in milliseconds. No other backup is copied meanwhile.
    private static let runMsMax: UInt64 = 12 * 3_600_000
    /// How long it has between SIGTERM and SIGKILL, in milliseconds.
    private static let graceMs: UInt64 = 5_000

    let text: String
    /// Whether its output goes to standard error, because a program reads the standard output.
    let printsToErrors: Bool

    /// Runs it with the folder as `$1` and the cluster's id as `$2`. The time limit and a cancellation stop its whole process group.
    func run(on folder: String, clusterID: String) async throws {
        let group = try ChildProcess.start(
            "/bin/sh",
            arguments: [
                "sh", "-c", (printsToErrors ? "exec >&2; " : "") + text, "sh", Files.absolute(folder), clusterID,
            ],
            environment: ChildProcess.environment,
            input: nil,
            output: .inherited)
        guard let exit = await Self.wait(for: group, ms: Self.runMsMax) else {
            kill(-group, SIGTERM)
            // A new task is not cancelled, and so can wait.
            await Task {
                let hasEnded = await Self.wait(for: group, ms: Self.graceMs) != nil
                kill(-group, SIGKILL)
                if !hasEnded { _ = await Self.wait(for: group, ms: Self.graceMs) }
            }.value
            try Task.checkCancellation()
            throw Failure(description: "the command of --then was stopped after \(Self.runMsMax / 3_600_000) hours")
        }
        guard exit == .code(0) else { throw Failure(description: "the command of --then ended with \(exit)") }
    }

    /// Returns nil if the time passes or the task is cancelled first.
    private static func wait(for child: pid_t, ms: UInt64) async -> ChildExit? {
        let deadlineMs = SystemClock.monotonicMs + ms
        repeat {
            var status: Int32 = 0
            if waitpid(child, &status, WNOHANG) == child { return ChildExit(waitStatus: status) }
            try? await Task.sleep(for: .milliseconds(100))
        } while SystemClock.monotonicMs < deadlineMs && !Task.isCancelled
        return nil
    }
}
