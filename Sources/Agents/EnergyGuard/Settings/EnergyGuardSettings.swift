import EnergyGuardRules
import Settings

/// The settings of EnergyGuard. Each ``EnergyFeature`` declares and lists its own.
enum EnergyGuardSettings {
    static let historyTTL = Setting.duration(
        .energy, "history-ttl", default: "30d", in: 60_000...(3_653 * 86_400_000), unit: "d",
        "How long readings are kept in a floor's history.")
    static let timeZone = Setting.text(
        .energy, "time-zone", default: "UTC",
        "Time zone of the building, as in Europe/Rome: what is a day, a weekday and a half hour.")

    private static let features = EnergyGuardApplication.features

    /// The settings that gateways and all agents take.
    static let shared = [historyTTL.definition, timeZone.definition] + features.flatMap { $0.sharedSettings }
    /// The settings that only gateways take.
    static let gateway = features.flatMap { $0.gatewaySettings }
    /// The settings that only the detector takes.
    static let detector = features.flatMap { $0.detectorSettings }
    /// All settings, in the order of the reference.
    static let all = shared + gateway + features.flatMap { $0.agentSettings } + detector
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
