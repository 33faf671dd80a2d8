import Logging
import Wire

/// The token buckets of a bounded number of clients. A full table forgets the quarter that has the most tokens left, so a crowd of
/// new clients neither frees a throttled one nor is locked out.
struct BucketTable<Client: Hashable & Sendable>: Sendable {
    private let capacity: Int
    private let subject: String
    private let logger: Logger?
    private var buckets: [Client: TokenBucket] = [:]

    /// - Parameter subject: names the limit in the warning about forgotten clients.
    init(capacity: Int, of subject: String, logger: Logger?) {
        (self.capacity, self.subject, self.logger) = (capacity, subject, logger)
    }

    var count: Int { buckets.count }

    subscript(client: Client) -> TokenBucket? { buckets[client] }

    mutating func remove(_ client: Client) { buckets[client] = nil }

    mutating func store(_ bucket: TokenBucket, of client: Client, nowMs: Int64) {
        if buckets.count >= capacity, buckets[client] == nil { evict(nowMs: nowMs) }
        buckets[client] = bucket
    }

    /// Takes a token, or returns the milliseconds until there is one.
    mutating func take(for client: Client, startingWith new: TokenBucket, nowMs: Int64) -> Int64? {
        var bucket = buckets[client] ?? new
        defer { store(bucket, of: client, nowMs: nowMs) }
        return bucket.take(nowMs: nowMs)
    }

    private mutating func evict(nowMs: Int64) {
        var used = Array(buckets).filter { !$0.value.isFull(nowMs: nowMs) }
        for index in used.indices { used[index].value.refill(nowMs: nowMs) }
        let kept = used.sorted { $0.value.tokens < $1.value.tokens }.prefix(capacity * 3 / 4)
        buckets = Dictionary(uniqueKeysWithValues: kept.map { ($0.key, $0.value) })
        guard kept.count < used.count else { return }
        logger?.warning(
            "\(subject) tracks \(capacity) clients at most: the \(used.count - kept.count) least active ones get a full quota again"
        )
    }
}
