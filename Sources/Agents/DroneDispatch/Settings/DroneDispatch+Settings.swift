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
        wakeAfterMs = Int64(clamping: try settings.value(DroneDispatchSettings.wakeAfter))
        quietBeforeRetiringMs = Int64(clamping: try settings.value(DroneDispatchSettings.retireAfter))
        silentAfterMs = Int64(clamping: try settings.value(DroneDispatchSettings.silentAfter))
        if let path = try settings.optional(DroneDispatchSettings.energyModel) {
            do throws(DocumentError) { use(try EnergyModelFile(path: path)) } catch { throw .refused("\(error)") }
        }
        if let problem = problem() { throw .refused("fleet: \(problem)") }
    }
}

extension FleetStore where Cluster == StormoClient {
    /// The fleet's documents, for agents and gateways.
    init(
        _ settings: ResolvedSettings, client: StormoClient, publisher: String, logger: Logger
    ) throws(ConfigurationError) {
        var city = City.rome
        if let path = try settings.optional(DroneDispatchSettings.city) {
            do throws(DocumentError) { city = try CityFile.city(path: path) } catch { throw .refused("\(error)") }
        }
        self.init(
            cluster: client, publisher: publisher, logger: logger, rules: try FleetSettings(settings), defaultCity: city
        )
    }

    /// The fleet's documents, for an agent.
    init(_ agent: AgentContext) throws(ConfigurationError) {
        try self.init(agent.settings, client: agent.client, publisher: agent.name, logger: agent.logger)
    }
}

extension ResolvedSettings {
    /// How much faster than real time the fleet lives.
    fileprivate func flightSpeed() throws(ConfigurationError) -> Double {
        if let speed = try optional(DroneDispatchSettings.flightSpeed) { return speed }
        return try value(AgentSettings.speed)
    }
}

extension SimulatorConfiguration {
    /// A simulator as the settings say.
    init(_ settings: ResolvedSettings, name: String) throws(ConfigurationError) {
        self.init(name: name, drones: try settings.value(DroneDispatchSettings.drones))
        tickMs = try settings.value(DroneDispatchSettings.tick)
        speedFactor = try settings.flightSpeed()
    }
}

extension DispatcherConfiguration {
    /// A dispatcher as the settings say.
    init(_ settings: ResolvedSettings, name: String) throws(ConfigurationError) {
        self.init(name: name)
        roundMs = try settings.value(DroneDispatchSettings.round)
        leaseMs = try settings.value(DroneDispatchSettings.lease)
        limits.speedFactor = try settings.flightSpeed()
    }
}

extension OrderGeneratorConfiguration {
    /// A burst's rate over the mean one, and how long calm and burst last on average, in milliseconds.
    private static let burst = (factor: 10.0, calmMs: 270_000.0, burstMs: 30_000.0)

    /// An order generator as the settings say. Skipped lines of a file of orders are logged.
    init(_ settings: ResolvedSettings, logger: Logger) throws(ConfigurationError) {
        let speed = try settings.flightSpeed()
        var weights = WeightTable.marketplace
        if let path = try settings.optional(DroneDispatchSettings.weights) {
            do throws(OrderFileError) { weights = try OrderFile.weights(path: path) } catch {
                throw .refused("\(error)")
            }
        }
        self.init(source: try Self.randomOrders(settings, speed: speed))
        if let path = try settings.optional(DroneDispatchSettings.replay) {
            do throws(OrderFileError) { file = try OrderFile(path: path) } catch { throw .refused("\(error)") }
            source = .replay([], speedFactor: speed, repeats: try settings.value(DroneDispatchSettings.again))
        }
        self.weights = weights
        count = try settings.optional(DroneDispatchSettings.count)
        atOnce = try settings.value(DroneDispatchSettings.atOnce)
        // Random orders differ at every start.
        seed = .random(in: 0 ... .max)
    }

    private static func randomOrders(
        _ settings: ResolvedSettings, speed: Double
    ) throws(ConfigurationError) -> Source {
        let perMinute = try settings.value(DroneDispatchSettings.orders) * speed
        guard try settings.value(DroneDispatchSettings.pattern) == "bursty" else {
            return .random(.poisson(perMinute: perMinute))
        }
        // Calm and burst together give the mean that was asked for.
        let calm = perMinute * (burst.calmMs + burst.burstMs) / (burst.calmMs + burst.factor * burst.burstMs)
        return .random(
            .bursty(
                calmPerMinute: calm, burstPerMinute: calm * burst.factor, meanCalmMs: burst.calmMs / speed,
                meanBurstMs: burst.burstMs / speed))
    }
}
