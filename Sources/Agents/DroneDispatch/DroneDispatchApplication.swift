package import ApplicationKit
package import ArgumentParser
package import Gateway
package import Settings
import StormoClient

/// DroneDispatch: a fleet of delivery drones over a city.
package enum DroneDispatchApplication: Application {
    package static let name = "fleet"
    /// Its parts, in the order in which their agents start and the references list them.
    static let features: [any FleetFeature.Type] = [
        OverviewFeature.self, CityFeature.self, RoutingFeature.self, AssignmentFeature.self, SimulationFeature.self,
        OrderFeature.self, VehicleFeature.self, MapFeature.self,
    ]

    package static let agents = features.flatMap { $0.agents }
    package static let commands = features.flatMap { $0.commands }
    package static let benchmarks = features.flatMap { $0.benchmarks }
    package static let pages = features.flatMap { $0.pages }
    /// Grants can name a drone by its id.
    package static let resourceKinds: [ResourceKind] = [.drone]
    package static let settings = gatewaySettings + features.flatMap { $0.agentSettings }
    /// The rules that gateways and agents share, and each feature's settings for gateways.
    package static let gatewaySettings = DroneDispatchSettings.rules + features.flatMap { $0.gatewaySettings }

    /// What it adds to a gateway: `/deliveries`, `/drones`, `/fleet`, the map.
    package static func gatewayExtension(
        _ gateway: GatewayContext, _ settings: ResolvedSettings
    ) throws(ConfigurationError) -> GatewayExtension {
        let fleet = try FleetStore(
            settings, client: gateway.client, publisher: gateway.configuration.name, logger: gateway.logger)
        let statistics = FleetStatistics(
            fleet: fleet, client: gateway.client, maxAgeMs: gateway.configuration.limits.statisticsMs,
            logger: gateway.logger)
        let context = FleetGateway(gateway: gateway, settings: settings, fleet: fleet, statistics: statistics)
        var addition = GatewayExtension(pagesOf: Self.self)
        for feature in features { try feature.extend(&addition, in: context) }
        return addition
    }
}
