package import Wire

/// Why the store could not give what it holds.
package enum StoreError: Error, Hashable, Sendable, CustomStringConvertible {
    /// What is on disk fails its checksum or its form; it must be repaired from the other replicas and is not answered. With
    /// the key of the register when it is one, and its key is whole.
    case corrupt(String, key: Key? = nil)
    /// The batches at these offsets of a log fail their checksums, or their file is gone. Those before them in the read are intact.
    case corruptBatches(String, offsets: Range<Offset>)
    /// The disk failed.
    case io(String)
    /// There is no room left; reads go on.
    case full(String)

    /// One line for people.
    package var description: String {
        switch self {
        case .corrupt(let detail, _), .corruptBatches(let detail, _): "stored data is damaged: \(detail)"
        case .io(let detail): "the disk failed: \(detail)"
        case .full(let detail): "the disk is full: \(detail)"
        }
    }
}

/// What a node's core keeps its state in. Calls are synchronous. A read whose data is not in memory would block on the disk, so
/// the core asks `isInMemory` first, and parks its step until the shell has loaded the data (`ParkedStep`).
///
/// A class, so that the core is compiled for any store as it is for one: a call costs an indirect jump.
///
/// `apply` takes effect at once for every later read, and becomes durable later, in order: the shell calls
/// `Node.durable(upTo:)` then. The core lets nothing leave before the state it was computed from is durable.
package protocol NodeStore: AnyObject {
    /// Whether a read, made now, would return without touching the disk.
    func isInMemory(_ read: StoreRead) -> Bool

    /// The acceptor's state of a key; `.empty` for one never heard of.
    func register(_ key: Key) throws(StoreError) -> RegisterState

    /// A page of registers as they are now. It may end before its bounds, but it is empty only when no register follows.
    func registers(_ query: RegisterQuery) throws(StoreError) -> RegisterPage

    /// Batches of a partition from the one that holds `from` on, in order: at least one when there is any, then at most
    /// those that stay within `bytesMax` and begin below `limit`. They may end before a damaged one. A gap is clipped to begin at `from`.
    func batches(_ partition: PartitionID, from: Offset, limit: Offset, bytesMax: Int) throws(StoreError)
        -> [RecordBatch]

    /// The first batch of a partition that answers a search, among those that begin below `limit`; nil for none.
    func find(_ search: LogSearch, in partition: PartitionID, limit: Offset) throws(StoreError) -> BatchMark?

    /// Bytes of a partition's batches that begin at `from` or behind it, and below `limit`.
    func bytes(of partition: PartitionID, from: Offset, limit: Offset) throws(StoreError) -> UInt64

    /// Keeps all registers readable as they are now, for walks of keys with this `RegisterQuery.pin`. Reads no disk.
    func pinRegisters(_ id: UInt64)

    /// Frees the memory and the disk space that a pin holds, if it exists.
    func unpinRegisters(_ id: UInt64)

    /// The disk space that is left until the store becomes read-only; negative beyond that, and `.max` if unknown.
    var spareBytes: Int { get }

    /// Whether a range of keys has damage that is not repaired yet. Reads that need the damaged part throw `corrupt`.
    var hasDamagedRanges: Bool { get }

    /// Returns replicated keys and `VitalKeys` whose newest state is lost to damage. Their range is repaired once each was written
    /// again. Reads no disk.
    func lostKeys(limit: Int) -> [Key]

    /// A fact as last applied.
    func fact(_ fact: NodeFact) -> [UInt8]?

    /// All logs as found at start.
    func recoveredLogs() -> [RecoveredLog]

    /// The producers of a log, as of the last entry. Reads no disk. A caller that keeps the table makes the next append copy it.
    func producers(of partition: PartitionID) -> ProducerTable

    /// Replaces that table by an aged one. This is not journalled, so a restart may find the entries again.
    func setProducers(_ table: ProducerTable, of partition: PartitionID)

    /// Applies a change and says its number.
    func apply(_ entry: JournalEntry) -> JournalSequence

    /// The last entry that was applied.
    var latest: JournalSequence { get }

    /// How long the disk took for the last sync, in microseconds.
    var lastSyncUs: UInt64 { get }

    /// Bytes of keys that wait for the journal or a flush; replicas refuse writes above their bound.
    var backlogBytes: Int { get }

    /// How far the store is behind the writers of keys.
    var writePressure: WritePressure { get }

    /// Bytes of topics that wait for the journal or a flush. A late flush of keys must not add to them.
    var logBacklogBytes: Int { get }

    /// How far the store is behind the publishers.
    var logPressure: WritePressure { get }

    /// Whether `ballot` is certainly above the promise and the accepted ballot last applied for a key since the start.
    /// Reads no disk.
    func exceedsStoredBallots(_ ballot: Ballot, of key: Key) -> Bool

    /// Why no writes are taken, or nil when they are.
    var readOnlyReason: String? { get }

    /// Whether the writes that free space are taken, and the small ones that they depend on. A store that lacks only space takes
    /// them from its reserve while it is read-only.
    var acceptsDeletions: Bool { get }

    /// Whether changes of locks, queues and consumer groups are taken. On a full disk they stop before deletions do.
    var acceptsCoordination: Bool { get }
}

/// Which batch of a log is looked for.
package enum LogSearch: Hashable, Sendable {
    /// The one that holds an offset, or the first behind it.
    case holding(Offset)
    /// The first that was appended at this time or later, in milliseconds since 1970.
    case appended(UInt64)
    /// The first that has at least so many bytes of batches before it.
    case bytesBefore(UInt64)
    /// The last of a producer.
    case lastOf(UInt64)
}

/// A batch without its content.
package struct BatchMark: Hashable, Sendable {
    /// The offset at which it begins.
    package var base: Offset
    /// The offset behind it.
    package var end: Offset
    /// When it was appended, in milliseconds since 1970.
    package var appendedMs: UInt64
    /// Its producer, or 0.
    package var producerID: UInt64
    /// The producer's number of its first record.
    package var sequence: UInt64

    package init(base: Offset, end: Offset, appendedMs: UInt64, producerID: UInt64, sequence: UInt64) {
        self.base = base
        self.end = end
        self.appendedMs = appendedMs
        self.producerID = producerID
        self.sequence = sequence
    }

    /// The mark of a batch.
    package init(_ batch: RecordBatch) {
        self.init(
            base: batch.baseOffset, end: batch.endOffset, appendedMs: batch.appendedMs, producerID: batch.producerID,
            sequence: batch.sequence)
    }

    /// See `RecordBatch.isGap`.
    package var isGap: Bool { RecordBatch.isGap(producerID: producerID, sequence: sequence) }

    /// What it says about its producer; nil without one.
    package var position: ProducerPosition? {
        guard producerID != 0 else { return nil }
        return ProducerPosition(
            producerID: producerID, sequence: sequence, count: UInt32(end - base), baseOffset: base,
            appendedMs: appendedMs)
    }
}

/// A range of registers in the order of their tokens.
package struct RegisterPage: Hashable, Sendable {
    /// A register.
    package struct Item: Hashable, Sendable {
        /// Its name.
        package var key: Key
        /// The acceptor's whole state.
        package var state: RegisterState

        package init(key: Key, state: RegisterState) {
            self.key = key
            self.state = state
        }
    }

    /// The registers, in order.
    package var items: [Item]
    /// Whether there are more behind the last one.
    package var hasMore: Bool

    package init(items: [Item], hasMore: Bool) {
        self.items = items
        self.hasMore = hasMore
    }
}

extension NodeStore {
    /// A page of `RegisterQuery.Walk.tokens`.
    package func registers(
        in range: TokenRange, after: Key?, limit: Int, bytesMax: Int, readMsMax: UInt64? = nil
    ) throws(StoreError) -> RegisterPage {
        try registers(
            RegisterQuery(.tokens(range, after: after), limit: limit, bytesMax: bytesMax, readMsMax: readMsMax))
    }

    /// A page of `RegisterQuery.Walk.keys`, without the promises.
    package func scan(
        prefix: [UInt8], after: [UInt8], limit: Int, bytesMax: Int, isDescending: Bool = false
    ) throws(StoreError) -> ReplicaPage {
        let walk = RegisterQuery.Walk.keys(prefix: prefix, after: after, isDescending: isDescending)
        return ReplicaPage(try registers(RegisterQuery(walk, limit: limit, bytesMax: bytesMax)))
    }
}

extension ReplicaPage {
    /// The accepted cells of a page.
    init(_ page: RegisterPage) {
        let items = page.items.compactMap { item in item.state.accepted.map { Item(key: item.key, accepted: $0) } }
        self.init(items: items, hasMore: page.hasMore)
    }
}
