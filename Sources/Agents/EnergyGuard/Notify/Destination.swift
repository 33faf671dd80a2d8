import ApplicationKit
import Settings

/// A receiver of alerts, as the operator's settings name it: `https://…`, `FORMAT+https://…` or `mailto:ADDRESS`.
struct Destination: Equatable, Sendable, CustomStringConvertible {
    enum Format: String, CaseIterable, Codable, Sendable {
        case json, slack, teams, ntfy, alertmanager, email
    }

    enum Target: Equatable, Sendable {
        case json(WebhookURL)
        case slack(WebhookURL)
        case teams(WebhookURL)
        case ntfy(WebhookURL)
        case alertmanager(WebhookURL)
        case email(MailAddress)
    }

    private static let alertmanagerPath = "api/v2/alerts"

    let target: Target
    let format: Format
    /// Derived from the whole entry, so a changed entry is a new destination.
    let id: String
    /// The address without path and query, which are the credentials of most services.
    let description: String
    let usesTLS: Bool

    /// The name is the same as in release 0.1.0 for a plain URL, so its undelivered alerts survive an upgrade.
    var consumerGroup: String { Self.groupPrefix + id }

    static let groupPrefix = "energyguard-webhook-"

    /// Reads one entry. The error does not repeat it, because it may be a secret.
    init(_ entry: String) throws(ValueProblem) {
        id = TopicRelay.receiverID(of: entry)
        if entry.hasPrefix("mailto:") {
            guard let address = MailAddress(entry.dropFirst("mailto:".count)) else {
                throw ValueProblem(expected: "one address after each mailto:, as in mailto:desk@example.org")
            }
            (target, format, description, usesTLS) = (.email(address), .email, address.text, false)
            return
        }
        let plus = entry.prefix { $0 != ":" }.firstIndex(of: "+")
        let rest = plus.map { entry[$0...].dropFirst() } ?? entry[...]
        guard let url = WebhookURL(String(rest)) else {
            let hasCredentials =
                rest.split(separator: "/").prefix(2).last?.contains("@") == true && rest.contains("://")
            throw ValueProblem(
                expected: hasCredentials
                    ? "a URL without credentials; put them into energy.webhook-authorization instead"
                    : "https://HOST/PATH, http://HOST/PATH, FORMAT+https://HOST/PATH or mailto:ADDRESS")
        }
        switch plus.map({ String(entry[..<$0]) }) {
        case nil: (target, format) = (.json(url), .json)
        case "slack": (target, format) = (.slack(url), .slack)
        case "teams": (target, format) = (.teams(url), .teams)
        case "ntfy": (target, format) = (.ntfy(url), .ntfy)
        case "alertmanager": (target, format) = (.alertmanager(Self.alertsEndpoint(of: url)), .alertmanager)
        default: throw ValueProblem(expected: "slack, teams, ntfy or alertmanager before the +")
        }
        (description, usesTLS) = (url.description, url.isSecure)
    }

    /// Reads entries that are separated by commas.
    static func list(_ text: String) throws(ValueProblem) -> [Destination] {
        var destinations: [Destination] = []
        for (index, entry) in text.split(separator: ",").enumerated() {
            do { destinations.append(try Destination(Text.trimmed(entry))) } catch {
                throw ValueProblem(expected: "\(error.expected) (entry \(index + 1))")
            }
        }
        return destinations
    }

    /// Accepts Alertmanager's base URL as well as that of its API.
    private static func alertsEndpoint(of url: WebhookURL) -> WebhookURL {
        let file = url.path.prefix { $0 != "?" }
        guard !file.hasSuffix(alertmanagerPath) else { return url }
        let separator = file.hasSuffix("/") ? "" : "/"
        return url.resolving("\(file)\(separator)\(alertmanagerPath)\(url.path[file.endIndex...])") ?? url
    }
}
