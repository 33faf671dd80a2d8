import ArgumentParser
import CommandKit
import Settings
import StormoClient
import Wire

/// `stormo ring`: who holds which keys, and changes of it.
struct RingCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ring", abstract: "Show and change who holds which keys.",
        discussion: """
            A change copies keys to their new owners while the cluster works on, and takes effect when they have all of \
            them. One runs at a time. Nodes are named by name, id or address. The name of a host with several nodes \
            stands for all of them; n1@1 and n1@2 name single ones.
            """,
        subcommands: [Show.self, Add.self, Remove.self, Replace.self, SetReplicas.self, Abort.self],
        defaultSubcommand: Show.self)

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Show the ring, its nodes, and how far a change under way is.",
            discussion: """
                OWNS is the share of all keys for which a node is the first replica, HOLDS that of which it has a replica, \
                THEN the same after the change. HINTS are writes that a node keeps for others that missed them.
                """)

        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let session = try ClientSession(flags, name: "ring")
            let report = try await session.run { try await RingReport.fetch(from: $0) }
            format.print(report, lines: report.lines)
        }
    }

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Give a node that holds no keys yet its share, or all such nodes of a host.",
            discussion: "The node must run in the cluster: start it with the cluster's name, secret and seeds first.")

        @Argument(help: "The node or host. Separate several by commas.") var node: String
        @OptionGroup var options: ChangeOptions

        func run() async throws { try await options.run(.add(try RingCommand.name(node))) }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Hand a node's keys over to the others and take it out of the ring.",
            discussion: "The node may be dead, as long as a majority of every key's replicas lives.")

        @Argument(help: "The node, or a host with all its nodes. Separate several by commas.") var node: String
        @OptionGroup var options: ChangeOptions

        func run() async throws { try await options.run(.remove(try RingCommand.name(node))) }
    }

    struct Replace: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "replace", abstract: "Put a node that holds no keys yet in another's place.",
            discussion: "The node that goes may be dead. Less is copied than by a removal and an addition. "
                + "If some nodes of a host are dead, its name stands for those only. Replace all dead nodes in one change."
        )

        @Argument(help: "The node or host that goes. Separate several by commas.") var node: String
        @Argument(help: "The node or host that takes its place, or several.") var replacement: String
        @OptionGroup var options: ChangeOptions

        func run() async throws {
            try await options.run(.replace(try RingCommand.name(node), with: try RingCommand.name(replacement)))
        }
    }

    struct SetReplicas: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set-replicas", abstract: "Change the replication factor of keys.",
            discussion:
                "With fewer nodes than that, every node holds all keys; more replicas are made when nodes join. "
                + "Existing topics keep their own factor, which 'stormo topic alter' changes. "
                + "With the present factor, it spreads the replicas of an earlier release's ring over hosts and zones."
        )

        @Argument(help: "Replicas of every key, at least 1.") var copies: Int
        @OptionGroup var options: ChangeOptions

        func run() async throws {
            guard (1...WireLimits.ringMembersMax).contains(copies) else {
                throw ValidationError("the replication factor is 1 to \(WireLimits.ringMembersMax)")
            }
            try await options.run(.replicationFactor(copies))
        }
    }

    struct Abort: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "abort", abstract: "Abort the change that is under way.",
            discussion: "The ring stays as it was; what was copied is deleted.")

        @OptionGroup var options: ChangeOptions

        func run() async throws { try await options.run(.abort) }
    }

    /// What all changes take, and how they are run.
    struct ChangeOptions: ParsableArguments {
        @Flag(help: "Only show what would move, and exit with 1 when it would be refused.") var dryRun = false
        @Flag(
            help:
                "Wait until the change is over, and the partitions of topics have moved. Interrupting the command stops neither."
        )
        var wait = false
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run(_ change: RingChange) async throws {
            if dryRun, wait { throw ValidationError("give --dry-run or --wait, not both") }
            let (dryRun, wait, output) = (dryRun, wait, format.output)
            let session = try ClientSession(flags, name: "ring")
            let isAbort = if case .abort = change { true } else { false }
            let report = try await session.run { client in
                // Before it begins: nodes that copy soon hold more than their share.
                let statistics = await client.statisticsOfNodes()
                let plan = try await client.changeRing(change, dryRun: dryRun)
                var report = RingPlanReport(plan, dryRun: dryRun, statistics: statistics)
                if dryRun, let cluster = client.cluster { report.add(cluster) }
                if case .remove = change {
                    report.replicasWanted = client.cluster?.ring.map { Int($0.layout.replicationFactor) }
                }
                let layout = client.cluster.map { PartitionMoves.layout(after: plan, in: $0) }
                report.indispensableZone = layout?.indispensableZone
                // Without their answers the change is the same; the report only says less about it.
                if let cluster = client.cluster, let layout, let topics = try? await client.topics() {
                    let impairments = PartitionMoves.Impairments(in: cluster, reports: statistics)
                    report.add(PartitionMoves.left(topics, in: layout, despite: impairments))
                }
                if case .table = output {
                    if !isAbort || dryRun { for line in report.lines { Console.line(line) } }
                    Console.line(
                        dryRun ? "\n" + report.dryRunLine : RingCommand.begun(change, plan, wait: wait))
                }
                guard wait, !isAbort else { return report }
                let (outcome, ring) = try await RingWait(client: client, plan: plan).run()
                report.outcome = outcome.rawValue
                report.epoch = ring.epoch.rawValue
                guard outcome == .done else { return report }
                if case .table = output { Console.line("done: ring \(ring.epoch) is in force") }
                let notes = try await RingWait(client: client, plan: plan).runPartitions()
                report.partitionsToMove = 0
                if case .table = output {
                    for line in notes { Console.line(line) }
                    Console.line("done: the partitions of topics are where they should be")
                }
                return report
            }
            if output != .table { format.print(report, lines: []) }
            if report.outcome == RingWait.Outcome.superseded.rawValue {
                throw Failed(
                    description:
                        "the change was aborted, or another one has begun since: 'stormo ring show' shows it"
                )
            }
            if dryRun, !report.dangers.isEmpty || !report.missing.isEmpty { throw ExitCode(CommandExit.failure) }
        }
    }

    /// A change that did not come to what was asked for.
    struct Failed: Error, CustomStringConvertible {
        let description: String
    }

    private static func begun(_ change: RingChange, _ plan: RingPlan, wait: Bool) -> String {
        if case .abort = change { return "aborted: ring \(plan.epoch) is the previous one" }
        return "\nbegun as ring \(plan.epoch)" + (wait ? "" : ": 'stormo ring show' shows its progress")
    }

    private static func name(_ text: String) throws -> String {
        guard !text.isEmpty, text.utf8.count <= WireLimits.nodeListBytesMax,
            text.split(separator: ",").allSatisfy({ $0.utf8.count <= WireLimits.nameBytesMax })
        else {
            throw ValidationError(
                "a node is named by its name, its id or its address, 1 to 255 bytes, and a list has up to 2,000")
        }
        return text
    }
}
