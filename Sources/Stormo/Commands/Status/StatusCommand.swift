import ArgumentParser
import CommandKit
import Diagnosis
import Settings
import StormoClient
import Wire

/// `stormo status`: the cluster as its nodes see it.
struct StatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show nodes, ring, topics and queues of a cluster, and what needs action.",
        discussion: """
            Exits with 0 when all is well, 1 when something needs action (a node that is down, read-only or out of reach, a \
            wrong clock, pauses, partitions that are under-replicated), and 2 when some data cannot be read or written. Each problem \
            stands at the end with what to do; `stormo doctor` looks more closely.

            A question mark stands for a number that is not known at present.
            """)

    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions
    @Flag(name: .long, help: "Show all statistics of every node.") var statistics = false

    func run() async throws {
        let session = try ClientSession(reporting: flags, name: "status")
        let answers = try await Self.orDown(format) {
            try await session.run(needsRing: false) { try await ClusterAnswers.settled(from: $0, retries: 2) }
        }
        let report = StatusReport(answers)
        format.print(report, lines: report.lines(withStatistics: statistics))
        let severity = Severity.worst(report.problems)
        if severity != .ok { throw ExitCode(severity.exitCode) }
    }

    /// A cluster of which no node answers is down, which is not the same as a command that failed.
    static func orDown<Result>(_ format: OutputOptions, _ ask: () async throws -> Result) async throws -> Result {
        do { return try await ask() } catch let error as ClientError {
            guard case .unreachable = error else { throw error }
            format.print(["severity": Severity.down.rawValue, "error": "\(error)"], lines: [])
            Console.error("stormo: \(error)")
            throw ExitCode(Severity.down.exitCode)
        }
    }
}
