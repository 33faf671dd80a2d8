package import Certificates
import Wire

/// The verified certificate of a connection's other side.
package struct PeerCertificate: Sendable, Hashable, CustomStringConvertible {
    package let name: String
    /// See ``Certificate/serialNumber``.
    package let serialNumber: String
    package let role: CertificateRole

    /// Its words in logs.
    package var description: String { "certificate '\(name)' (\(serialNumber))" }

    /// Why its holder must not go on with the handshake; nil if it may. `hello` is the holder's, if that has just arrived.
    func refusal(of hello: Hello?, by credentials: Credentials) -> ErrorMessage? {
        if credentials.isRevoked(self) {
            return ErrorMessage(
                code: .badCertificate, detail: "the \(self) was revoked: `stormo cert renew` issues another one")
        }
        // Nodes take a peer with an id for one of them, whatever its role.
        guard role != .host, let hello,
            hello.identity.role == .node || hello.identity.id != .none || hello.purpose != .client
        else { return nil }
        return ErrorMessage(
            code: .badCertificate,
            detail: "your \(self) is not a host's, so it cannot act as a node: make one with `stormo cert node`")
    }
}
