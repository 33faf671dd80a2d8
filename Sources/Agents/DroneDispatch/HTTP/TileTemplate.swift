import ApplicationKit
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
        guard text.utf8.count <= Self.bytesMax else { throw Self.problem(.characters) }
        url = text.replacing("{s}", with: "a")
        let server: ServerURL
        do { server = try ServerURL(url, schemes: ["https", "http"]) } catch { throw Self.problem(error) }
        // The host is decoded, so this examines the text that becomes the origin.
        let name = server.authority.prefix { $0 != ":" }
        let isName = name.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { label in
            !label.isEmpty && label.allSatisfy { $0.isLetter || $0.isNumber || $0 == "-" }
        }
        guard isName else { throw Self.problem(.address) }
        try Self.check(path: server.target)
        origin = server.origin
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

    private static func problem(_ defect: ServerURL.Defect) -> ValueProblem {
        switch defect {
        case .characters: problem("a URL of at most \(bytesMax) ASCII characters without spaces")
        case .scheme: problem("a URL that begins with https:// or http://")
        case .credentials: problem("a URL without a user and password, which browsers do not send for images")
        case .address: problem("a host name or an IPv4 address, optionally with a port from 1 to 65535")
        }
    }

    private static func problem(_ expected: String) -> ValueProblem {
        ValueProblem(expected: "\(expected), as in https://tiles.example.org/{z}/{x}/{y}.png")
    }
}
