public import Wire

/// One step of deleting the keys under a prefix.
public struct PrefixDeletion: Hashable, Sendable {
    /// The number of keys that this step deleted.
    public let count: Int
    /// The `after` of the next step; nil if no keys are left.
    public let resumeAfter: [UInt8]?
}

extension StormoClient {
    /// Requests in flight for one call on many keys. It bounds the values in transit to 32 MiB.
    package static let manyKeysInFlightMax = 32
    /// Scans for one step of a prefix deletion. A scan that finds only tombstones deletes nothing.
    private static let deletionScansMax = 32

    /// Reads many keys concurrently and returns each one's outcome, in order. The values are not a snapshot.
    public func getEach(_ keys: [Key], consistency: Consistency = .quorum) async -> [Result<
        VersionedValue?, ClientError
    >] {
        await Self.outcomes(of: keys) { key throws(ClientError) in try await self.get(key, consistency: consistency) }
    }

    /// Writes many keys concurrently and returns each one's outcome, in order. It is not a transaction, and two changes of one key are
    /// applied in any order.
    public func writeEach(_ writes: [(key: Key, change: RegisterChange)]) async -> [Result<WriteAnswer, ClientError>] {
        await Self.outcomes(of: writes) { write throws(ClientError) in
            try await self.write(write.key, write.change, consistency: .quorum)
        }
    }

    /// Deletes the first `limit` keys (at most 1,000) that begin with `prefix` and sort after `after`. Repeat it with `resumeAfter` until
    /// that is nil. It is not atomic: a key that is written meanwhile may remain.
    /// - Throws: `refused(.invalid)` for an empty prefix; `outcomeUnknown` if it fails when some keys may have been deleted.
    public func deleteKeys(prefix: [UInt8], after: [UInt8] = [], limit: Int = 1_000) async throws(ClientError)
        -> PrefixDeletion
    {
        try await deleteKeys(prefix: prefix, after: after, limit: limit, resumedSince: nil)
    }

    /// The same after an attempt that began at `resumedSince`, and may have deleted keys that exist again. Those stay. If the clocks
    /// cannot tell whether a key was written before that time, the outcome is unknown.
    package func deleteKeys(prefix: [UInt8], after: [UInt8], limit: Int, resumedSince: Ballot?)
        async throws(ClientError) -> PrefixDeletion
    {
        guard let first = prefix.first, first != 0 else {
            throw .refused(.invalid, "the prefix must not be empty or begin with byte 0")
        }
        let limit = max(1, min(limit, WireLimits.scanItemsMax))
        var keys: [Key] = []
        var next: [UInt8]? = after
        for _ in 0..<Self.deletionScansMax {
            guard let from = next, keys.count < limit else { break }
            let page = try await scan(prefix: prefix, after: from, limit: WireLimits.scanItemsMax, keysOnly: true)
            let room = limit - keys.count
            for item in page.items.prefix(room) {
                if let resumedSince, item.cell.version > resumedSince {
                    let laterMs = item.cell.version.time.milliseconds - resumedSince.time.milliseconds
                    if laterMs > nodeTiming.clockDriftMaxMs { continue }
                    throw .outcomeUnknown("\(item.key) was written as an earlier attempt at the deletion began")
                }
                keys.append(item.key)
            }
            next = page.items.count > room ? page.items[room - 1].key.bytes : page.resumeAfter
        }
        // The first failure ends the step, so that a cluster without a quorum does not cost a timeout for every key.
        do throws(ClientError) {
            _ = try await pipelined(keys, inFlightMax: Self.manyKeysInFlightMax) { key throws(ClientError) in
                try await self.delete(key)
            }
        } catch { throw .outcomeUnknown("some keys that begin with '\(Key(prefix))' may have been deleted: \(error)") }
        return PrefixDeletion(count: keys.count, resumeAfter: next)
    }

    /// Sets the time to live of a key, or removes its expiry for nil. The value stays and gets a new version. Returns nil if the key
    /// has no value.
    @discardableResult
    public func touch(_ key: Key, ttlMs: UInt64?) async throws(ClientError) -> VersionedValue? {
        // `update` would keep the expiry for nil.
        for _ in 0..<16 {
            guard let stored = try await get(key, consistency: .quorum) else { return nil }
            let answer = try await replace(key, with: stored.value, if: .version(stored.version), ttlMs: ttlMs)
            guard answer.applied else { continue }
            guard let version = answer.version else { return try await get(key, consistency: .quorum) }
            return VersionedValue(value: stored.value, version: version, expiryMs: answer.expiryMs)
        }
        throw .overloaded("others keep changing \(key)")
    }

    /// Runs an operation for every item, some at a time. Once the cluster as a whole is unreachable or the client is closed, the items
    /// that have not begun get that error at once.
    package static func outcomes<Item: Sendable, Value: Sendable>(
        of items: [Item], _ operation: @escaping @Sendable (Item) async throws(ClientError) -> Value
    ) async -> [Result<Value, ClientError>] {
        await withTaskGroup(of: (Int, Result<Value, ClientError>).self) { group in
            var results = [Result<Value, ClientError>?](repeating: nil, count: items.count)
            var outage: ClientError?
            for (index, item) in items.enumerated() {
                if index >= manyKeysInFlightMax, let (done, result) = await group.next() {
                    results[done] = result
                    if case .failure(let error) = result, error.isOutage { outage = error }
                }
                guard outage == nil else { break }
                group.addTask {
                    do throws(ClientError) {
                        let value = try await operation(item)
                        return (index, .success(value))
                    } catch { return (index, .failure(error)) }
                }
            }
            for await (done, result) in group { results[done] = result }
            return results.map { $0 ?? .failure(outage ?? .closed) }
        }
    }
}

extension ClientError {
    /// Whether a request for any other key would fail too.
    var isOutage: Bool {
        switch self {
        case .unreachable, .closed: true
        default: false
        }
    }
}
