// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Creates a topic unless it exists. The response describes the new or the existing one.
package struct CreateTopic: Hashable, Sendable {
    /// Its name: 1 to 255 bytes of letters, digits, `.`, `_` and `-`.
    package var name: String
    /// How to keep it; only used when it does not exist.
    package var configuration: TopicConfiguration

    package init(name: String, configuration: TopicConfiguration) {
        self.name = name
        self.configuration = configuration
    }

    func encode(into writer: inout ByteWriter) {
        writer.text(name)
        configuration.encode(into: &writer)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        name = try reader.text("name", max: 255)
        configuration = try TopicConfiguration(from: &reader)
    }
}

extension TopicConfiguration {
    /// Appends the fields in the protocol's encoding.
    package func encode(into writer: inout ByteWriter) {
        writer.integer(partitions)
        writer.integer(replicationFactor)
        writer.integer(minInSync)
        writer.integer(storedRetentionMs)
        writer.integer(retentionBytes)
        writer.integer(cleanup.rawValue)
    }

    /// Reads the fields, and throws for one that is out of bounds.
    package init(from reader: inout ByteReader) throws(WireError) {
        partitions = try reader.integer("partitions", min: 1, max: 1_024)
        replicationFactor = try reader.integer("replication factor", min: 1)
        minInSync = try reader.integer("min in sync")
        storedRetentionMs = try reader.integer("retention ms")
        retentionBytes = try reader.integer("retention bytes")
        cleanup = try reader.raw("cleanup", Cleanup.self)
    }
}

/// Describes topics.
package struct DescribeTopics: Hashable, Sendable {
    /// The topic's name; empty for all.
    package var name: String

    package init(name: String) {
        self.name = name
    }

    func encode(into writer: inout ByteWriter) {
        writer.text(name)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        name = try reader.text("name", max: 255)
    }
}

/// Topics, in the order of their names.
package struct Topics: Hashable, Sendable {
    package var topics: [TopicInfo]

    package init(topics: [TopicInfo]) {
        self.topics = topics
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(topics) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        topics = try reader.list("topics", max: 65_536, minBytes: 39) { reader throws(WireError) in
            try TopicInfo(from: &reader)
        }
    }
}

/// A topic as a node describes it: with the extents of the partitions that this node serves. A client asks all
/// nodes and puts their answers together.
public struct TopicInfo: Hashable, Sendable {
    public var name: String
    public var id: TopicID
    public var configuration: TopicConfiguration
    public var partitions: [PartitionInfo]

    public init(name: String, id: TopicID, configuration: TopicConfiguration, partitions: [PartitionInfo]) {
        self.name = name
        self.id = id
        self.configuration = configuration
        self.partitions = partitions
    }

    func encode(into writer: inout ByteWriter) {
        writer.text(name)
        writer.integer(id.rawValue)
        configuration.encode(into: &writer)
        writer.list(partitions) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        name = try reader.text("name", max: 255)
        id = TopicID(try reader.integer("id"))
        configuration = try TopicConfiguration(from: &reader)
        partitions = try reader.list("partitions", max: 1_024, minBytes: 25) { reader throws(WireError) in
            try PartitionInfo(from: &reader)
        }
    }
}

/// A partition as a node describes it.
public struct PartitionInfo: Hashable, Sendable {
    public var index: UInt32
    /// The primary's epoch; 0 when no node acts as primary yet.
    public var epoch: LogEpoch
    public var primary: NodeID
    /// All replicas, in order of preference.
    public var replicas: [NodeID]
    /// Those that hold everything acknowledged.
    public var inSync: [NodeID]
    /// How much there is of it; none when the node that describes it does not serve it as its primary.
    public var extent: LogExtent?

    public init(
        index: UInt32, epoch: LogEpoch, primary: NodeID, replicas: [NodeID], inSync: [NodeID], extent: LogExtent?
    ) {
        self.index = index
        self.epoch = epoch
        self.primary = primary
        self.replicas = replicas
        self.inSync = inSync
        self.extent = extent
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(index)
        writer.integer(epoch)
        writer.integer(primary.rawValue)
        writer.list(replicas) { $0.integer($1.rawValue) }
        writer.list(inSync) { $0.integer($1.rawValue) }
        writer.optional(extent) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        index = try reader.integer("index")
        epoch = try reader.integer("epoch")
        primary = NodeID(try reader.integer("primary"))
        replicas = try reader.list("replicas", max: 64, minBytes: 8) { reader throws(WireError) in
            NodeID(try reader.integer("replicas"))
        }
        inSync = try reader.list("in sync", max: 64, minBytes: 8) { reader throws(WireError) in
            NodeID(try reader.integer("in sync"))
        }
        extent = try reader.optional("extent") { reader throws(WireError) in
            try LogExtent(from: &reader)
        }
    }
}

/// The size of a partition's log. Only a node that serves the partition as its primary knows it.
public struct LogExtent: Hashable, Sendable {
    /// First offset left.
    public var firstOffset: Offset
    /// Everything below it is acknowledged and may be read.
    public var highWatermark: Offset
    /// Bytes of the stored batches on one replica.
    public var bytes: UInt64

    public init(firstOffset: Offset, highWatermark: Offset, bytes: UInt64) {
        self.firstOffset = firstOffset
        self.highWatermark = highWatermark
        self.bytes = bytes
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(firstOffset)
        writer.integer(highWatermark)
        writer.integer(bytes)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        firstOffset = try reader.integer("first offset")
        highWatermark = try reader.integer("high watermark")
        bytes = try reader.integer("bytes")
    }
}

/// Appends a batch.
package struct Produce: Hashable, Sendable {
    package var partition: PartitionID
    /// What; its base offset and epoch are set by the primary.
    package var batch: RecordBatch

    package init(partition: PartitionID, batch: RecordBatch) {
        self.partition = partition
        self.batch = batch
    }

    func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
        batch.encode(into: &writer)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partition = try PartitionID(from: &reader)
        batch = try RecordBatch(from: &reader)
    }
}

/// The batch is on disk on every in-sync replica.
package struct Produced: Hashable, Sendable {
    /// Offset of the batch's first record.
    package var baseOffset: Offset

    package init(baseOffset: Offset) {
        self.baseOffset = baseOffset
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(baseOffset)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        baseOffset = try reader.integer("base offset")
    }
}

/// Reads records from an offset. When there are none yet, the response waits for some, up to `wait_ms`.
package struct Fetch: Hashable, Sendable {
    package var partition: PartitionID
    /// The first offset wanted; 2⁶⁴ − 1 for the present end, and the answer says which that is.
    package var offset: Offset
    /// About how many bytes of batches at most; one batch is always given.
    package var bytesMax: UInt32
    /// How long the answer may wait for records, in milliseconds, up to 30,000.
    package var waitMs: UInt32

    package init(partition: PartitionID, offset: Offset, bytesMax: UInt32, waitMs: UInt32) {
        self.partition = partition
        self.offset = offset
        self.bytesMax = bytesMax
        self.waitMs = waitMs
    }

    func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
        writer.integer(offset)
        writer.integer(bytesMax)
        writer.integer(waitMs)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partition = try PartitionID(from: &reader)
        offset = try reader.integer("offset")
        bytesMax = try reader.integer("bytes max")
        waitMs = try reader.integer("wait ms", max: 30_000)
    }
}

/// Batches from a primary. The first may begin below the offset that was asked for: the reader skips its first
/// records.
package struct Fetched: Hashable, Sendable {
    /// The primary's epoch; a reader drops answers of a lower one than it has seen.
    package var epoch: LogEpoch
    /// Everything below it may be read.
    package var highWatermark: Offset
    /// First offset left.
    package var firstOffset: Offset
    package var batches: [RecordBatch]

    package init(epoch: LogEpoch, highWatermark: Offset, firstOffset: Offset, batches: [RecordBatch]) {
        self.epoch = epoch
        self.highWatermark = highWatermark
        self.firstOffset = firstOffset
        self.batches = batches
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(epoch)
        writer.integer(highWatermark)
        writer.integer(firstOffset)
        writer.list(batches) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        epoch = try reader.integer("epoch")
        highWatermark = try reader.integer("high watermark")
        firstOffset = try reader.integer("first offset")
        batches = try reader.list("batches", max: 65_536, minBytes: 61) { reader throws(WireError) in
            try RecordBatch(from: &reader)
        }
    }
}

/// Where something is in a partition.
public struct OffsetAnswer: Hashable, Sendable {
    /// The primary's epoch; a reader drops answers of a lower one than it has seen.
    public var epoch: LogEpoch
    /// The offset that was asked for: between the first one left and the high watermark.
    public var offset: Offset
    /// Everything below it may be read.
    public var highWatermark: Offset
    /// First offset left.
    public var firstOffset: Offset
    /// When the batch that holds `offset` was appended, in milliseconds since 1970; 0 behind the last one. For the
    /// time 2⁶⁴ − 1, a node gives the time up to which it may have forgotten producers.
    public var appendedMs: UInt64

    public init(epoch: LogEpoch, offset: Offset, highWatermark: Offset, firstOffset: Offset, appendedMs: UInt64) {
        self.epoch = epoch
        self.offset = offset
        self.highWatermark = highWatermark
        self.firstOffset = firstOffset
        self.appendedMs = appendedMs
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(epoch)
        writer.integer(offset)
        writer.integer(highWatermark)
        writer.integer(firstOffset)
        writer.integer(appendedMs)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        epoch = try reader.integer("epoch")
        offset = try reader.integer("offset")
        highWatermark = try reader.integer("high watermark")
        firstOffset = try reader.integer("first offset")
        appendedMs = try reader.integer("appended ms")
    }
}

/// Makes a node the primary of a partition. Asked of the named node itself, which knows its log; another one
/// refuses it with `invalid`. A node outside of the in-sync set refuses it with `notInSync` unless *unclean* is
/// set: its log then becomes the partition's, and what was acknowledged behind its end is lost.
package struct ElectPrimary: Hashable, Sendable {
    package var topic: String
    package var partition: UInt32
    /// The node, which is the one that is asked.
    package var node: NodeID
    /// Whether it may be without records that were acknowledged: these are lost then.
    package var unclean: Bool

    package init(topic: String, partition: UInt32, node: NodeID, unclean: Bool) {
        self.topic = topic
        self.partition = partition
        self.node = node
        self.unclean = unclean
    }

    func encode(into writer: inout ByteWriter) {
        writer.text(topic)
        writer.integer(partition)
        writer.integer(node.rawValue)
        writer.bool(unclean)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        topic = try reader.text("topic", max: 255)
        partition = try reader.integer("partition")
        node = NodeID(try reader.integer("node"))
        unclean = try reader.bool("unclean")
    }
}

/// The node will be the primary. Its leadership begins a moment later.
public struct Elected: Hashable, Sendable {
    /// Whether it was not in the in-sync set, so that what was acknowledged behind its log is lost.
    public var unclean: Bool
    /// The epoch of the leadership before; its own will be a later one, unless it had the leadership already.
    public var epoch: LogEpoch
    /// The first offset of its log.
    public var firstOffset: Offset
    /// The offset behind its last record.
    public var endOffset: Offset

    public init(unclean: Bool, epoch: LogEpoch, firstOffset: Offset, endOffset: Offset) {
        self.unclean = unclean
        self.epoch = epoch
        self.firstOffset = firstOffset
        self.endOffset = endOffset
    }

    func encode(into writer: inout ByteWriter) {
        writer.bool(unclean)
        writer.integer(epoch)
        writer.integer(firstOffset)
        writer.integer(endOffset)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        unclean = try reader.bool("unclean")
        epoch = try reader.integer("epoch")
        firstOffset = try reader.integer("first offset")
        endOffset = try reader.integer("end offset")
    }
}
