import ClusterAccess
import FoundationEssentials
import Settings
import Wire
import WireTransport

/// A context or a folder of credentials cannot be used.
public struct ClientConfigurationError: Error, Hashable, Sendable, CustomStringConvertible {
    /// One line that names the missing or wrong file, or the wrong value.
    public let description: String
}

extension ClientConfiguration {
    /// The settings of a context that `stormo context add` has made. A running client rereads the certificate and the secret
    /// every five seconds.
    /// - Parameter name: nil for the context that `STORMO_CONTEXT` names, or else the one in use.
    public static func context(_ name: String? = nil) throws(ClientConfigurationError) -> ClientConfiguration {
        try context(name, environment: ProcessInfo.processInfo.environment)
    }

    /// The settings for a cluster with TLS, from a folder that holds the cluster secret in `secret` and the files of
    /// `stormo cert client` beside it. `/etc/stormo` and the folder that `install.sh` keeps beside its inventory work too. A running
    /// client rereads the files every five seconds.
    /// - Parameters:
    ///   - folder: the folder's path.
    ///   - seeds: addresses of some nodes, `host:port` each.
    ///   - clusterName: the name that the nodes were started with.
    public static func credentials(
        folder: String, seeds: [String], clusterName: String = "stormo"
    ) throws(ClientConfigurationError) -> ClientConfiguration {
        do throws(ConfigurationError) {
            var entries = try CredentialFolder.entries(path: folder)
            entries[CommonSettings.seeds.definition.key] = FileValue(
                text: seeds.joined(separator: ","), place: "argument seeds")
            entries[CommonSettings.cluster.definition.key] = FileValue(text: clusterName, place: "argument clusterName")
            return try ClientConfiguration(entries)
        } catch { throw ClientConfigurationError(description: error.description) }
    }

    static func context(
        _ name: String?, environment: [String: String]
    ) throws(ClientConfigurationError) -> ClientConfiguration {
        do throws(ConfigurationError) {
            let contexts = try Contexts.required(environment: environment)
            guard let name = name ?? environment[CommonSettings.context.definition.variable] ?? contexts.current else {
                throw .refused("no context of \(contexts.path) is in use: name one, or run 'stormo context use'")
            }
            let path = try contexts.existing(name)
            let entries = try ContextFile.entries(path: path)
            guard entries[CommonSettings.seeds.definition.key] != nil else {
                throw .file(path: path, problem: "it names no seeds")
            }
            return try ClientConfiguration(entries)
        } catch { throw ClientConfigurationError(description: error.description) }
    }

    /// The environment does not count: a variable meant for a command must not redirect a program that has named its cluster.
    private init(_ entries: [String: FileValue]) throws(ConfigurationError) {
        let settings = try ResolvedSettings(
            ContextFile.definitions, catalogue: [], flags: [:], environment: [:], file: entries)
        let files = CredentialFiles(settings)
        let process = ProcessInfo.processInfo
        self.init(
            seeds: try settings.value(CommonSettings.seeds).map(\.description),
            clusterName: try settings.value(CommonSettings.cluster), credentials: Credentials(try files.cluster()),
            role: .agent,
            name: String("\(process.processName)@\(process.hostName)".cut(toBytes: WireLimits.nameBytesMax)))
        connectTimeoutMs = try settings.value(CommonSettings.timeout)
        findsLostWrites = true
        credentialFiles = files
    }
}
