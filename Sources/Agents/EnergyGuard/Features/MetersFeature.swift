import ApplicationKit
import Gateway
import Logging
import ServiceLifecycle
import Settings
import StormoClient

/// Live readings: how they arrive, and how they are stored and served.
enum MetersFeature: EnergyFeature {
    static let agents: [any Agent.Type] = [IngestorAgent.self, MQTTAgent.self]
    static let agentSettings = IngestorAgent.ownSettings + MQTTAgent.ownSettings

    static func extend(_ addition: inout GatewayExtension, _ context: EnergyGateway) {
        addition.routes += ReadingRoutes(gateway: context.gateway, energy: context.energy).routes
        let devices = DeviceStore(cluster: context.energy.client, logger: context.energy.logger)
        addition.routes += DeviceRoutes(devices: devices, rules: context.energy.settings.rules).routes
        addition.computedKeys = EnergyComputedKeys(energy: context.energy)
    }
}

/// `stormo agent ingestor`.
enum IngestorAgent: Agent {
    static let name = "ingestor"
    static let summary = "Write readings into each floor's latest and history."
    static let settings = EnergyGuardSettings.shared + ownSettings
    static let ownSettings = [EnergyGuardSettings.keptFloors.definition, EnergyGuardSettings.ingestDelay.definition]

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let ingestor = try Ingestor(context.settings, client: context.client, logger: context.logger)
        context.statistics.add { ingestor.statistics }
        return ingestor
    }
}

extension EnergyGuardSettings {
    static let keptFloors = Setting.floors(
        .energy, "kept-floors",
        "Floors whose history is kept. Default: floors 0 to 2000, and others while there are fewer than 2000. Each reading of theirs is a key."
    )

    static let ingestDelay = Setting.duration(
        .energy, "ingest-delay", default: "10s", in: 0...60_000,
        "How long readings of many meters that report at once may wait until they are in the history and on the page, so that "
            + "alerts do not wait behind their writes. Alerts are never delayed; 0 writes readings as fast as possible."
    )
}

extension Ingestor {
    /// An ingestor as the settings say.
    convenience init(_ settings: ResolvedSettings, client: StormoClient, logger: Logger) throws(ConfigurationError) {
        var configuration = IngestorConfiguration()
        configuration.keptFloors = try settings.optional(EnergyGuardSettings.keptFloors)
        var shared = try EnergyAgentSettings(settings)
        shared.ingestDelayMs = Int64(clamping: try settings.value(EnergyGuardSettings.ingestDelay))
        self.init(
            store: EnergyStore(client: client, settings: shared, logger: logger), configuration: configuration,
            logger: logger)
    }
}
