public import Wire
import WireTransport

/// Keys as programs use them: ``StormoClient``, or a stand-in of tests.
public protocol KeyStore: Sendable {
    /// The value of a key; nil when there is none.
    func get(_ key: Key, consistency: Consistency) async throws(ClientError) -> VersionedValue?
    /// Sets a key when `condition` holds of it. A refused answer carries what is there.
    func compareAndSet(
        _ key: Key, _ value: [UInt8], if condition: Condition, ttlMs: UInt64?
    ) async throws(ClientError) -> WriteAnswer
    /// Sets a key that still has the version of `present`, and keeps its expiry. A refused answer carries what is there.
    func replaceKeepingExpiry(_ key: Key, with value: [UInt8], of present: VersionedValue) async throws(ClientError)
        -> WriteAnswer
}

/// What is to become of a key.
public enum KeyChange: Hashable, Sendable {
    /// It gets this value, which expires after `ttlMs` milliseconds. With nil the key keeps its expiry.
    case set([UInt8], ttlMs: UInt64? = nil)
    /// It stays as it is.
    case keep
}

/// What became of a key.
public struct KeyUpdate: Hashable, Sendable {
    /// The value that it has now; nil for none.
    public let value: VersionedValue?
    /// Whether this update has set it.
    public let isChanged: Bool
}

extension KeyStore {
    /// Changes a key by what is in it: reads the value, asks `change` for the next one, and sets that if nobody was faster,
    /// else begins again with what is there then.
    ///
    ///     try await client.update("visitors") { present in
    ///         .set(encode((present.map { decode($0.value) } ?? 0) + 1))
    ///     }
    /// - Parameters:
    ///   - attemptsMax: how often others may be faster before this gives up.
    ///   - change: decides by the present value, nil for none. It may be asked several times.
    /// - Throws: `overloaded` when others keep changing the key; `outcomeUnknown` when the answers to the write were lost, or the key
    ///   has changed so that it cannot tell. After a lost answer, another client's write of the very same value counts as this one.
    ///   Where that matters, use ``StormoClient/transact(reading:attemptsMax:_:)``.
    @discardableResult
    public func update(
        _ key: Key, attemptsMax: Int = 16, _ change: (VersionedValue?) -> KeyChange
    ) async throws(ClientError) -> KeyUpdate {
        var present = try await get(key, consistency: .quorum)
        for _ in 0..<attemptsMax {
            guard case .set(let value, let ttlMs) = change(present) else {
                return KeyUpdate(value: present, isChanged: false)
            }
            let (answer, doubt): (WriteAnswer, ClientError?)
            if ttlMs == nil, let present, present.expiryMs != nil {
                (answer, doubt) = (try await replaceKeepingExpiry(key, with: value, of: present), nil)
            } else {
                (answer, doubt) = try await repeatUntilAnswered(
                    key, value, if: present.map { .version($0.version) } ?? .absent, ttlMs: ttlMs, attemptsMax: 8)
            }
            if answer.applied {
                guard let version = answer.version else {
                    return KeyUpdate(value: try await get(key, consistency: .quorum), isChanged: true)
                }
                return KeyUpdate(
                    value: VersionedValue(value: value, version: version, expiryMs: answer.expiryMs), isChanged: true)
            }
            // Only a conditional change of the version that was read leaves no room for the lost write before it.
            if let doubt, answer.current?.base != (present?.version ?? .zero) { throw doubt }
            present = VersionedValue(answer.current)
        }
        throw .overloaded("others keep changing \(key)")
    }

    /// Sets a key that has a version, or no value, and finds out what became of that when the answer is lost: the same
    /// compare-and-set is sent again, which cannot be applied twice, and a refusal that shows the very value means that it was.
    /// - Throws: `outcomeUnknown` after `attemptsMax` lost answers.
    public func replace(
        _ key: Key, with value: [UInt8], if condition: Condition, ttlMs: UInt64? = nil, attemptsMax: Int = 8
    ) async throws(ClientError) -> WriteAnswer {
        try await repeatUntilAnswered(key, value, if: condition, ttlMs: ttlMs, attemptsMax: attemptsMax).answer
    }

    /// Without transactions, the key gets its remaining time again.
    public func replaceKeepingExpiry(_ key: Key, with value: [UInt8], of present: VersionedValue)
        async throws(ClientError) -> WriteAnswer
    {
        try await replace(key, with: value, of: present, nowMs: SystemClock.wallMs)
    }

    fileprivate func replace(_ key: Key, with value: [UInt8], of present: VersionedValue, nowMs: UInt64)
        async throws(ClientError) -> WriteAnswer
    {
        let range = WireLimits.ttlMsRange
        let ttlMs = present.expiryMs.map { min(max($0 - min($0, nowMs), range.lowerBound), range.upperBound) }
        return try await replace(key, with: value, if: .version(present.version), ttlMs: ttlMs)
    }

    /// `doubt` is the error of an attempt whose answer was lost.
    private func repeatUntilAnswered(
        _ key: Key, _ value: [UInt8], if condition: Condition, ttlMs: UInt64?, attemptsMax: Int
    ) async throws(ClientError) -> (answer: WriteAnswer, doubt: ClientError?) {
        var attempt = 1
        var doubt: ClientError?
        while true {
            do throws(ClientError) {
                let answer = try await compareAndSet(key, value, if: condition, ttlMs: ttlMs)
                guard attempt > 1, !answer.applied, let current = VersionedValue(answer.current), current.value == value
                else { return (answer, doubt) }
                return (
                    WriteAnswer(applied: true, version: current.version, expiryMs: current.expiryMs, current: nil), nil
                )
            } catch {
                // The failure of a repetition says nothing about the attempt before it.
                guard error.isOutcomeUnknown else { throw doubt ?? error }
                guard attempt < attemptsMax else { throw error }
                doubt = error
                attempt += 1
            }
        }
    }
}

extension StormoClient: KeyStore {
    /// Only a transaction keeps the expiry exactly, but it takes neither system keys nor the largest values.
    public func replaceKeepingExpiry(_ key: Key, with value: [UInt8], of present: VersionedValue)
        async throws(ClientError) -> WriteAnswer
    {
        guard !key.isSystem, value.count <= WireLimits.valueBytesMax / 2 else {
            return try await replace(key, with: value, of: present, nowMs: timeOfDayMs)
        }
        let transaction = Transaction(checks: [.version(key, present.version)], writes: [.replace(key, value)])
        let result = try await transact(transaction, idempotencyKey: Self.randomIdempotencyKey())
        guard result.failures.isEmpty, let write = result.writes.first else {
            return WriteAnswer(applied: false, version: nil, expiryMs: nil, current: try await cell(of: key))
        }
        return WriteAnswer(applied: true, version: write.version, expiryMs: write.expiryMs, current: nil)
    }
}
