package import Wire

/// Reads and writes of keys without a task. The asynchronous methods wrap these, so that the large `Message` is not copied through
/// their frames.
///
/// `completion` gets the result once, on a thread of the client, which it must not hold up.
extension StormoClient {
    /// See ``cell(of:consistency:)``.
    package func cell(
        of key: Key, consistency: Consistency, trace: TraceContext?,
        completion: @escaping @Sendable (Result<Cell?, ClientError>) -> Void
    ) {
        let request = ReadRequest(key: key, consistency: consistency)
        router.engine.send(.readRequest(request), to: .key(key), safety: .repeatable, trace: trace, .read(completion))
    }

    /// See ``write(_:_:consistency:)``.
    package func write(
        _ key: Key, _ change: RegisterChange, consistency: Consistency, trace: TraceContext?,
        within window: WriteWindow? = nil, permit: WritePermit? = .current,
        completion: @escaping @Sendable (Result<WriteAnswer, ClientError>) -> Void
    ) {
        let request = WriteRequest(key: key, consistency: consistency, change: change)
        router.engine.send(
            .writeRequest(request), to: .key(key), safety: .once, trace: trace, within: window, permit: permit,
            .write(completion))
    }
}
