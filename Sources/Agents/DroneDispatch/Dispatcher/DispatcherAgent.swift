import ApplicationKit
import ServiceLifecycle
import Settings

/// `stormo agent dispatcher`.
enum DispatcherAgent: Agent {
    static let name = "dispatcher"
    static let summary = "Assign deliveries to drones and follow them to their end."
    static let settings = DroneDispatchSettings.rules + ownSettings
    static let ownSettings = [round.definition, lease.definition]

    fileprivate static let round = Setting.duration(
        .fleet, "round", default: "250ms", in: 10...60_000, unit: "ms",
        "How often waiting deliveries are assigned. New ones are also considered on arrival.")
    fileprivate static let lease = Setting.duration(
        .fleet, "lease", default: "5s", in: 1_000...3_600_000,
        "How long a dispatcher leads without renewing its lease. When it fails, another one takes over within this time."
    )

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let dispatcher = Dispatcher(
            store: try FleetStore(context),
            configuration: try DispatcherConfiguration(context.settings, name: context.name),
            logger: context.logger)
        context.statistics.add { dispatcher.statistics }
        return dispatcher
    }
}

extension DispatcherConfiguration {
    /// A dispatcher as the settings say.
    init(_ settings: ResolvedSettings, name: String) throws(ConfigurationError) {
        self.init(name: name)
        roundMs = try settings.value(DispatcherAgent.round)
        leaseMs = try settings.value(DispatcherAgent.lease)
        limits.speedFactor = try settings.flightSpeed()
    }
}
