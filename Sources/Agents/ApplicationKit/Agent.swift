package import Logging
package import ServiceLifecycle
package import Settings
package import StormoClient

/// A part of an application that runs as a process: `stormo agent NAME`.
///
/// An agent keeps everything in the cluster, so that it can be stopped, restarted, and run several times over.
package protocol Agent: Sendable {
    /// As in `stormo agent NAME`; no other agent has it.
    static var name: String { get }
    /// What it does, in one sentence for the help.
    static var summary: String { get }
    /// The settings that it takes beside those of every agent (``AgentSettings``).
    static var settings: [SettingDefinition] { get }
    /// Whether `stormo up` starts it, given which settings the user has set. By default it does.
    static func isStartedByUp(isGiven: (SettingDefinition) -> Bool) -> Bool

    /// The agent as the settings say; nothing happens before it runs.
    /// - Throws: ``ConfigurationError`` for settings that it cannot work with.
    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service
}

extension Agent {
    /// Most agents always run.
    package static func isStartedByUp(isGiven: (SettingDefinition) -> Bool) -> Bool { true }
}

/// What an agent is made of.
package struct AgentContext: Sendable {
    /// The name of this one, different from that of every other running agent.
    package let name: String
    /// Its settings.
    package let settings: ResolvedSettings
    /// The cluster. The client runs as long as the agent does.
    package let client: StormoClient
    /// Where it logs.
    package let logger: Logger
    /// What it counts.
    package let statistics = AgentStatistics()

    package init(name: String, settings: ResolvedSettings, client: StormoClient, logger: Logger) {
        self.name = name
        self.settings = settings
        self.client = client
        self.logger = logger
    }
}
