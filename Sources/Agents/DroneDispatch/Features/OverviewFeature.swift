import ArgumentParser
import Gateway
import Settings
import StormoClient

/// The fleet as a whole: its statistics, its events and its history.
enum OverviewFeature: FleetFeature {
    static let commands: [any ParsableCommand.Type] = [FleetCommand.self]
    static let fleetCommands: [any ParsableCommand.Type] = [
        FleetCommand.Drones.self, FleetCommand.Stats.self, FleetCommand.Reset.self, FleetCalibrateCommand.self,
    ]

    static func extend(_ addition: inout GatewayExtension, in context: FleetGateway) throws(ConfigurationError) {
        let (gateway, statistics) = (context.gateway, context.statistics)
        let stream = gateway.stream("fleet", of: FleetRoutes.sources) { () async throws(ClientError) in
            try await gateway.client.ensureFleetTopics()
        }
        let history = FleetHistory(client: gateway.client, logger: gateway.logger)
        addition.routes += HistoryRoutes(history: history, fleet: context.fleet).routes
        addition.routes += FleetRoutes(statistics: statistics, stream: stream).routes
        addition.streams.append(stream)
        addition.metrics = { statistics.write(to: &$0) }
        addition.background.append { await statistics.run() }
        addition.background.append { await history.run() }
    }
}
