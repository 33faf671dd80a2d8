package import Logging
package import StormoClient
package import Wire

/// Reads and changes an application's documents in the cluster.
///
/// A document of a later format is an error (`wrongVersion`): it is neither taken for absent nor overwritten by a change. A
/// damaged one is logged and counts as absent, so that one bad value stops no agent.
package struct DocumentStore: Sendable {
    /// The bounds of one change.
    package struct Limits: Sendable, Hashable {
        /// Attempts while other writers change the same keys.
        package var attemptsMax: Int
        /// Attempts of one write whose response is lost.
        package var unansweredMax = 8
        /// The longest random pause before the third and each later attempt, in ms.
        package var retryPauseMs: UInt64 = 20

        package init(attemptsMax: Int = 16) { self.attemptsMax = attemptsMax }
    }

    /// The result of a change's body, and the response to its last write, which is nil if it wrote nothing.
    package typealias Outcome<Result> = (result: Result, written: WriteAnswer?)

    /// The damaged documents that were skipped.
    package let unreadable = UnreadableDocuments()

    private let cluster: any ApplicationCluster
    private let limits: Limits
    private let refusesDamage: Bool
    private let logger: Logger

    /// A store that warns of damaged documents through `logger`.
    /// - Parameter refusesDamage: makes a damaged document an error (`invalid`), where a result that lacks it would be wrong.
    package init(
        cluster: any ApplicationCluster, limits: Limits = Limits(), refusesDamage: Bool = false, logger: Logger
    ) {
        (self.cluster, self.limits, self.refusesDamage, self.logger) = (cluster, limits, refusesDamage, logger)
    }

    // MARK: Reading

    /// Reads a key from a quorum.
    package func value(at key: Key) async throws(ClientError) -> VersionedValue? {
        try await cluster.get(key, consistency: .quorum)
    }

    /// Reads the few keys of one change concurrently.
    package func values(at keys: [Key]) async throws(ClientError) -> [Key: VersionedValue?] {
        let found = try await pipelined(keys, inFlightMax: keys.count) { key throws(ClientError) in
            try await value(at: key)
        }
        return Dictionary(zip(keys, found)) { first, _ in first }
    }

    /// Returns a document; nil if it is absent or damaged.
    package func read<Document: StoredDocument>(_ type: Document.Type, at key: Key) async throws(ClientError)
        -> Document?
    { try decode(type, await value(at: key)?.value, key) }

    /// Passes the documents of a scan to `body` until it returns false. Damaged ones are skipped.
    package func forEach<Document: StoredDocument>(
        _ type: Document.Type, in pages: KeyPages, pageLimit: Int = WireLimits.scanItemsMax,
        _ body: (Key, Document) -> Bool
    ) async throws(ClientError) {
        var pages = pages
        while let items = try await pages.next(limit: pageLimit) {
            for item in items {
                guard let document = try decode(type, VersionedValue(item.cell)?.value, item.key) else { continue }
                guard body(item.key, document) else { return }
            }
        }
    }

    /// Parses a value that the caller has read; nil if it is absent or damaged. Throws for a later format.
    package func decode<Document: StoredDocument>(_ type: Document.Type, _ bytes: [UInt8]?, _ key: Key)
        throws(ClientError) -> Document?
    {
        guard let bytes else { return nil }
        do throws(DocumentError) { return try Document.decode(bytes, at: key) } catch {
            if error.isLaterVersion { throw .laterVersion(key) }
            if refusesDamage { throw .refused(.invalid, error.description) }
            guard Document.isExpected(at: key) else { return nil }
            unreadable.record(key) { (try? Document.decode($0, at: key)) != nil }
            logger.warning(
                "skipped a stored document that cannot be read",
                metadata: ["key": "\(key)", "error": "\(error.problem)"])
            return nil
        }
    }

    /// Throws if a value has a format above `known`.
    package func requireFormat(of bytes: [UInt8]?, at key: Key, upTo known: Int) throws(ClientError) {
        do { try StoredJSON.requireFormat(of: bytes ?? [], at: key, upTo: known) } catch { throw .laterVersion(key) }
    }

    // MARK: Writing

    /// Encodes a document; nil, and logged, if it has a number that is not finite. Validation keeps those out.
    package func bytes(of document: some StoredDocument) -> [UInt8]? {
        do { return try document.storedBytes() } catch {
            logger.error("a document cannot be written as JSON and is left out", metadata: ["error": "\(error)"])
            return nil
        }
    }

    /// Writes a document without reading the key. Use it only for values that their writer derives anew, such as a status.
    package func overwrite(_ key: Key, with document: some StoredDocument, ttlMs: UInt64? = nil)
        async throws(ClientError)
    {
        guard let bytes = bytes(of: document) else { return }
        try await cluster.put(key, bytes, ttlMs: ttlMs, consistency: .quorum)
    }

    /// Makes one compare-and-set, for a caller that handles a conflict itself. `condition` is `absent` or names a version
    /// that the caller has parsed, so no later format is overwritten.
    package func write(_ bytes: [UInt8], at key: Key, if condition: Condition, ttlMs: UInt64? = nil)
        async throws(ClientError) -> WriteAnswer
    {
        try await cluster.replace(key, with: bytes, if: condition, ttlMs: ttlMs, attemptsMax: limits.unansweredMax)
    }

    /// Stores a document unless its key exists. Returns nil for one that cannot be encoded.
    @discardableResult
    package func create(_ document: some StoredDocument, at key: Key) async throws(ClientError) -> WriteAnswer? {
        guard let bytes = bytes(of: document) else { return nil }
        return try await write(bytes, at: key, if: .absent)
    }

    /// Replaces an encoded document as a whole if a client's condition holds. Without a condition it replaces any value,
    /// even a damaged one, except one of a later format.
    @discardableResult
    package func replace(_ key: Key, with bytes: [UInt8], formatVersion: Int, if condition: Condition = .none)
        async throws(ClientError) -> WriteAnswer
    {
        let present = try await value(at: key)
        try requireFormat(of: present?.value, at: key, upTo: formatVersion)
        guard case .none = condition else {
            return try await cluster.compareAndSet(key, bytes, if: condition, ttlMs: nil)
        }
        let outcome = try await change(assuming: [key: present]) { change throws(ClientError) in
            try change.set(bytes, formatVersion: formatVersion, at: key)
        }
        guard let written = outcome.written else { preconditionFailure("a change with a write has a response") }
        return written
    }

    /// Runs `body` and applies its writes by compare-and-set. After a conflict it runs `body` again.
    ///
    /// The writes are applied in order, each by itself: those before a conflict remain, so a body with several writes must
    /// accept its own earlier ones.
    /// - Parameter assumed: values that the caller has read or expects, which saves reading them.
    @discardableResult
    package func change<Result, Failure: ChangeFailure>(
        assuming assumed: [Key: VersionedValue?] = [:], _ body: (inout DocumentChange) async throws(Failure) -> Result
    ) async throws(Failure) -> Outcome<Result> {
        try await retry(assuming: assumed, body, applyInOrder)
    }

    /// Like ``change(assuming:_:)``, but applies the writes and records as one transaction, and returns the new versions. A key
    /// that is only read is not checked. After a lost response `body` may run again and find its own writes.
    package func transact<Result, Failure: ChangeFailure>(
        assuming assumed: [Key: VersionedValue?] = [:], _ body: (inout DocumentChange) async throws(Failure) -> Result
    ) async throws(Failure) -> (result: Result, written: [Key: Ballot]) {
        try await retry(assuming: assumed, body, commit)
    }

    private enum Attempt<Written> {
        case applied(Written)
        case conflict(Key, found: [Key: VersionedValue?])
    }

    private func retry<Result, Written, Failure: ChangeFailure>(
        assuming assumed: [Key: VersionedValue?], _ body: (inout DocumentChange) async throws(Failure) -> Result,
        _ apply: (DocumentChange) async throws(ClientError) -> Attempt<Written>
    ) async throws(Failure) -> (result: Result, written: Written) {
        var known = assumed
        var attempt = 1
        while true {
            var change = DocumentChange(store: self, known: known, isRetry: attempt > 1)
            let result = try await body(&change)
            let outcome: Attempt<Written>
            do throws(ClientError) { outcome = try await apply(change) } catch { throw Failure.cluster(error) }
            switch outcome {
            case .applied(let written): return (result, written)
            case .conflict(let key, let found):
                guard attempt < limits.attemptsMax else { throw Failure.contended(key.description) }
                known = found
            }
            // One conflict is chance. A second one means several writers, which random pauses spread out.
            if attempt > 1 { try? await Task.sleep(for: .milliseconds(UInt64.random(in: 0...limits.retryPauseMs))) }
            attempt += 1
        }
    }

    /// Changes one document: `next` gets the present one and returns its successor, or nil to keep it. Returns whether it wrote.
    @discardableResult
    package func update<Document: StoredDocument>(
        _ type: Document.Type, at key: Key, ttlMs: UInt64? = nil, _ next: (Document?) -> Document?
    ) async throws(ClientError) -> Bool {
        try await change { change throws(ClientError) in
            if let document = next(try await change.read(type, at: key)) {
                try change.set(document, at: key, ttlMs: ttlMs)
            }
        }.written != nil
    }

    /// Applies writes until one is refused, and returns the last response.
    private func applyInOrder(_ change: DocumentChange) async throws(ClientError) -> Attempt<WriteAnswer?> {
        precondition(change.records.isEmpty, "only a transaction publishes records")
        var last: WriteAnswer?
        for write in change.writes {
            if let value = write.value {
                last = try await self.write(value, at: write.key, if: write.condition, ttlMs: write.ttlMs)
            } else {
                last = try await cluster.delete(write.key, if: write.condition)
            }
            if let last, !last.applied { return .conflict(write.key, found: [write.key: VersionedValue(last.current)]) }
        }
        return .applied(last)
    }

    private func commit(_ change: DocumentChange) async throws(ClientError) -> Attempt<[Key: Ballot]> {
        let (keys, transaction) = (change.writes.map(\.key), change.transaction)
        precondition(change.records.isEmpty || !transaction.checks.isEmpty, "a retry would repeat the records")
        guard let first = keys.first else { return .applied([:]) }
        let (result, wasLost) = try await send(transaction)
        if result.isCommitted {
            return .applied(Dictionary(uniqueKeysWithValues: zip(keys, result.writes.map(\.version))))
        }
        let found = try await values(at: keys)
        let isOwn = wasLost && change.writes.allSatisfy { found[$0.key]??.value == $0.value }
        return isOwn ? .applied(found.compactMapValues { $0?.version }) : .conflict(first, found: found)
    }

    /// Repeats a transaction whose response is lost, which its checks make safe. Creates missing topics, as publishing does.
    private func send(_ transaction: Transaction) async throws(ClientError) -> (TransactionResult, wasLost: Bool) {
        var lost: ClientError?
        var attempt = 1
        while true {
            do throws(ClientError) {
                return (try await cluster.transact(transaction, idempotencyKey: nil), lost != nil)
            } catch {
                guard attempt < limits.unansweredMax else { throw lost ?? error }
                attempt += 1
                if case .refused(.unknownTopic, _) = error {
                    for topic in Set(transaction.records.map(\.topic)) { try await cluster.ensureTopic(topic, .init()) }
                } else {
                    guard error.isOutcomeUnknown else { throw lost ?? error }
                    lost = error
                }
            }
        }
    }
}
