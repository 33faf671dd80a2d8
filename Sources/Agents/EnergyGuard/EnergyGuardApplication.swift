package import ApplicationKit
package import ArgumentParser
package import Gateway
import Logging
package import Settings
import StormoClient

/// EnergyGuard: the meters of a building, what is unusual about them, and whom to notify.
package enum EnergyGuardApplication: Application {
    package static let name = "energy"
    package static let agents: [any Agent.Type] = [
        IngestorAgent.self, MQTTAgent.self, DetectorAgent.self, SensorSimulatorAgent.self,
    ]
    package static let commands: [any ParsableCommand.Type] = [EnergyCommand.self]
    package static let pages = [Page(path: "/dashboard/energy", title: "Energy", file: "energy.html")]
    /// Grants can name a floor by its number.
    package static let resourceKinds: [ResourceKind] = [.floor]
    package static let settings: [SettingDefinition] =
        gatewaySettings + IngestorAgent.ownSettings + MQTTAgent.ownSettings + SensorSimulatorAgent.ownSettings
        + DetectorAgent.ownSettings
    /// What gateways and agents share, and the token of alerts from other systems.
    package static let gatewaySettings = EnergyGuardSettings.shared + [EnergyGuardSettings.broadcastToken.definition]

    /// The building's time zone.
    package static let timeZone: Setting<String>? = EnergyGuardSettings.timeZone

    /// What it adds to a gateway: `/readings`, `/floors`, `/notifications`, the charts.
    package static func gatewayExtension(
        _ gateway: GatewayContext, _ settings: ResolvedSettings
    ) throws(ConfigurationError) -> GatewayExtension {
        let energy = try EnergyStore(settings, client: gateway.client, logger: gateway.logger)
        let devices = DeviceStore(cluster: gateway.client, logger: gateway.logger)
        let stream = gateway.stream("anomalies", of: AlertRoutes.sources) { () async throws(ClientError) in
            try await energy.makeTopics()
        }
        let token = try settings.optional(EnergyGuardSettings.broadcastToken)

        var addition = GatewayExtension(pagesOf: Self.self)
        addition.routes += ReadingRoutes(gateway: gateway, energy: energy).routes
        addition.routes += DeviceRoutes(devices: devices, rules: energy.settings.rules).routes
        addition.routes += FloorRoutes(gateway: gateway, energy: energy).routes
        addition.routes += CorrectionRoutes(energy: energy).routes
        addition.routes += PriceRoutes(energy: energy).routes
        addition.routes += ConsumptionRoutes(energy: energy).routes
        addition.routes += ImportRoutes(gateway: gateway, energy: energy).routes
        addition.routes += ThresholdRoutes(gateway: gateway, energy: energy).routes
        addition.routes += AlertRoutes(energy: energy, stream: stream, broadcastToken: token).routes
        addition.routes += NotificationRoutes(gateway: gateway, energy: energy).routes
        addition.routes += SilenceRoutes(energy: energy).routes
        addition.routes += DestinationRoutes(energy: energy).routes
        addition.routes += BuildingRoutes(gateway: gateway, energy: energy).routes
        addition.routes += ZoneRoutes(energy: energy).routes
        addition.routes += BaselineRoutes(energy: energy).routes
        addition.routes += CalendarRoutes(energy: energy).routes
        addition.streams = [stream]
        addition.recordKeys[EnergyTopics.readings] = ReadingKey.applied
        let migration = BatchMigration(cluster: gateway.client, logger: gateway.logger)
        addition.computedKeys = EnergyComputedKeys(energy: energy, migration: migration)
        let unreadable = energy.documents.unreadable
        addition.problems = [{ unreadable.problem(of: name) }]
        addition.background = [
            { await migration.run() }, { await unreadable.recheck(in: energy.documents) },
            energy.storingZoneOfSetting(),
        ]
        return addition
    }
}
