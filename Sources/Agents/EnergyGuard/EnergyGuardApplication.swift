package import ApplicationKit
package import ArgumentParser
package import Gateway
package import Settings
import StormoClient

/// EnergyGuard: the meters of a building, what is unusual about them, and whom to notify.
package enum EnergyGuardApplication: Application {
    /// The parts of the application, in the order of their agents, commands and routes.
    static let features: [any EnergyFeature.Type] = [
        MetersFeature.self, ConsumptionFeature.self, FilesFeature.self, AlertsFeature.self, BuildingFeature.self,
        DetectionFeature.self,
    ]

    package static let name = "energy"
    package static let agents: [any Agent.Type] = features.flatMap { $0.agents }
    package static let commands: [any ParsableCommand.Type] = [EnergyCommand.self]
    package static let pages = [Page(path: "/dashboard/energy", title: "Energy", file: "energy.html")]
    /// Grants can name a floor by its number.
    package static let resourceKinds: [ResourceKind] = [.floor]
    package static let settings = EnergyGuardSettings.all
    /// What gateways and agents share, and the token of alerts from other systems.
    package static let gatewaySettings = EnergyGuardSettings.shared + EnergyGuardSettings.gateway

    /// What it adds to a gateway: `/readings`, `/floors`, `/notifications`, the charts.
    package static func gatewayExtension(
        _ gateway: GatewayContext, _ settings: ResolvedSettings
    ) throws(ConfigurationError) -> GatewayExtension {
        let energy = try EnergyStore(settings, client: gateway.client, logger: gateway.logger)
        let context = EnergyGateway(gateway: gateway, energy: energy, settings: settings)
        var addition = GatewayExtension(pagesOf: Self.self)
        for feature in features { try feature.extend(&addition, context) }
        return addition
    }
}
