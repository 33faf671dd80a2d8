package import Settings

/// How webhooks are reached: through which proxy, and with which credentials.
package struct WebhookAccess: Sendable {
    private var proxy: WebhookURL?
    private var directHosts: [ProxyException] = []
    private var credentials: [(origin: WebhookURL, value: String)] = []

    /// Direct connections without credentials.
    package init() {}

    /// Uses an HTTP proxy for all hosts but `direct`, which are separated by commas and include their subdomains.
    package mutating func setProxy(_ text: String, except direct: String) throws(ValueProblem) {
        guard let url = WebhookURL(text), !url.isSecure, url.path == "/" else {
            throw ValueProblem(expected: "http://HOST:PORT, without a user or a path")
        }
        proxy = url
        directHosts = direct.split { $0 == "," || $0.isWhitespace }.map(ProxyException.init)
    }

    /// Reads entries `ORIGIN=VALUE` that are separated by commas. The error does not repeat them.
    package mutating func setCredentials(_ text: String) throws(ValueProblem) {
        for entry in text.split(separator: ",") {
            let parts = entry.split(separator: "=", maxSplits: 1).map { Text.trimmed($0) }
            guard parts.count == 2, let origin = WebhookURL(parts[0]), origin.path == "/",
                parts[1].utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7F })
            else {
                throw ValueProblem(expected: "entries such as https://HOST:PORT=Bearer TOKEN, without a path")
            }
            credentials.append((origin, parts[1]))
        }
    }

    func proxy(for url: WebhookURL) -> WebhookURL? {
        directHosts.contains { $0.covers(url) } ? nil : proxy
    }

    /// Credentials belong to one origin, so neither another destination nor a redirect receives them.
    func authorization(for url: WebhookURL) -> String? {
        credentials.first { origin, _ in
            (origin.isSecure, origin.host.lowercased(), origin.port) == (url.isSecure, url.host.lowercased(), url.port)
        }?.value
    }
}
