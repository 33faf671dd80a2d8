import Wire

extension StormoClient {
    /// Handles a transaction that has failed without an outcome. A refusal is stored before it is thrown, so that no attempt that is still on
    /// its way can commit. If an earlier attempt has an outcome, as when its topic was deleted since, this returns it.
    func storedOutcome(of idempotency: Transact.Idempotency, after error: TransactionError, storesRefusal: Bool)
        async throws(TransactionError) -> Transacted
    {
        if case .cluster(.refused(.idempotencyKeyReused, _)) = error {
            throw try await replay(idempotency.refusal) == nil ? error : .stored(nil)
        }
        guard error.isRefusal else { throw error }
        if storesRefusal, let refusal = try await commitNothing(under: idempotency.refusal) {
            throw refusal.isReplayed ? .stored(error) : error
        }
        guard let outcome = try await replay(idempotency) else { throw error }
        return outcome
    }

    /// Nil unless the key has an outcome with this digest.
    private func replay(_ idempotency: Transact.Idempotency) async throws(TransactionError) -> Transacted? {
        do throws(ClientError) {
            // If the outcome expired on the way, the empty request would store one of its own.
            let neededUntilMs = timeOfDayMs + 2 * configuration.publishTimeoutMs
            guard try await get(idempotency.key)?.expiryMs ?? 0 > neededUntilMs else { return nil }
        } catch { throw .cluster(error) }
        return try await commitNothing(under: idempotency)
    }

    /// Nil if the key has an outcome with another digest.
    private func commitNothing(under idempotency: Transact.Idempotency) async throws(TransactionError) -> Transacted? {
        do { return try await send(Transact(idempotency: idempotency), inTurnOf: nil) } catch {
            guard case .refused(.idempotencyKeyReused, _) = error else { throw .cluster(error) }
            return nil
        }
    }

    /// Deletes the stored outcomes of idempotency keys, and returns their number. A retry with such a key then runs again.
    package func forgetOutcomes(olderThanMs ageMs: UInt64) async throws(ClientError) -> Int {
        let nowMs = router.nowMs
        var count = 0
        for family in SystemKeys.allCases where family.account == .outcomes {
            var next: [UInt8]? = []
            while let after = next {
                let page = try await scan(
                    prefix: family.prefix, after: after, limit: WireLimits.scanItemsMax, keysOnly: true)
                let old = page.items.filter { nowMs - min(nowMs, $0.cell.version.time.milliseconds) >= ageMs }.map(
                    \.key)
                _ = try await pipelined(old, inFlightMax: WireLimits.transactionKeysMax) { key throws(ClientError) in
                    try await self.delete(key)
                }
                if family != .pendingOutcome { count += old.count }
                next = page.resumeAfter
            }
        }
        return count
    }
}

extension Transact.Idempotency {
    /// A refusal is stored as the outcome of an empty transaction with the inverted digest.
    fileprivate var refusal: Self { Self(key: key, digest: ~digest) }
}
