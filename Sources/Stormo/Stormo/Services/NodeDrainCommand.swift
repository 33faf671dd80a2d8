import ArgumentParser
import CommandKit
import Diagnosis
import Settings
import StormoClient
import Wire

/// `stormo node drain`.
struct NodeDrainCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain", abstract: "Wait until a node or a host can be stopped without anybody noticing.",
        discussion: """
            For upgrades and other work, one node after the other: returns when the others have everything that they need \
            without it, so also when the node before has caught up.

              stormo node drain node1 && ssh node1 sudo systemctl restart stormo-node

            The name of a host with several nodes stands for all of them; node1@1 and node1@2 name single ones.

            Where there are too few replicas for any node to stop, waiting does not help: it says so at once, and --accept-pause \
            lets it go on without them.

            The node keeps its data and stays a member. To take it out for good, see 'stormo ring remove'.
            """)

    /// How often the cluster is looked at.
    private static let pause: Duration = .milliseconds(500)

    @Argument(help: "A node's name, id or address, or a host's name.") var node: String
    @Flag(help: "Only show what would be missing without it, and exit with 1 when that is anything.") var dryRun = false
    @Option(help: "How long to wait, as in 10m.") var wait = "10m"
    @Flag(
        help: "Go on without keys and topics that have too few replicas to do without any node: they pause meanwhile.")
    var acceptPause = false
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func run() async throws {
        guard let waitMs = Quantity.durationMs(wait, unit: "s"), waitMs > 0 else {
            throw ValidationError("--wait is a time, as in 10m")
        }
        let session = try ClientSession(flags, name: "drain")
        let obstacles = try await session.run { client in
            let deadline = ContinuousClock.now + .milliseconds(Int64(clamping: waitMs))
            var line = LiveLine()
            defer { line.clear() }
            while true {
                let answers = try await ClusterAnswers(from: client)
                let obstacles = DrainCheck(try answers.cluster.ringMembers(ofNodeOrHost: node), answers).obstacles
                let isHopeless = !acceptPause && obstacles.contains { !$0.isTemporary }
                guard let first = obstacles.first(where: \.isTemporary), !isHopeless, !dryRun,
                    ContinuousClock.now < deadline
                else { return obstacles }
                line.show("waiting: \(first.text)")
                try await Task.sleep(for: Self.pause)
            }
        }
        let pauses = acceptPause ? obstacles.filter { !$0.isTemporary }.map(\.text) : []
        let left = obstacles.filter { !acceptPause || $0.isTemporary }
        let report = Report(node: node, canStop: left.isEmpty, obstacles: left.map(\.text), pauses: pauses)
        format.print(report, lines: lines(left, pauses))
        if !left.isEmpty { throw ExitCode(CommandExit.failure) }
    }

    private func lines(_ obstacles: [DrainCheck.Obstacle], _ pauses: [String]) -> [String] {
        let notes = pauses.map { "note: \($0)" }
        if obstacles.isEmpty {
            let rest = pauses.isEmpty ? "nothing" : "nothing else"
            return notes + [
                "\(node) can be stopped: \(rest) loses its quorum, and no data move, since it keeps its own"
            ]
        }
        let hasWaited = !dryRun && obstacles.allSatisfy(\.isTemporary)
        var lines = ["\(node) should not be stopped\(hasWaited ? " yet, after \(wait)" : ""):"]
        lines += obstacles.map { "  \($0.text)" }
        if obstacles.contains(where: { !$0.isTemporary }) {
            lines.append("no waiting helps against that; --accept-pause goes on, and they pause until the node is back")
        }
        return notes + lines
    }

    private struct Report: Encodable, Sendable {
        let node: String
        let canStop: Bool
        let obstacles: [String]
        /// What is accepted to pause meanwhile.
        let pauses: [String]
    }
}
