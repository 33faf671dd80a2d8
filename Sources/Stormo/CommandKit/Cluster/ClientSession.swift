import Glibc
import Logging
package import Settings
package import StormoClient
package import Wire
import WireTransport

/// The settings of a command that is a client of the cluster.
package enum ClientScope: SettingScope {
    /// Settings of all commands that ask the cluster something.
    package static let definitions =
        CommonSettings.process.filter { definition in
            !ofServices.contains { $0.key == definition.key }
        } + [
            CommonSettings.context.definition, CommonSettings.data.definition, CommonSettings.timeout.definition,
        ]

    /// What only those need that listen, or run for long.
    private static let ofServices = [
        CommonSettings.shutdownGrace.definition, CommonSettings.acceptedSecretFile.definition,
        CommonSettings.insecure.definition,
    ]
}

/// The flags with which a command finds the cluster: `--seeds`, `--data`, `--context` and the credentials.
package typealias ClientFlags = SettingFlags<ClientScope>

/// The client of a command. It rereads its credentials for as long as it runs.
package struct ClientSession: Sendable {
    /// Where the cluster is.
    package private(set) var configuration: ClientConfiguration
    /// What a `stormo up` over the data directory has left, when the cluster was found by it.
    package let up: UpState?
    private let logger: Logger
    /// How long the cluster may take to answer, in milliseconds.
    package let timeoutMs: UInt64

    /// Finds the cluster by `seeds` when given, else by what `stormo up` left in its data directory.
    /// - Parameters:
    ///   - name: what is done, for the nodes' logs and the audit log; who does it is added.
    ///   - nodes: addresses that the command was given, which do where nothing else says where the cluster is.
    package init(_ context: CommandContext, name: String, nodes: [HostPort] = []) throws {
        let name = String("\(name) by \(Self.person)".cut(toBytes: WireLimits.nameBytesMax))
        let settings = context.settings
        logger = context.logger("client")
        timeoutMs = try settings.value(CommonSettings.timeout)
        let directory = UpDirectory(path: try settings.value(CommonSettings.data))
        let cluster = try settings.value(CommonSettings.cluster)
        let seeds = try settings.optional(CommonSettings.seeds)
        up = seeds == nil ? try directory.state() : nil
        let usesSecretOfUp = up != nil && Files.exists(directory.secretPath)
        let files = CredentialFiles(settings, defaultSecretPath: usesSecretOfUp ? directory.secretPath : nil)
        for path in try files.exposedSecrets() {
            Console.error("note: other users can read a secret; chmod 600 \(path)")
        }
        let contents = try files.cluster()
        guard let addresses = seeds ?? up?.seeds ?? (nodes.isEmpty ? nil : nodes) else {
            if context.namesGateway {
                throw ConfigurationError.refused(
                    "the context names only a gateway, and this command needs the nodes: use 'stormo call', as in 'stormo call GET /queues'"
                )
            }
            let ofHost = CommandContext.hostFile
            throw ConfigurationError.refused(
                "no cluster to ask: "
                    + (Files.exists("/etc/stormo") ? "only root may read \(ofHost), so try it with sudo, or " : "")
                    + "give --seeds HOST:PORT, or --data with the directory of a `stormo up` (\(directory.path) is none)"
            )
        }
        if let up {
            guard context.flags[CommonSettings.cluster.definition.key] == nil || cluster == up.cluster else {
                throw ConfigurationError.refused(
                    "the cluster in \(directory.path) is called '\(up.cluster)', not '\(cluster)'; for another one give --seeds"
                )
            }
        }
        var configuration = ClientConfiguration(
            seeds: addresses.map(\.description), clusterName: up?.cluster ?? cluster,
            credentials: Credentials(contents), role: .tool, name: name)
        configuration.credentialFiles = files.renewing(contents)
        configuration.findsLostWrites = true
        configuration.connectTimeoutMs = timeoutMs
        self.configuration = configuration
    }

    /// The same for a command that has no other settings.
    package init(_ flags: ClientFlags, name: String, nodes: [HostPort] = []) throws {
        try self.init(CommandContext(flags), name: name, nodes: nodes)
    }

    /// The session of a command that reports on the cluster, and so must not wait long for frozen nodes, unless `timeout` is given.
    package init(reporting flags: ClientFlags, name: String) throws {
        let context = try CommandContext(flags)
        try self.init(context, name: name)
        configuration.silentSeedsWaitMs =
            context.settings.isGiven(CommonSettings.timeout.definition) ? timeoutMs : 2_800
    }

    /// The user of this process and the host, as `ada@admin-1`.
    package static let person: String = {
        let user = getpwuid(getuid()).flatMap { $0.pointee.pw_name }.map { String(cString: $0) } ?? "\(getuid())"
        var host = [CChar](repeating: 0, count: 256)
        guard gethostname(&host, host.count - 1) == 0 else { return user }
        return "\(user)@\(String(decoding: host.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self))"
    }()

    /// Rereads the credentials while no client runs that would. Files that cannot be used leave the present ones in place.
    package func reloadCredentials() {
        guard let contents = try? configuration.credentialFiles?.cluster() else { return }
        configuration.credentials.replace(with: contents)
    }

    /// A signal ended the command: nothing to report.
    package struct Interrupted: Error {
        /// The exit code, 128 and the signal's number as shells have it.
        package let code: Int32
    }

    /// Signals that end a command.
    private static let endingSignals = [SIGINT, SIGTERM]
    /// How long an interrupted command may take to give back what it holds, in seconds: several operations of the client.
    private static let leaveSeconds: UInt32 = 10

    /// The same as ``run(_:)`` for what goes on until an interrupt, as ``untilInterrupt(_:)``: the connection is kept until
    /// `body` has ended, so that it can give back what it holds.
    package func runUntilInterrupt(_ body: @escaping @Sendable (StormoClient) async throws -> Void) async throws {
        // Before there is a connection there is nothing to give back: a signal just ends the process.
        try await run { client in try await Self.untilInterrupt { try await body(client) } }
    }

    /// Runs `body` until it ends or an interrupt cancels it. A second interrupt ends the process at once. Throws
    /// ``Interrupted``.
    package static func untilInterrupt(_ body: @escaping @Sendable () async throws -> Void) async throws {
        let signals = try EndingSignals.take(endingSignals)
        defer { EndingSignals.release(endingSignals) }
        try await withThrowingTaskGroup(of: Int32?.self) { group in
            group.addTask {
                try await body()
                return nil
            }
            group.addTask {
                for await signal in signals { return signal }
                throw CancellationError()
            }
            let ending = try await group.next() ?? nil
            group.cancelAll()
            guard let ending else { return }
            EndingSignals.release(endingSignals)
            EndingSignals.exit(128 + ending, afterSeconds: leaveSeconds)
            throw Interrupted(code: 128 + ending)
        }
    }

    /// Connects, runs `body`, and disconnects. Throws `unreachable` when no node answers in time, or when there is no ring yet
    /// and `body` needs one.
    package func run<Result: Sendable>(
        needsRing: Bool = true, _ body: @escaping @Sendable (StormoClient) async throws -> Result
    ) async throws -> Result {
        try await StormoClient.connect(to: configuration, logger: logger, needsRing: needsRing, body)
    }
}
