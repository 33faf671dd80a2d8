import ClusterAccess
public import Logging
package import NIOCore
import Settings
public import Wire
import WireTransport

/// A client of the cluster: it finds the nodes by a seed list, keeps the ring, sends every operation to the node that
/// coordinates it, pipelines what is waiting on one connection per node, and tries again only where that is safe.
///
/// Thread-safe; one per process is enough. `connect(to:logger:_:)` makes one and runs it. A client that is made by its
/// initializer answers operations only while `run()` is running.
public final class StormoClient: Sendable {
    let router: Router
    let lockQueues = LockQueues()
    let increments = IncrementQueues()

    /// The settings it was made with.
    public let configuration: ClientConfiguration

    /// Makes a client; nothing is connected before `run()`.
    public init(configuration: ClientConfiguration, logger: Logger = Logger(label: "stormo")) {
        self.configuration = configuration
        router = Router(configuration: configuration, logger: logger)
    }

    /// Connects and keeps connected until the task is cancelled. Then all operations end: writes that a node may have taken
    /// with `outcomeUnknown`, all others with `closed`.
    public func run() async throws {
        guard let files = configuration.credentialFiles else { return try await router.run() }
        let logger = router.engine.logger
        try files.warnOfExposedSecrets(to: logger)
        let renewal = CredentialRenewal(
            configuration.credentials, logger: logger, read: { () throws(ConfigurationError) in try files.cluster() })
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { await renewal.renewUntilCancelled() }
            try await router.run()
        }
    }

    /// Returns when the client has a ring and a live node. Throws `unreachable` after `timeoutMs`, and `refused` as soon as
    /// every seed refuses this side for its secret, cluster or version, or the seeds belong to two clusters; both say what the
    /// seeds have answered.
    public func waitUntilReady(timeoutMs: UInt64) async throws(ClientError) {
        try await router.waitUntilReady(timeoutMs: timeoutMs)
    }

    /// Runs tasks on the thread that serves this client's connections. A task that prefers it (`addTask(executorPreference:)`) sends
    /// requests and receives responses without changing threads, which saves CPU time. Such a task must not block or compute for long:
    /// all requests of the client wait meanwhile.
    public var taskExecutor: any TaskExecutor { router.executor }

    /// From now on, an operation times out at once while no node is connected. For a process that is about to end.
    package func stopWaitingForNodes() {
        eventLoop.execute { [engine = router.engine] in engine.stopWaitingForNodes() }
    }

    /// Whether a node that is not shutting down is connected, even a silent one.
    package func hasConnectedNode() async -> Bool {
        (try? await eventLoop.submit { [engine = router.engine] in !engine.open.isEmpty }.get()) ?? false
    }

    /// The event loop of ``taskExecutor``.
    package var eventLoop: any EventLoop { router.executor.loop }

    // MARK: Keys

    /// The value of a key; nil when there is none (never written, deleted, expired).
    public func get(_ key: Key, consistency: Consistency = .quorum) async throws(ClientError) -> VersionedValue? {
        VersionedValue(try await cell(of: key, consistency: consistency))
    }

    /// What was written to a key last, a deletion included; nil when it was never written, or that is long ago.
    package func cell(of key: Key, consistency: Consistency = .quorum) async throws(ClientError) -> Cell? {
        try await withUnsafeContinuation { next in
            cell(of: key, consistency: consistency, trace: Tracing.current) { next.resume(returning: $0) }
        }.get()
    }

    /// The own copy of one node (`consistency: .local`), tombstones included, for tests and debugging.
    public func localCopy(_ key: Key, at node: NodeID) async throws(ClientError) -> Cell? {
        guard
            case .readAnswer(let answer) = try await router.send(
                .readRequest(ReadRequest(key: key, consistency: .local)), to: .node(node), safety: .repeatable)
        else { throw Router.unexpectedAnswer }
        return answer.cell
    }

    /// Sets a key whatever it holds. `ttlMs` is 1 s to ten years.
    @discardableResult
    public func put(
        _ key: Key, _ value: [UInt8], ttlMs: UInt64? = nil, consistency: Consistency = .quorum
    ) async throws(ClientError) -> WriteAnswer {
        try await write(key, .put(value: value, ttlMs: ttlMs, condition: .none), consistency: consistency)
    }

    /// Sets a key when `condition` holds of it. A refused answer carries what is there.
    public func compareAndSet(
        _ key: Key, _ value: [UInt8], if condition: Condition, ttlMs: UInt64? = nil
    ) async throws(ClientError) -> WriteAnswer {
        try await write(key, .put(value: value, ttlMs: ttlMs, condition: condition), consistency: .serial)
    }

    /// Deletes a key, when `condition` holds of it.
    @discardableResult
    public func delete(_ key: Key, if condition: Condition = .none) async throws(ClientError) -> WriteAnswer {
        try await write(key, .delete(condition: condition), consistency: .quorum)
    }

    /// Any change of a register; the calls above are the usual ones.
    public func write(
        _ key: Key, _ change: RegisterChange, consistency: Consistency
    ) async throws(ClientError) -> WriteAnswer {
        try await withUnsafeContinuation { next in
            write(key, change, consistency: consistency, trace: Tracing.current) { next.resume(returning: $0) }
        }.get()
    }

    // MARK: Locks

    /// The key under which the lock of a name is kept.
    public static func lockKey(_ name: String) -> Key { .system("lock/\(name)") }

    /// Takes the lock `name` for `owner`. Not applied: somebody holds it (`Lease(current.value)` says who), also when
    /// that is `owner` itself. The fencing token of an acquired lock is `version`.
    ///
    /// Count the lease from *before* this call by a monotonic clock, and stop `clockDriftMaxMs` before its end.
    public func acquire(_ name: String, owner: String, ttlMs: UInt64) async throws(ClientError) -> WriteAnswer {
        try await write(Self.lockKey(name), .acquire(owner: owner, ttlMs: ttlMs), consistency: .serial)
    }

    /// Extends a lock by its token. Not applied: it is no longer held under this token.
    public func renew(_ name: String, token: Ballot, ttlMs: UInt64) async throws(ClientError) -> WriteAnswer {
        try await write(Self.lockKey(name), .renew(token: token, ttlMs: ttlMs), consistency: .serial)
    }

    /// Gives a lock back by its token. Not applied: it is no longer held under this token.
    @discardableResult
    public func release(_ name: String, token: Ballot) async throws(ClientError) -> WriteAnswer {
        try await passOrFree(Self.lockKey(name), token: token)
    }

    // MARK: Topics

    /// The topic of a name; made with `configuration` when it does not exist and `configuration` is given, nil
    /// otherwise.
    public func topic(_ name: String, creating configuration: TopicConfiguration? = nil) async throws(ClientError)
        -> TopicInfo?
    {
        try await router.topic(name, creating: configuration)
    }

    /// All topics, with the offsets of their partitions, as their primaries report them.
    public func topics() async throws(ClientError) -> [TopicInfo] {
        await LogSurvey(try await TopicListing(client: self).all(), client: self).topics
    }

    /// Changes how a topic is kept. Partitions can be added, never taken away: every publish that begins after this
    /// call has returned routes records with a key by the new number. That makes adding partitions take a second.
    public func alterTopic(_ name: String, _ configuration: TopicConfiguration) async throws(ClientError) -> TopicInfo {
        try await router.alterTopic(name, configuration)
    }

    /// Deletes a topic with all its records, and what groups remember of it; nothing when it does not exist.
    public func deleteTopic(_ name: String) async throws(ClientError) {
        try await router.deleteTopic(name)
        // A pause that names the deleted topic has no effect any more, so a failure only leaves an unused key.
        _ = try? await endRestore(ofTopic: name)
        await GroupDirectory(client: self).forgetPreviousIncarnations(of: name)
    }

    /// Appends records to a topic (made on first use), each to the partition of its key's hash, those without a key
    /// spread over all. Batches what other callers publish at the same time. Returns when all are durable on the
    /// in-sync replicas, with each record's place, in the order given.
    ///
    /// A batch whose answer was lost is sent again until `publishTimeoutMs` is over, and kept once. Then the publish ends in
    /// `outcomeUnknown`, as it does when some records are in the topic and others are not: publishing again may give
    /// duplicates. After any other error none of the records is in the topic.
    @discardableResult
    public func publish(_ topic: String, _ records: [Record]) async throws(ClientError) -> [RecordPosition] {
        try await router.publisher.publish(topic, records, creating: TopicConfiguration()).positions()
    }

    /// The same for a topic that exists; throws `refused(.unknownTopic)` when it does not.
    @discardableResult
    public func publish(toExisting topic: String, _ records: [Record]) async throws(ClientError) -> [RecordPosition] {
        try await publishEach(toExisting: topic, records).positions()
    }

    /// The same as `publish`, but reports what became of each record, so that a caller can publish again only those that
    /// are not in the topic.
    public func publishEach(_ topic: String, _ records: [Record]) async -> PublishOutcome {
        await router.publisher.publish(topic, records, creating: TopicConfiguration())
    }

    /// The same for a topic that exists.
    public func publishEach(toExisting topic: String, _ records: [Record]) async -> PublishOutcome {
        await router.publisher.publish(topic, records, creating: nil)
    }

    /// Publishes records under a number of one's own, which no other records have: however often, by whichever process, they are
    /// kept once and have the same places. Nodes remember the last 10,000 numbers of each partition. The records must fit into one batch
    /// (4 MiB).
    package func publishOnce(_ topic: String, _ records: [Record], producerID: UInt64) async -> PublishOutcome {
        await router.publisher.publishOnce(topic, records, producerID: max(1, producerID))
    }

    /// Records of one partition from `offset` on, waiting up to `waitMs` when there are none yet: at most `bytesMax` as
    /// they are packed, and eight times that when they are unpacked, but at least one batch. `Offset.max` asks for the
    /// present end. With `life`, a topic that was recreated under the name is refused as unknown.
    public func fetch(
        _ topic: String, partition: UInt32, offset: Offset, bytesMax: Int = 1 << 20, waitMs: UInt32 = 0,
        incarnation: TopicID? = nil
    ) async throws(ClientError) -> FetchedRecords {
        try await router.fetch(
            topic, partition: partition, offset: offset, bytesMax: bytesMax, waitMs: waitMs, incarnation: incarnation)
    }

    /// Where something is in one partition: its first record, its end, a time, or so many records before the end.
    public func find(_ topic: String, partition: UInt32, _ query: OffsetQuery) async throws(ClientError) -> OffsetAnswer
    {
        var found = try await router.find(topic, partition: partition, query)
        found.appendedMs = timeOfDayMs(ofClusterMs: found.appendedMs)
        return found
    }

    // MARK: The cluster

    /// The ring and the members as last heard; nil before the first answer.
    public var cluster: ClusterState? { router.cluster }

    /// The nodes that answer this client at present, whatever the other nodes think of them.
    public func answeringNodes() async -> Set<NodeID> { await router.answeringNodes() }

    /// The statistics of one node.
    public func statistics(of node: NodeID) async throws(ClientError) -> NodeStatistics {
        guard case .stats(let stats) = try await router.send(.statsRequest, to: .node(node), safety: .repeatable)
        else { throw Router.unexpectedAnswer }
        return stats
    }

    /// This client's own counters.
    public var statistics: [NodeStatistics.Item] { router.statistics }
}

/// A value and its version.
public struct VersionedValue: Hashable, Sendable {
    /// The bytes.
    public let value: [UInt8]
    /// What a compare-and-set compares with.
    public let version: Ballot
    /// When it expires, in milliseconds since 1970; nil for never.
    public let expiryMs: UInt64?

    public init(value: [UInt8], version: Ballot, expiryMs: UInt64? = nil) {
        self.value = value
        self.version = version
        self.expiryMs = expiryMs
    }

    /// The live value of a cell; nil for a tombstone.
    public init?(_ cell: Cell?) {
        guard let cell, case .value(let value) = cell.content else { return nil }
        self.value = value
        version = cell.version
        expiryMs = cell.expiryMs
    }
}

/// Where a record stands.
public struct RecordPosition: Hashable, Sendable {
    /// The partition.
    public let partition: UInt32
    /// The offset.
    public let offset: Offset

    public init(partition: UInt32, offset: Offset) {
        self.partition = partition
        self.offset = offset
    }
}

/// A record with its place.
public struct PositionedRecord: Hashable, Sendable {
    /// Where it stands.
    public let position: RecordPosition
    /// The record.
    public let record: Record

    public init(position: RecordPosition, record: Record) {
        self.position = position
        self.record = record
    }
}

/// What a fetch gave.
public struct FetchedRecords: Sendable {
    /// In order of offset, none below the one that was asked for.
    public let records: [PositionedRecord]
    /// Where the next fetch goes on.
    public let nextOffset: Offset
    /// Everything below it may be read.
    public let highWatermark: Offset
    /// First offset left.
    public let firstOffset: Offset

    public init(records: [PositionedRecord], nextOffset: Offset, highWatermark: Offset, firstOffset: Offset) {
        self.records = records
        self.nextOffset = nextOffset
        self.highWatermark = highWatermark
        self.firstOffset = firstOffset
    }
}
