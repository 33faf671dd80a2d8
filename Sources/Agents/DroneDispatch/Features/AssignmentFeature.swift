import ApplicationKit
import ArgumentParser
import DroneDispatchRules
import ServiceLifecycle
import Settings

/// The dispatcher, its policy and its benchmarks.
enum AssignmentFeature: FleetFeature {
    private static let wakeAfter = Setting.duration(
        .fleet, "wake-after", default: "500ms", in: 0...3_600_000, unit: "ms",
        "A delivery that has waited this long without a drone activates an inactive drone.")
    private static let retireAfter = Setting.duration(
        .fleet, "retire-after", default: "10m", in: 1_000...86_400_000,
        "An idle drone that was not needed for this long is deactivated.")
    private static let reposition = Setting.toggle(
        .fleet, "reposition", default: true,
        "Send drones to the charge points near recent pick-ups. This shortens deliveries and costs some empty flights.")
    private static let lookAhead = Setting.duration(
        .fleet, "look-ahead", default: "5m", in: 0...3_600_000,
        "A delivery may wait for a better drone that will be free within this flight time. 0 assigns a free drone at once."
    )
    fileprivate static let round = Setting.duration(
        .fleet, "round", default: "250ms", in: 10...60_000, unit: "ms",
        "How often waiting deliveries are assigned. New ones are also considered on arrival.")
    fileprivate static let lease = Setting.duration(
        .fleet, "lease", default: "5s", in: 1_000...3_600_000,
        "How long a dispatcher leads without renewing its lease. When it fails, another one takes over within this time."
    )

    static let agents: [any Agent.Type] = [DispatcherAgent.self]
    static let benchmarks: [any ParsableCommand.Type] = [AssignmentBenchCommand.self, DispatchBenchCommand.self]
    static let ruleSettings = [
        wakeAfter.definition, retireAfter.definition, reposition.definition, lookAhead.definition,
    ]
    static let agentSettings = [round.definition, lease.definition]

    static func configure(_ rules: inout FleetSettings, from settings: ResolvedSettings) throws(ConfigurationError) {
        rules.wakeAfterMs = Int64(clamping: try settings.value(wakeAfter))
        rules.quietBeforeRetiringMs = Int64(clamping: try settings.value(retireAfter))
        rules.policy.repositions = try settings.value(reposition)
        rules.policy.lookAheadMs = Double(try settings.value(lookAhead))
    }
}

/// `stormo agent dispatcher`.
enum DispatcherAgent: Agent {
    static let name = "dispatcher"
    static let summary = "Assign deliveries to drones and follow them to their end."
    static let settings = DroneDispatchSettings.rules + AssignmentFeature.agentSettings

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
        roundMs = try settings.value(AssignmentFeature.round)
        leaseMs = try settings.value(AssignmentFeature.lease)
        limits.speedFactor = try settings.flightSpeed()
    }
}
