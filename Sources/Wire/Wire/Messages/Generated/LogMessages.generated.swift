// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Ships batches to a follower; without batches it is a heartbeat that reports the high watermark.
package struct Append: Hashable, Sendable {
    package var partition: PartitionID
    package var epoch: LogEpoch
    /// Where the log of the primary stands before the first batch: the end offset of the batch before it.
    package var previousEnd: Offset
    /// The epoch of the batch before it; 0 at the start of the log.
    package var previousEpoch: LogEpoch
    /// What the primary has committed.
    package var highWatermark: Offset
    /// First offset that the primary has left.
    package var firstOffset: Offset
    /// What the primary knows of producers whose batches are below its first offset: for a follower that begins
    /// there.
    package var producers: [ProducerPosition]
    package var batches: [RecordBatch]

    package init(
        partition: PartitionID, epoch: LogEpoch, previousEnd: Offset, previousEpoch: LogEpoch,
        highWatermark: Offset, firstOffset: Offset, producers: [ProducerPosition] = [], batches: [RecordBatch]
    ) {
        self.partition = partition
        self.epoch = epoch
        self.previousEnd = previousEnd
        self.previousEpoch = previousEpoch
        self.highWatermark = highWatermark
        self.firstOffset = firstOffset
        self.producers = producers
        self.batches = batches
    }

    func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
        writer.integer(epoch)
        writer.integer(previousEnd)
        writer.integer(previousEpoch)
        writer.integer(highWatermark)
        writer.integer(firstOffset)
        writer.list(producers) { $1.encode(into: &$0) }
        writer.list(batches) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partition = try PartitionID(from: &reader)
        epoch = try reader.integer("epoch")
        previousEnd = try reader.integer("previous end")
        previousEpoch = try reader.integer("previous epoch")
        highWatermark = try reader.integer("high watermark")
        firstOffset = try reader.integer("first offset")
        producers = try reader.list("producers", max: 10_000, minBytes: 36) { reader throws(WireError) in
            try ProducerPosition(from: &reader)
        }
        batches = try reader.list("batches", max: 65_536, minBytes: 61) { reader throws(WireError) in
            try RecordBatch(from: &reader)
        }
    }
}

/// The last batch that a producer has in a partition: what distinguishes its next one from a duplicate.
package struct ProducerPosition: Hashable, Sendable {
    /// Which producer; never 0.
    package var producerID: UInt64
    /// The producer's number of the batch's first record.
    package var sequence: UInt64
    package var count: UInt32
    /// Its offset.
    package var baseOffset: Offset
    /// When it was appended, in milliseconds since 1970.
    package var appendedMs: UInt64

    package init(producerID: UInt64, sequence: UInt64, count: UInt32, baseOffset: Offset, appendedMs: UInt64) {
        self.producerID = producerID
        self.sequence = sequence
        self.count = count
        self.baseOffset = baseOffset
        self.appendedMs = appendedMs
    }

    /// Appends the fields in the protocol's encoding.
    package func encode(into writer: inout ByteWriter) {
        writer.integer(producerID)
        writer.integer(sequence)
        writer.integer(count)
        writer.integer(baseOffset)
        writer.integer(appendedMs)
    }

    /// Reads the fields, and throws for one that is out of bounds.
    package init(from reader: inout ByteReader) throws(WireError) {
        producerID = try reader.integer("producer id", min: 1)
        sequence = try reader.integer("sequence")
        count = try reader.integer("count")
        baseOffset = try reader.integer("base offset")
        appendedMs = try reader.integer("appended ms")
    }
}

/// A follower's response to an `append`. One-way, like that.
package struct Appended: Hashable, Sendable {
    package var partition: PartitionID
    /// The epoch of the request, or the higher one that this replica knows: then the sender is no primary any more.
    package var epoch: LogEpoch
    /// The replica's present log.
    package var logID: LogID
    /// Whether the batch before the shipped ones stands in this log too.
    package var matched: Bool
    /// Matched: the durable end of what is known to agree with the primary's log. Not matched: where the primary
    /// should try next, which is not above the end of this log.
    package var end: Offset

    package init(partition: PartitionID, epoch: LogEpoch, logID: LogID, matched: Bool, end: Offset) {
        self.partition = partition
        self.epoch = epoch
        self.logID = logID
        self.matched = matched
        self.end = end
    }

    func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
        writer.integer(epoch)
        writer.integer(logID)
        writer.bool(matched)
        writer.integer(end)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partition = try PartitionID(from: &reader)
        epoch = try reader.integer("epoch")
        logID = try reader.integer("log id")
        matched = try reader.bool("matched")
        end = try reader.integer("end")
    }
}

/// The configuration of the partition has changed: the receiver reads it. One-way.
package struct Reconfigured: Hashable, Sendable {
    package var partition: PartitionID

    package init(partition: PartitionID) {
        self.partition = partition
    }

    func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partition = try PartitionID(from: &reader)
    }
}

/// Asks a member of the in-sync set where its log ends. One-way.
package struct LogQuery: Hashable, Sendable {
    package var partition: PartitionID
    /// Repeated in the response, so that the candidate ignores responses to earlier queries.
    package var round: UInt64

    package init(partition: PartitionID, round: UInt64) {
        self.partition = partition
        self.round = round
    }

    func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
        writer.integer(round)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partition = try PartitionID(from: &reader)
        round = try reader.integer("round")
    }
}

/// Where a replica's log ends. One-way, like `logQuery`.
package struct LogState: Hashable, Sendable {
    package var partition: PartitionID
    package var round: UInt64
    /// The replica's present log.
    package var logID: LogID
    /// The epoch of the last batch; 0 when the log has none.
    package var lastEpoch: LogEpoch
    /// The offset after the last batch.
    package var end: Offset
    /// False while the replica is read-only, damaged or shutting down.
    package var canLead: Bool

    package init(
        partition: PartitionID, round: UInt64, logID: LogID, lastEpoch: LogEpoch, end: Offset, canLead: Bool
    ) {
        self.partition = partition
        self.round = round
        self.logID = logID
        self.lastEpoch = lastEpoch
        self.end = end
        self.canLead = canLead
    }

    func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
        writer.integer(round)
        writer.integer(logID)
        writer.integer(lastEpoch)
        writer.integer(end)
        writer.bool(canLead)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partition = try PartitionID(from: &reader)
        round = try reader.integer("round")
        logID = try reader.integer("log id")
        lastEpoch = try reader.integer("last epoch")
        end = try reader.integer("end")
        canLead = try reader.bool("can lead")
    }
}

/// Asks for copies of batches that are damaged in the sender's log. One-way. A node without a log of the
/// partition ignores it.
package struct BatchQuery: Hashable, Sendable {
    package var partition: PartitionID
    /// The first damaged offset.
    package var offset: Offset
    /// The offset after the damaged batches.
    package var end: Offset
    /// Asks the receiver to read its whole log, so that a later response can say `verified`.
    package var wantsVerification: Bool

    package init(partition: PartitionID, offset: Offset, end: Offset, wantsVerification: Bool) {
        self.partition = partition
        self.offset = offset
        self.end = end
        self.wantsVerification = wantsVerification
    }

    func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
        writer.integer(offset)
        writer.integer(end)
        writer.bool(wantsVerification)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partition = try PartitionID(from: &reader)
        offset = try reader.integer("offset")
        end = try reader.integer("end")
        wantsVerification = try reader.bool("verify")
    }
}

/// The first intact batches that the sender has in the range of a `batchQuery`; there may be none. One-way,
/// like that.
package struct BatchCopies: Hashable, Sendable {
    package var partition: PartitionID
    /// That of the query.
    package var offset: Offset
    /// Whether the sender has just read its whole log and found no damage.
    package var isVerified: Bool
    package var batches: [RecordBatch]

    package init(partition: PartitionID, offset: Offset, isVerified: Bool, batches: [RecordBatch]) {
        self.partition = partition
        self.offset = offset
        self.isVerified = isVerified
        self.batches = batches
    }

    func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
        writer.integer(offset)
        writer.bool(isVerified)
        writer.list(batches) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partition = try PartitionID(from: &reader)
        offset = try reader.integer("offset")
        isVerified = try reader.bool("verified")
        batches = try reader.list("batches", max: 65_536, minBytes: 61) { reader throws(WireError) in
            try RecordBatch(from: &reader)
        }
    }
}

/// One-way, repeated while the sender is short of disk space: its peers then refuse the writes that would need
/// it.
package struct SpaceReport: Hashable, Sendable {
    /// Whether the sender's disk is full or has failed.
    package var isReadOnly: Bool
    /// How much of their budget the stored outcomes take; 0 while that restricts nothing.
    package var outcomePercent: UInt8

    package init(isReadOnly: Bool, outcomePercent: UInt8) {
        self.isReadOnly = isReadOnly
        self.outcomePercent = outcomePercent
    }

    func encode(into writer: inout ByteWriter) {
        writer.bool(isReadOnly)
        writer.integer(outcomePercent)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        isReadOnly = try reader.bool("read only")
        outcomePercent = try reader.integer("outcome percent")
    }
}

/// One-way, once a second while the sender has no connection to a living node, and when that changes: its peers
/// then choose primaries that reach enough replicas.
package struct LinkReport: Hashable, Sendable {
    /// The living nodes that the sender has no connection to.
    package var unreached: [NodeID]

    package init(unreached: [NodeID]) {
        self.unreached = unreached
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(unreached) { $0.integer($1.rawValue) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        unreached = try reader.list("unreached", max: 128, minBytes: 8) { reader throws(WireError) in
            NodeID(try reader.integer("unreached"))
        }
    }
}
