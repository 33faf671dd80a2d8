import EnergyGuardRules
import Settings

/// The settings of EnergyGuard that gateways take. Each agent declares its own.
enum EnergyGuardSettings {
    static let historyTTL = Setting.duration(
        .energy, "history-ttl", default: "30d", in: 60_000...(3_653 * 86_400_000), unit: "d",
        "How long readings are kept in a floor's history.")
    static let timeZone = Setting.text(
        .energy, "time-zone", default: "UTC",
        "Time zone of the building, as in Europe/Rome: what is a day, a weekday and a half hour. "
            + "A gateway stores it for all processes, and a detector if none is stored. Without any, days are in UTC and a tariff has no bands."
    )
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

    /// The settings that gateways and all agents take.
    static let shared = [historyTTL.definition, timeZone.definition, notificationsMax.definition, suppress.definition]
}

extension SettingSection {
    static let energy = SettingSection("energy", title: "EnergyGuard")
}

extension Setting where Value == [Int] {
    /// Floors by number and range: `1,2,7` or `1-1000`.
    static func floors(
        _ section: SettingSection, _ name: String, default defaultText: String? = nil, _ documentation: String
    ) -> Setting {
        Setting(section, name, type: "floors", allowed: FloorList.expected, default: defaultText, documentation) {
            text throws(ValueProblem) in
            guard let floors = FloorList(text) else { throw ValueProblem(expected: FloorList.expected) }
            return floors.numbers
        }
    }
}
