// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Checks, reads and writes keys, publishes records and acknowledges deliveries: all of that, or none. Checks
/// and reads see the state before the writes. Every error but `outcomeUnknown` means that this request did
/// nothing.
package struct Transact: Hashable, Sendable {
    package var checks: [Check]
    package var reads: [Key]
    package var writes: [Write]
    package var batches: [Batch]
    package var acks: [Ack]
    package var idempotency: Idempotency?
    /// A commit stores the outcome of each as if it had come alone, and a refusal stores none. If one has an
    /// outcome already, the error is `idempotencyKeyReused`.
    package var parts: [Part]

    package init(
        checks: [Check] = [], reads: [Key] = [], writes: [Write] = [], batches: [Batch] = [], acks: [Ack] = [],
        idempotency: Idempotency? = nil, parts: [Part] = []
    ) {
        self.checks = checks
        self.reads = reads
        self.writes = writes
        self.batches = batches
        self.acks = acks
        self.idempotency = idempotency
        self.parts = parts
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(checks) { $1.encode(into: &$0) }
        writer.list(reads) { $0.key($1) }
        writer.list(writes) { $1.encode(into: &$0) }
        writer.list(batches) { $1.encode(into: &$0) }
        writer.list(acks) { $1.encode(into: &$0) }
        writer.optional(idempotency) { $1.encode(into: &$0) }
        writer.list(parts) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        checks = try reader.list("checks", max: 128, minBytes: 24) { reader throws(WireError) in
            try Transact.Check(from: &reader)
        }
        reads = try reader.list("reads", max: 128, minBytes: 3) { reader throws(WireError) in
            try reader.key("reads")
        }
        writes = try reader.list("writes", max: 128, minBytes: 25) { reader throws(WireError) in
            try Transact.Write(from: &reader)
        }
        batches = try reader.list("batches", max: 32, minBytes: 77) { reader throws(WireError) in
            try Transact.Batch(from: &reader)
        }
        acks = try reader.list("acks", max: 1_000, minBytes: 19) { reader throws(WireError) in
            try Transact.Ack(from: &reader)
        }
        idempotency = try reader.optional("idempotency") { reader throws(WireError) in
            try Transact.Idempotency(from: &reader)
        }
        parts = try reader.list("parts", max: 128, minBytes: 15) { reader throws(WireError) in
            try Transact.Part(from: &reader)
        }
    }
}

extension Transact {
    /// What must be true of a key.
    package struct Check: Hashable, Sendable {
        package var key: Key
        package var kind: CheckKind
        /// The expected version, or a lock's token; else zero.
        package var version: Ballot
        /// The expected bytes or JSON text; else empty.
        package var value: [UInt8]

        package init(key: Key, kind: CheckKind, version: Ballot = .zero, value: [UInt8] = []) {
            self.key = key
            self.kind = kind
            self.version = version
            self.value = value
        }

        func encode(into writer: inout ByteWriter) {
            writer.key(key)
            writer.integer(kind.rawValue)
            writer.ballot(version)
            writer.blob(value)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            key = try reader.key("key")
            kind = try reader.raw("kind", Transact.CheckKind.self)
            version = try reader.ballot("version")
            value = try reader.blob("value", max: 1_048_576)
        }
    }
}

extension Transact {
    /// A change of a key.
    package struct Write: Hashable, Sendable {
        package var key: Key
        package var kind: WriteKind
        /// Of a put or a replacement; else empty.
        package var value: [UInt8]
        /// 0: for ever. An increment or a replacement keeps the expiry of an existing value.
        package var ttlMs: UInt64?
        /// Of an increment, in two's complement.
        package var amount: UInt64
        /// The least result of an increment, in two's complement.
        package var minimum: UInt64?

        package init(
            key: Key, kind: WriteKind, value: [UInt8] = [], ttlMs: UInt64? = nil, amount: UInt64 = 0,
            minimum: UInt64? = nil
        ) {
            self.key = key
            self.kind = kind
            self.value = value
            self.ttlMs = ttlMs
            self.amount = amount
            self.minimum = minimum
        }

        func encode(into writer: inout ByteWriter) {
            writer.key(key)
            writer.integer(kind.rawValue)
            writer.blob(value)
            writer.integer(ttlMs ?? 0)
            writer.integer(amount)
            writer.optional(minimum) { $0.integer($1) }
        }

        init(from reader: inout ByteReader) throws(WireError) {
            key = try reader.key("key")
            kind = try reader.raw("kind", Transact.WriteKind.self)
            value = try reader.blob("value", max: 1_048_576)
            ttlMs = try reader.nonzeroInteger("ttl ms")
            amount = try reader.integer("amount")
            minimum = try reader.optional("minimum") { reader throws(WireError) in
                try reader.integer("minimum")
            }
        }
    }
}

extension Transact {
    /// All records of a transaction for one partition.
    package struct Batch: Hashable, Sendable {
        package var partition: PartitionID
        /// Its producer and sequence are ignored.
        package var batch: RecordBatch
        package var versions: [VersionHeader]

        package init(partition: PartitionID, batch: RecordBatch, versions: [VersionHeader] = []) {
            self.partition = partition
            self.batch = batch
            self.versions = versions
        }

        func encode(into writer: inout ByteWriter) {
            partition.encode(into: &writer)
            batch.encode(into: &writer)
            writer.list(versions) { $1.encode(into: &$0) }
        }

        init(from reader: inout ByteReader) throws(WireError) {
            partition = try PartitionID(from: &reader)
            batch = try RecordBatch(from: &reader)
            versions = try reader.list("versions", max: 1_000, minBytes: 4) { reader throws(WireError) in
                try Transact.VersionHeader(from: &reader)
            }
        }
    }
}

extension Transact {
    /// Gives a record the header `version`, with the new version of a written key as 32 hexadecimal digits.
    package struct VersionHeader: Hashable, Sendable {
        /// Its index in the batch.
        package var record: UInt16
        /// An index in `writes`.
        package var write: UInt16

        package init(record: UInt16, write: UInt16) {
            self.record = record
            self.write = write
        }

        func encode(into writer: inout ByteWriter) {
            writer.integer(record)
            writer.integer(write)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            record = try reader.integer("record")
            write = try reader.integer("write")
        }
    }
}

extension Transact {
    /// Acknowledges one delivery of a queue.
    package struct Ack: Hashable, Sendable {
        /// The register of the queue's partition.
        package var key: Key
        package var offset: Offset
        package var token: UInt64

        package init(key: Key, offset: Offset, token: UInt64) {
            self.key = key
            self.offset = offset
            self.token = token
        }

        func encode(into writer: inout ByteWriter) {
            writer.key(key)
            writer.integer(offset)
            writer.integer(token)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            key = try reader.key("key")
            offset = try reader.integer("offset")
            token = try reader.integer("token")
        }
    }
}

extension Transact {
    /// Where the outcome of a transaction is kept for 24 hours.
    package struct Idempotency: Hashable, Sendable {
        /// Begins with the byte 0 and `txn-outcome/`.
        package var key: Key
        /// The same in every retry of one request.
        package var digest: UInt64

        package init(key: Key, digest: UInt64) {
            self.key = key
            self.digest = digest
        }

        func encode(into writer: inout ByteWriter) {
            writer.key(key)
            writer.integer(digest)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            key = try reader.key("key")
            digest = try reader.integer("digest")
        }
    }
}

extension Transact {
    /// One of several transactions without reads that a client has combined, if it has an idempotency key.
    package struct Part: Hashable, Sendable {
        package var idempotency: Idempotency
        /// An index in `writes`.
        package var firstWrite: UInt16
        package var writeCount: UInt16

        package init(idempotency: Idempotency, firstWrite: UInt16, writeCount: UInt16) {
            self.idempotency = idempotency
            self.firstWrite = firstWrite
            self.writeCount = writeCount
        }

        func encode(into writer: inout ByteWriter) {
            idempotency.encode(into: &writer)
            writer.integer(firstWrite)
            writer.integer(writeCount)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            idempotency = try Transact.Idempotency(from: &reader)
            firstWrite = try reader.integer("first write")
            writeCount = try reader.integer("write count")
        }
    }
}

/// The outcome of a transaction.
public struct Transacted: Hashable, Sendable {
    /// Empty if it has committed; otherwise nothing was done.
    public var failures: [Failure]
    /// One for each read, also after a refusal.
    public var reads: [Read]
    /// One for each write; none after a refusal.
    public var writes: [Write]
    /// It has committed, but a partition is unavailable and gets its records later.
    public var isPending: Bool
    /// This is the stored outcome of an earlier request with the same idempotency key.
    public var isReplayed: Bool

    public init(
        failures: [Failure] = [], reads: [Read] = [], writes: [Write] = [], isPending: Bool = false,
        isReplayed: Bool = false
    ) {
        self.failures = failures
        self.reads = reads
        self.writes = writes
        self.isPending = isPending
        self.isReplayed = isReplayed
    }

    /// Appends the fields in the protocol's encoding.
    package func encode(into writer: inout ByteWriter) {
        writer.list(failures) { $1.encode(into: &$0) }
        writer.list(reads) { $1.encode(into: &$0) }
        writer.list(writes) { $1.encode(into: &$0) }
        writer.bool(isPending)
        writer.bool(isReplayed)
    }

    /// Reads the fields, and throws for one that is out of bounds.
    package init(from reader: inout ByteReader) throws(WireError) {
        failures = try reader.list("failures", max: 1_256, minBytes: 3) { reader throws(WireError) in
            try Transacted.Failure(from: &reader)
        }
        reads = try reader.list("reads", max: 128, minBytes: 1) { reader throws(WireError) in
            try Transacted.Read(from: &reader)
        }
        writes = try reader.list("writes", max: 128, minBytes: 25) { reader throws(WireError) in
            try Transacted.Write(from: &reader)
        }
        isPending = try reader.bool("is pending")
        isReplayed = try reader.bool("is replayed")
    }
}

extension Transacted {
    /// An entry that refuses its transaction.
    public struct Failure: Hashable, Sendable {
        public var reason: Reason
        /// In `checks` for the reasons 1 and 2, in `acks` for 3, else in `writes`.
        public var index: UInt16

        public init(reason: Reason, index: UInt16) {
            self.reason = reason
            self.index = index
        }

        func encode(into writer: inout ByteWriter) {
            writer.integer(reason.rawValue)
            writer.integer(index)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            reason = try reader.raw("reason", Transacted.Reason.self)
            index = try reader.integer("index")
        }
    }
}

extension Transacted {
    /// What a read found.
    public struct Read: Hashable, Sendable {
        /// None when the key has no value.
        public var cell: Cell?

        public init(cell: Cell?) {
            self.cell = cell
        }

        func encode(into writer: inout ByteWriter) {
            writer.optional(cell) { $0.cell($1) }
        }

        init(from reader: inout ByteReader) throws(WireError) {
            cell = try reader.optional("cell") { reader throws(WireError) in
                try reader.cell()
            }
        }
    }
}

extension Transacted {
    /// The result of a write.
    public struct Write: Hashable, Sendable {
        public var version: Ballot
        /// 0: never.
        public var expiryMs: UInt64?
        /// The value after an increment, in two's complement.
        public var number: UInt64?

        public init(version: Ballot, expiryMs: UInt64?, number: UInt64?) {
            self.version = version
            self.expiryMs = expiryMs
            self.number = number
        }

        func encode(into writer: inout ByteWriter) {
            writer.ballot(version)
            writer.integer(expiryMs ?? 0)
            writer.optional(number) { $0.integer($1) }
        }

        init(from reader: inout ByteReader) throws(WireError) {
            version = try reader.ballot("version")
            expiryMs = try reader.nonzeroInteger("expiry ms")
            number = try reader.optional("number") { reader throws(WireError) in
                try reader.integer("number")
            }
        }
    }
}

/// Appends a committed transaction's batch unless the log has it already.
package struct PublishTagged: Hashable, Sendable {
    package var partition: PartitionID
    /// Where the search begins: 2⁶⁴ − 1 for the append time that the batch states, or the high watermark in a plan
    /// of 0.8.0.
    package var from: Offset
    /// Its producer is 0, and its sequence the transaction's random tag.
    package var batch: RecordBatch

    package init(partition: PartitionID, from: Offset, batch: RecordBatch) {
        self.partition = partition
        self.from = from
        self.batch = batch
    }

    /// Appends the fields in the protocol's encoding.
    package func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
        writer.integer(from)
        batch.encode(into: &writer)
    }

    /// Reads the fields, and throws for one that is out of bounds.
    package init(from reader: inout ByteReader) throws(WireError) {
        partition = try PartitionID(from: &reader)
        from = try reader.integer("from")
        batch = try RecordBatch(from: &reader)
    }
}
