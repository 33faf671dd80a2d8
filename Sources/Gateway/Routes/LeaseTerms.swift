import StormoClient
import Wire
import WireTransport

/// The length of each lock's present lease, so that any gateway can renew it without being told.
///
/// The lock's own key cannot tell: its version may be older than the write, and clients of the wire protocol read its value. So the
/// length is kept in a key beside it, as the token and the milliseconds in text. A lease without such a key has the default length.
struct LeaseTerms {
    struct Term {
        let ttlMs: UInt64
        /// When the key that holds it expires, in milliseconds since 1970.
        let keptUntilMs: UInt64
    }

    /// The length of a lease when the request does not say, in ms.
    static let defaultMs: UInt64 = 30_000
    /// How long a term is kept beyond its lease, in ms. Renewals rewrite it when half of this is left.
    private static let spareMs: UInt64 = 600_000

    let client: StormoClient

    /// The prefix is as long as that of a lock's key, so every name fits.
    private func key(_ name: String) -> Key { SystemKeys.term.key("\(name)") }

    /// Nil if no length is stored for this token.
    func term(of name: String, token: Ballot) async throws(ClientError) -> Term? {
        guard let stored = try await client.get(key(name)) else { return nil }
        let words = String(decoding: stored.value, as: UTF8.self).split(separator: " ")
        guard words.count == 2, Ballot(words[0]) == token, let ttlMs = UInt64(words[1]) else { return nil }
        return Term(ttlMs: ttlMs, keptUntilMs: stored.expiryMs ?? .max)
    }

    /// Stores the length of a lease that has just begun or been renewed, unless `stored` already yields it for the whole lease.
    func record(_ ttlMs: UInt64, of name: String, token: Ballot, replacing stored: Term?) async throws(ClientError) {
        let isCurrent =
            stored.map { $0.ttlMs == ttlMs && $0.keptUntilMs > client.timeOfDayMs + ttlMs + Self.spareMs / 2 }
            ?? (ttlMs == Self.defaultMs)
        guard !isCurrent else { return }
        try await client.put(key(name), Array("\(token) \(ttlMs)".utf8), ttlMs: ttlMs + Self.spareMs)
    }
}
