import DroneDispatchRules
import Settings

/// Route planning around the no-fly areas.
enum RoutingFeature: FleetFeature {
    private static let margin = Setting.number(
        .fleet, "margin", default: 30, in: 1...1_000, unit: "m",
        "Distance that routes keep from every no-fly area. Give all gateways and agents the same value.")

    static let ruleSettings = [margin.definition]

    static func configure(_ rules: inout FleetSettings, from settings: ResolvedSettings) throws(ConfigurationError) {
        rules.marginM = try settings.value(margin)
    }
}
