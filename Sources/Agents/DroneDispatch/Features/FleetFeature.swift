import ApplicationKit
import ArgumentParser
import DroneDispatchRules
import Gateway
import Settings
import StormoClient

/// One part of DroneDispatch with its agents, commands, settings and routes. ``DroneDispatchApplication`` combines all parts.
protocol FleetFeature: Sendable {
    static var agents: [any Agent.Type] { get }
    /// Subcommands of `stormo`.
    static var commands: [any ParsableCommand.Type] { get }
    /// Subcommands of `stormo fleet`.
    static var fleetCommands: [any ParsableCommand.Type] { get }
    /// Subcommands of `stormo bench`.
    static var benchmarks: [any ParsableCommand.Type] { get }
    static var pages: [Page] { get }
    /// Settings that gateways and all agents share; ``configure(_:from:)`` reads them.
    static var ruleSettings: [SettingDefinition] { get }
    /// Settings that only gateways take.
    static var gatewaySettings: [SettingDefinition] { get }
    /// Settings that only the feature's own agents take.
    static var agentSettings: [SettingDefinition] { get }

    /// Copies the values of ``ruleSettings`` into the rules.
    static func configure(_ rules: inout FleetSettings, from settings: ResolvedSettings) throws(ConfigurationError)
    /// Adds the feature's routes, streams and background work to a gateway.
    static func extend(_ addition: inout GatewayExtension, in context: FleetGateway) throws(ConfigurationError)
}

extension FleetFeature {
    static var agents: [any Agent.Type] { [] }
    static var commands: [any ParsableCommand.Type] { [] }
    static var fleetCommands: [any ParsableCommand.Type] { [] }
    static var benchmarks: [any ParsableCommand.Type] { [] }
    static var pages: [Page] { [] }
    static var ruleSettings: [SettingDefinition] { [] }
    static var gatewaySettings: [SettingDefinition] { [] }
    static var agentSettings: [SettingDefinition] { [] }

    static func configure(_ rules: inout FleetSettings, from settings: ResolvedSettings) throws(ConfigurationError) {}
    static func extend(_ addition: inout GatewayExtension, in context: FleetGateway) throws(ConfigurationError) {}
}

/// The objects that the features of one gateway share.
struct FleetGateway: Sendable {
    let gateway: GatewayContext
    let settings: ResolvedSettings
    let fleet: FleetStore<StormoClient>
    let statistics: FleetStatistics
}
