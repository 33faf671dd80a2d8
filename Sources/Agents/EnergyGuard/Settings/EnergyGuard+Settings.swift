import ApplicationKit
import EnergyGuardRules
import Logging
import Settings
import StormoClient

extension EnergyAgentSettings {
    /// What gateways and agents share, as the settings say.
    init(_ settings: ResolvedSettings) throws(ConfigurationError) {
        self.init()
        historyTTLMs = try settings.value(EnergyGuardSettings.historyTTL)
        let name = try settings.value(EnergyGuardSettings.timeZone)
        let zone: CivilZone
        do throws(ZoneFile.Missing) { zone = try ZoneFile.zone(named: name) } catch { throw .refused("\(error)") }
        if settings.isGiven(EnergyGuardSettings.timeZone.definition) { setZone(zone) }
        notificationsMax = try settings.value(EnergyGuardSettings.notificationsMax)
        rules.notifications.suppressMs = Int64(clamping: try settings.value(EnergyGuardSettings.suppress))
    }
}

extension EnergyStore {
    /// The documents of the application, for gateways and the ingestor.
    convenience init(_ settings: ResolvedSettings, client: StormoClient, logger: Logger) throws(ConfigurationError) {
        self.init(client: client, settings: try EnergyAgentSettings(settings), logger: logger)
    }
}
