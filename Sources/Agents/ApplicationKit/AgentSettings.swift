package import Settings

/// Settings of `stormo agent` that all agents have.
package enum AgentSettings {
    /// The agent's name.
    package static let name = Setting.text(
        .agent, "name", bytesMax: 200,
        "Name of the agent, unique in the cluster. One that died and is started again under its name goes on at once with what it read for its group; under another name it waits until that is free. Default: the kind of agent and eight random digits."
    )
    /// How fast simulated and replayed time passes.
    package static let speed = Setting.number(
        .agent, "speed", default: 1, in: 0.01...1_000_000,
        "How much faster than real time simulations run and files are replayed.")

    /// In the order of the reference.
    package static let all: [SettingDefinition] = [name.definition, speed.definition]
}

extension SettingSection {
    /// All agents.
    package static let agent = SettingSection("agent", title: "All agents")
}
