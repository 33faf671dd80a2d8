package import HTTPTypes

extension HTTPField.Name {
    static let accelBuffering = known("X-Accel-Buffering")
    static let amzDate = known("X-Amz-Date")
    static let amzTarget = known("X-Amz-Target")
    static let amznQueryError = known("x-amzn-query-error")
    static let amznRequestID = known("x-amzn-RequestId")
    static let amznTraceID = known("X-Amzn-Trace-Id")
    static let fetchSite = known("Sec-Fetch-Site")
    static let forwardedProto = known("X-Forwarded-Proto")
    static let frameOptions = known("X-Frame-Options")
    static let forwardedFor = known("X-Forwarded-For")
    /// See ``ConnectionPeer/forwarded(by:)``.
    static let forwardedSocket = known("Stormo-Forwarded-Socket")
    /// Names an order, so that sending it again makes no second one.
    package static let idempotencyKey = known("Idempotency-Key")
    /// Marks an answer that was given before.
    package static let idempotencyReplayed = known("Idempotency-Replayed")
    /// See ``RequestHeaders/isSoleAttempt``.
    static let idempotencyScope = known("Idempotency-Scope")
    /// See ``SlowKeyRule``.
    static let prefer = known("Prefer")
    static let keyWait = known("Stormo-Key-Wait-Ms")
    static let lastEventID = known("Last-Event-ID")
    static let rateLimit = known("RateLimit")
    static let rateLimitPolicy = known("RateLimit-Policy")
    static let referrerPolicy = known("Referrer-Policy")
    static let requestID = known("X-Request-Id")
    static let servedBy = known("X-Served-By")

    private static func known(_ name: String) -> HTTPField.Name {
        guard let name = HTTPField.Name(name) else { preconditionFailure("\(name) is no name of a header") }
        return name
    }
}
