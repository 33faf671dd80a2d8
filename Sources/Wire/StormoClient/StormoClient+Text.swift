public import Wire
import WireTransport

/// Keys and values as UTF-8 text. `Key` has no string literals because they would make `names.map(Key.init)` ambiguous.
extension StormoClient {
    /// The value of a key; nil when there is none.
    public func get(_ key: String, consistency: Consistency = .quorum) async throws(ClientError) -> VersionedValue? {
        try await get(Key(key), consistency: consistency)
    }

    /// Sets a key whatever it holds. `ttlMs` is 1 s to ten years.
    @discardableResult
    public func put(
        _ key: String, _ value: String, ttlMs: UInt64? = nil, consistency: Consistency = .quorum
    ) async throws(ClientError) -> WriteAnswer {
        try await put(Key(key), Array(value.utf8), ttlMs: ttlMs, consistency: consistency)
    }

    /// Sets a key when `condition` holds of it. A refused answer carries the present value.
    public func compareAndSet(
        _ key: String, _ value: String, if condition: Condition, ttlMs: UInt64? = nil
    ) async throws(ClientError) -> WriteAnswer {
        try await compareAndSet(Key(key), Array(value.utf8), if: condition, ttlMs: ttlMs)
    }

    /// Deletes a key when `condition` holds of it.
    @discardableResult
    public func delete(_ key: String, if condition: Condition = .none) async throws(ClientError) -> WriteAnswer {
        try await delete(Key(key), if: condition)
    }

    /// Follows the keys that begin with `prefix`. Without a `position` it begins with their present values.
    public func watch(prefix: String, from position: WatchPosition? = nil, last: Ballot? = nil) -> KeyWatch {
        watch(prefix: Array(prefix.utf8), from: position, last: last)
    }
}

extension VersionedValue {
    /// The value as text, with invalid UTF-8 replaced by U+FFFD.
    public var text: String { String(decoding: value, as: UTF8.self) }
}

extension Record {
    /// A record with the present time of this host.
    public init(key: String? = nil, value: [UInt8], headers: [Header] = []) {
        self.init(key: key.map { Array($0.utf8) }, value: value, headers: headers, timestampMs: SystemClock.wallMs)
    }

    /// A record of text, with the present time of this host.
    public init(key: String? = nil, value: String, headers: [Header] = []) {
        self.init(key: key, value: Array(value.utf8), headers: headers)
    }

    /// The value as text, with invalid UTF-8 replaced by U+FFFD.
    public var text: String { String(decoding: value, as: UTF8.self) }
}
