import DroneDispatchRules
import Gateway
import Settings

/// Drones and real vehicles, and the alerts about them.
enum VehicleFeature: FleetFeature {
    private static let silentAfter = Setting.duration(
        .fleet, "silent-after", default: "30s", in: 1_000...3_600_000,
        "A drone under way that has not reported for this long is out of service; what it has not picked up goes to another."
    )

    static let ruleSettings = [silentAfter.definition]

    static func configure(_ rules: inout FleetSettings, from settings: ResolvedSettings) throws(ConfigurationError) {
        rules.silentAfterMs = Int64(clamping: try settings.value(silentAfter))
    }

    static func extend(_ addition: inout GatewayExtension, in context: FleetGateway) throws(ConfigurationError) {
        addition.routes += DroneRoutes(gateway: context.gateway, fleet: context.fleet).routes
        addition.routes += VehicleRoutes(gateway: context.gateway, fleet: context.fleet).routes
        addition.routes += AlertRoutes(statistics: context.statistics).routes
    }
}
