package import Settings

/// An agent that connects to something outside the cluster, so `stormo up` starts it only when it is configured.
package protocol OptionalAgent: Agent {
    /// The setting without which the agent has nothing to do.
    static var enablingSetting: SettingDefinition { get }
}

extension OptionalAgent {
    /// It runs only with its setting.
    package static func isStartedByUp(isGiven: (SettingDefinition) -> Bool) -> Bool { isGiven(enablingSetting) }
}
