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
        let schemes = [("https://", true, 443), ("http://", false, 80)]
        guard let (scheme, isSecure, usualPort) = schemes.first(where: { text.hasPrefix($0.0) }) else { return nil }
        let rest = text.dropFirst(scheme.count).prefix { $0 != "#" }
        let authority = rest.prefix { $0 != "/" && $0 != "?" }
        guard !authority.contains("@"), text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else { return nil }
        let bracket = authority.hasPrefix("[") ? authority.firstIndex(of: "]") : nil
        let host = bracket.map { authority[..<$0].dropFirst() } ?? authority.prefix { $0 != ":" && $0 != "[" }
        let behind = authority[host.endIndex...].dropFirst(bracket == nil ? 0 : 1)
        guard !host.isEmpty, behind.isEmpty || behind.hasPrefix(":"),
            let port = behind.isEmpty ? usualPort : Int(behind.dropFirst()), (1...65_535).contains(port)
        else { return nil }
        self.isSecure = isSecure
        self.authority = String(authority)
        self.host = String(host)
        self.port = port
        let target = rest[authority.endIndex...]
        path = target.hasPrefix("/") ? String(target) : "/" + target
        self.text = text
    }

    /// The name for TLS to indicate; nil for an address, which must not be sent (RFC 6066, section 3).
    var serverName: String? { (try? SocketAddress(ipAddress: host, port: port)) == nil ? host : nil }

    /// Returns the address that a reference such as a `Location` header names, relative to this one (RFC 3986, section 5.2).
    /// Dot segments are left to the server.
    package func resolving(_ reference: String) -> WebhookURL? {
        let head = reference.prefix { !"/?#".contains($0) }
        if head.contains(":") { return WebhookURL(head.lowercased() + reference.dropFirst(head.count)) }
        if reference.hasPrefix("//") { return WebhookURL("\(scheme):\(reference)") }
        let file = path.prefix { $0 != "?" }
        let base: Substring
        switch reference.first {
        case nil, "#": return nil
        case "/": base = ""
        case "?": base = file
        default: base = file[...(file.lastIndex(of: "/") ?? file.startIndex)]
        }
        return WebhookURL("\(scheme)://\(authority)\(base)\(reference)")
    }

    private var scheme: String { isSecure ? "https" : "http" }

    /// For logs and dead letters: without path and query, which are the credentials of many services.
    package var description: String { "\(scheme)://\(authority)\(path == "/" ? "" : "/…")" }
}
