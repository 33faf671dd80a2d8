import ArgumentParser
import CommandKit
import Logging
import NodeShell
import Settings
import Telemetry
import Wire
import WireTransport

/// `stormo node`: runs one node of a cluster, compacts its keys, and prepares its stop.
struct NodeCommand: AsyncParsableCommand {
    enum Scope: SettingScope {
        static let definitions = CommonSettings.process + [CommonSettings.metrics.definition] + NodeSettings.all
    }

    static let configuration = CommandConfiguration(
        commandName: "node", abstract: "Run one node of a cluster.",
        discussion:
            "'stormo node --name n1 …' is short for 'stormo node run --name n1 …', whose --help lists all settings.",
        subcommands: [Run.self, NodeDrainCommand.self, NodeCompactCommand.self], defaultSubcommand: Run.self)

    struct Run: AsyncParsableCommand, ServiceCommand {
        static let configuration = CommandConfiguration(
            commandName: "run", abstract: "Run one node of a cluster.",
            discussion: """
                The seeds are the initial members of the cluster, the same list on every node. At the very first start \
                --bootstrap-expect of them must see each other; afterwards a node finds its cluster by any of them.
                """)

        @OptionGroup var flags: SettingFlags<Scope>

        func run() async throws {
            let context = try CommandContext(flags)
            let logger = context.logger("node")
            let address =
                try context.settings.optional(NodeSettings.advertise) ?? context.settings.value(NodeSettings.listen)
            let (credentials, renewal) = try await ServiceRunner.credentials(
                context, logger, reachedAt: address.isWildcard ? nil : address.host)
            let configuration = try NodeConfiguration(
                context.settings, credentials: credentials,
                isThrowaway: context.environment[InternalVariables.throwaway] != nil)
            if try context.settings.replicationFactor() == 2 {
                logger.warning("a cluster with a replication factor of 2 tolerates no node failure: use 3")
            }
            let node = StormoNode(configuration: configuration, logger: logger)
            let metrics = try ServiceRunner.metrics(context, credentials, logger, of: NodeInstance(context.settings)) {
                let items = await node.statistics()?.items ?? []
                var text = PrometheusText()
                NodeMetrics.metrics.write([([("node", configuration.name)], items)], to: &text)
                return text.text
            }
            try await ServiceRunner.run([renewal] + metrics + [node], context: context, logger: logger) {
                await node.statistics() != nil
            }
        }
    }
}
