import FoundationEssentials
import StormoClient
import Wire
import WireTransport

/// Makes, checks and ends the tokens of `/login`.
actor TokenService {
    private struct Checked {
        let token: SessionToken
        var isEnded: Bool
        /// By the monotonic clock.
        var atMs: UInt64
    }

    /// How long the mark of a sign-out outlives its session, for gateways whose clocks are late.
    private static let endMarginMs: UInt64 = 60_000

    /// How often a sign-in draws another session, if the first could not be checked for a sign-out.
    private static let redrawsMax = 32

    private let store: any SessionStore
    private let lifetimeSeconds: Int
    private let rememberedMax: Int
    private let maxAgeMs: UInt64
    private var key: SigningKey?
    private var remembered: [String: Checked] = [:]

    /// Checks a session again after `maxAgeMs`: so long it can outlive a sign-out elsewhere, or its secret.
    init(lifetimeSeconds: Int, rememberedMax: Int, maxAgeMs: UInt64, store: any SessionStore) {
        self.lifetimeSeconds = lifetimeSeconds
        self.rememberedMax = rememberedMax
        self.maxAgeMs = maxAgeMs
        self.store = store
    }

    /// Fetches the signing key, when that has not been done.
    func prepare() async throws(ClientError) { _ = try await signingKeys() }

    /// The keys of the accepted secrets. The first one signs.
    func signingKeys() async throws(ClientError) -> [[UInt8]] {
        let loaded = if let key { key } else { try await store.signingKey() }
        key = loaded
        return store.secrets.map(loaded.key)
    }

    /// A token for a user.
    func issue(to user: GatewayUser, now: Date = Date()) async throws(ClientError) -> String {
        let issued = Int64(now.timeIntervalSince1970)
        let key = try await signingKeys()[0]
        func draw() -> String {
            SessionToken(
                name: user.name, role: user.role.name, issued: issued, expires: issued + Int64(lifetimeSeconds),
                id: Hex.fixed(UInt64.random(in: .min ... .max)), passwordSinceMs: user.sinceMs,
                passwordTag: user.passwordTag(key: key)
            ).signed(with: key)
        }
        var text = draw()
        for _ in 0..<Self.redrawsMax {
            guard store.isOutOfReach(Self.digest(text)) else { break }
            text = draw()
        }
        return text
    }

    /// What a good token says; nil for a token that is not good. While the cluster does not answer, a session that is not known to
    /// be signed out holds, so that operators can still open the cluster's page. While most nodes work they can sign in again instead.
    func session(in text: String, now: Date = Date()) async throws(ClientError) -> SessionToken? {
        let (nowSeconds, nowMs) = (Int64(now.timeIntervalSince1970), SystemClock.monotonicMs)
        if let known = remembered[text] {
            guard known.token.expires > nowSeconds, !known.isEnded else { return nil }
            if nowMs < known.atMs + maxAgeMs { return known.token }
            // Concurrent requests go by the last result.
            remembered[text]?.atMs = nowMs
        }
        guard let token = try await verified(text, nowSeconds: nowSeconds) else {
            remembered[text] = nil
            return nil
        }
        var isStored = false
        do { isStored = try await store.isEnded(Self.digest(text)) } catch {
            // Gossip knows stopped nodes, and only the read finds cut links.
            if store.isOutOfReach(Self.digest(text)) || error.lacksQuorum && store.isLackOfQuorumLocal {
                remembered[text] = remembered[text].flatMap { $0.isEnded ? $0 : nil }
                return nil
            }
        }
        let isEnded = isStored || remembered[text]?.isEnded == true
        remember(token, as: text, isEnded: isEnded)
        return isEnded ? nil : token
    }

    /// Ends a session at every gateway, and throws unless the sign-out is stored. Any other text is ignored.
    ///
    /// A session that ``session(in:now:)`` refuses during an outage is valid again afterwards, so only the signature decides here.
    func end(_ text: String, now: Date = Date()) async throws(ClientError) {
        let nowSeconds = Int64(now.timeIntervalSince1970)
        guard remembered[text]?.isEnded != true, let token = try await verified(text, nowSeconds: nowSeconds)
        else { return }
        // A repeated sign-out needs no write, which full disks would refuse.
        if (try? await store.isEnded(Self.digest(text))) != true {
            let leftMs = UInt64(clamping: token.expires - nowSeconds) * 1_000
            try await store.end(Self.digest(text), forMs: leftMs + Self.endMarginMs)
        }
        remember(token, as: text, isEnded: true)
    }

    /// Returns the token if an accepted key has signed it and it has not expired. It may be signed out.
    private func verified(_ text: String, nowSeconds: Int64) async throws(ClientError) -> SessionToken? {
        guard SessionToken.hasForm(text) else { return nil }
        let token = try await signingKeys().compactMap { SessionToken(text, signedWith: $0) }.first
        return token.flatMap { $0.expires > nowSeconds ? $0 : nil }
    }

    private func remember(_ token: SessionToken, as text: String, isEnded: Bool) {
        if remembered.count >= rememberedMax, remembered[text] == nil { remembered.removeAll(keepingCapacity: true) }
        remembered[text] = Checked(token: token, isEnded: isEnded, atMs: SystemClock.monotonicMs)
    }

    /// Of the signed part only, because base 64 can spell one signature in several ways.
    private static func digest(_ text: String) -> String {
        let signed = text.utf8[..<(text.utf8.lastIndex(of: UInt8(ascii: ".")) ?? text.endIndex)]
        return Hex.text(Digests.hmacSHA256(Array(signed), key: Array("stormo session".utf8)))
    }
}
