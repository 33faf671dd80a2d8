import StormoClient
import Synchronization
import Wire
import WireTransport

/// The length of each lock's present lease, so that any gateway can renew it without being told.
///
/// The lock's own key cannot tell: its version may be older than the write, and clients of the wire protocol read its value. So the
/// length is kept in a key beside it, as the token and the milliseconds in text. A lease without such a key has the default length.
final class LeaseTerms: Sendable {
    struct Term {
        let ttlMs: UInt64
        /// When the key that holds it expires, in milliseconds since 1970.
        let keptUntilMs: UInt64
    }

    /// The length of a lease when the request does not say, in ms.
    static let defaultMs: UInt64 = 30_000
    /// How long a term is kept beyond its lease, in ms. Renewals rewrite it when half of this is left.
    private static let spareMs: UInt64 = 600_000

    /// How often a deferred write tries to replace the terms of earlier holders.
    private static let attemptsMax = 3

    struct Holding: Hashable {
        let name: String
        let token: Ballot
    }

    private let client: StormoClient
    private let deferred: DeferredAnswers
    /// The lengths in ms that `deferred` has yet to store, which also bounds their number.
    private let unstored = Mutex([Holding: UInt64]())

    init(client: StormoClient) { (self.client, deferred) = (client, DeferredAnswers(store: client)) }

    /// The prefix is as long as that of a lock's key, so every name fits.
    private func key(_ name: String) -> Key { SystemKeys.term.key("\(name)") }

    /// Nil if no length is stored for this token.
    func term(of name: String, token: Ballot) async throws(ClientError) -> Term? {
        let waiting = unstored.withLock { $0[Holding(name: name, token: token)] }
        if let stored = try await client.get(key(name)).flatMap(Self.parse), stored.token == token {
            return stored.term
        }
        return waiting.map { Term(ttlMs: $0, keptUntilMs: 0) }
    }

    private static func parse(_ stored: VersionedValue) -> (token: Ballot, term: Term)? {
        let words = String(decoding: stored.value, as: UTF8.self).split(separator: " ")
        guard words.count == 2, let token = Ballot(words[0]), let ttlMs = UInt64(words[1]) else { return nil }
        return (token, Term(ttlMs: ttlMs, keptUntilMs: stored.expiryMs ?? .max))
    }

    private static func value(_ ttlMs: UInt64, token: Ballot) -> [UInt8] { Array("\(token) \(ttlMs)".utf8) }

    /// Stores the length of a lease that has just begun or been renewed, unless `stored` already yields it for the whole lease.
    func record(_ ttlMs: UInt64, of name: String, token: Ballot, replacing stored: Term?) async throws(ClientError) {
        let isCurrent =
            stored.map { $0.ttlMs == ttlMs && $0.keptUntilMs > client.timeOfDayMs + ttlMs + Self.spareMs / 2 }
            ?? (ttlMs == Self.defaultMs)
        guard !isCurrent else { return }
        try await client.put(key(name), Self.value(ttlMs, token: token), ttlMs: ttlMs + Self.spareMs)
    }

    /// Stores the length of a new lease shortly, together with other deferred writes. Returns false if too many of them wait.
    func recordLater(_ ttlMs: UInt64, of name: String, token: Ballot) -> Bool {
        guard ttlMs != Self.defaultMs else { return true }
        let lease = Holding(name: name, token: token)
        unstored.withLock { $0[lease] = ttlMs }
        let isDeferred = deferred.add(bytes: name.utf8.count) { [self] in
            if unstored.withLock({ $0[lease] != nil }) { try? await recordUnlessSuperseded(ttlMs, of: lease) }
            forget(name, token: token)
        }
        if !isDeferred { forget(name, token: token) }
        return isDeferred
    }

    /// Spares the deferred write of a lease that has ended.
    func forget(_ name: String, token: Ballot) { unstored.withLock { $0[Holding(name: name, token: token)] = nil } }

    /// A renewal or a later holder may have stored a length meanwhile, and a late write must not replace that.
    func recordUnlessSuperseded(_ ttlMs: UInt64, of lease: Holding) async throws(ClientError) {
        var condition = Condition.absent
        for _ in 0..<Self.attemptsMax {
            let answer = try await client.compareAndSet(
                key(lease.name), Self.value(ttlMs, token: lease.token), if: condition, ttlMs: ttlMs + Self.spareMs)
            guard !answer.applied else { return }
            let found = VersionedValue(answer.current)
            if let stored = found.flatMap(Self.parse), stored.token >= lease.token { return }
            condition = found.map { .version($0.version) } ?? .absent
        }
    }
}
