/// The settings of a command after flag, environment, file and default have been weighed, in this order.
package struct ResolvedSettings: Sendable {
    /// A text and where it came from.
    private struct Entry: Sendable, Hashable {
        let text: String
        let origin: String
        let isDefault: Bool
        var isSecret = false
    }

    private let entries: [String: Entry]
    /// One line for each variable that begins with `STORMO_` and is ignored. It may belong to a client or to a later version.
    package let warnings: [String]

    /// Weighs the sources for `definitions`, the settings of one command. `catalogue` is all settings there are: the
    /// file and the environment may name any of them, since several commands share both.
    ///
    /// - Parameters:
    ///   - flags: the given flags, by key of the setting.
    ///   - internalVariables: variables beginning with `STORMO_` that are no settings.
    ///   - file: what the configuration file holds, by key of the setting.
    package init(
        _ definitions: [SettingDefinition], catalogue: [SettingDefinition], flags: [String: String],
        environment: [String: String], internalVariables: [String] = [], file: [String: FileValue] = [:]
    ) throws(ConfigurationError) {
        warnings = Self.unknownVariables(environment, known: internalVariables, catalogue: catalogue)
        var entries: [String: Entry] = [:]
        for definition in definitions {
            guard let entry = Self.entry(of: definition, flags: flags, environment: environment, file: file) else {
                continue
            }
            do { try definition.check(entry.text) } catch {
                throw .invalid(
                    setting: definition.key, value: definition.isSecret ? "…" : entry.text, expected: error.expected,
                    origin: entry.origin)
            }
            entries[definition.key] = entry
            entries[definition.key]?.isSecret = definition.isSecret
        }
        self.entries = entries
    }

    /// The value of a setting; nil when nobody gave one and it has no default.
    package func optional<Value>(_ setting: Setting<Value>) throws(ConfigurationError) -> Value? {
        guard let entry = entries[setting.definition.key] else { return nil }
        do { return try setting.parse(entry.text) } catch {
            throw .invalid(
                setting: setting.definition.key, value: entry.text, expected: error.expected, origin: entry.origin)
        }
    }

    /// The value of a setting that must have one.
    package func value<Value>(_ setting: Setting<Value>) throws(ConfigurationError) -> Value {
        guard let value = try optional(setting) else {
            let definition = setting.definition
            var ways: [String] = []
            if definition.channels.contains(.flag) { ways.append(definition.flag) }
            if definition.channels.contains(.environment) { ways.append(definition.variable) }
            if definition.channels.contains(.file) { ways.append("\(definition.key) in the configuration file") }
            throw .missing(setting: definition.key, ways: ways.joined(separator: ", "))
        }
        return value
    }

    /// Whether somebody gave the setting, so that its value is not the default.
    package func isGiven(_ definition: SettingDefinition) -> Bool {
        entries[definition.key].map { !$0.isDefault } ?? false
    }

    /// The keys of the settings whose values are others than in `old`, sorted.
    package func changes(since old: ResolvedSettings) -> [String] {
        Set(entries.keys).union(old.entries.keys).filter { entries[$0]?.text != old.entries[$0]?.text }.sorted()
    }

    /// A setting as people see it.
    package struct Described: Encodable, Sendable {
        /// Its key.
        package let name: String
        /// Its value; that of a secret is left out.
        package let value: String
        /// The flag, the variable, or the line of a file that has given it.
        package let origin: String
        /// Whether nobody has given it.
        package let isDefault: Bool
    }

    /// All settings that have a value, by name.
    package var described: [Described] {
        entries.sorted { $0.key < $1.key }.map { name, entry in
            Described(
                name: name, value: entry.isSecret ? "(secret)" : entry.text, origin: entry.origin,
                isDefault: entry.isDefault)
        }
    }

    private static func entry(
        of definition: SettingDefinition, flags: [String: String], environment: [String: String],
        file: [String: FileValue]
    ) -> Entry? {
        if let text = flags[definition.key] {
            return Entry(text: Text.trimmed(text), origin: definition.flag, isDefault: false)
        }
        if definition.channels.contains(.environment) {
            if let text = environment[definition.variable] {
                return Entry(text: Text.trimmed(text), origin: "environment \(definition.variable)", isDefault: false)
            }
            for alias in definition.aliases {
                guard let text = environment[alias.name] else { continue }
                let trimmed = Text.trimmed(text)
                let isBare = !trimmed.isEmpty && trimmed.allSatisfy { $0.isNumber || $0 == "." }
                return Entry(
                    text: isBare ? trimmed + alias.suffix : trimmed, origin: "environment \(alias.name)",
                    isDefault: false)
            }
        }
        if let entry = file[definition.key] {
            return Entry(text: Text.trimmed(entry.text), origin: entry.place, isDefault: false)
        }
        return definition.defaultText.map { Entry(text: $0, origin: "default", isDefault: true) }
    }

    private static func unknownVariables(
        _ environment: [String: String], known internalVariables: [String], catalogue: [SettingDefinition]
    ) -> [String] {
        let known = catalogue.filter { $0.channels.contains(.environment) }.map(\.variable)
        let aliases = catalogue.flatMap(\.aliases).map(\.name)
        let used = Set(known + aliases + internalVariables)
        return environment.keys.filter { $0.hasPrefix("STORMO_") && !used.contains($0) }.sorted().map { name in
            let hint = ConfigurationError.hint(Suggestion.nearest(to: name, among: known, separator: "_"))
            return "the variable \(name) is not a setting and is ignored\(hint)"
        }
    }
}

/// A value of a configuration file.
package struct FileValue: Sendable, Hashable {
    /// The value, as it is written.
    package let text: String
    /// Where it stands: `path:line`.
    package let place: String

    package init(text: String, place: String) {
        self.text = text
        self.place = place
    }
}
