package import StormoClient
package import Wire

/// One attempt of a change: the values that it has read, and the writes that it intends.
package struct DocumentChange: Sendable {
    /// A conditional write; without a value it deletes the key.
    struct Write {
        let key: Key
        let value: [UInt8]?
        let condition: Condition
        let ttlMs: UInt64?
    }

    private let store: DocumentStore
    private var known: [Key: VersionedValue?]
    /// The keys whose format a read has checked.
    private var checked: [Key] = []
    private(set) var writes: [Write] = []
    /// The records to publish with the writes. Only ``DocumentStore/transact(assuming:_:)`` accepts any.
    package var records: [Transaction.Publish] = []
    /// Whether an earlier attempt had a conflict. Reading the contested key then takes no request.
    package let isRetry: Bool

    init(store: DocumentStore, known: [Key: VersionedValue?], isRetry: Bool) {
        (self.store, self.known, self.isRetry) = (store, known, isRetry)
    }

    /// Returns a key's value from before this attempt's writes.
    package mutating func value(at key: Key) async throws(ClientError) -> VersionedValue? {
        if let value = known[key] { return value }
        let value = try await store.value(at: key)
        known[key] = .some(value)
        return value
    }

    /// Returns a document by the rules of ``DocumentStore/decode(_:_:_:)``.
    package mutating func read<Document: StoredDocument>(_ type: Document.Type, at key: Key)
        async throws(ClientError) -> Document?
    {
        let document = try await store.decode(type, value(at: key)?.value, key)
        checked.append(key)
        return document
    }

    /// Writes a document, provided that the key is still as it was read. A key that was not read must be absent, unless the
    /// caller knows a better `condition`.
    package mutating func set<Document: StoredDocument>(
        _ document: Document, at key: Key, if condition: Condition? = nil, ttlMs: UInt64? = nil
    ) throws(ClientError) {
        guard let bytes = store.bytes(of: document) else { return }
        try set(bytes, formatVersion: Document.formatVersion, at: key, if: condition, ttlMs: ttlMs)
    }

    /// Writes an encoded document likewise, or with nil deletes it. Throws if the key was read with a later format.
    package mutating func set(
        _ bytes: [UInt8]?, formatVersion: Int, at key: Key, if condition: Condition? = nil, ttlMs: UInt64? = nil
    ) throws(ClientError) {
        let present = known[key] ?? nil
        if !checked.contains(key) { try store.requireFormat(of: present?.value, at: key, upTo: formatVersion) }
        let condition = condition ?? present.map { .version($0.version) } ?? .absent
        writes.append(Write(key: key, value: bytes, condition: condition, ttlMs: ttlMs))
    }

    var transaction: Transaction {
        var transaction = Transaction(records: records)
        for write in writes {
            transaction.writes.append(write.value.map { .put(write.key, $0, ttlMs: write.ttlMs) } ?? .delete(write.key))
            switch write.condition {
            case .none: break
            case .absent: transaction.checks.append(.absent(write.key))
            case .version(let version): transaction.checks.append(.version(write.key, version))
            }
        }
        return transaction
    }
}

/// The error type of a change's body, which also reports the failures of the change itself.
package protocol ChangeFailure: Error {
    /// A request failed.
    static func cluster(_ error: ClientError) -> Self
    /// Every attempt had a conflict, the last one on this key.
    static func contended(_ key: String) -> Self
}

extension ClientError: ChangeFailure {
    /// The error itself.
    package static func cluster(_ error: ClientError) -> ClientError { error }

    /// An overload, which callers retry.
    package static func contended(_ key: String) -> ClientError { .overloaded("others keep changing \(key)") }

    /// The refusal of a document that a later release has written.
    package static func laterVersion(_ key: Key) -> ClientError {
        .refused(.wrongVersion, "a later release wrote \(key): upgrade this process")
    }
}
