package import Wire

/// The conditional writes of one call, whose versions carry its name (docs/internals/clients.md).
package struct NamedWrites: KeyStore {
    private let client: StormoClient
    private let name: UInt64
    private let window: WriteWindow?

    /// - Parameter window: confines a first attempt. Nil for a retry, which its claim confines.
    package init(by client: StormoClient, named name: UInt64, within window: WriteWindow?) {
        (self.client, self.name, self.window) = (client, name, window)
    }

    /// Makes a put or a deletion with a condition. `completion` gets the result once, on a thread of the client.
    package func write(
        _ key: Key, _ change: RegisterChange, trace: TraceContext?,
        completion: @escaping @Sendable (Result<WriteAnswer, ClientError>) -> Void
    ) {
        client.router.engine.send(
            .namedWrite(NamedWrite(key: key, name: NamedWrite.name(ofCall: name, for: key), change: change)),
            to: .key(key), safety: .once, trace: trace,
            within: window, permit: .current, .write(completion))
    }

    /// The same for a task.
    package func write(_ key: Key, _ change: RegisterChange) async throws(ClientError) -> WriteAnswer {
        try await withUnsafeContinuation { next in
            write(key, change, trace: Tracing.current) { next.resume(returning: $0) }
        }.get()
    }

    /// See ``KeyStore``.
    package func get(_ key: Key, consistency: Consistency) async throws(ClientError) -> VersionedValue? {
        try await client.get(key, consistency: consistency)
    }

    /// See ``KeyStore``. There must be a condition.
    package func compareAndSet(_ key: Key, _ value: [UInt8], if condition: Condition, ttlMs: UInt64?)
        async throws(ClientError) -> WriteAnswer
    {
        try await write(key, .put(value: value, ttlMs: ttlMs, condition: condition))
    }
}
