import ApplicationKit
import ServiceLifecycle
import Settings

/// `stormo agent dispatcher`.
enum DispatcherAgent: Agent {
    static let name = "dispatcher"
    static let summary = "Assign deliveries to drones and follow them to their end."
    static let settings = DroneDispatchSettings.rules + DroneDispatchSettings.dispatcher

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let dispatcher = Dispatcher(
            store: try FleetStore(context),
            configuration: try DispatcherConfiguration(context.settings, name: context.name),
            logger: context.logger)
        context.statistics.add { dispatcher.statistics }
        return dispatcher
    }
}

/// `stormo agent drone-sim`.
enum DroneSimulatorAgent: Agent {
    static let name = "drone-sim"
    static let summary = "Fly the fleet: move, discharge and charge every drone."
    static let settings = DroneDispatchSettings.rules + DroneDispatchSettings.droneSim

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let simulator = DroneSimulator(
            store: try FleetStore(context),
            configuration: try SimulatorConfiguration(context.settings, name: context.name),
            logger: context.logger)
        context.statistics.add { simulator.statistics }
        return simulator
    }
}

/// `stormo agent order-gen`.
enum OrderGeneratorAgent: Agent {
    static let name = "order-gen"
    static let summary = "Place orders: random ones, or those of a file."
    static let settings = DroneDispatchSettings.rules + DroneDispatchSettings.orderGen

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let generator = OrderGenerator(
            store: try FleetStore(context),
            configuration: try OrderGeneratorConfiguration(context.settings, logger: context.logger),
            logger: context.logger)
        context.statistics.add { generator.counters.statistics(prefix: "order_gen") }
        return generator
    }
}
