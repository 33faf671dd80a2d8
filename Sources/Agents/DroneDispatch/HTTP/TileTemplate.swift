import Settings

/// The URL of a server's raster tiles in the XYZ scheme, such as `https://tiles.example.org/{z}/{x}/{y}.png`.
struct TileTemplate: Sendable, Hashable {
    /// The template as the page uses it. `{s}` is replaced by the subdomain `a`, so that all tiles have one origin.
    let url: String
    /// Scheme, host and port. It has no character that could end a source in a content security policy.
    let origin: String

    private static let bytesMax = 2_048
    /// `{-y}` counts rows from the south, and `{r}` is `@2x` on a high-resolution screen.
    private static let placeholders = ["{z}", "{x}", "{y}", "{-y}", "{r}"]

    init(_ text: String) throws(ValueProblem) {
        guard text.utf8.count <= Self.bytesMax, text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            throw Self.problem("a URL of at most \(Self.bytesMax) ASCII characters without spaces")
        }
        url = text.replacing("{s}", with: "a")
        guard let scheme = ["https://", "http://"].first(where: url.hasPrefix) else {
            throw Self.problem("a URL that begins with https:// or http://")
        }
        let rest = url.dropFirst(scheme.count)
        let authority = rest.prefix { !"/?#".contains($0) }
        try Self.check(authority: authority)
        try Self.check(path: rest.dropFirst(authority.count).prefix { $0 != "#" })
        origin = scheme + authority
    }

    private static func check(authority: Substring) throws(ValueProblem) {
        guard !authority.contains("@") else {
            throw problem("a URL without a user and password, which browsers do not send for images")
        }
        let parts = authority.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        let isHost = parts[0].split(separator: ".", omittingEmptySubsequences: false).allSatisfy { label in
            !label.isEmpty && label.allSatisfy { $0.isLetter || $0.isNumber || $0 == "-" }
        }
        let isPort = parts.dropFirst().allSatisfy { $0.allSatisfy(\.isNumber) && UInt16($0) ?? 0 > 0 }
        guard isHost, isPort else {
            throw problem("a host name or an IPv4 address, optionally with a port from 1 to 65535")
        }
    }

    private static func check(path: Substring) throws(ValueProblem) {
        for name in ["z", "x", "y"] where !path.replacing("{-y}", with: "{y}").contains("{\(name)}") {
            throw problem("a URL with the placeholder {\(name)}")
        }
        let others = placeholders.reduce(String(path)) { $0.replacing($1, with: "") }
        guard !others.contains("{"), !others.contains("}") else {
            throw problem("no placeholder other than {s}, \(placeholders.joined(separator: ", "))")
        }
    }

    private static func problem(_ expected: String) -> ValueProblem {
        ValueProblem(expected: "\(expected), as in https://tiles.example.org/{z}/{x}/{y}.png")
    }
}
