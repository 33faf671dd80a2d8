import NIOHTTP1

/// The bounds of webhook requests, and what each response means for its message.
package struct WebhookPolicy: Sendable {
    /// How long one attempt may take, redirects included.
    package var timeoutMs: Int64 = 10_000
    /// Redirects that one attempt follows.
    package var redirectsMax = 5
    /// The longest `Retry-After` that is honoured. All messages for the receiver wait as long.
    package var retryAfterMsMax: UInt64 = 120_000

    package init() {}

    /// The parts of a response that decide.
    struct Response {
        var status: Int
        var location: String?
        var retryAfter: String?
        /// The receiver's clock, which a date in `retryAfter` refers to.
        var date: String?
    }

    enum Decision: Equatable {
        case delivered
        case redirect(WebhookURL)
        case failed(DeliveryFailure)
    }

    /// Decides on the response to a request to `url`, which `redirects` redirects have led to.
    func decide(_ response: Response, from url: WebhookURL, redirects: Int, nowMs: Int64) -> Decision {
        let reason = "it answered \(HTTPResponseStatus(statusCode: response.status))"
        switch response.status {
        case 200..<300:
            return .delivered
        // Only these two redirects keep the method and the body.
        case 307, 308:
            guard let next = response.location.flatMap(url.resolving) else {
                return .failed(DeliveryFailure("\(reason) without a valid Location"))
            }
            guard next.isSecure || !url.isSecure else {
                return .failed(DeliveryFailure("it redirected from HTTPS to HTTP, which is not followed"))
            }
            guard redirects < redirectsMax else {
                return .failed(DeliveryFailure("it redirected more than \(redirectsMax) times"))
            }
            return .redirect(next)
        // These are about the body. Every other status may pass, or applies to all messages.
        case 400, 413, 415, 422:
            return .failed(DeliveryFailure(reason, retry: .never))
        case 429, 503:
            return .failed(DeliveryFailure(reason, retry: .after(ms: pauseMs(after: response, nowMs: nowMs))))
        default:
            return .failed(DeliveryFailure(reason))
        }
    }

    /// Chat services limit their rate, and ban clients that do not wait (RFC 9110, section 10.2.3).
    private func pauseMs(after response: Response, nowMs: Int64) -> UInt64 {
        guard let text = response.retryAfter else { return 0 }
        if let seconds = UInt64(text) { return min(min(seconds, retryAfterMsMax) * 1_000, retryAfterMsMax) }
        guard let untilMs = HTTPDate.milliseconds(text) else { return 0 }
        let fromMs = response.date.flatMap(HTTPDate.milliseconds) ?? nowMs
        return min(UInt64(clamping: untilMs - fromMs), retryAfterMsMax)
    }
}
