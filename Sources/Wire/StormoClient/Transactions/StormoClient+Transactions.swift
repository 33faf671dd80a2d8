import NIOCore
import QueueCore
import Synchronization
import Wire
import WireTransport

extension StormoClient {
    /// Applies all of a transaction, or none of it. A failed check, increment or acknowledgement is a result with `failures`.
    ///
    /// - Parameter idempotencyKey: 1 to 255 bytes. For 24 hours the same transaction with the same key returns the first result, so
    ///   the client repeats a request whose response was lost, for up to `publishTimeoutMs`. A transaction without effects ignores it.
    /// - Throws: `outcomeUnknown` if all or nothing was done. After any other error this call did nothing; `refused(.contended)` may pass.
    public func transact(
        _ transaction: Transaction, idempotencyKey: String? = nil
    ) async throws(ClientError) -> TransactionResult {
        do throws(TransactionError) {
            return try await transact(transaction, idempotencyKey: idempotencyKey, scope: "")
        } catch { throw error.clientError }
    }

    /// The same with errors that name their entry. Idempotency keys of different scopes never meet; a scope has no slash.
    /// - Parameter waitsForRecords: false lets the result come right after the commit, as pending, unless there are acknowledgements.
    /// - Parameter storesRefusal: false if the key is derived from another, whose owner stores the refusal.
    package func transact(
        _ transaction: Transaction, idempotencyKey: String?, scope: String, waitsForRecords: Bool = true,
        storesRefusal: Bool = true
    ) async throws(TransactionError) -> TransactionResult {
        try transaction.validate()
        var request = Transact(
            checks: transaction.checks.map(\.encoded), reads: transaction.reads,
            writes: transaction.writes.map(\.encoded))
        if let key = idempotencyKey?.utf8, transaction.hasEffects {
            guard IdempotencyClaim.keyBytes.contains(key.count) else {
                throw .invalid(
                    entry: "idempotency key",
                    "expected 1 to \(IdempotencyClaim.keyBytes.upperBound) bytes, found \(key.count)")
            }
            let register = Key(Transact.outcomePrefix + Array("\(scope)/".utf8) + key)
            request.idempotency = .init(key: register, digest: transaction.digest)
        }
        let delayed = DelayedWrites(of: transaction, idempotency: request.idempotency)
        let outcome: Transacted
        do throws(TransactionError) {
            outcome = try await resolveAndSend(request, of: transaction, delayed, waitsForRecords: waitsForRecords)
        } catch {
            guard let idempotency = request.idempotency else { throw error }
            outcome = try await storedOutcome(of: idempotency, after: error, storesRefusal: storesRefusal)
        }
        // Callers use a failure's index, and a stored outcome may be that of another transaction with the same digest.
        let counts = EntryCounts(
            checks: request.checks.count, writes: transaction.writes.count, acks: transaction.acks.count)
        guard outcome.failures.allSatisfy(counts.includes) else {
            throw .cluster(.refused(.idempotencyKeyReused, "the stored outcome belongs to a different transaction"))
        }
        var result = TransactionResult(outcome)
        if !delayed.isEmpty || !transaction.cancels.isEmpty {
            result.scheduled = delayed.scheduled(outcome.writes.dropFirst(counts.writes), leadMs: leads.leadMs)
            result.writes = Array(result.writes.prefix(counts.writes))
        }
        return result
    }

    /// Completes the request with the registers of its queues and the partitions of its records.
    private func resolveAndSend(
        _ request: Transact, of transaction: Transaction, _ delayed: DelayedWrites, waitsForRecords: Bool
    )
        async throws(TransactionError)
        -> Transacted
    {
        var request = request
        if !transaction.acks.isEmpty { request.acks = try await resolve(transaction.acks) }
        var mayUseCache = true
        if !delayed.isEmpty {
            do throws(ClientError) {
                let found = try await values(ofSystemKeys: delayed.pointers + delayed.topicKeys)
                mayUseCache = delayed.topicKeys.allSatisfy(found.keys.contains)
                request.writes += try Self.coding { () throws(WireError) in
                    try delayed.writes(nowMs: router.nowMs, leads: leads, pointers: found, isLost: testForLostKeys)
                }
            } catch { throw .cluster(error) }
        }
        if !transaction.cancels.isEmpty { request.writes += try await deletions(for: transaction.cancels) }
        while true {
            if !transaction.records.isEmpty {
                request.batches = try await batches(of: transaction, mayUseCache: mayUseCache)
            }
            do throws(ClientError) {
                return try await send(request, inTurnOf: transaction.acks.first, waitsForRecords: waitsForRecords)
            } catch {
                // A cached topic was deleted, and may have been created again.
                guard case .refused(.unknownTopic, _) = error, mayUseCache else { throw .cluster(error) }
                mayUseCache = false
            }
        }
    }

    /// Sends a request, and again while its outcome is unknown and a repetition is safe.
    func send(_ request: Transact, inTurnOf ack: Transaction.Ack?, waitsForRecords: Bool = true)
        async throws(ClientError) -> Transacted
    {
        var pause = RetryPause(deadline: .now() + .milliseconds(Int64(configuration.publishTimeoutMs)))
        var doubt: ClientError?
        while true {
            do throws(ClientError) {
                guard let ack, let engine = router.queues.engine(of: ack.queue) else {
                    return try await sendOnce(request, waitsForRecords: waitsForRecords)
                }
                return try await engine.transact(request, in: ack.receipt.partition)
            } catch {
                switch error {
                case .outcomeUnknown(let detail) where !request.hasEffects:
                    try await pause.wait(orThrow: .unreachable(detail))
                    continue
                case .outcomeUnknown where request.idempotency != nil: doubt = error
                // The key's one outcome is another transaction's, so no earlier try can commit.
                case .refused(.idempotencyKeyReused, _): throw error
                case .closed: throw doubt ?? error
                default: break
                }
                guard let doubt else { throw error }
                do throws(ClientError) { try await pause.wait(orThrow: doubt) } catch { throw doubt }
            }
        }
    }

    func sendOnce(_ request: Transact, waitsForRecords: Bool = true) async throws(ClientError) -> Transacted {
        let key = router.busyKeys.withLock { $0.routingKey(of: request) }
        // As `repeatable`, a node that waits for a held key would be taken for hung, and a second one be asked.
        let response = try await router.engine.send(
            .transact(request), to: key.map(Route.key) ?? .anyNode, safety: .once,
            timeoutMs: configuration.operationTimeoutMs + ClientLimits.transactionMarginMs, isBounded: !waitsForRecords)
        guard case .transacted(let outcome) = response else { throw Router.unexpectedAnswer }
        return outcome
    }

    private func resolve(_ acks: [Transaction.Ack]) async throws(TransactionError) -> [Transact.Ack] {
        var resolved: [Transact.Ack] = []
        for (index, ack) in acks.enumerated() {
            do throws(QueueError) {
                let id = try await router.queues.withEngine(of: ack.queue, client: self) { engine throws(QueueError) in
                    guard ack.receipt.isIssued(by: engine.id) else {
                        throw .invalidReceipt(queue: ack.queue, index: index)
                    }
                    return engine.id
                }
                let key = QueueKey.state(queue: ack.queue, id: id, partition: ack.receipt.partition).key
                resolved.append(.init(key: key, offset: ack.receipt.delivery.offset, token: ack.receipt.delivery.token))
            } catch { throw .queue(entry: "acks[\(index)]", error) }
        }
        return resolved
    }

    private func batches(
        of transaction: Transaction, mayUseCache: Bool
    ) async throws(TransactionError) -> [Transact.Batch] {
        var topics: [String: TopicDirectory.Routing] = [:]
        let directory = router.topicDirectory
        for name in transaction.records.lazy.map(\.topic) where topics[name] == nil {
            do throws(ClientError) {
                let info =
                    try await mayUseCache
                    ? directory.infoForRouting(name, isKeyed: true, creating: nil) : directory.askedNow(name)
                guard let info, !info.partitions.isEmpty else { break }
                topics[name] = (info.id, info.partitions.count)
            } catch { throw .cluster(error) }
        }
        return try transaction.batches(in: topics, spread: .random(in: 0 ... .max), trace: Tracing.current)
    }
}
