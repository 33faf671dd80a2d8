import StormoClient
import Wire

/// The key that signs tokens: one for all gateways, kept in the cluster, made by the gateway that needs it first.
enum SigningKey {
    /// Where it is.
    static let key = SystemKeys.gateway.key("signing-key")
    /// 256 bits, as HS256 wants.
    static let bytes = 32

    /// The key; made when there is none, the same for every caller.
    static func load(from client: StormoClient) async throws(ClientError) -> [UInt8] {
        let update = try await client.update(key) { present in
            var generator = SystemRandomNumberGenerator()
            return present == nil ? .set((0..<bytes).map { _ in .random(in: .min ... .max, using: &generator) }) : .keep
        }
        guard let stored = update.value else { throw .overloaded("others keep deleting the key that signs tokens") }
        return stored.value
    }
}
