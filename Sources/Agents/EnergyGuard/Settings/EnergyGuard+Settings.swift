import ApplicationKit
import EnergyGuardRules
import Logging
import ServiceLifecycle
import Settings
import StormoClient

extension EnergyAgentSettings {
    /// What gateways and agents share, as the settings say.
    init(_ settings: ResolvedSettings) throws(ConfigurationError) {
        self.init()
        historyTTLMs = try settings.value(EnergyGuardSettings.historyTTL)
        notificationsMax = try settings.value(EnergyGuardSettings.notificationsMax)
        rules.notifications.suppressMs = Int64(clamping: try settings.value(EnergyGuardSettings.suppress))
        let name = try settings.value(EnergyGuardSettings.timeZone)
        let zone: CivilZone
        do throws(ZoneFile.Missing) { zone = try ZoneFile.zone(named: name) } catch { throw .refused("\(error)") }
        rules.baseline.zone = zone
        // Demo meters and files keep their own unless somebody says where the building is.
        if settings.isGiven(EnergyGuardSettings.timeZone.definition) {
            rules.simulator.zone = zone
            rules.replay.zone = zone
        }
    }
}

extension EnergyStore {
    /// The documents of the application, for gateways and the ingestor.
    init(_ settings: ResolvedSettings, client: StormoClient, logger: Logger) throws(ConfigurationError) {
        self.init(client: client, settings: try EnergyAgentSettings(settings), logger: logger)
    }
}

extension SensorSimulator {
    /// A simulator of meters as the settings say. It logs what is wrong with single lines of a meter file.
    convenience init(_ settings: ResolvedSettings, client: StormoClient, logger: Logger) throws(ConfigurationError) {
        let speed = try settings.value(AgentSettings.speed)
        var shared = try EnergyAgentSettings(settings)
        let intervalMs = try settings.value(EnergyGuardSettings.interval)
        shared.rules.simulator.intervalMs = max(1, Int64((Double(intervalMs) / speed).rounded()))
        shared.rules.simulator.anomalyRate = try settings.value(EnergyGuardSettings.anomalyRate)
        var configuration = SensorSimulatorConfiguration()
        configuration.floors = try settings.value(EnergyGuardSettings.floors)
        if let path = try settings.optional(EnergyGuardSettings.replay) {
            let series: MeterSeries
            do { series = try SensorSource.meterFile(path: path, settings: shared.rules.replay) } catch {
                throw .refused("\(error)")
            }
            let stamps = ReplayStamps(rawValue: try settings.value(EnergyGuardSettings.stamps)) ?? .shifted
            let replaySpeed = try settings.optional(EnergyGuardSettings.replaySpeed) ?? speed
            configuration.source = .replay(series, speed: replaySpeed, stamps: stamps)
            configuration.goesOnLive = try settings.value(EnergyGuardSettings.thenLive)
            // A file of readings names its floors itself, unless somebody names some of them.
            if !settings.isGiven(EnergyGuardSettings.floors.definition), series.format == .readings {
                configuration.floors = []
            }
        }
        self.init(
            store: EnergyStore(client: client, settings: shared, logger: logger), configuration: configuration,
            logger: logger)
    }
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

extension Detector {
    /// A detector as the settings say.
    convenience init(_ settings: ResolvedSettings, client: StormoClient, logger: Logger) throws(ConfigurationError) {
        var shared = try EnergyAgentSettings(settings)
        let cooldownMs = Int64(clamping: try settings.value(EnergyGuardSettings.cooldown))
        shared.rules.notifications.suppressMs = max(shared.rules.notifications.suppressMs, cooldownMs)
        shared.rules.notifications.remindMs = Int64(clamping: try settings.value(EnergyGuardSettings.remind))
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

extension WebhookSender {
    /// A sender as the settings say; nil when they name no address.
    init?(_ settings: ResolvedSettings, client: StormoClient, logger: Logger) throws(ConfigurationError) {
        guard let text = try settings.optional(EnergyGuardSettings.webhooks) else { return nil }
        var urls: [WebhookURL] = []
        for part in text.split(separator: ",").map({ Text.trimmed($0) }) {
            guard let url = WebhookURL(String(part)) else {
                let found = part.contains("@") ? "credentials: put a token into the query instead" : part
                throw .refused("energy.webhooks: expected https://HOST/PATH or http://HOST/PATH, found \(found)")
            }
            urls.append(url)
        }
        var configuration = WebhookConfiguration(
            urls: urls, secret: try settings.optional(EnergyGuardSettings.webhookSecret))
        if let path = try settings.optional(EnergyGuardSettings.webhookCA) {
            do { try configuration.trust(authoritiesIn: path) } catch {
                throw .refused("energy.webhook-ca: expected certificates in PEM format in \(path): \(error)")
            }
        }
        self.init(
            store: try EnergyStore(settings, client: client, logger: logger), configuration: configuration,
            logger: logger)
    }
}
