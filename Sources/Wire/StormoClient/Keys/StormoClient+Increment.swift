import Synchronization
public import Wire

/// A counter right after an increment.
public struct CounterValue: Hashable, Sendable {
    /// The value that the increment produced.
    public let value: Int64
    /// The version of that value; nil if a later increment was part of the same write.
    public let version: Ballot?
    /// When the key expires, in milliseconds since 1970; nil for never.
    public let expiryMs: UInt64?
}

extension StormoClient {
    /// Adds `amount` to the decimal integer in a key, atomically. A key without a value counts as 0. Concurrent increments of one key
    /// through one client share a compare-and-set.
    ///
    /// An existing key keeps its expiry to within about a second. If it was incremented during its last second, an increment after its
    /// original expiry waits for the key to expire, and then starts from 0.
    /// - Parameter ttlMs: the time to live if this increment creates the key; nil for none.
    /// - Throws: ``CounterError`` or ``ClientError``. After `outcomeUnknown` the increment was applied once or not at all; after any
    ///   other error it was not applied.
    @discardableResult
    public func increment(_ key: Key, by amount: Int64 = 1, ttlMs: UInt64? = nil) async throws -> CounterValue {
        // An invalid argument must not fail the increments that would share its write.
        let change = RegisterChange.put(value: [], ttlMs: ttlMs, condition: .absent)
        try RequestCheck.check(.writeRequest(WriteRequest(key: key, consistency: .serial, change: change)))
        return try await withCheckedThrowingContinuation { caller in
            let waiter = IncrementQueues.Waiter(increment: .init(amount: amount, ttlMs: ttlMs), caller: caller)
            if increments.append(waiter, to: key) { Task { await applyIncrements(of: key) } }
        }
    }

    private func applyIncrements(of key: Key) async {
        while let batch = increments.takeBatch(of: key) {
            do {
                let results = try await Self.$findsLostChanges.withValue(batch.contains(where: \.findsLostChanges)) {
                    try await apply(batch.map(\.increment), to: key)
                }
                for (waiter, result) in zip(batch, results) { waiter.caller.resume(with: result) }
            } catch {
                for waiter in batch { waiter.caller.resume(throwing: error) }
            }
        }
    }

    /// Begins with a read even right after its own write. Competing clients retry during that read, so they take turns.
    ///
    /// A lost response is not resolved by comparing values, as `replace` does: another client's increment yields the same value.
    private func apply(_ batch: [CounterChange.Increment], to key: Key) async throws(ClientError)
        -> [Result<CounterValue, CounterError>]
    {
        var stored = try await get(key)
        for _ in 0..<IncrementQueues.attemptsMax {
            let change = CounterChange(batch, to: stored?.value)
            guard let value = change.value else { return Self.results(of: change, version: nil, expiryMs: nil) }
            var ttlMs = stored == nil ? batch.first?.ttlMs : nil
            switch expiryStep(of: key, stored) {
            case nil: break
            case .write(let remainingMs): ttlMs = remainingMs
            case .waitForExpiry(let ms):
                try? await Task.sleep(for: .milliseconds(max(ms, IncrementQueues.expiryPauseMs)))
                stored = try await get(key)
                continue
            }
            let answer = try await compareAndSet(
                key, Array(String(value).utf8), if: stored.map { .version($0.version) } ?? .absent, ttlMs: ttlMs)
            if answer.applied { return Self.results(of: change, version: answer.version, expiryMs: answer.expiryMs) }
            stored = VersionedValue(answer.current)
        }
        throw .overloaded("others keep changing \(key)")
    }

    /// How to keep the expiry of a stored value; nil if it has none.
    private func expiryStep(of key: Key, _ stored: VersionedValue?) -> CounterExpiry.Step? {
        let nowMs = timeOfDayMs
        return increments.updateExpiry(of: key) { expiry in
            guard let stored, let storedMs = stored.expiryMs else {
                expiry = nil
                return nil
            }
            expiry = .target(
                storedMs: storedMs, writtenMs: stored.version.time.milliseconds.less(leads.leadMs),
                remembered: expiry,
                driftMs: nodeTiming.clockDriftMaxMs)
            return expiry?.step(storedMs: storedMs, nowMs: nowMs)
        }
    }

    private static func results(of change: CounterChange, version: Ballot?, expiryMs: UInt64?)
        -> [Result<CounterValue, CounterError>]
    {
        change.results.map { result in
            result.map { CounterValue(value: $0, version: $0 == change.value ? version : nil, expiryMs: expiryMs) }
        }
    }
}

/// The increments of one client that wait for their key's next write.
final class IncrementQueues: Sendable {
    struct Waiter {
        let increment: CounterChange.Increment
        let caller: CheckedContinuation<CounterValue, any Error>
        let findsLostChanges = StormoClient.findsLostChanges
    }

    /// Compare-and-sets for one batch. Competing clients take turns, so this is about how many of them a key can have.
    static let attemptsMax = 128
    /// The shortest pause while a key is about to expire, in ms.
    static let expiryPauseMs: UInt64 = 10
    /// Keys whose expiry is remembered; beyond it, all are forgotten and aim at their stored expiry again.
    private static let expiriesMax = 16_384

    /// A key has an entry exactly while a task applies its increments.
    private let waiting = Mutex<[Key: [Waiter]]>([:])
    private let expiries = Mutex<[Key: CounterExpiry]>([:])

    /// Returns true if the caller must start the task that applies the key's increments.
    func append(_ waiter: Waiter, to key: Key) -> Bool {
        let count: Int? = waiting.withLock { waiting in
            let count = waiting[key]?.count
            if count != ClientLimits.waitingMax { waiting[key, default: []].append(waiter) }
            return count
        }
        if count == ClientLimits.waitingMax {
            waiter.caller.resume(
                throwing: ClientError.overloaded("\(ClientLimits.waitingMax) increments wait for \(key)"))
        }
        return count == nil
    }

    /// Removes all waiting increments. Nil if there are none, after which the key's task must end.
    func takeBatch(of key: Key) -> [Waiter]? {
        waiting.withLock { waiting in
            guard let batch = waiting.removeValue(forKey: key), !batch.isEmpty else { return nil }
            waiting[key] = []
            return batch
        }
    }

    func updateExpiry(of key: Key, _ update: (inout CounterExpiry?) -> CounterExpiry.Step?) -> CounterExpiry.Step? {
        expiries.withLock { expiries in
            if expiries.count >= Self.expiriesMax, expiries[key] == nil { expiries.removeAll() }
            return update(&expiries[key])
        }
    }
}
