import ApplicationKit
import ArgumentParser
import CommandKit
import FoundationEssentials
import Glibc
import Logging
import Settings
import StormoClient
import Telemetry
import Wire
import WireTransport

/// `stormo up`: a whole cluster on this machine.
struct UpCommand: AsyncParsableCommand, ServiceCommand {
    /// The settings of `up`, and those of its children that everybody wants at hand.
    enum Scope: SettingScope {
        static let definitions =
            CommonSettings.process.filter { $0.key != CommonSettings.seeds.definition.key } + UpSettings.all
            + [
                AgentSettings.speed.definition, GatewaySettings.adminToken.definition,
                GatewaySettings.adminPass.definition, GatewaySettings.trustThisHost.definition,
                GatewaySettings.rate.definition, GatewaySettings.burst.definition,
                GatewaySettings.sqs.definition, GatewaySettings.sqsPartitions.definition,
            ] + ofApplications

        /// Where several applications have a flag of one name, none of them can have it here: the settings can stand in the
        /// environment or the file.
        private static let ofApplications: [SettingDefinition] = {
            let settings = Applications.all.flatMap { $0.settings }
            return settings.filter { setting in settings.count { $0.name == setting.name } == 1 }
        }()
    }

    static let configuration = CommandConfiguration(
        commandName: "up",
        abstract: "Run a cluster, its gateway and the applications on this machine.",
        discussion: """
            Starts nodes, gateways and agents as processes of their own, restarts what dies, and stops them in order on \
            Ctrl-C. All data is in one directory; starting over it again goes on. Settings of nodes, gateways and agents \
            reach them through the environment and the configuration file.
            """)

    /// How long the children of an `up` that was killed are waited for: somewhat longer than they have.
    private static let previousChildrenWait = Duration.seconds(Int64(Lifeline.graceSeconds) + 5)

    @OptionGroup var flags: SettingFlags<Scope>

    func run() async throws {
        let context = try CommandContext(flags)
        let settings = context.settings
        let directory = UpDirectory(path: try settings.value(CommonSettings.data))
        try Files.makeDirectory(directory.logsPath)
        let earlier = try directory.state()
        guard try Files.lock(directory.lockPath) else {
            let who = earlier?.supervisor.map { " (process \($0))" } ?? ""
            throw ConfigurationError.refused(
                "another `stormo up`\(who) runs over \(directory.path): stop it first, or give another --data")
        }
        try await waitForPreviousChildren(directory, earlier)
        let balancer = try settings.value(UpSettings.lb) ? Balancer(environment: context.environment) : nil
        let state = try UpPlan.state(
            earlier: earlier, cluster: try settings.value(CommonSettings.cluster),
            nodes: settings.isGiven(UpSettings.nodes.definition) ? try settings.value(UpSettings.nodes) : nil,
            gateways: try settings.value(UpSettings.gateways) + (balancer == nil ? 0 : 1),
            http: try settings.optional(UpSettings.http),
            defaultNodes: try settings.value(UpSettings.nodes), reserve: Ports.reserve)
        let plan = UpPlan(
            state: state, directory: directory, applications: try settings.value(UpSettings.apps), balancer: balancer,
            isGiven: settings.isGiven)
        if let balancer {
            let limit = try settings.globalRateLimit().map { ($0.rate, $0.burst) }
            let text = balancer.configuration(ports: state.gatewayPorts, limit: limit)
            try Files.write(directory.balancerPath, Array(text.utf8))
        }

        let given = try ClusterSecret.load(settings)
        let secret = try given ?? ClusterSecret.checked(madeSecret(directory.secretPath), origin: directory.secretPath)
        var environment = UpPlan.environment(
            context.environment, flags: context.flags, definitions: Scope.definitions,
            secretPath: given == nil ? directory.secretPath : nil)
        let adminToken = GatewaySettings.adminToken.definition
        let makesToken = !settings.isGiven(adminToken) && !state.gatewayPorts.isEmpty
        if makesToken {
            let token = try madeSecret(directory.adminTokenPath)
            environment[adminToken.variable] = Text.trimmed(String(decoding: token, as: UTF8.self))
        }
        // The administrator is there to sign in; whoever only tries the cluster need not.
        let hasOwnAccount = settings.isGiven(GatewaySettings.adminPass.definition)
        if !hasOwnAccount { environment[InternalVariables.demo] = makesToken ? directory.adminTokenPath : "" }
        let trustedProxies = GatewaySettings.trustedProxies.definition.variable
        if balancer != nil, environment[trustedProxies] == nil { environment[trustedProxies] = "127.0.0.1" }
        let zoneLine = try applyZone(settings, in: directory, isNew: earlier == nil, to: &environment)
        for child in plan.children { directory.rotateLog(child.name) }

        let files = CredentialFiles(settings, defaultSecretPath: directory.secretPath)
        var contents = try files.cluster()
        contents.secrets = [secret]
        var configuration = ClientConfiguration(
            seeds: state.seeds.map(\.description), clusterName: state.cluster, credentials: Credentials(contents),
            role: .tool, name: "up")
        configuration.credentialFiles = files.renewing(contents)
        configuration.operationTimeoutMs = 1_000
        // Lines of the client's own log would run through the status line; the children have their logs.
        var logger = context.logger("up")
        logger.logLevel = .critical
        let supervisor = try Supervisor(
            plan: plan, directory: directory, environment: environment,
            client: StormoClient(configuration: configuration, logger: logger),
            administrator: hasOwnAccount || state.gatewayPorts.isEmpty ? nil : FirstAdministrator())
        announce(plan, directory, isFirst: earlier == nil, makesToken: makesToken)
        if let zoneLine { Console.line(zoneLine) }
        let policy = RestartPolicy(
            pauseMs: try settings.value(UpSettings.restartPause),
            pauseMaxMs: try settings.value(UpSettings.restartPauseMax))
        let code = try await supervisor.run(policy: policy, graceMs: try settings.value(CommonSettings.shutdownGrace))
        try directory.save(state)
        Console.line(
            code == 0
                ? "stopped; the data is in \(directory.path)"
                : "stopped after a failure; logs are in \(directory.logsPath)")
        if code != 0 { throw ExitCode(code) }
    }

    /// Gives the children the directory's time zone. Returns the line that shows it, unless its application does not run.
    private func applyZone(
        _ settings: ResolvedSettings, in directory: UpDirectory, isNew: Bool, to environment: inout [String: String]
    ) throws -> String? {
        guard let application = Applications.all.first(where: { $0.timeZone != nil }),
            let setting = application.timeZone
        else { return nil }
        let given = settings.isGiven(setting.definition) ? try settings.value(setting) : nil
        let zone = try UpZone(in: directory, isNew: isNew, given: given, host: UpZone.ofHost(environment: environment))
        if let name = zone.name { environment[setting.definition.variable] = name }
        guard try settings.value(UpSettings.apps).contains(application.name) else { return nil }
        guard let name = zone.name else {
            return
                "  zone      as set on the page of \(application.name), for its days and prices; this host and --time-zone give none"
        }
        return "  zone      \(name), for the days and prices of \(application.name); --time-zone changes it"
    }

    private func announce(_ plan: UpPlan, _ directory: UpDirectory, isFirst: Bool, makesToken: Bool) {
        Console.line(
            "stormo \(ProgramVersion.text): \(isFirst ? "a new cluster" : "going on with the cluster") \"\(plan.state.cluster)\""
        )
        if let warning = ProgramVersion.warning { Console.line("  note      \(warning)") }
        Console.line("  data      \(directory.path)")
        Console.line("  logs      \(directory.logsPath)")
        Console.line("  nodes     \(plan.state.seeds.map(\.description).joined(separator: "  "))")
        if !plan.state.gatewayPorts.isEmpty {
            Console.line(
                "  gateways  \(plan.state.gatewayPorts.map { "http://127.0.0.1:\($0)" }.joined(separator: "  "))")
        }
        let token = makesToken ? "  \(directory.adminTokenPath) (a bearer token for everything)" : ""
        Console.line("  secrets   \(directory.secretPath)\(token)")
        let agents = plan.children.filter { $0.tier == .agent }.map(\.name)
        if !agents.isEmpty { Console.line("  agents    \(agents.joined(separator: "  "))") }
    }

    /// The children of an `up` that was killed end by themselves, but not at once: until then they have the ports and the
    /// data. From here on the lock is that of the children to come.
    private func waitForPreviousChildren(_ directory: UpDirectory, _ earlier: UpState?) async throws {
        let deadline = ContinuousClock.now + Self.previousChildrenWait
        var isAnnounced = false
        while try !Files.lock(directory.childrenLockPath, inherited: true) {
            if !isAnnounced { Console.line("waiting for the processes of an earlier `stormo up` to end") }
            isAnnounced = true
            guard ContinuousClock.now < deadline else {
                let names = (earlier?.processes ?? []).filter { ProcessTimes.of($0.pid) != nil }.map {
                    "\($0.name) (process \($0.pid))"
                }
                throw ConfigurationError.refused(
                    "processes of an earlier `stormo up` over \(directory.path) do not end: "
                        + "\(names.joined(separator: ", ")); end them and try again")
            }
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    /// The content of a secret's file, which is made with 256 random bits when there is none; only its owner can read it.
    private func madeSecret(_ path: String) throws(FileError) -> [UInt8] {
        if !Files.exists(path) {
            var generator = SystemRandomNumberGenerator()
            let text = (0..<4).map { _ in Hex.fixed(generator.next()) }.joined() + "\n"
            _ = try Files.create(path, with: Array(text.utf8), mode: 0o600)
        }
        return try Files.read(path, bytesMax: ClusterSecret.bytesRange.upperBound + 2)
    }
}
