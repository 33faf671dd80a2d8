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
public enum Handshake {
    /// The version that this code speaks.
    public static let version: UInt16 = 1
    /// Length of a nonce.
    public static let nonceBytes = 32
    /// Length of a proof.
    public static let proofBytes = 32
    /// Label of the connecting side's proof.
    public static let connectorLabel = "stormo/1 connector"
    /// Label of the listening side's proof: another one, so that no proof can be reflected.
    public static let listenerLabel = "stormo/1 listener"
}
