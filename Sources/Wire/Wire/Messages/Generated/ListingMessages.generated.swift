// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Asks which of these partitions the node serves as their primary. It answers from memory.
package struct ExtentsRequest: Hashable, Sendable {
    package var partitions: [PartitionID]

    package init(partitions: [PartitionID]) {
        self.partitions = partitions
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(partitions) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partitions = try reader.list("partitions", max: 4_096, minBytes: 12) { reader throws(WireError) in
            try PartitionID(from: &reader)
        }
    }
}

/// The requested partitions that the node serves.
package struct Extents: Hashable, Sendable {
    package var logs: [ServedLog]

    package init(logs: [ServedLog]) {
        self.logs = logs
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(logs) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        logs = try reader.list("logs", max: 4_096, minBytes: 40) { reader throws(WireError) in
            try ServedLog(from: &reader)
        }
    }
}

/// A partition's log as its primary reports it.
package struct ServedLog: Hashable, Sendable {
    package var partition: PartitionID
    /// The primary's epoch; one below that of the partition's register is outdated.
    package var epoch: LogEpoch
    package var extent: LogExtent

    package init(partition: PartitionID, epoch: LogEpoch, extent: LogExtent) {
        self.partition = partition
        self.epoch = epoch
        self.extent = extent
    }

    func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
        writer.integer(epoch)
        extent.encode(into: &writer)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partition = try PartitionID(from: &reader)
        epoch = try reader.integer("epoch")
        extent = try LogExtent(from: &reader)
    }
}

/// Asks for a page of the node's own copies of the topics' registers, without values and with tombstones. It
/// serves to name topics while a scan finds no quorum.
package struct TopicCopiesRequest: Hashable, Sendable {
    /// The `resume_after` of the previous page; empty at first.
    package var after: [UInt8]

    package init(after: [UInt8]) {
        self.after = after
    }

    func encode(into writer: inout ByteWriter) {
        writer.keyPrefix(after)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        after = try reader.keyPrefix("after")
    }
}

/// Is like `topicCopiesRequest`, for the registers of queues.
package struct QueueCopiesRequest: Hashable, Sendable {
    /// The `resume_after` of the previous page; empty at first.
    package var after: [UInt8]

    package init(after: [UInt8]) {
        self.after = after
    }

    func encode(into writer: inout ByteWriter) {
        writer.keyPrefix(after)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        after = try reader.keyPrefix("after")
    }
}
