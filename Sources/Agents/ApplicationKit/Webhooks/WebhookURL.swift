import FoundationEssentials
import NIOCore

/// The address of a webhook.
package struct WebhookURL: Hashable, Sendable, CustomStringConvertible {
    /// Whether the scheme is `https`.
    package let isSecure: Bool
    /// Host and port as they were given, for the `Host` header.
    let authority: String
    /// A name or an address, without brackets.
    let host: String
    let port: Int
    /// The path with its query.
    package let path: String
    /// The whole address as it was given. It is a secret.
    package let text: String

    /// Reads `http://host:port/path` or `https://…`, with an IPv6 address in brackets; nil for anything else.
    package init?(_ text: String) {
        guard let url = try? ServerURL(text, schemes: ["https", "http"]) else { return nil }
        isSecure = url.scheme == "https"
        (authority, host, port) = (url.authority, url.host, url.port ?? (url.scheme == "https" ? 443 : 80))
        path = url.target.hasPrefix("/") ? String(url.target) : "/" + url.target
        self.text = text
    }

    /// The name for TLS to indicate; nil for an address, which must not be sent (RFC 6066, section 3).
    var serverName: String? { (try? SocketAddress(ipAddress: host, port: port)) == nil ? host : nil }

    /// Returns the address that a reference such as a `Location` header names, relative to this one (RFC 3986, section 5.2).
    /// Its query stays as it is, for the reason of ``ServerURL/rest``.
    package func resolving(_ reference: String) -> WebhookURL? {
        let head = reference.prefix { !"/?#".contains($0) }
        if head.contains(":") { return WebhookURL(head.lowercased() + reference.dropFirst(head.count)) }
        guard !reference.isEmpty, !reference.hasPrefix("#"), ServerURL.isPrintable(reference) else { return nil }
        let (place, base) = (reference.prefix { !"?#".contains($0) }, String(text.prefix { !"?#".contains($0) }))
        let resolved = place.isEmpty ? base : URL(string: String(place), relativeTo: URL(string: base))?.absoluteString
        return resolved.flatMap { WebhookURL($0 + reference[place.endIndex...]) }
    }

    private var scheme: String { isSecure ? "https" : "http" }

    /// For logs and dead letters: without path and query, which are the credentials of many services.
    package var description: String { "\(scheme)://\(authority)\(path == "/" ? "" : "/…")" }
}
