import ApplicationKit
import DroneDispatchRules
import Logging
import Settings
import StormoClient

extension FleetSettings {
    /// The rules' numbers as the settings say.
    init(_ settings: ResolvedSettings) throws(ConfigurationError) {
        self.init()
        reservePercent = try settings.value(DroneDispatchSettings.reserve)
        lowBatteryPercent = try settings.value(DroneDispatchSettings.lowBattery)
        if let path = try settings.optional(DroneDispatchSettings.energyModel) {
            do throws(DocumentError) { use(try EnergyModelFile(path: path)) } catch { throw .refused("\(error)") }
        }
        try RoutingSettings.configure(&self, from: settings)
        wakeAfterMs = Int64(clamping: try settings.value(DroneDispatchSettings.wakeAfter))
        quietBeforeRetiringMs = Int64(clamping: try settings.value(DroneDispatchSettings.retireAfter))
        policy.repositions = try settings.value(DroneDispatchSettings.reposition)
        policy.lookAheadMs = Double(try settings.value(DroneDispatchSettings.lookAhead))
        policy.overtakingMs = Double(try settings.value(DroneDispatchSettings.overtaking))
        separates = try settings.value(DroneDispatchSettings.separation)
        // A gateway does not have the agents' `speed`.
        flightSpeed = (try? settings.flightSpeed()) ?? 1
        silentAfterMs = Int64(clamping: try settings.value(DroneDispatchSettings.silentAfter))
        offRouteM = try settings.value(DroneDispatchSettings.offRoute)
        if let problem = problem() { throw .refused("fleet: \(problem)") }
    }
}

extension FleetStore where Cluster == StormoClient {
    /// The fleet's documents, for agents and gateways.
    convenience init(
        _ settings: ResolvedSettings, client: StormoClient, publisher: String, logger: Logger
    ) throws(ConfigurationError) {
        let rules = try FleetSettings(settings)
        var city = City.rome
        if let path = try settings.optional(DroneDispatchSettings.city) {
            do throws(DocumentError) { city = try CityFile.city(path: path, rules: rules.airspace) } catch {
                throw .refused("\(error)")
            }
        }
        self.init(
            cluster: client, publisher: publisher, logger: logger, rules: rules, defaultCity: city
        )
    }

    /// The fleet's documents, for an agent.
    convenience init(_ agent: AgentContext) throws(ConfigurationError) {
        try self.init(agent.settings, client: agent.client, publisher: agent.name, logger: agent.logger)
    }
}

extension ResolvedSettings {
    /// How much faster than real time the fleet lives.
    func flightSpeed() throws(ConfigurationError) -> Double {
        if let speed = try optional(DroneDispatchSettings.flightSpeed) { return speed }
        return try value(AgentSettings.speed)
    }
}
