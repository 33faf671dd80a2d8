import Diagnosis
import Logging
import StormoClient
import Synchronization
import Wire

/// Everything that the handlers of one gateway share.
final class GatewayServices: Sendable {
    let context: GatewayContext
    let extensions: [GatewayExtension]
    /// The keys that applications compute.
    let computedKeys: [any ComputedKeys]
    /// See ``GatewayExtension/recordKeys``.
    let recordKeys: [String: @Sendable (Record) -> Record]
    let health: SharedAnswer<ClusterHealth>
    /// The view behind `/cluster` and `/metrics`. Concurrent requests share it, so a gateway surveys the cluster once at a time.
    let clusterView: SharedAnswer<ClusterAnswers>
    let accounts: AccountDirectory
    let passwords: PasswordChecker
    let tokens: TokenService
    let signIns: Mutex<SignInLimiter>
    let files: StaticFiles
    /// Nil when no topic is configured for it.
    let audit: AuditTrail?
    let topicStreams: TopicStreams
    /// One slot for each stream of any kind, so that other requests always find a connection.
    let openStreams: ClientSlots
    /// See ``BodyAllowance``.
    let largeBodies: ClientSlots
    /// One slot for each stream that a ticket has opened.
    let ticketStreams: ClientSlots
    let sqsMoves: MoveTaskRunner
    let firstAttempts = FirstAttempts()
    let searchPacer = SearchPacer()
    let queueHistories = QueueHistories()
    /// Milliseconds of a monotonic clock, by which attempts to sign in are counted.
    let monotonicMs: @Sendable () -> Int64
    private let openAPI = Mutex<[UInt8]?>(nil)

    init(
        _ context: GatewayContext, extensions: [GatewayExtension],
        accounts: @escaping @Sendable () async throws -> Accounts, monotonicMs: @escaping @Sendable () -> Int64
    ) {
        let configuration = context.configuration
        let limits = configuration.limits
        let client = context.client
        self.context = context
        self.extensions = extensions
        computedKeys = extensions.compactMap(\.computedKeys)
        recordKeys = extensions.reduce(into: [:]) { $0.merge($1.recordKeys) { first, _ in first } }
        self.monotonicMs = monotonicMs
        topicStreams = TopicStreams(feeds: context.feeds)
        openStreams = ClientSlots(
            "connections for streams", capacity: limits.connectionsMax - limits.connectionsMax / 8,
            clientPercent: limits.clientSharePercent
        ) { context.metrics.count(.streamsRefused) }
        largeBodies = ClientSlots(
            "requests with a body over \(limits.bodyBytesMax) bytes", capacity: limits.largeBodiesMax,
            clientPercent: limits.clientSharePercent)
        ticketStreams = ClientSlots(
            "streams by ticket", capacity: limits.connectionsMax, clientPercent: 100, clientMax: limits.ticketStreamsMax
        ) { context.metrics.count(.streamsRefused) }
        sqsMoves = MoveTaskRunner(client: client, logger: context.logger)
        clusterView = SharedAnswer(maxAgeMs: 0) { try await ClusterAnswers(from: client, includesGroups: true) }
        health = SharedAnswer(maxAgeMs: limits.healthMs) { ClusterHealth(try? await ClusterAnswers(ofNodes: client)) }
        // Credentials expire as dated timers fire, so a brief leap of the clocks ends none.
        let settledMs = { @Sendable in
            let timeMs = client.clusterTimeMs
            return timeMs.less(client.leads.settledLeadMs(atMs: timeMs))
        }
        self.accounts = AccountDirectory(
            configured: configuration.users, maxAgeMs: limits.accountsMs, nowMs: settledMs,
            reachesMostNodes: { client.reachesMostNodes }, load: accounts)
        passwords = PasswordChecker(waitingMax: limits.signInsWaitingMax, metrics: context.metrics)
        tokens = TokenService(
            lifetimeSeconds: configuration.tokenLifetimeSeconds, rememberedMax: limits.tokensRememberedMax,
            maxAgeMs: limits.accountsMs, store: ClusterSessionStore(client: client))
        signIns = Mutex(SignInLimiter(countersMax: limits.signInCountersMax, logger: context.logger))
        audit = configuration.auditTopic.map {
            AuditTrail(topic: $0, gateway: configuration.name, client: client, logger: context.logger)
        }
        files = StaticFiles(
            configuration: configuration, webDirectories: extensions.compactMap(\.webDirectory), logger: context.logger)
    }

    var configuration: GatewayConfiguration { context.configuration }
    var client: StormoClient { context.client }
    var metrics: GatewayMetrics { context.metrics }
    var logger: Logger { context.logger }

    /// Finds out who makes a request.
    var authenticator: Authenticator {
        Authenticator(adminToken: configuration.adminToken, accounts: accounts, tokens: tokens)
    }

    /// The event streams of all applications.
    var streams: [StreamFeed] { extensions.flatMap(\.streams) }

    /// All pages; the first one is where `/` leads.
    var pages: [Page] { extensions.flatMap(\.pages) + [.cluster, .search, .keys, .topics, .queues, .access, .api] }

    /// Whether the gateway is shutting down and takes no new work.
    var isDraining: Bool { context.isDraining }

    /// Takes no new work from here on.
    func drain() { context.draining.set() }

    /// What clients have to know of all calls, as OpenAPI; made when somebody asks for it first.
    var document: [UInt8] {
        openAPI.withLock { document in
            let bytes = document ?? OpenAPIDocument.bytes(routes, version: configuration.version)
            document = bytes
            return bytes
        }
    }

    /// All calls that this gateway answers.
    var routes: [Route] {
        let others = routesWithoutTickets
        return others + StreamTicketRoutes(authenticator: authenticator, among: others).routes
    }

    private var routesWithoutTickets: [Route] {
        ServiceRoutes(services: self).routes + SessionRoutes(services: self).routes + KeyRoutes(services: self).routes
            + KeyUpdateRoutes(services: self).routes + KeyBatchRoutes(services: self).routes
            + TransactionRoutes(services: self).routes
            + LockRoutes(services: self).routes + RingRoutes(services: self).routes
            + TopicRoutes(services: self).routes + RecordRoutes(services: self).routes
            + GroupRoutes(services: self).routes + WatchRoutes(services: self).routes
            + ScheduleRoutes(services: self).routes
            + QueueRoutes(services: self).routes + QueueMessageRoutes(services: self).routes
            + InspectionRoutes(services: self).routes
            + AccountRoutes(services: self).routes
            + ClusterRoutes(services: self).routes + PageRoutes(services: self).routes + extensions.flatMap(\.routes)
    }
}
