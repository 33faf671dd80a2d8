// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Asks which of these partitions the node serves as their primary. It answers from memory.
public struct ExtentsRequest: Hashable, Sendable {
    public var partitions: [PartitionID]

    public init(partitions: [PartitionID]) {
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
public struct Extents: Hashable, Sendable {
    public var logs: [ServedLog]

    public init(logs: [ServedLog]) {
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
public struct ServedLog: Hashable, Sendable {
    public var partition: PartitionID
    /// The primary's epoch; one below that of the partition's register is outdated.
    public var epoch: LogEpoch
    public var extent: LogExtent

    public init(partition: PartitionID, epoch: LogEpoch, extent: LogExtent) {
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
public struct TopicCopiesRequest: Hashable, Sendable {
    /// The `resume_after` of the previous page; empty at first.
    public var after: [UInt8]

    public init(after: [UInt8]) {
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
public struct QueueCopiesRequest: Hashable, Sendable {
    /// The `resume_after` of the previous page; empty at first.
    public var after: [UInt8]

    public init(after: [UInt8]) {
        self.after = after
    }

    func encode(into writer: inout ByteWriter) {
        writer.keyPrefix(after)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        after = try reader.keyPrefix("after")
    }
}
