import HTTPTypes

/// Calls by pages of other origins (the CORS protocol of the Fetch standard).
struct CrossOrigin: Sendable {
    /// The origins that may; `*` for all.
    let origins: [String]

    private static let exposed =
        "ETag, Idempotency-Replayed, Location, RateLimit, RateLimit-Policy, Retry-After, X-Request-Id, X-Served-By, "
        + "Stormo-Time, Stormo-Write-Ids"
    private static let requestHeaders =
        "Authorization, Content-Type, Idempotency-Key, Idempotency-Scope, Prefer, If-Match, If-None-Match, Last-Event-ID, "
        + "X-Request-Id, traceparent, tracestate, baggage"
    /// How long a browser may remember a preflight, in seconds.
    private static let maxAgeSeconds = 600

    /// Whether a page of this origin may call.
    func allows(_ origin: String) -> Bool { origins.contains("*") || origins.contains(origin) }

    /// Whether a page of this origin may change something with its visitor's cookie.
    func allowsCookie(from origin: String, _ request: RequestHeaders) -> Bool {
        Self.isOwn(origin, request) || (origin != "*" && origins.contains(origin))
    }

    /// Whether one of the gateway's own pages made the request. Behind a proxy that rewrites `Host`, only `Sec-Fetch-Site` says so.
    /// Scripts cannot set it, and DNS rebinding does not get it, because browsers send it only over HTTPS and to localhost.
    static func isOwn(_ origin: String, _ request: RequestHeaders) -> Bool {
        request.fields[.fetchSite] == "same-origin" || isSame(origin, as: request.host)
    }

    /// Whether the origin is the one that the request itself went to.
    static func isSame(_ origin: String, as host: String) -> Bool {
        let origin = origin.lowercased()
        return ["http://", "https://"].contains { origin == $0 + host.lowercased() }
    }

    /// What every answer to such a page says.
    func headers(for origin: String?) -> HTTPFields {
        var headers: HTTPFields = [.vary: "Origin"]
        guard let origin, allows(origin) else { return headers }
        headers[.accessControlAllowOrigin] = origin
        headers[.accessControlExposeHeaders] = Self.exposed
        // With `*` any page may call, so none of them gets to use the visitor's cookie.
        if !origins.contains("*") { headers[.accessControlAllowCredentials] = "true" }
        return headers
    }

    /// What the answer to a preflight says beside.
    static func preflight(methods: [HTTPRequest.Method]) -> HTTPFields {
        [
            .accessControlAllowMethods: methods.map(\.rawValue).joined(separator: ", "),
            .accessControlAllowHeaders: requestHeaders,
            .accessControlMaxAge: String(maxAgeSeconds),
        ]
    }
}
