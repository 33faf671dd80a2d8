import FoundationEssentials

/// A URL that names a server, without a user or a password.
package struct ServerURL: Hashable, Sendable {
    /// Why a text is refused.
    package enum Defect: Error {
        case characters, scheme, credentials, address
    }

    /// One of the accepted schemes.
    package let scheme: String
    /// Host and port as they were given.
    package let authority: String
    /// A name or an address, without brackets.
    package let host: String
    /// From 1 to 65,535, if the URL has one.
    package let port: Int?
    /// Path, query and fragment as they were given. Beside a character such as `[` or `{`, Foundation would encode every `%` again.
    package let rest: String

    /// Reads `SCHEME://HOST[:PORT]…` in printable ASCII, with an IPv6 address in brackets.
    package init(_ text: String, schemes: [String]) throws(Defect) {
        guard Self.isPrintable(text) else { throw .characters }
        guard let scheme = schemes.first(where: { text.hasPrefix("\($0)://") }) else { throw .scheme }
        let authority = text.dropFirst("\(scheme)://".count).prefix { !"/?#".contains($0) }
        guard !authority.contains("@") else { throw .credentials }
        guard let parts = URLComponents(string: "//\(authority)"), !authority.hasSuffix(":"),
            let host = parts.host?.filter({ !"[]".contains($0) }), !host.isEmpty, Self.isPrintable(host),
            parts.rangeOfPort == nil || (1...65_535).contains(parts.port ?? 0)
        else { throw .address }
        (self.scheme, self.authority, self.host, port) = (scheme, String(authority), host, parts.port)
        rest = String(text[authority.endIndex...])
    }

    static func isPrintable(_ text: String) -> Bool { text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F } }

    /// Scheme, host and port.
    package var origin: String { "\(scheme)://\(authority)" }

    /// Path and query.
    package var target: Substring { rest.prefix { $0 != "#" } }
}
