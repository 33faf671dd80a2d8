import Logging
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

    private var pairs: BucketTable<Pair>
    private var addresses: BucketTable<String>

    /// Remembers at most `countersMax` names and addresses.
    init(countersMax: Int, logger: Logger? = nil) {
        pairs = BucketTable(capacity: countersMax / 2, of: "the limit on sign-ins per name", logger: logger)
        addresses = BucketTable(capacity: countersMax / 2, of: "the limit on sign-ins per address", logger: logger)
    }

    /// Counts an attempt; when it is one too many, says when the next may be made, in milliseconds.
    mutating func attempt(name: String, address: String, nowMs: Int64) -> Int64? {
        addresses.take(for: address, startingWith: Self.newAddress, nowMs: nowMs)
            ?? pairs.take(for: Pair(name: name, address: address), startingWith: Self.newPair, nowMs: nowMs)
    }

    /// Forgets the attempts of somebody who has now signed in.
    mutating func succeeded(name: String, address: String) {
        pairs.remove(Pair(name: name, address: address))
        addresses.remove(address)
    }

    /// How many names and addresses are remembered.
    var count: Int { pairs.count + addresses.count }
}
