import Wire

/// The refusal of a peer that shares no protocol version with a node. Reports on peers carry only its text, which every release begins
/// in the same way.
package struct VersionMismatch: Hashable, Sendable {
    /// The version of the node that refuses.
    package let own: UInt16
    /// The highest version that the peer has offered.
    package let offered: UInt16
    /// Whether the peer is a gateway.
    package let isOfGateway: Bool

    /// Returns nil for the text of any other failure.
    package init?(in text: String) {
        guard let match = text.firstMatch(of: /speaks protocol version (\d+), you speak \d+ to (\d+): (.*)/),
            let own = UInt16(match.1), let offered = UInt16(match.2)
        else { return nil }
        (self.own, self.offered, isOfGateway) = (own, offered, match.3.hasPrefix("the gateway '"))
    }

    /// The releases that speak a version, for people.
    package static func releases(of version: UInt16) -> String {
        switch version {
        case ...1: "0.8.0 or earlier"
        case 2: "0.9.0"
        default: "a release after 0.9.0"
        }
    }

    static func text(of node: String, refusing hello: Hello) -> String {
        let peer = "the \(hello.identity.role) '\(hello.identity.name)' runs \(releases(of: hello.versionMax))"
        return
            "'\(node)' speaks protocol version \(Handshake.version), you speak \(hello.versionMin) to \(hello.versionMax): "
            + "\(peer), and '\(node)' runs \(releases(of: Handshake.version)); upgrade the older hosts, and restart their services"
    }
}
