import ApplicationKit
import ArgumentParser
import CommandKit
import Logging
import Settings
import StormoClient
import Telemetry
import Wire
import WireTransport

/// The settings of an agent's command.
enum AgentScope<Kind: Agent>: SettingScope {
    static var definitions: [SettingDefinition] {
        CommonSettings.process + [CommonSettings.metrics.definition, CommonSettings.data.definition] + AgentSettings.all
            + Kind.settings
    }
}

/// `stormo agent NAME`.
struct RunAgent<Kind: Agent>: AsyncParsableCommand, ServiceCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(commandName: Kind.name, abstract: Kind.summary)
    }

    @OptionGroup var flags: SettingFlags<AgentScope<Kind>>

    func run() async throws {
        let context = try CommandContext(flags, isBesideUp: true)
        let logger = context.logger(Kind.name)
        let name =
            try context.settings.optional(AgentSettings.name)
            ?? "\(Kind.name)-\(Hex.fixed(.random(in: 0 ... .max)).suffix(8))"
        let (credentials, renewal) = try await ServiceRunner.credentials(context, logger)
        let client = try ServiceRunner.client(context, credentials, role: .agent, name: name, logger: logger)
        let agent = AgentContext(name: name, settings: context.settings, client: client, logger: logger)
        let service = try Kind.service(agent)
        logger.info("starting", metadata: ["name": "\(name)"])
        let metrics = try ServiceRunner.metrics(context, credentials, logger) {
            var text = PrometheusText()
            let labels = [("agent", name), ("kind", Kind.name)]
            ClientMetrics.metrics.write(
                [(labels, client.statistics + credentials.statistics + ProcessStatistics.items)], to: &text)
            let own = agent.statistics.present
            let items = own.map { NodeStatistics.Item(name: $0.name, value: UInt64(clamping: $0.value)) }
            let descriptions = Dictionary(own.map { ($0.name, $0.help) }) { first, _ in first }
            StatisticMetrics(prefix: "stormo_", descriptions: descriptions).write([(labels, items)], to: &text)
            return text.text
        }
        try await ServiceRunner.run(
            [renewal] + metrics + [ClientService(client: client), service], context: context, logger: logger)
    }
}

/// `stormo agent`: a part of an application.
struct AgentCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "agent", abstract: "Run an agent of an application.",
        discussion:
            "Agents keep everything in the cluster: they can be stopped, restarted, and run several times over.",
        subcommands: Applications.agents.map { (agent: any Agent.Type) in command(of: agent) })

    private static func command<Kind: Agent>(of agent: Kind.Type) -> any ParsableCommand.Type { RunAgent<Kind>.self }
}
