import CommandKit
import FoundationEssentials
import Gateway
import Settings
import Telemetry
import Wire
import WireTransport

extension GatewayConfiguration {
    /// A gateway as the settings say. `credentials` are those that the cluster is shown, `browsers` what browsers are when that
    /// is something else.
    init(
        _ settings: ResolvedSettings, credentials: Credentials, browsers: Credentials?
    ) throws(ConfigurationError) {
        self.init()
        let listen = try settings.value(GatewaySettings.listen)
        https = browsers
        if https == nil { https = try ListeningRule(settings, credentials).check(listen) }
        host = listen.host
        port = listen.port
        name = try settings.value(GatewaySettings.name)
        version = ProgramVersion.text
        adminToken = try settings.optional(GatewaySettings.adminToken)
        if let password = try settings.optional(GatewaySettings.adminPass) {
            let name = try settings.value(GatewaySettings.adminUser)
            do throws(AccountError) { users = [try GatewayUser.administrator(name, password: password)] } catch {
                throw .refused("gateway.admin-pass (ADMIN_PASS) cannot be used: \(error)")
            }
        }
        trustsHost = try settings.value(GatewaySettings.trustThisHost)
        let demo = ProcessInfo.processInfo.environment[InternalVariables.demo]
        (isDemo, tokenPath) = (demo != nil, demo?.isEmpty == false ? demo : nil)
        trustsOwnUser = isDemo && !settings.isGiven(GatewaySettings.trustThisHost.definition)
        auditTopic = try settings.optional(GatewaySettings.auditTopic)
        servesSQS = try settings.value(GatewaySettings.sqs)
        sqsPartitions = try settings.value(GatewaySettings.sqsPartitions)
        managedTopics.partitionsMax = try settings.value(GatewaySettings.managePartitionsMax)
        managedTopics.retentionMsMax = try settings.value(GatewaySettings.manageRetentionMax)
        corsOrigins = try settings.optional(GatewaySettings.corsOrigins) ?? []
        allowedHosts = try settings.optional(GatewaySettings.allowedHosts) ?? []
        trustedProxies = Set(try settings.optional(GatewaySettings.trustedProxies) ?? [])
        let isTLSInFront = try settings.value(GatewaySettings.tlsInFront)
        isReachedByTLS = isTLSInFront || https != nil
        tokenLifetimeSeconds = Int(try settings.value(GatewaySettings.tokenLifetime) / 1_000)
        webDirectory = try settings.optional(GatewaySettings.web)
        leafletDirectory = try settings.value(GatewaySettings.leaflet)
        chartDirectory = try settings.value(GatewaySettings.chart)
        drainMs = try settings.value(GatewaySettings.drain)
        rateLimit = try settings.globalRateLimit().map { RateLimit(perSecond: $0.rate, burst: $0.burst) }
        if let rate = try settings.optional(GatewaySettings.callerRate) {
            callerRateLimit = RateLimit(
                perSecond: rate, burst: try settings.optional(GatewaySettings.callerBurst) ?? rate)
        }
        limits.divideMemory(try settings.memoryBudget(GatewaySettings.memory))
        limits.requestsInFlightMax = try settings.value(GatewaySettings.requestsMax)
        limits.connectionsMax = try DescriptorBudget.gateway(
            limit: DescriptorLimit.current, wanted: try settings.optional(GatewaySettings.connectionsMax)
        ).connections
        limits.streamsMax = try settings.value(GatewaySettings.streamsMax)
        if let given = try settings.given(GatewaySettings.watchesMax) {
            (limits.watchersMax, limits.watchedPrefixesMax) = (given, given)
        }
        limits.clientSharePercent = try settings.value(GatewaySettings.clientShare)
    }
}

extension CredentialFiles {
    /// Reads the certificate that browsers are shown. Nil when they are shown none of its own.
    func browsers() throws(ConfigurationError) -> Credentials.Contents? {
        guard let certificate = try settings.optional(GatewaySettings.certificate) else { return nil }
        guard let key = try settings.optional(GatewaySettings.key) else {
            throw .refused("gateway.certificate is given without its key: give --key FILE too")
        }
        return Credentials.Contents(
            secrets: [], tls: try identity(certificate: certificate, key: key, authorities: nil))
    }
}
