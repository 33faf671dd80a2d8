import ApplicationKit
import ServiceLifecycle
import Settings

/// `stormo agent drone-sim`.
enum DroneSimulatorAgent: Agent {
    static let name = "drone-sim"
    static let summary = "Fly the fleet: move, discharge and charge every drone."
    static let settings = DroneDispatchSettings.rules + ownSettings
    static let ownSettings = [drones.definition, tick.definition]

    fileprivate static let drones = Setting.integer(
        .fleet, "drones", default: 60, in: 1...100_000, unit: "drones", aliases: [OriginalFleet.poolSize],
        "Drones that the simulator registers when the cluster has none. Otherwise it flies those that exist.")
    fileprivate static let tick = Setting.duration(
        .fleet, "tick", default: "1s", in: 50...60_000, unit: "ms",
        "Time between two positions of a flying drone.")

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let simulator = DroneSimulator(
            store: try FleetStore(context),
            configuration: try SimulatorConfiguration(context.settings, name: context.name),
            logger: context.logger)
        context.statistics.add { simulator.statistics }
        return simulator
    }
}

extension SimulatorConfiguration {
    /// A simulator as the settings say.
    init(_ settings: ResolvedSettings, name: String) throws(ConfigurationError) {
        self.init(name: name, drones: try settings.value(DroneSimulatorAgent.drones))
        tickMs = try settings.value(DroneSimulatorAgent.tick)
        speedFactor = try settings.flightSpeed()
    }
}
