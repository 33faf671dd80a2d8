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
    func signature(secret: String, atSeconds seconds: Int64) -> String {
        let code = Digests.hmacSHA256(Array("\(seconds).".utf8) + body, key: Array(secret.utf8))
        return "t=\(seconds),v1=\(Hex.text(code))"
    }
}
