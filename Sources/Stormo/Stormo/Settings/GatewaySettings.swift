import Gateway
import Settings

/// Settings of `stormo gateway`.
enum GatewaySettings {
    static let name = Setting.text(
        .gateway, "name", default: "gateway", bytesMax: 255,
        "Name of the gateway, shown to operators and in the response header X-Served-By.")
    static let listen = Setting.address(
        .gateway, "listen", default: "127.0.0.1:8080",
        "Address and port where the gateway listens for HTTP. Addresses beyond this host need a configured user.")
    static let adminToken = Setting.text(
        .gateway, "admin-token", aliases: [EnvironmentAlias("ADMIN_TOKEN")], channels: .secret,
        "Bearer token with all rights, at least 8 bytes. Without it there is no such token.")
    static let adminUser = Setting.text(
        .gateway, "admin-user", default: "admin", aliases: [EnvironmentAlias("ADMIN_USER")], bytesMax: 255,
        "User name to sign in with. Needs admin-pass.")
    static let adminPass = Setting.text(
        .gateway, "admin-pass", aliases: [EnvironmentAlias("ADMIN_PASS")], channels: .secret,
        "Password of admin-user, at least \(Accounts.passwordCharactersMin) characters. Without it there is no such user. While there are no users at all, a gateway "
            + "on 127.0.0.1 gives the system user who runs it the rights of an operator.")
    static let trustThisHost = Setting.toggle(
        .gateway, "trust-this-host",
        "A gateway on 127.0.0.1 gives everybody on this host the rights of an operator. Default: only the system user who runs it, "
            + "under `stormo up` or while the cluster has no users.")
    static let auditTopic = Setting.text(
        .gateway, "audit-topic", bytesMax: 249,
        "Topic into which the audit log is copied: administrative calls with who made them, and what the nodes report. "
            + "No client of this gateway can publish to it or delete it. Default: only the logs have it.")
    static let sqs = Setting.toggle(
        .gateway, "sqs",
        "Also serve the Amazon SQS API on the gateway's port. `stormo token create NAME --sqs` makes its keys.")
    static let sqsPartitions = Setting.integer(
        .gateway, "sqs-partitions", default: 4, in: 1...1_024, unit: "partitions",
        "Partitions of a queue that an SQS client creates. Each holds 4,096 messages in flight.")
    static let apps = UpSettings.applications(
        .gateway, "Applications whose routes and pages the gateway serves. With none it serves only the store.")
    static let managePartitionsMax = Setting.integer(
        .gateway, "manage-partitions-max", default: 256, in: 1...100_000, unit: "partitions",
        "Partitions of all topics together that a token or user may create with `manage` grants.")
    static let manageRetentionMax = Setting.duration(
        .gateway, "manage-retention-max", default: "30d", in: 1_000...(3_650 * 86_400_000),
        "Longest retention that a `manage` grant may give a topic.")
    static let corsOrigins = Setting.list(
        .gateway, "cors-origins", of: "https://host[:port]", countMax: 64,
        "Origins of web pages on other sites that may call this gateway; * allows all of them, without cookies."
    ) { text in
        guard text != "*" else { return text }
        // Browsers send no slash at the end.
        let origin = text.hasSuffix("/") ? String(text.dropLast()) : text
        let host = ["http://", "https://"].first { origin.hasPrefix($0) }.map { origin.dropFirst($0.count) } ?? ""
        return host.isEmpty || host.contains { "/*".contains($0) } ? nil : origin
    }
    static let allowedHosts = Setting.list(
        .gateway, "allowed-hosts", of: "a name", countMax: 64,
        "Host names besides localhost under which a gateway on 127.0.0.1 is called, such as a proxy's."
    ) { $0.isEmpty || $0.contains { "/*".contains($0) } ? nil : $0 }
    static let trustedProxies = Setting.list(
        .gateway, "trusted-proxies", of: "an IP address", countMax: 64,
        "Addresses of proxies and balancers in front of the gateway. They are believed when they say for whom they call (`X-Forwarded-For`): "
            + "limits and the audit log go by that."
    ) { !$0.isEmpty && $0.allSatisfy { $0.isHexDigit || $0 == "." || $0 == ":" } ? $0 : nil }
    static let certificate = Setting.path(
        .gateway, "certificate",
        "Certificate that browsers are shown (PEM, with those between it and the authority); needs key. Default: beyond this "
            + "host that of --tls, and on 127.0.0.1 none.")
    static let key = Setting.path(.gateway, "key", "Key of the certificate that browsers are shown (PEM).")
    static let tlsInFront = Setting.toggle(
        .gateway, "tls-in-front",
        "A proxy in front of the gateway terminates TLS: cookies are sent over TLS only."
    )
    static let tokenLifetime = Setting.duration(
        .gateway, "token-lifetime", default: "8h", in: 60_000...(30 * 86_400_000),
        "How long a token from /login is valid.")
    static let web = Setting.path(
        .gateway, "web",
        "Directory of the web pages. Default: the one beside the program.")
    static let leaflet = Setting.path(
        .gateway, "leaflet", default: "/usr/share/javascript/leaflet", "Directory of Leaflet (package libjs-leaflet).")
    static let chart = Setting.path(
        .gateway, "chart", default: "/usr/share/javascript/chart.js", "Directory of Chart.js (package libjs-chart.js).")
    static let drain = Setting.duration(
        .gateway, "drain", default: "1s", in: 0...600_000,
        "On shutdown: how long /ready fails before the gateway stops listening, so that load balancers turn to others.")
    static let rate = Setting.limit(
        "rate", from: 0.01, unit: "a second", alias: "RL_GLOBAL_RATE",
        "Calls that need a role and that the gateway answers per second; more get 429 with the time after which to try again. "
            + "Default: no limit."
    )
    static let burst = Setting.limit(
        "burst", from: 1, unit: "requests", alias: "RL_GLOBAL_BURST",
        "Requests that may come at once where rate limits them. Default: those of one second.")
    static let callerRate = Setting.number(
        .gateway, "caller-rate", default: nil, in: 0.01...10_000_000, unit: "a second",
        "The same limit for each caller: a user or token, else an address; all IPv6 addresses of a /64 network are one. "
            + "Default: no limit.")
    static let callerBurst = Setting.number(
        .gateway, "caller-burst", default: nil, in: 1...10_000_000, unit: "requests",
        "Requests that may come at once where caller-rate limits them. Default: those of one second.")
    static let memory = Setting.bytes(
        .gateway, "memory", default: "1GiB", in: (256 << 20)...(1 << 40),
        "Memory that the gateway divides among request bodies, listings, watches and responses that wait to be read. Requests "
            + "beyond their share wait or are refused as overloaded. Unless given, at most half of the memory limit of the "
            + "process or its cgroup.")
    static let requestsMax = Setting.integer(
        .gateway, "requests-max", default: 4_096, in: 1...1_000_000, unit: "requests",
        "Requests that are answered at the same time. Further ones are refused as overloaded.")
    static let connectionsMax = Setting.integer(
        .gateway, "connections-max", default: nil, in: 1...1_000_000, unit: "connections",
        "Open connections. Further ones wait until one closes. Default: what the limit of open files allows, at most 16384."
    )
    static let streamsMax = Setting.integer(
        .gateway, "streams-max", default: 12_800, in: 1...1_000_000, unit: "streams",
        "Open event streams of one application. Further ones are refused as overloaded. Streams of topics are bounded by connections-max "
            + "and memory instead.")
    static let watchesMax = Setting.integer(
        .gateway, "watches-max", default: 16_384, in: 1...1_000_000, unit: "watches",
        "Open watches of keys and locks. Further ones are refused as overloaded. Unless given, there is one for each 64KiB of "
            + "gateway.memory, and they watch at most 320 different prefixes, each of which holds a request at a node.")
    static let clientShare = Setting.integer(
        .gateway, "client-share", default: 80, in: 1...100, unit: "percent",
        "Share of memory, watches-max and streams-max that one token or user may hold, and of requests-max that it may fill with requests that "
            + "wait (wait_ms). The rest stays free for other clients; 100 reserves nothing.")

    /// Those that a running gateway takes over.
    static let reloaded: [SettingDefinition] = [
        corsOrigins.definition, allowedHosts.definition, trustedProxies.definition, rate.definition, burst.definition,
        callerRate.definition, callerBurst.definition, requestsMax.definition,
    ]

    /// In the order of the reference.
    static let all: [SettingDefinition] = [
        name.definition, listen.definition, adminToken.definition, adminUser.definition, adminPass.definition,
        trustThisHost.definition, auditTopic.definition, sqs.definition, sqsPartitions.definition,
        apps.definition, managePartitionsMax.definition, manageRetentionMax.definition,
        corsOrigins.definition, allowedHosts.definition, trustedProxies.definition,
        certificate.definition, key.definition,
        tlsInFront.definition,
        tokenLifetime.definition, web.definition, leaflet.definition, chart.definition, drain.definition,
        rate.definition, burst.definition, callerRate.definition, callerBurst.definition,
        memory.definition, requestsMax.definition, connectionsMax.definition, streamsMax.definition,
        watchesMax.definition,
        clientShare.definition,
    ]
}
