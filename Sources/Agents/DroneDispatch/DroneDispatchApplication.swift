package import ApplicationKit
package import ArgumentParser
package import Gateway
package import Settings
import StormoClient

/// DroneDispatch: a fleet of delivery drones over a city.
package enum DroneDispatchApplication: Application {
    package static let name = "fleet"
    package static let agents: [any Agent.Type] = [
        DispatcherAgent.self, DroneSimulatorAgent.self, OrderGeneratorAgent.self,
    ]
    package static let commands: [any ParsableCommand.Type] = [
        FleetCommand.self, DeliveryCommand.self, ScenarioCommand.self, ServiceLevelCommand.self,
    ]
    package static let benchmarks: [any ParsableCommand.Type] = [
        AssignmentBenchCommand.self, DispatchBenchCommand.self,
    ]
    package static let pages = [Page(path: "/dashboard", title: "Fleet", file: "fleet.html")]
    /// Grants can name a drone by its id.
    package static let resourceKinds: [ResourceKind] = [.drone]
    package static let settings = DroneDispatchSettings.all
    /// The rules that gateways and agents share.
    package static let gatewaySettings = DroneDispatchSettings.rules + [DroneDispatchSettings.baseMap.definition]

    /// What it adds to a gateway: `/deliveries`, `/drones`, `/fleet`, the map.
    package static func gatewayExtension(
        _ gateway: GatewayContext, _ settings: ResolvedSettings
    ) throws(ConfigurationError) -> GatewayExtension {
        let fleet = try FleetStore(
            settings, client: gateway.client, publisher: gateway.configuration.name, logger: gateway.logger)
        let statistics = FleetStatistics(
            fleet: fleet, client: gateway.client, maxAgeMs: gateway.configuration.limits.statisticsMs,
            logger: gateway.logger)
        let stream = gateway.stream("fleet", of: FleetRoutes.sources) { () async throws(ClientError) in
            try await gateway.client.ensureFleetTopics()
        }
        let history = FleetHistory(client: gateway.client, logger: gateway.logger)
        let baseMap = try BaseMap(path: try settings.optional(DroneDispatchSettings.baseMap))
        var addition = GatewayExtension(pagesOf: Self.self)
        addition.routes =
            DeliveryRoutes(gateway: gateway, fleet: fleet).routes + DroneRoutes(gateway: gateway, fleet: fleet).routes
            + VehicleRoutes(gateway: gateway, fleet: fleet).routes
            + HistoryRoutes(history: history, fleet: fleet).routes
            + FleetRoutes(fleet: fleet, statistics: statistics, stream: stream, baseMap: baseMap).routes
        addition.streams = [stream]
        addition.computedKeys = FleetComputedKeys(client: gateway.client, fleet: fleet)
        addition.metrics = { statistics.write(to: &$0) }
        addition.background = [{ await statistics.run() }, { await history.run() }]
        return addition
    }
}
