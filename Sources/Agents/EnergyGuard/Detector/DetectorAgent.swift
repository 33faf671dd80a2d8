import ApplicationKit
import EnergyGuardRules
import FoundationEssentials
import Gateway
import Logging
import ServiceLifecycle
import Settings

/// `stormo agent detector`.
enum DetectorAgent: Agent {
    static let name = "detector"
    static let summary = "Evaluate readings, raise alerts, and send them to their destinations."
    static let settings = EnergyGuardSettings.shared + ownSettings
    static let ownSettings =
        [cooldown.definition, remind.definition, thresholds.definition, statePause.definition, dryRun.definition]
        + [OriginalEnergy.pollSeconds.definition] + Notifier.settings

    static let cooldown = Setting.duration(
        .energy, "cooldown", default: "30s", in: 0...86_400_000,
        aliases: [EnvironmentAlias("EDGE_COOLDOWN_SECS", suffix: "s")],
        "Shortest time between two notifications of one floor and type, by the timestamps of the readings; the longer one of this "
            + "and --suppress counts. A more severe alert is notified at once.")
    static let remind = Setting.duration(
        .energy, "remind", default: "4h", in: 0...(30 * 86_400_000),
        "An alert that lasts for so long after its notification and that nobody has acknowledged is notified again; 0 for never."
    )
    private static let thresholdsAlias = "THRESHOLDS_PATH"
    static let thresholds = Setting.path(
        .energy, "thresholds", aliases: [EnvironmentAlias(thresholdsAlias)],
        "File of thresholds (JSON, as from `GET /admin/thresholds`) that the detector uses when none were set yet; "
            + "deploy/sample-data/thresholds.json is an example.")
    static let statePause = Setting.duration(
        .energy, "state-pause", default: "40ms", in: 1...1_000,
        "With thousands of floors, the time between two writes of floors' states without news, in each partition. Half of it doubles "
            + "these writes, and halves what a detector has to read again when it takes over.")
    static let dryRun = Setting.toggle(
        .energy, "dry-run",
        "Log the alerts that would be raised, and raise none.")

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let (settings, client, logger) = (context.settings, context.client, context.logger)
        var shared = try EnergyAgentSettings(settings)
        let cooldownMs = Int64(clamping: try settings.value(cooldown))
        shared.rules.notifications.suppressMs = max(shared.rules.notifications.suppressMs, cooldownMs)
        shared.rules.notifications.remindMs = Int64(clamping: try settings.value(remind))
        shared.statePauseMs = Int64(clamping: try settings.value(statePause))
        var configuration = DetectorConfiguration()
        configuration.isDryRun = try settings.value(dryRun)
        let path = try settings.optional(thresholds)
        // The original creates the file of its variable later. Any other missing file is a mistake.
        if let path, path == ProcessInfo.processInfo.environment[thresholdsAlias],
            !FileManager.default.fileExists(atPath: path)
        {
            logger.warning(
                "\(thresholdsAlias) names no file, so the first limits are the default ones",
                metadata: ["path": "\(path)"])
        } else if let path {
            do { configuration.initialThresholds = try ThresholdsDocument.read(path: path) } catch {
                throw .refused("\(path) holds no thresholds: \(error)")
            }
        }
        let store = EnergyStore(client: client, settings: shared, logger: logger)
        return try ZonedService(store, context, storesSetting: !configuration.isDryRun) {
            [configuration] store throws(ConfigurationError) in
            let detector = Detector(store: store, client: client, configuration: configuration, logger: logger)
            guard let notifier = try Notifier(settings, store: store, client: client, logger: logger) else {
                return (detector, { detector.statistics })
            }
            return (
                ServiceGroup(services: [detector, notifier], logger: logger.forServiceGroup), { detector.statistics }
            )
        }
    }
}
