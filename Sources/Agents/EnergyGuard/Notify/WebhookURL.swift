import NIOCore

/// An address that alerts are posted to.
package struct WebhookURL: Hashable, Sendable, CustomStringConvertible {
    let isSecure: Bool
    /// Host and port as they were given, for the `Host` header.
    let authority: String
    /// A name or an address, without brackets.
    let host: String
    let port: Int
    let path: String
    /// The whole address as it was given.
    let text: String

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

    /// For logs and dead letters: without path and query, which are the credentials of many services.
    package var description: String { "\(isSecure ? "https" : "http")://\(authority)\(path == "/" ? "" : "/…")" }
}
