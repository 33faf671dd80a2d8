import StormoClient
import Wire
import WireTransport

/// Gives each cluster secret its own key for sessions and tickets, so that a rotation ends all that the old secret could sign.
///
/// Releases before 0.5.0 sign with the stored key itself. That key therefore stays the key of the first secret that meets it.
struct SigningKey: Sendable {
    private static let key = SystemKeys.gateway.key("signing-key")
    private static let firstSecretKey = SystemKeys.gateway.key("signing-secret")
    /// 256 bits, as HS256 wants.
    private static let bytes = 32

    let stored: [UInt8]
    /// A fingerprint of the secret whose key is `stored`.
    let firstSecret: [UInt8]

    /// The key of one secret.
    func key(of secret: [UInt8]) -> [UInt8] {
        Self.derive("fingerprint", stored, secret) == firstSecret ? stored : Self.derive("sessions", stored, secret)
    }

    /// The keys that gateways keep copies of.
    static func copiedKeys() -> [CopiedKey] { [key, firstSecretKey].map { CopiedKey($0, isConstant: true) } }

    /// Reads both parts, and makes those that are missing. Every gateway gets the same.
    static func load(from client: StormoClient, secret: [UInt8]) async throws(ClientError) -> SigningKey {
        let stored = try await value(of: key, or: (0..<bytes).map { _ in .random(in: .min ... .max) }, in: client)
        let own = derive("fingerprint", stored, secret)
        do {
            return SigningKey(stored: stored, firstSecret: try await value(of: firstSecretKey, or: own, in: client))
        } catch {
            // A full disk must not stop sign-ins after an upgrade.
            guard try await client.get(firstSecretKey) == nil else { throw error }
            return SigningKey(stored: stored, firstSecret: own)
        }
    }

    private static func derive(_ purpose: String, _ stored: [UInt8], _ secret: [UInt8]) -> [UInt8] {
        Digests.hmacSHA256(Array("\(purpose):".utf8) + secret, key: stored)
    }

    private static func value(
        of key: Key, or first: [UInt8], in client: StormoClient
    ) async throws(ClientError) -> [UInt8] {
        if let stored = try await CopiedKey(key, isConstant: true).value(in: client) { return stored }
        let update = try await client.update(key) { $0 == nil ? .set(first) : .keep }
        guard let stored = update.value else { throw .overloaded("others keep deleting the key that signs tokens") }
        return stored.value
    }
}
