/// The part of Stormo that a setting belongs to: a command, or an application.
package struct SettingSection: Sendable, Hashable {
    /// The first word of the setting's key in a file and of its environment name; empty for settings of every command.
    package let name: String
    /// Heading in the configuration reference.
    package let title: String

    /// A section; its name is a single word.
    package init(_ name: String, title: String) {
        self.name = name
        self.title = title
    }

    /// Settings of every command: no first word.
    package static let common = SettingSection("", title: "Every command")
}

/// A further environment name of a setting, taken over from an earlier version or from a system that Stormo replaces.
package struct EnvironmentAlias: Sendable, Hashable {
    /// The name, as it is.
    package let name: String
    /// What is appended to a bare number: the unit that the name's number had there.
    package let suffix: String

    /// A name whose numbers are in `suffix`.
    package init(_ name: String, suffix: String = "") {
        self.name = name
        self.suffix = suffix
    }
}

/// Where a setting may be given.
package struct SettingChannels: OptionSet, Sendable, Hashable {
    /// One bit for each channel.
    package let rawValue: Int

    /// The channels whose bits are set.
    package init(rawValue: Int) { self.rawValue = rawValue }

    /// On the command line.
    package static let flag = SettingChannels(rawValue: 1)
    /// In the environment.
    package static let environment = SettingChannels(rawValue: 2)
    /// In the configuration file.
    package static let file = SettingChannels(rawValue: 4)
    /// Everywhere.
    package static let all: SettingChannels = [.flag, .environment, .file]
    /// Everywhere but on the command line, which every user of the machine can read.
    package static let secret: SettingChannels = [.environment, .file]
}

/// A value that a setting does not take.
package struct ValueProblem: Error, Sendable, Hashable {
    /// What was expected, as it stands behind "expected".
    package let expected: String

    /// A problem, by what was expected.
    package init(expected: String) { self.expected = expected }
}

/// All there is to say of a setting. Flag, environment name, key in a file, help text and reference come from here.
package struct SettingDefinition: Sendable {
    /// The part it belongs to.
    package let section: SettingSection
    /// Its name in words joined by `-`: the flag without its dashes.
    package let name: String
    /// What its values are, in one word.
    package let type: String
    /// Which values it takes.
    package let allowed: String
    /// Its value when nobody gives one; nil for none.
    package let defaultText: String?
    /// Unit of a bare number.
    package let unit: String?
    /// Further environment names.
    package let aliases: [EnvironmentAlias]
    /// Where it may be given.
    package let channels: SettingChannels
    /// What it does, in whole sentences.
    package let documentation: String
    /// Throws when a text is no value of this setting.
    package let check: @Sendable (String) throws(ValueProblem) -> Void
    /// Whether only tests need it. `--help` then omits it.
    package private(set) var isForTests = false

    /// The same definition as one that only tests need.
    package var forTests: SettingDefinition {
        var definition = self
        definition.isForTests = true
        return definition
    }

    /// Whether it is on or off, so that the flag needs no value.
    package var isSwitch: Bool { type == "switch" }

    /// Whether its value must not be shown.
    package var isSecret: Bool { !channels.contains(.flag) }

    /// `--virtual-nodes`.
    package var flag: String { "--\(name)" }

    /// `STORMO_NODE_VIRTUAL_NODES`.
    package var variable: String { Self.variable(ofKey: key) }

    /// Whether a key in a file names this setting: its own key, or the key that belongs to one of its `STORMO_` aliases.
    package func isNamed(byKey given: String) -> Bool {
        given == key || aliases.contains { $0.name == Self.variable(ofKey: given) }
    }

    private static func variable(ofKey key: String) -> String {
        "STORMO_" + String(key.uppercased().map { $0 == "-" || $0 == "." ? "_" : $0 })
    }

    /// `node.virtual-nodes`.
    package var key: String { section == .common ? name : "\(section.name).\(name)" }
}
