import ApplicationKit
import CommandKit
import Gateway
import Glibc
import Logging
import ServiceLifecycle
import Settings
import StormoClient
import Telemetry
import Wire
import WireTransport

/// Runs long-lived services until a signal asks them to stop.
enum ServiceRunner {
    /// Starts services in order and stops them in the reverse order on a signal of ``EndingSignals``. SIGHUP is the end of a terminal;
    /// where there is none, and under `nohup`, it asks for a `reload`. Returns when all have
    /// stopped, or when the last one has finished by itself (a replay that reached the end of its file). `isWorking` says
    /// whether the process does its work; it does not answer while it hangs.
    static func run(
        _ services: [any Service], context: CommandContext, logger: Logger, reload: SettingsReload? = nil,
        isWorking: @escaping @Sendable () async -> Bool = { true }
    ) async throws {
        if let warning = ProgramVersion.warning { logger.notice("\(warning)") }
        let manager = ServiceManagerLink(context.environment, isWorking: isWorking).map { [$0 as any Service] } ?? []
        let services = manager + services
        let graceMs = try context.settings.value(CommonSettings.shutdownGrace)
        let hasTerminal = Console.hasTerminal
        let signals = try EndingSignals.takeForService(reloads: true)
        let last = services.count - 1
        var configuration = ServiceGroupConfiguration(
            services: services.enumerated().map { index, service in
                .init(
                    service: service,
                    successTerminationBehavior: index == last ? .gracefullyShutdownGroup : .cancelGroup,
                    failureTerminationBehavior: .cancelGroup)
            },
            logger: logger.forServiceGroup)
        configuration.maximumGracefulShutdownDuration = .milliseconds(Int64(clamping: graceMs))
        let group = ServiceGroup(configuration: configuration)
        let stopping = Task {
            var reload = reload ?? SettingsReload(context)
            // Also before it runs: then it stops as soon as it has started.
            for await signal in signals {
                if EndingSignals.asksToReload(signal, hasTerminal: hasTerminal) {
                    reload.run(logger)
                    continue
                }
                logger.debug("asked to stop", metadata: ["signal": "\(signal)"])
                await group.triggerGracefulShutdown()
            }
        }
        defer { stopping.cancel() }
        try await group.run()
    }

    /// The endpoint for metrics, when the settings ask for one.
    static func metrics(
        _ context: CommandContext, _ credentials: Credentials, _ logger: Logger, of node: NodeInstance? = nil,
        _ text: @escaping @Sendable () async -> String
    ) throws -> [any Service] {
        guard let configured = try context.settings.optional(CommonSettings.metrics) else { return [] }
        let address = try node?.address(configured) ?? configured
        let https = try ListeningRule(context.settings, credentials).check(address)
        return [MetricsEndpoint(host: address.host, port: address.port, https: https, logger: logger, text: text)]
    }

    /// A client of the cluster that the settings name.
    static func client(
        _ context: CommandContext, _ credentials: Credentials, role: Role, name: String, logger: Logger
    ) throws -> StormoClient {
        let settings = context.settings
        var configuration = ClientConfiguration(
            seeds: try settings.value(CommonSettings.seeds).map(\.description),
            clusterName: try settings.value(CommonSettings.cluster),
            credentials: credentials, role: role, name: name)
        // Agents have their own ways to find out, and cannot wait; callers of a gateway often cannot find out.
        configuration.findsLostWrites = role == .gateway
        configuration.isPartOfCluster = true
        let client = StormoClient(configuration: configuration, logger: logger)
        ApplicationClock.follow(client)
        return client
    }

    /// What the cluster is shown, and the service that replaces it when its files change. Warns when others may read a secret.
    /// - Parameter host: where others connect to this process; nil when they do not.
    static func credentials(
        _ context: CommandContext, _ logger: Logger, reachedAt host: String? = nil
    ) async throws -> (Credentials, any Service) {
        let files = CredentialFiles(context.settings)
        let contents = try await CertificateWait.untilValid(logger) { () async throws(ConfigurationError) in
            try await files.cluster(reachedAt: host)
        }
        let credentials = Credentials(contents)
        try files.warnOfExposedSecrets(otherKey: context.settings.optional(GatewaySettings.key), to: logger)
        let renewal = CredentialRenewal(credentials, logger: logger) { () async throws(ConfigurationError) in
            try await files.cluster(reachedAt: host)
        }
        return (credentials, renewal)
    }
}

/// A client as a service: it connects first and disconnects last.
struct ClientService: Service {
    /// The client.
    let client: StormoClient

    func run() async throws {
        do { try await cancelWhenGracefulShutdown { try await client.run() } } catch is CancellationError {}
    }
}
