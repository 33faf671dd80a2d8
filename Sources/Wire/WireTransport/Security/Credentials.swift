import Synchronization

/// What this process proves itself with to others, and by what it judges them. Can be replaced at any time: connections that
/// are open stay, and those that are made later go by the new ones.
public final class Credentials: Sendable {
    /// Secrets and certificates that hold together.
    package struct Contents: Sendable {
        /// The cluster secrets. The first is the one that this side proves; the others are accepted too, while one replaces
        /// another.
        package var secrets: [[UInt8]]
        /// This side's certificate and the authorities that may have issued those of others; nil for connections without TLS.
        package var tls: TLSIdentity?
        /// Whether connections without TLS are taken and made as well, while a running cluster changes over.
        package var isTLSOptional = false

        /// Without any secret, everybody who reaches the port gets in.
        package init(secrets: [[UInt8]], tls: TLSIdentity? = nil, isTLSOptional: Bool = false) {
            self.secrets = secrets.isEmpty ? [[]] : secrets
            self.tls = tls
            self.isTLSOptional = isTLSOptional
        }

        /// Whether there is a cluster secret; without one everybody who reaches the port gets in.
        package var hasSecret: Bool { secrets.contains { !$0.isEmpty } }
    }

    private let contents: Mutex<Contents>
    private let usable = Mutex(true)
    private let revoked = Mutex<Set<String>>([])

    /// What holds at first.
    package init(_ contents: Contents) { self.contents = Mutex(contents) }

    /// A cluster secret and no TLS.
    public convenience init(secret: [UInt8]) { self.init(Contents(secrets: [secret])) }

    /// What holds now.
    package var current: Contents { contents.withLock { $0 } }

    /// Whether a new process could be started with what is on disk.
    package var areUsable: Bool { usable.withLock { $0 } }

    /// Notes whether what is on disk can be used.
    package func note(areUsable: Bool) { usable.withLock { $0 = areUsable } }

    /// Refuses the certificates with these serial numbers in all later handshakes.
    package func revoke(serialNumbers: [String]) { revoked.withLock { $0.formUnion(serialNumbers) } }

    /// Whether ``revoke(serialNumbers:)`` has named it.
    package func isRevoked(_ certificate: PeerCertificate) -> Bool {
        revoked.withLock { $0.contains(certificate.serialNumber) }
    }

    /// Gives other ones to the connections that follow.
    package func replace(with new: Contents) { contents.withLock { $0 = new } }
}
