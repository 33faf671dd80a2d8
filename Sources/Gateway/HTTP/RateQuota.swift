import HTTPTypes

/// What is left of a rate limit, as the IETF draft "RateLimit header fields for HTTP" reports it.
struct RateQuota: Sendable {
    /// Requests that are admitted now.
    let left: Int
    /// How long `left` holds. For an exhausted quota this is the time until the next request is admitted, and so its `Retry-After`.
    let seconds: Int
    private let limit: RateLimit

    init(_ limit: RateLimit, left: Int) {
        self.limit = limit
        self.left = left
        seconds = Self.windowSeconds(of: limit)
    }

    init(_ limit: RateLimit, exhaustedForMs waitMs: Int64) {
        self.limit = limit
        left = 0
        seconds = Int(max(1, (waitMs + 999) / 1_000))
    }

    /// The quota with fewer requests left or, of two equal ones, the one that lasts longer.
    static func tighter(_ a: RateQuota?, _ b: RateQuota?) -> RateQuota? {
        guard let a, let b else { return a ?? b }
        return (a.left, b.seconds) <= (b.left, a.seconds) ? a : b
    }

    /// `RateLimit-Policy` and `RateLimit`.
    var fields: HTTPFields {
        [
            .rateLimitPolicy: "\"requests\";q=\(Int(limit.burst));w=\(Self.windowSeconds(of: limit))",
            .rateLimit: "\"requests\";r=\(left);t=\(seconds)",
        ]
    }

    /// Adds the fields to a response, and postpones a `Retry-After` at which the limit would refuse the retry.
    func add(to headers: inout HTTPFields) {
        headers.append(contentsOf: fields)
        guard left == 0, let retry = headers[.retryAfter].flatMap({ Int($0) }), retry < seconds else { return }
        headers[.retryAfter] = String(seconds)
    }

    private static func windowSeconds(of limit: RateLimit) -> Int {
        max(1, Int((limit.burst / limit.perSecond).rounded(.up)))
    }
}
