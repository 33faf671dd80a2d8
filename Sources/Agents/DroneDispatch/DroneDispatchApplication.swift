package import ApplicationKit
package import ArgumentParser
package import Gateway
import Logging
package import Settings
import StormoClient

/// DroneDispatch: a fleet of delivery drones over a city.
package enum DroneDispatchApplication: Application {
    package static let name = "fleet"
    package static let agents: [any Agent.Type] = [
        DispatcherAgent.self, DroneSimulatorAgent.self, OrderGeneratorAgent.self, DeliveryWebhookAgent.self,
    ]
    package static let commands: [any ParsableCommand.Type] = [
        FleetCommand.self, DeliveryCommand.self, ScenarioCommand.self, ServiceLevelCommand.self,
    ]
    package static let benchmarks: [any ParsableCommand.Type] = [
        RouteBenchCommand.self, AssignmentBenchCommand.self, DispatchBenchCommand.self, SeparationBenchCommand.self,
        FailureBenchCommand.self,
    ]
    package static let pages = [Page(path: "/dashboard", title: "Fleet", file: "fleet.html")]
    /// Grants can name a drone by its id.
    package static let resourceKinds: [ResourceKind] = [.drone]
    package static let settings: [SettingDefinition] =
        gatewaySettings + DispatcherAgent.ownSettings + DroneSimulatorAgent.ownSettings
        + OrderGeneratorAgent.ownSettings + DeliveryWebhookAgent.settings
    /// The rules that gateways and agents share, and the background of the map.
    package static let gatewaySettings = DroneDispatchSettings.rules + MapRoutes.settings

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
        let alerts = AlertMetrics(fleet)
        let dispatcher = DispatcherMonitor(fleet)
        let map = try MapRoutes(settings)
        if map.tiles != nil, map.credit == nil {
            gateway.logger.warning(
                "the map credits only the host of --tiles: give the credit that its provider requires with --tiles-attribution"
            )
        }

        var addition = GatewayExtension(pagesOf: Self.self)
        addition.routes += HistoryRoutes(history: history, fleet: fleet).routes
        addition.routes += FleetRoutes(statistics: statistics, dispatcher: dispatcher, stream: stream).routes
        addition.routes += CityRoutes(fleet: fleet).routes
        addition.routes += DeliveryRoutes(gateway: gateway, fleet: fleet).routes
        addition.routes += DroneRoutes(gateway: gateway, fleet: fleet).routes
        addition.routes += VehicleRoutes(gateway: gateway, fleet: fleet).routes
        addition.routes += AlertRoutes(fleet: fleet, statistics: statistics).routes
        addition.routes += map.routes
        addition.streams = [stream]
        addition.unlistedPages = [(TrackingLink.pathPrefix + "{token}", "track.html")]
        if let origin = map.tiles?.origin { addition.imageOrigins = [origin] }
        addition.computedKeys = FleetComputedKeys(client: gateway.client, fleet: fleet)
        addition.metrics = {
            statistics.write(to: &$0)
            alerts.write(to: &$0)
            dispatcher.write(to: &$0)
        }
        let unreadable = fleet.documents.unreadable
        addition.problems = [{ dispatcher.problem }, { unreadable.problem(of: name, where: dispatcher.isFleetKey) }]
        addition.background = [
            { await statistics.run() }, { await history.run() }, { await dispatcher.run() },
            // Streams of missions use `lastCity`, and cannot wait for a read.
            { await every(ms: UInt64(fleet.settings.cityRememberedMs / 2)) { await fleet.refreshCity() } },
            { await alerts.followEvents() }, { await alerts.countOpenAlerts() },
            { await unreadable.recheck(in: fleet.documents) },
        ]
        return addition
    }
}
