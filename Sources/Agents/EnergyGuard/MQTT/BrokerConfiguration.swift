import ApplicationKit
import Wire

/// The address of a broker: `mqtt://HOST[:PORT]`, or `mqtts://HOST[:PORT]` for TLS.
struct BrokerURL: Equatable, Sendable, CustomStringConvertible {
    let address: HostPort
    let usesTLS: Bool

    init?(_ text: String) {
        guard let url = try? ServerURL(text, schemes: ["mqtts", "mqtt"]), ["", "/"].contains(url.rest) else {
            return nil
        }
        usesTLS = url.scheme == "mqtts"
        address = HostPort(host: url.host, port: url.port ?? (url.scheme == "mqtts" ? 8_883 : 1_883))
    }

    var description: String { "\(usesTLS ? "mqtts" : "mqtt")://\(address)" }
}

/// How an agent connects to its broker.
struct BrokerConfiguration: Sendable {
    var url: BrokerURL
    /// The name of the session, under which the broker queues messages while the agent is away.
    var clientID = "stormo"
    var topics = ["#"]
    var user: String?
    var password: String?
    /// The paths of PEM files. Without authorities, those of the system are trusted.
    var authoritiesPath: String?
    var certificatePath: String?
    var keyPath: String?

    /// The first and the longest pause before the broker is tried again, ms.
    var pausesMs: ClosedRange<UInt64> = 500...10_000
    /// How long a standby agent waits for one that has died, ms.
    var leaseMs: UInt64 = 6_000

    /// Whether a text is a topic filter: `+` stands for a whole level, and `#` for the last.
    static func isTopicFilter(_ text: String) -> Bool {
        let levels = text.split(separator: "/", omittingEmptySubsequences: false)
        return !text.isEmpty && !levels.dropLast().contains("#")
            && levels.allSatisfy { $0.count == 1 || !$0.contains { "+#".contains($0) } }
    }
}
