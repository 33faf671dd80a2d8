import Wire
import WireTransport

/// The body and headers that are posted to a webhook.
package struct WebhookRequest: Equatable, Sendable {
    package let body: [UInt8]
    /// Values must be printable ASCII.
    package let headers: [String: String]

    package init(body: [UInt8], headers: [String: String] = ["Content-Type": "application/json"]) {
        self.body = body
        self.headers = headers
    }

    /// The value of `Stormo-Signature`: `t=SECONDS,v1=CODE`, with the hexadecimal HMAC-SHA-256 of `SECONDS.BODY`.
    /// Each further secret adds a `v1`. That of `secret` comes last, where receivers that expect only one find it.
    func signature(secret: String, further: [String] = [], atSeconds seconds: Int64) -> String {
        let codes = (further + [secret]).map {
            Digests.hmacSHA256(Array("\(seconds).".utf8) + body, key: Array($0.utf8))
        }
        return "t=\(seconds)" + codes.map { ",v1=\(Hex.text($0))" }.joined()
    }
}
