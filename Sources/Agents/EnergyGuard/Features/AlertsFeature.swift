import ApplicationKit
import EnergyGuardRules
import Gateway
import Logging
import ServiceLifecycle
import Settings
import StormoClient

/// Alerts: the detector that raises them, their rules, and their delivery.
enum AlertsFeature: EnergyFeature {
    static let agents: [any Agent.Type] = [DetectorAgent.self]
    static let sharedSettings = [
        EnergyGuardSettings.notificationsMax.definition, EnergyGuardSettings.suppress.definition,
    ]
    static let gatewaySettings = [EnergyGuardSettings.broadcastToken.definition]
    static let detectorSettings =
        [
            EnergyGuardSettings.cooldown.definition, EnergyGuardSettings.remind.definition,
            EnergyGuardSettings.thresholds.definition,
            EnergyGuardSettings.statePause.definition, EnergyGuardSettings.dryRun.definition,
        ] + Notifier.settings

    static func configure(_ configuration: inout EnergyAgentSettings, from settings: ResolvedSettings)
        throws(ConfigurationError)
    {
        configuration.notificationsMax = try settings.value(EnergyGuardSettings.notificationsMax)
        configuration.rules.notifications.suppressMs = Int64(clamping: try settings.value(EnergyGuardSettings.suppress))
    }

    static func configureDetector(_ configuration: inout EnergyAgentSettings, from settings: ResolvedSettings)
        throws(ConfigurationError)
    {
        let cooldownMs = Int64(clamping: try settings.value(EnergyGuardSettings.cooldown))
        configuration.rules.notifications.suppressMs = max(configuration.rules.notifications.suppressMs, cooldownMs)
        configuration.rules.notifications.remindMs = Int64(clamping: try settings.value(EnergyGuardSettings.remind))
    }

    static func extend(_ addition: inout GatewayExtension, _ context: EnergyGateway) throws(ConfigurationError) {
        let (gateway, energy) = (context.gateway, context.energy)
        let stream = gateway.stream("anomalies", of: AlertRoutes.sources) { () async throws(ClientError) in
            try await energy.makeTopics()
        }
        let token = try context.settings.optional(EnergyGuardSettings.broadcastToken)
        addition.streams.append(stream)
        addition.routes += ThresholdRoutes(gateway: gateway, energy: energy).routes
        addition.routes += AlertRoutes(energy: energy, stream: stream, broadcastToken: token).routes
        addition.routes += NotificationRoutes(gateway: gateway, energy: energy).routes
        addition.routes += SilenceRoutes(energy: energy).routes
        addition.routes += DestinationRoutes(energy: energy).routes
    }
}

/// `stormo agent detector`.
enum DetectorAgent: Agent {
    static let name = "detector"
    static let summary = "Evaluate readings, raise alerts, and send them to their destinations."
    static let settings = EnergyGuardSettings.shared + EnergyGuardSettings.detector

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let detector = try Detector(context.settings, client: context.client, logger: context.logger)
        context.statistics.add { detector.statistics }
        guard let notifier = try Notifier(context.settings, client: context.client, logger: context.logger) else {
            return detector
        }
        return ServiceGroup(services: [detector, notifier], logger: context.logger.forServiceGroup)
    }
}

extension EnergyGuardSettings {
    static let notificationsMax = Setting.integer(
        .energy, "notifications-max", default: 1_000, in: 1...100_000, unit: "notifications",
        aliases: [EnvironmentAlias("NOTIFY_BUFFER_SIZE")],
        "Number of notifications that are kept. The oldest are deleted.")
    static let suppress = Setting.duration(
        .energy, "suppress", default: "1m", in: 0...86_400_000,
        aliases: [EnvironmentAlias("NOTIFY_SUPPRESS_SECS", suffix: "s")],
        "Alerts of one floor and type that follow each other within this time make one notification.")

    static let broadcastToken = Setting.text(
        .energy, "broadcast-token",
        aliases: [EnvironmentAlias("STORMO_GATEWAY_BROADCAST_TOKEN"), EnvironmentAlias("INTERNAL_BROADCAST_TOKEN")],
        channels: .secret,
        "Token that POST /internal/broadcast must carry as _token. Without it the gateway refuses that call.")

    static let cooldown = Setting.duration(
        .energy, "cooldown", default: "30s", in: 0...86_400_000,
        aliases: [EnvironmentAlias("EDGE_COOLDOWN_SECS", suffix: "s")],
        "Shortest time between two notifications of one floor and type, by the timestamps of the readings; the longer one of this "
            + "and --suppress counts. A more severe alert is notified at once.")
    static let remind = Setting.duration(
        .energy, "remind", default: "4h", in: 0...(30 * 86_400_000),
        "An alert that lasts for so long after its notification and that nobody has acknowledged is notified again; 0 for never."
    )
    static let thresholds = Setting.path(
        .energy, "thresholds", aliases: [EnvironmentAlias("THRESHOLDS_PATH")],
        "File of thresholds (JSON, as from `GET /admin/thresholds`) that the detector uses when none were set yet; "
            + "deploy/sample-data/thresholds.json is an example.")
    static let statePause = Setting.duration(
        .energy, "state-pause", default: "40ms", in: 1...1_000,
        "With thousands of floors, the time between two writes of floors' states without news, in each partition. Half of it doubles "
            + "these writes, and halves what a detector has to read again when it takes over.")
    static let dryRun = Setting.toggle(
        .energy, "dry-run",
        "Log the alerts that would be raised, and raise none.")
}

extension Detector {
    /// A detector as the settings say.
    convenience init(_ settings: ResolvedSettings, client: StormoClient, logger: Logger) throws(ConfigurationError) {
        var shared = try EnergyAgentSettings(settings)
        for feature in EnergyGuardApplication.features { try feature.configureDetector(&shared, from: settings) }
        shared.statePauseMs = Int64(clamping: try settings.value(EnergyGuardSettings.statePause))
        var configuration = DetectorConfiguration()
        configuration.isDryRun = try settings.value(EnergyGuardSettings.dryRun)
        if let path = try settings.optional(EnergyGuardSettings.thresholds) {
            do { configuration.initialThresholds = try ThresholdsDocument.read(path: path) } catch {
                throw .refused("\(path) holds no thresholds: \(error)")
            }
        }
        self.init(
            store: EnergyStore(client: client, settings: shared, logger: logger), configuration: configuration,
            logger: logger)
    }
}
