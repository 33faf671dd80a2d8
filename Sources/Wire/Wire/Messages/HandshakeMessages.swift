/// The identity of a cluster, made when it was bootstrapped; all zero before.
public struct ClusterID: Hashable, Sendable, CustomStringConvertible {
    /// Upper half.
    public let high: UInt64
    /// Lower half.
    public let low: UInt64

    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// Not bootstrapped yet.
    public static let none = ClusterID(high: 0, low: 0)

    /// Thirty-two hexadecimal digits.
    public var description: String { Hex.fixed(high) + Hex.fixed(low) }
}

/// Constants of the handshake.
package enum Handshake {
    /// The version that nodes, gateways and agents speak. It rises with each change of a message between nodes, or of a format that they share.
    package static let version: UInt16 = 2
    /// The version of commands and users' programs, which every release serves.
    package static let clientVersion: UInt16 = 1
    /// The bits that a node confirms in `challenge`. A client of 0.8.0 does without whatever a missing one stands for.
    package static let features: UInt64 = 0x1F_FD97
    /// The bit by which a client asks for the announcements of its bounded writes.
    package static let announcementsFeature: UInt64 = 1 << 18
    /// Length of a nonce.
    package static let nonceBytes = 32
    /// Label of the connecting side's proof.
    package static let connectorLabel = "stormo/1 connector"
    /// Label of the listening side's proof: another one, so that no proof can be reflected.
    package static let listenerLabel = "stormo/1 listener"
}
