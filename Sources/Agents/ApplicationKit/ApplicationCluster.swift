package import Logging
package import StormoClient
package import Wire

/// The operations of a cluster that applications use. ``StormoClient`` implements them in production, and `MemoryCluster` in tests.
package protocol ApplicationCluster: KeyStore {
    /// Sets a key whatever it holds.
    @discardableResult
    func put(
        _ key: Key, _ value: [UInt8], ttlMs: UInt64?, consistency: Consistency
    ) async throws(ClientError) -> WriteAnswer
    /// Deletes a key, when `condition` holds of it.
    @discardableResult
    func delete(_ key: Key, if condition: Condition) async throws(ClientError) -> WriteAnswer
    /// A page of the keys that begin with `prefix`, in key order or from the last to the first.
    func scan(
        prefix: [UInt8], after: [UInt8], limit: Int, keysOnly: Bool, isDescending: Bool
    ) async throws(ClientError) -> ScanAnswer
    /// Appends records to a topic and reports what became of each.
    func publishEach(_ topic: String, _ records: [Record]) async -> PublishOutcome
    /// Applies all of a transaction or none of it.
    func transact(_ transaction: Transaction, idempotencyKey: String?) async throws(ClientError) -> TransactionResult
    /// Takes a lock.
    func acquire(_ name: String, owner: String, ttlMs: UInt64) async throws(ClientError) -> WriteAnswer
    /// Extends a lock.
    func renew(_ name: String, token: Ballot, ttlMs: UInt64) async throws(ClientError) -> WriteAnswer
    /// Gives a lock back.
    func release(_ name: String, token: Ballot) async throws(ClientError) -> WriteAnswer
    /// Returns the state of a consumer group; nil if it does not exist.
    func group(_ name: String) async throws(ClientError) -> GroupState?
    /// Makes a topic when it does not exist.
    func ensureTopic(_ name: String, _ configuration: TopicConfiguration) async throws(ClientError)
    /// Hands over every record that comes to a topic after a mark, or without one from now on, one partition's at a time and in
    /// order, until the task is cancelled.
    func follow(
        _ topic: String, from mark: TopicMark?, logger: Logger,
        _ handle: @escaping @Sendable ([PositionedRecord]) async throws -> Void
    ) async throws
    /// Does a piece of work as a part of a trace.
    func traced<Result, Failure: Error>(
        _ name: String, in context: TraceContext?, detail: String, _ work: () async throws(Failure) -> Result
    ) async throws(Failure) -> Result
    /// Returns a topic's position at a Unix time, or with nil its end.
    func mark(of topic: String, atMs: UInt64?) async throws(ClientError) -> TopicMark
    /// Passes the records of one range for each partition to `handle`. Throws `offsetOutOfRange` if some are gone.
    func read(_ topic: String, in ranges: [Range<Offset>], _ handle: (Record) -> Void) async throws(ClientError)
}

extension ApplicationCluster {
    /// Appends records to a topic. Throws when any of them is not there, or may not be.
    @discardableResult
    package func publish(_ topic: String, _ records: [Record]) async throws(ClientError) -> [RecordPosition] {
        try await publishEach(topic, records).positions()
    }

    /// What follows `prefix` in the names of all keys that begin with it.
    package func names(behind prefix: String) async throws(ClientError) -> [String] {
        var names: [String] = []
        var pages = KeyPages(self, prefix: prefix, keysOnly: true)
        while let items = try await pages.next() {
            names += items.map { String($0.key.description.dropFirst(prefix.count)) }
        }
        return names
    }
}

extension StormoClient: ApplicationCluster {
    /// See `ApplicationCluster`.
    package func ensureTopic(_ name: String, _ configuration: TopicConfiguration) async throws(ClientError) {
        _ = try await topic(name, creating: configuration.replicated(asIn: cluster))
    }

    /// See `ApplicationCluster`: reads without a group.
    package func follow(
        _ topic: String, from mark: TopicMark?, logger: Logger,
        _ handle: @escaping @Sendable ([PositionedRecord]) async throws -> Void
    ) async throws {
        let tail = TopicTail(client: self, topic: topic, logger: logger)
        guard let mark else { return try await tail.run { records, _ in try await handle(records) } }
        try await tail.run(after: mark.offsets, of: mark.incarnation) { records, _ in try await handle(records) }
    }
}
