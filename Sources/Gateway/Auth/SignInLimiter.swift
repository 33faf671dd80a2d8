import Wire

/// Limits attempts to sign in: per name and address, so that a password cannot be guessed, and per address, so that
/// names cannot be tried out. A name is never locked for other addresses.
struct SignInLimiter: Sendable {
    private struct Pair: Hashable {
        let name: String
        let address: String
    }

    private static let newPair = TokenBucket(perSecond: 1.0 / 15, capacity: 5)
    private static let newAddress = TokenBucket(perSecond: 1.0 / 2, capacity: 30)

    private let countersMax: Int
    private var pairs: [Pair: TokenBucket] = [:]
    private var addresses: [String: TokenBucket] = [:]

    /// Remembers at most `countersMax` names and addresses.
    init(countersMax: Int) { self.countersMax = countersMax }

    /// Counts an attempt; when it is one too many, says when the next may be made, in milliseconds.
    mutating func attempt(name: String, address: String, nowMs: Int64) -> Int64? {
        forgetFull(nowMs)
        return addresses[address, default: Self.newAddress].take(nowMs: nowMs)
            ?? pairs[Pair(name: name, address: address), default: Self.newPair].take(nowMs: nowMs)
    }

    /// Forgets the attempts of somebody who has now signed in.
    mutating func succeeded(name: String, address: String) {
        pairs[Pair(name: name, address: address)] = nil
        addresses[address] = nil
    }

    /// How many names and addresses are remembered.
    var count: Int { pairs.count + addresses.count }

    private mutating func forgetFull(_ nowMs: Int64) {
        guard count >= countersMax else { return }
        pairs = pairs.filter { !$0.value.isFull(nowMs: nowMs) }
        addresses = addresses.filter { !$0.value.isFull(nowMs: nowMs) }
        // More guessers at once than are remembered: start again rather than grow.
        if count >= countersMax {
            pairs.removeAll()
            addresses.removeAll()
        }
    }
}
