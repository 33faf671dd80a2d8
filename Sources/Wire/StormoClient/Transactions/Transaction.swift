public import Wire

/// Checks, reads and writes of keys, records and acknowledgements that take effect together or not at all.
public struct Transaction: Hashable, Sendable {
    /// What must be true before the writes.
    public enum Check: Hashable, Sendable {
        case absent(Key)
        case version(Key, Ballot)
        /// The key has exactly these bytes.
        case value(Key, [UInt8])
        /// The key has a value that is equal to this JSON text.
        case json(Key, [UInt8])
        /// The lock is still held with this token.
        case lock(String, token: Ballot)
    }

    /// A change of one key. A transaction writes each key once.
    public enum Write: Hashable, Sendable {
        case put(Key, [UInt8], ttlMs: UInt64? = nil)
        /// A put that keeps the expiry of an existing value. `ttlMs` applies only if this creates the key.
        case replace(Key, [UInt8], ttlMs: UInt64? = nil)
        case delete(Key)
        /// Refuses the transaction if the result is below `min`. `ttlMs` applies only if this creates the key.
        case increment(Key, by: Int64, min: Int64? = nil, ttlMs: UInt64? = nil)
    }

    /// A record for a topic that exists.
    public struct Publish: Hashable, Sendable {
        public var topic: String
        public var record: Record
        /// Nil to choose it as `publish` does.
        public var partition: UInt32?
        /// A written key whose new version becomes the record's header `version`.
        public var versionOf: Key?
        /// Delays the record. It then counts as one of the transaction's keys, or as three with an `id`.
        public var due: DueTime?
        /// See ``DelayedRecord/id``.
        public var id: String?

        public init(
            _ topic: String, _ record: Record, partition: UInt32? = nil, versionOf: Key? = nil, due: DueTime? = nil,
            id: String? = nil
        ) {
            self.topic = topic
            self.record = record
            self.partition = partition
            self.versionOf = versionOf
            self.due = due
            self.id = id
        }
    }

    /// The acknowledgement of a delivery. It refuses the transaction unless its receipt is the current one.
    public struct Ack: Hashable, Sendable {
        public var queue: String
        public var receipt: QueueReceipt

        public init(_ queue: String, _ receipt: QueueReceipt) {
            self.queue = queue
            self.receipt = receipt
        }
    }

    /// The cancellation of a delayed record. It has no effect unless that record waits, and counts as three of the transaction's keys.
    public struct Cancel: Hashable, Sendable {
        public var topic: String
        public var id: String

        public init(_ topic: String, id: String) {
            self.topic = topic
            self.id = id
        }
    }

    public var checks: [Check]
    public var reads: [Key]
    public var writes: [Write]
    public var records: [Publish]
    public var acks: [Ack]
    public var cancels: [Cancel] = []
    /// Set only by the gateway's FIFO sends: a user who could write these keys could drop the messages of any queue.
    package var mayUseDeduplicationKeys = false

    public init(
        checks: [Check] = [], reads: [Key] = [], writes: [Write] = [], records: [Publish] = [], acks: [Ack] = []
    ) {
        self.checks = checks
        self.reads = reads
        self.writes = writes
        self.records = records
        self.acks = acks
    }
}

/// The outcome of a transaction.
public struct TransactionResult: Hashable, Sendable {
    /// The result of one write.
    public struct Write: Hashable, Sendable {
        public var version: Ballot
        /// In milliseconds since 1970; nil for never.
        public var expiryMs: UInt64?
        /// The value after an increment.
        public var number: Int64?
    }

    /// The entries that refused the transaction.
    public var failures: [Transacted.Failure]
    /// The value of each key of `reads` before the writes, also after a refusal.
    public var reads: [VersionedValue?]
    /// Empty after a refusal.
    public var writes: [Write]
    /// The delayed ones among the records, in their order; empty after a refusal.
    public var scheduled: [ScheduledRecord] = []
    /// Whether an unavailable partition still lacks its records. They follow without another request.
    public var isPending: Bool
    /// Whether this is the stored outcome of an earlier request with the same idempotency key.
    public var isReplayed: Bool

    /// False after a refusal, which changes nothing.
    public var isCommitted: Bool { failures.isEmpty }

    /// Converts a node's response.
    package init(_ answer: Transacted) {
        failures = answer.failures
        reads = answer.reads.map { VersionedValue($0.cell) }
        writes = answer.writes.map {
            Write(version: $0.version, expiryMs: $0.expiryMs, number: $0.number.map(Int64.init(bitPattern:)))
        }
        isPending = answer.isPending
        isReplayed = answer.isReplayed
    }
}
