public import Wire
import WireTransport

extension StormoClient {
    /// Reads keys at one moment, and commits the transaction that `decide` makes of their values unless one of them has changed
    /// meanwhile. In that case it reads them again and calls `decide` again, so `decide` must have no side effects.
    ///
    /// - Parameter decide: gets the value of each key in order, nil for an absent one. An empty transaction changes nothing.
    /// - Returns: the result of the last transaction. Its `failures` concern only entries that `decide` returned.
    /// - Throws: what `decide` throws, the errors of ``transact(_:idempotencyKey:)``, and `refused(.contended)` after `attemptsMax`
    ///   attempts.
    public func transact(
        reading keys: [Key], attemptsMax: Int = 16, _ decide: ([VersionedValue?]) async throws -> Transaction
    ) async throws -> TransactionResult {
        var backoff = Backoff(pauseMs: ClientLimits.conflictPauseMs)
        for attempt in 0..<max(1, attemptsMax) {
            if attempt > 0 { try await Task.sleep(for: .milliseconds(backoff.nextMs())) }
            let values = try await transact(Transaction(reads: keys)).reads
            var transaction = try await decide(values)
            guard transaction != Transaction() else { return TransactionResult(Transacted()) }
            let ownChecks = transaction.checks.count
            transaction.checks += zip(keys, values).map { key, value in
                value.map { .version(key, $0.version) } ?? .absent(key)
            }
            let result = try await transact(transaction, idempotencyKey: Self.randomIdempotencyKey())
            let isOutdated = result.failures.contains { $0.reason == .comparisonFailed && $0.index >= ownChecks }
            if !isOutdated { return result }
        }
        throw ClientError.refused(.contended, "other clients changed the keys during each of \(attemptsMax) attempts")
    }

    /// 128 random bits, for a transaction that only its own retries repeat.
    package static func randomIdempotencyKey() -> String {
        (0..<2).map { _ in Hex.fixed(UInt64.random(in: 0 ... .max)) }.joined()
    }
}
