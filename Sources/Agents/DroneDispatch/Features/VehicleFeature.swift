import ArgumentParser
import DroneDispatchRules
import Gateway
import Settings

/// Drones and real vehicles, and the alerts about them.
enum VehicleFeature: FleetFeature {
    private static let silentAfter = Setting.duration(
        .fleet, "silent-after", default: "30s", in: 1_000...3_600_000,
        "A drone under way that has not reported for this long is out of service; what it has not picked up goes to another."
    )

    private static let offRoute = Setting.number(
        .fleet, "off-route", default: 150, in: 10...10_000, unit: "m",
        "A vehicle raises an alert at this distance from its route, or from a pick-up or drop-off that it reports.")

    static let ruleSettings = [silentAfter.definition, offRoute.definition]
    static let fleetCommands: [any ParsableCommand.Type] = [
        FleetCommand.Alerts.self, FleetCommand.Acknowledge.self, FleetCommand.Ground.self, FleetCommand.Recall.self,
        FleetCommand.Resume.self,
    ]

    static func configure(_ rules: inout FleetSettings, from settings: ResolvedSettings) throws(ConfigurationError) {
        rules.silentAfterMs = Int64(clamping: try settings.value(silentAfter))
        rules.offRouteM = try settings.value(offRoute)
    }

    static func extend(_ addition: inout GatewayExtension, in context: FleetGateway) throws(ConfigurationError) {
        addition.routes += DroneRoutes(gateway: context.gateway, fleet: context.fleet).routes
        addition.routes += VehicleRoutes(gateway: context.gateway, fleet: context.fleet).routes
        addition.routes += AlertRoutes(fleet: context.fleet, statistics: context.statistics).routes
        let (alerts, others) = (AlertMetrics(context.fleet), addition.metrics)
        addition.metrics = {
            others?(&$0)
            alerts.write(to: &$0)
        }
        addition.background += [{ await alerts.followEvents() }, { await alerts.countOpenAlerts() }]
    }
}
