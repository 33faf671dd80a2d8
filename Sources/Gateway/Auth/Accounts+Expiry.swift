extension Accounts {
    /// A token that ends sooner should be rotated, in milliseconds: as for certificates, people are away for some weeks.
    private static let expiryNoticeMs: UInt64 = 21 * 86_400_000

    /// The tokens that will expire, with the milliseconds that each has left, the first to expire first.
    func remainingLifetimes(nowMs: UInt64) -> [(name: String, ms: UInt64)] {
        tokens.compactMap { token in token.expiresMs.flatMap { $0 > nowMs ? (name: token.name, ms: $0 - nowMs) : nil } }
            .sorted { $0.ms < $1.ms }
    }

    /// Those of them that need a rotation soon.
    package func expiringTokens(nowMs: UInt64) -> [(name: String, ms: UInt64)] {
        remainingLifetimes(nowMs: nowMs).filter { $0.ms < Self.expiryNoticeMs }
    }
}
