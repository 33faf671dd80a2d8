import ArgumentParser
import FoundationEssentials
import Glibc
package import Logging
package import Settings
import Wire
import WireTransport

/// A command's settings, weighed, and the loggers made by them.
package struct CommandContext: Sendable {
    /// The settings.
    package let settings: ResolvedSettings
    /// What was given as flags, by key.
    package let flags: [String: String]
    /// The environment of the process.
    package let environment: [String: String]
    private let threshold: LogThreshold
    private let read: @Sendable () throws(ConfigurationError) -> ResolvedSettings

    /// The configuration of this host's services, which commands go by that are given no other.
    static let hostFile = "/etc/stormo/stormo.yaml"

    /// Every setting of the program, which binds this around the command that it runs. The environment and the
    /// configuration file are shared by all commands, so they may name any of these.
    @TaskLocal package static var catalogue: [SettingDefinition] = CommonSettings.all + [CommonSettings.data.definition]

    /// Weighs flags, environment, file and defaults for the settings of a command, or for `definitions`.
    /// - Parameter isBesideUp: whether the cluster of a `stormo up` is meant where none is given.
    package init<Scope>(
        _ given: SettingFlags<Scope>, definitions: [SettingDefinition] = Scope.definitions, isBesideUp: Bool = false
    ) throws(ConfigurationError) {
        let environment = ProcessInfo.processInfo.environment
        let (flags, catalogue) = (given.given, Self.catalogue)
        self.environment = environment
        self.flags = flags
        read = { () throws(ConfigurationError) in
            try Self.settings(
                definitions, catalogue: catalogue, flags: flags, environment: environment, isBesideUp: isBesideUp)
        }
        settings = try read()
        for warning in settings.warnings { Console.warning(warning) }
        threshold = LogThreshold(try Self.level(settings))
    }

    /// Reads the same sources again. Their log level takes effect when `apply` accepts the settings.
    package func reread(_ apply: (ResolvedSettings) throws -> Void) throws -> ResolvedSettings {
        let new = try read()
        let level = try Self.level(new)
        try apply(new)
        threshold.level = level
        return new
    }

    /// Whether the context or the environment has the `url` of a gateway.
    var namesGateway: Bool {
        let settings = try? Self.settings(
            [CommonSettings.context.definition, CommonSettings.url.definition], catalogue: Self.catalogue, flags: flags,
            environment: environment, isBesideUp: false)
        return (try? settings?.optional(CommonSettings.url)) != nil
    }

    private static func level(_ settings: ResolvedSettings) throws(ConfigurationError) -> Logger.Level {
        Logger.Level(rawValue: try settings.value(CommonSettings.logLevel)) ?? .info
    }

    private static func settings(
        _ definitions: [SettingDefinition], catalogue: [SettingDefinition], flags: [String: String],
        environment: [String: String], isBesideUp: Bool
    ) throws(ConfigurationError) -> ResolvedSettings {
        let setting = CommonSettings.configuration.definition
        var file: [String: FileValue] = [:]
        if let path = flags[setting.key] ?? environment[setting.variable] {
            file = try ConfigurationFile(path: path, known: catalogue).entries
        } else if let path = try contextFile(definitions, flags: flags, environment: environment) {
            // The host's file, and a context that was edited by hand, may use all of YAML and all settings.
            do { file = try ContextFile.entries(path: path) } catch {
                file = try ConfigurationFile(path: path, known: catalogue).entries
            }
        } else if isBesideUp {
            file = try settingsOfUp(flags: flags, environment: environment)
        }
        return try ResolvedSettings(
            definitions, catalogue: catalogue, flags: flags, environment: environment,
            internalVariables: InternalVariables.all, file: file)
    }

    /// The file of the context that a command goes by; nil for none. The one in use does not count where somebody says otherwise
    /// which cluster is meant.
    private static func contextFile(
        _ definitions: [SettingDefinition], flags: [String: String], environment: [String: String]
    ) throws(ConfigurationError) -> String? {
        let setting = CommonSettings.context.definition
        guard definitions.contains(where: { $0.key == setting.key }) else { return nil }
        let contexts = Contexts(environment: environment)
        if let contexts, let name = flags[setting.key] ?? environment[setting.variable] {
            return try contexts.existing(name)
        }
        let others = [CommonSettings.seeds.definition, CommonSettings.data.definition]
        guard !others.contains(where: { flags[$0.key] != nil || environment[$0.variable] != nil }) else { return nil }
        if let contexts, let current = contexts.current { return contexts.file(current) }
        // A cluster of one's own, in this directory, is meant before that of the host.
        let hasOwn = Files.exists(UpDirectory(path: CommonSettings.data.definition.defaultText ?? "").statePath)
        return !hasOwn && access(hostFile, R_OK) == 0 ? hostFile : nil
    }

    /// Where a `stormo up` over the data directory has its cluster.
    private static func settingsOfUp(
        flags: [String: String], environment: [String: String]
    ) throws(ConfigurationError) -> [String: FileValue] {
        let (seeds, data) = (CommonSettings.seeds.definition, CommonSettings.data.definition)
        guard flags[seeds.key] == nil, environment[seeds.variable] == nil else { return [:] }
        let directory = UpDirectory(
            path: flags[data.key] ?? environment[data.variable] ?? data.defaultText ?? "")
        let found: UpState?
        do { found = try directory.state() } catch { throw .refused(error.description) }
        guard let state = found else { return [:] }
        var values = [
            seeds.key: state.seeds.map(\.description).joined(separator: ","),
            CommonSettings.cluster.definition.key: state.cluster,
        ]
        if Files.exists(directory.secretPath), environment[CommonSettings.secret.definition.variable] == nil {
            values[CommonSettings.secretFile.definition.key] = directory.secretPath
        }
        return values.mapValues { FileValue(text: $0, place: directory.statePath) }
    }

    /// A logger of the process's settings.
    package func logger(_ label: String) -> Logger {
        let threshold = threshold
        return Logger(label: label) { CompactLogHandler(label: $0, threshold: threshold) }
    }
}
