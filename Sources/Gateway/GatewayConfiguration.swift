import Telemetry
package import WireTransport

/// Settings of a gateway.
package struct GatewayConfiguration: Sendable {
    /// Where to listen: an address or a name of this host.
    package var host = "127.0.0.1"
    /// On which port; 0 takes a free one.
    package var port = 8080
    /// What `X-Served-By` says.
    package var name = "gateway"
    /// The version that `/health` reports.
    package var version: String = ProgramVersion.text
    /// Who may sign in. Listening beyond loopback needs one at least.
    package var users: [GatewayUser] = []
    /// The topic into which administrative calls are copied; nil for none.
    package var auditTopic: String?
    /// A bearer token that counts as an admin; nil for none.
    package var adminToken: String?
    /// Origins of pages elsewhere that may call this gateway (`https://host[:port]`); `*` for all, without cookies.
    package var corsOrigins: [String] = []
    /// Names under which a gateway on loopback is reached, beside `localhost` and the loopback addresses (a proxy's
    /// name); others are refused, so that a page cannot reach it by rebinding its own name.
    package var allowedHosts: [String] = []
    /// Addresses of proxies that are believed when they say for whom they call (`X-Forwarded-For`).
    package var trustedProxies: Set<String> = []
    /// The certificate that clients are shown; nil for HTTP without TLS.
    package var https: Credentials?
    /// Whether browsers reach the gateway by TLS, its own or that of a proxy, so that their cookie must not travel without.
    package var isReachedByTLS = false
    /// How long a token from `/login` is good, in seconds.
    package var tokenLifetimeSeconds = 8 * 3_600
    /// Where the files of all pages are; nil to look beside the executable.
    package var webDirectory: String?
    /// Where Leaflet is (Debian's `libjs-leaflet`).
    package var leafletDirectory = "/usr/share/javascript/leaflet"
    /// Where Chart.js is (Debian's `libjs-chart.js`).
    package var chartDirectory = "/usr/share/javascript/chart.js"
    /// How long `/ready` answers 503 before the gateway stops listening, in ms, so that balancers look elsewhere.
    package var drainMs: UInt64 = 1_000
    /// How long requests in flight may take once it has stopped listening, in ms.
    package var shutdownMs: UInt64 = 5_000
    /// How many requests may come, all together; nil does not limit them. Pages and what is open to everybody do not count.
    package var rateLimit: RateLimit?
    /// And how many from one caller: a name that signed in, else an address.
    package var callerRateLimit: RateLimit?
    /// Whether it also speaks Amazon SQS.
    package var servesSQS = false
    /// The partitions of a queue that SQS creates.
    package var sqsPartitions = 4
    /// What a `manage` grant permits.
    package var managedTopics = ManagedTopicLimits()
    /// Bounds.
    package var limits = GatewayLimits()

    /// The defaults: loopback, nobody configured.
    package init() {}

    /// Whether only this host can connect.
    package var isLoopback: Bool { LoopbackHosts.isLoopback(host) }

    /// Whether everybody on this host may do what an operator does although the cluster has users.
    package var trustsHost = false
    /// Whether `stormo up` has made the first administrator, and printed the password.
    package var isDemo = false
    /// Whether the system user who runs the gateway needs no token although the cluster has users.
    package var trustsOwnUser = false
    /// The file with an administrator's token, which a refusal names to the host's other users.
    package var tokenPath: String?

    /// On loopback some calls of clients and operators may need no token; see `Pipeline.isTrusted`.
    package var isOpen: Bool { isLoopback && (trustsHost || users.isEmpty) }

    /// Throws when a gateway must not start with these settings.
    package func validate() throws(GatewayError) {
        guard (0...65_535).contains(port) else { throw .badSetting("port is \(port): give 0 to 65535") }
        if let adminToken, adminToken.utf8.count < Self.tokenBytesMin {
            throw .badSetting("the admin token has \(adminToken.utf8.count) bytes: give \(Self.tokenBytesMin) or more")
        }
        var names: Set<String> = []
        for user in users where !names.insert(user.name).inserted {
            throw .badSetting("the user \(user.name) is configured twice")
        }
    }

    /// This configuration with what a running gateway takes over from another: who may call, and how much.
    func reloaded(from new: GatewayConfiguration) -> GatewayConfiguration {
        var merged = self
        merged.corsOrigins = new.corsOrigins
        merged.allowedHosts = new.allowedHosts
        merged.trustedProxies = new.trustedProxies
        merged.rateLimit = new.rateLimit
        merged.callerRateLimit = new.callerRateLimit
        merged.limits.requestsInFlightMax = new.limits.requestsInFlightMax
        return merged
    }

    /// A shorter secret can be guessed.
    static let tokenBytesMin = 8
}

/// Why a gateway cannot run.
package enum GatewayError: Error, Sendable, Hashable, CustomStringConvertible {
    /// A setting makes no sense.
    case badSetting(String)
    /// Somebody listens there already.
    case portInUse(String)
    /// The port is reserved.
    case notPermitted(String)
    /// The host has no such address.
    case noSuchAddress(String)
    /// Listening failed otherwise.
    case cannotListen(String, reason: String)

    /// One line for people, with what to do.
    package var description: String {
        switch self {
        case .badSetting(let problem): problem
        case .portInUse(let address): "port in use: somebody listens on \(address) already; choose another port"
        case .notPermitted(let address): "not permitted to listen on \(address): choose a port from 1024 on"
        case .noSuchAddress(let address): "this host has no address \(address)"
        case .cannotListen(let address, let reason): "cannot listen on \(address): \(reason)"
        }
    }
}
