import ApplicationKit
import ArgumentParser
import Gateway
import Settings

/// One part of EnergyGuard, with the agents, commands, settings and routes that belong to it.
///
/// ``EnergyGuardApplication`` lists the features and joins what they declare. Every requirement has an empty default.
protocol EnergyFeature: Sendable {
    /// The feature's agents, in the order in which they are started.
    static var agents: [any Agent.Type] { get }
    /// The feature's subcommands of `stormo energy`.
    static var commands: [any ParsableCommand.Type] { get }
    /// The settings that gateways and all agents take.
    static var sharedSettings: [SettingDefinition] { get }
    /// The settings that only gateways take.
    static var gatewaySettings: [SettingDefinition] { get }
    /// The settings that only the detector takes.
    static var detectorSettings: [SettingDefinition] { get }
    /// The settings that only the feature's other agents take.
    static var agentSettings: [SettingDefinition] { get }

    /// Applies ``sharedSettings``.
    static func configure(_ configuration: inout EnergyAgentSettings, from settings: ResolvedSettings)
        throws(ConfigurationError)
    /// Applies ``detectorSettings``, after the shared settings of all features.
    static func configureDetector(_ configuration: inout EnergyAgentSettings, from settings: ResolvedSettings)
        throws(ConfigurationError)
    /// Adds the feature's routes, streams and background work to a gateway.
    static func extend(_ addition: inout GatewayExtension, _ context: EnergyGateway) throws(ConfigurationError)
}

extension EnergyFeature {
    static var agents: [any Agent.Type] { [] }
    static var commands: [any ParsableCommand.Type] { [] }
    static var sharedSettings: [SettingDefinition] { [] }
    static var gatewaySettings: [SettingDefinition] { [] }
    static var detectorSettings: [SettingDefinition] { [] }
    static var agentSettings: [SettingDefinition] { [] }

    static func configure(_ configuration: inout EnergyAgentSettings, from settings: ResolvedSettings) {}
    static func configureDetector(_ configuration: inout EnergyAgentSettings, from settings: ResolvedSettings) {}
    static func extend(_ addition: inout GatewayExtension, _ context: EnergyGateway) {}
}

/// What a feature builds its routes from.
struct EnergyGateway {
    let gateway: GatewayContext
    let energy: EnergyStore
    let settings: ResolvedSettings
}
