/// Limits a rate while allowing bursts. Tokens accrue continuously up to the capacity, and `spend` may leave a debt.
package struct TokenBucket: Sendable, Hashable {
    private let perMs: Double
    private let capacity: Double
    private var updatedMs: Int64
    /// The balance at the latest refill; negative while a debt is being repaid.
    package private(set) var tokens: Double

    /// Creates a full bucket.
    package init(perSecond: Double, capacity: Double, nowMs: Int64 = 0) {
        perMs = perSecond / 1_000
        self.capacity = capacity
        updatedMs = nowMs
        tokens = capacity
    }

    /// Creates a full bucket that saves up to one second's tokens.
    package init(perSecond: Int) { self.init(perSecond: Double(perSecond), capacity: Double(perSecond)) }

    /// Whether work that pays with `spend` may begin, as of the latest refill.
    package var hasTokens: Bool { tokens >= 1 }

    /// Adds the tokens that have accrued since the latest refill. A clock that goes back adds none.
    package mutating func refill(nowMs: Int64) {
        guard nowMs > updatedMs else { return }
        tokens = min(capacity, tokens + Double(nowMs - updatedMs) * perMs)
        updatedMs = nowMs
    }

    /// Removes tokens whatever the balance, for work whose cost is known only afterwards.
    package mutating func spend(_ amount: Double) { tokens -= amount }

    /// Removes one token and returns nil, or returns the milliseconds until there is one.
    package mutating func take(nowMs: Int64) -> Int64? {
        refill(nowMs: nowMs)
        guard hasTokens else { return waitMs(for: 1) }
        tokens -= 1
        return nil
    }

    /// The milliseconds from the latest refill until the balance reaches `amount`; `Int64.max` if it never does.
    package func waitMs(for amount: Double) -> Int64 {
        tokens >= amount ? 0 : Int64(exactly: ((amount - tokens) / perMs).rounded(.up)) ?? .max
    }

    /// A full bucket equals a new one, so its owner may drop it.
    package func isFull(nowMs: Int64) -> Bool { tokens + Double(max(0, nowMs - updatedMs)) * perMs >= capacity }
}
