import StormoClient
import Wire
import WireTransport

/// What the gateways of a cluster share about sessions.
protocol SessionStore: Sendable {
    /// The cluster secrets that are accepted now. The first one signs.
    var secrets: [[UInt8]] { get }
    func signingKey() async throws(ClientError) -> SigningKey
    /// Whether the session with this digest was signed out.
    func isEnded(_ digest: String) async throws(ClientError) -> Bool
    /// Whether the session's sign-out would be among the keys that an otherwise working cluster has lost.
    func isOutOfReach(_ digest: String) -> Bool
    /// Whether most nodes work, so that a sign-out without a quorum is one of few such keys.
    var isLackOfQuorumLocal: Bool { get }
    /// Signs a session out. The mark may go after `forMs`.
    func end(_ digest: String, forMs: UInt64) async throws(ClientError)
}

/// Keeps it in system keys.
struct ClusterSessionStore: SessionStore {
    let client: StormoClient

    var secrets: [[UInt8]] { client.configuration.credentials.current.secrets }

    func signingKey() async throws(ClientError) -> SigningKey {
        try await SigningKey.load(from: client, secret: secrets[0])
    }

    func isEnded(_ digest: String) async throws(ClientError) -> Bool { try await client.get(key(digest)) != nil }

    func isOutOfReach(_ digest: String) -> Bool { client.testForLostKeys?(key(digest)) ?? false }

    var isLackOfQuorumLocal: Bool { client.isLackOfQuorumLocal }

    func end(_ digest: String, forMs: UInt64) async throws(ClientError) {
        try await client.put(key(digest), [], ttlMs: min(forMs, WireLimits.ttlMsRange.upperBound))
    }

    private func key(_ digest: String) -> Key { SystemKeys.gateway.key("ended-session/\(digest)") }
}
