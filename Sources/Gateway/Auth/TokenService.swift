import FoundationEssentials
import StormoClient

/// Makes and checks the tokens of `/login`.
actor TokenService {
    private let loadKey: @Sendable () async throws(ClientError) -> [UInt8]
    private let lifetimeSeconds: Int
    private let rememberedMax: Int
    private var key: [UInt8]?
    private var remembered: [String: SessionToken] = [:]

    /// Tokens signed with the key that `loadKey` gives; it is asked until it has given one.
    init(
        lifetimeSeconds: Int, rememberedMax: Int, loadKey: @escaping @Sendable () async throws(ClientError) -> [UInt8]
    ) {
        self.lifetimeSeconds = lifetimeSeconds
        self.rememberedMax = rememberedMax
        self.loadKey = loadKey
    }

    /// Fetches the signing key, when that has not been done.
    func prepare() async throws(ClientError) { _ = try await signingKey() }

    func signingKey() async throws(ClientError) -> [UInt8] {
        if let key { return key }
        let loaded = try await loadKey()
        key = loaded
        return loaded
    }

    /// A token for a user.
    func issue(to user: GatewayUser, now: Date = Date()) async throws(ClientError) -> String {
        let issued = Int64(now.timeIntervalSince1970)
        let token = SessionToken(
            name: user.name, role: user.role.name, issued: issued, expires: issued + Int64(lifetimeSeconds))
        return token.signed(with: try await signingKey())
    }

    /// What a good token says; nil for a token that is not good.
    func session(in text: String, now: Date = Date()) async throws(ClientError) -> SessionToken? {
        let nowSeconds = Int64(now.timeIntervalSince1970)
        if let known = remembered[text] {
            if known.expires > nowSeconds { return known }
            remembered[text] = nil
            return nil
        }
        guard SessionToken.hasForm(text) else { return nil }
        guard let token = SessionToken(text, signedWith: try await signingKey()), token.expires > nowSeconds else {
            return nil
        }
        if remembered.count >= rememberedMax { remembered.removeAll(keepingCapacity: true) }
        remembered[text] = token
        return token
    }
}
