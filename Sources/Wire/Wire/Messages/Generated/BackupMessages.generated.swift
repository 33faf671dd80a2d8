// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Makes a node keep its present keys and logs readable, and pause: it acknowledges no later change until
/// `keepPin`. The pins of nodes that pause together form a consistent cut. The node drops the pin if `keepPin`
/// does not follow within 800 ms, and when the connection closes. A connection of version 1 gets
/// `wrongVersion`.
package struct PinRequest: Hashable, Sendable {
    /// A random number that names the pin.
    package var id: UInt64

    package init(id: UInt64) {
        self.id = id
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(id)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        id = try reader.integer("id")
    }
}

/// The node has pinned its state and pauses.
package struct Pinned: Hashable, Sendable {
    /// The ring in force.
    package var ring: Ring
    /// The node's time.
    package var timeMs: UInt64
    /// False while the node recovers keys; only its logs count then.
    package var hasKeys: Bool
    /// The members that have had the chance to expose an older image of the node's disk.
    package var checkedPeers: [NodeID]

    package init(ring: Ring, timeMs: UInt64, hasKeys: Bool, checkedPeers: [NodeID]) {
        self.ring = ring
        self.timeMs = timeMs
        self.hasKeys = hasKeys
        self.checkedPeers = checkedPeers
    }

    func encode(into writer: inout ByteWriter) {
        ring.encode(into: &writer)
        writer.integer(timeMs)
        writer.bool(hasKeys)
        writer.list(checkedPeers) { $0.integer($1.rawValue) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        ring = try Ring(from: &reader)
        timeMs = try reader.integer("time ms")
        hasKeys = try reader.bool("has keys")
        checkedPeers = try reader.list("checked peers", max: 65_536, minBytes: 8) { reader throws(WireError) in
            NodeID(try reader.integer("checked peers"))
        }
    }
}

/// Ends the pause, and keeps the pin for another 30 s. A client sends the first one only after every `pinned`
/// that it will use; `done` then proves that the pauses overlapped.
package struct KeepPin: Hashable, Sendable {
    /// The pin.
    package var id: UInt64
    /// False releases the keys for good, and keeps the logs.
    package var needsKeys: Bool

    package init(id: UInt64, needsKeys: Bool) {
        self.id = id
        self.needsKeys = needsKeys
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(id)
        writer.bool(needsKeys)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        id = try reader.integer("id")
        needsKeys = try reader.bool("needs keys")
    }
}

/// Drops a pin, if the node has it.
package struct Unpin: Hashable, Sendable {
    /// The pin.
    package var id: UInt64

    package init(id: UInt64) {
        self.id = id
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(id)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        id = try reader.integer("id")
    }
}

/// Reads a page of the node's own pinned cells, with their intents.
package struct ScanPin: Hashable, Sendable {
    /// The pin.
    package var id: UInt64
    package var prefix: [UInt8]
    package var after: [UInt8]

    package init(id: UInt64, prefix: [UInt8], after: [UInt8]) {
        self.id = id
        self.prefix = prefix
        self.after = after
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(id)
        writer.keyPrefix(prefix)
        writer.keyPrefix(after)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        id = try reader.integer("id")
        prefix = try reader.keyPrefix("prefix")
        after = try reader.keyPrefix("after")
    }
}

/// Reads the node's own pinned log of a partition, also beyond the high watermark.
package struct FetchPin: Hashable, Sendable {
    /// The pin.
    package var id: UInt64
    package var partition: PartitionID
    /// At or after the log's end, the response has no batches.
    package var offset: Offset

    package init(id: UInt64, partition: PartitionID, offset: Offset) {
        self.id = id
        self.partition = partition
        self.offset = offset
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(id)
        partition.encode(into: &writer)
        writer.integer(offset)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        id = try reader.integer("id")
        partition = try PartitionID(from: &reader)
        offset = try reader.integer("offset")
    }
}

extension PartitionID {
    func encode(into writer: inout ByteWriter) {
        writer.integer(topic.rawValue)
        writer.integer(index)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        topic = TopicID(try reader.integer("topic"))
        index = try reader.integer("index")
    }
}

/// A log as it was pinned.
package struct PinnedLog: Hashable, Sendable {
    package var logID: LogID
    package var firstOffset: Offset
    /// As far as this replica knew it.
    package var highWatermark: Offset
    /// The offset after the last batch.
    package var end: Offset
    /// The epoch of the last batch; 0 when the log has none.
    package var lastEpoch: LogEpoch
    /// Whether a primary or an election has found the log complete since the node's start.
    package var isConfirmed: Bool
    /// From the one that holds the requested offset on.
    package var batches: [RecordBatch]

    package init(
        logID: LogID, firstOffset: Offset = 0, highWatermark: Offset = 0, end: Offset = 0, lastEpoch: LogEpoch = 0,
        isConfirmed: Bool = false, batches: [RecordBatch] = []
    ) {
        self.logID = logID
        self.firstOffset = firstOffset
        self.highWatermark = highWatermark
        self.end = end
        self.lastEpoch = lastEpoch
        self.isConfirmed = isConfirmed
        self.batches = batches
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(logID)
        writer.integer(firstOffset)
        writer.integer(highWatermark)
        writer.integer(end)
        writer.integer(lastEpoch)
        writer.bool(isConfirmed)
        writer.list(batches) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        logID = try reader.integer("log id")
        firstOffset = try reader.integer("first offset")
        highWatermark = try reader.integer("high watermark")
        end = try reader.integer("end")
        lastEpoch = try reader.integer("last epoch")
        isConfirmed = try reader.bool("is confirmed")
        batches = try reader.list("batches", max: 65_536, minBytes: 61) { reader throws(WireError) in
            try RecordBatch(from: &reader)
        }
    }
}
