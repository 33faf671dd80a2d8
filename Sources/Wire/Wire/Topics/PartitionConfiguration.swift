/// A member of an in-sync set: a node's present copy of the log.
package struct LogMember: Hashable, Sendable {
    /// The node.
    package var node: NodeID
    /// Which log; a node that lost its log comes back with another one, and is another member.
    package var logID: LogID

    package init(node: NodeID, logID: LogID) {
        self.node = node
        self.logID = logID
    }

    /// The log that a node begins a partition with, after it lost all its logs so many times.
    package static func first(_ node: NodeID, of partition: PartitionID, losses: UInt64 = 0) -> LogMember {
        var writer = ByteWriter(capacity: 20)
        writer.integer(partition.topic.rawValue)
        writer.integer(partition.index)
        writer.integer(node.rawValue)
        if losses > 0 { writer.integer(losses) }
        return LogMember(node: node, logID: XXH64.hash(writer.bytes))
    }
}

/// Who serves a partition, kept in a register of its own. Every change is a compare-and-set of that register's version.
package struct PartitionConfiguration: Hashable, Sendable {
    /// The name of its topic, whose own register says how the records are kept, and whether the topic still exists.
    package var topic: String
    /// The primary's leadership; 0 while a primary is only nominated.
    package var epoch: LogEpoch
    /// The primary.
    package var primary: NodeID
    /// All replicas, in order of preference.
    package var replicas: [NodeID]
    /// Where the replicas should be, the preferred primary first; empty while they are where they should be.
    package var target: [NodeID]
    /// Those that hold everything acknowledged.
    package var inSync: [LogMember]
    /// Below this many members of the in-sync set nothing is acknowledged. The primary keeps it at ``inSyncMinimum(under:)``.
    package var minInSync: Int
    /// An operator has accepted the loss of committed records of all epochs below this one; 0 without an unclean election.
    /// It is stored only when it is not 0, after the other fields, where versions without it do not look.
    package var uncleanEpoch: LogEpoch = 0
    /// They follow `uncleanEpoch` in the stored form. A node before 0.5.0 drops them when it changes the configuration.
    package var cuts = LogCuts()
    /// Every attempt that has committed with an earlier id has had its batch appended, so the log may forget those batches. It is
    /// in milliseconds since 1970, and follows `cuts` in the stored form unless it is 0.
    package var horizonMs: UInt64 = 0

    package init(
        topic: String, epoch: LogEpoch, primary: NodeID, replicas: [NodeID], target: [NodeID] = [],
        inSync: [LogMember], minInSync: Int
    ) {
        self.topic = topic
        self.epoch = epoch
        self.primary = primary
        self.replicas = replicas
        self.target = target
        self.inSync = inSync
        self.minInSync = minInSync
    }

    /// The register of a partition.
    package static func key(_ partition: PartitionID) -> Key {
        Key(keyPrefix(partition.topic) + Array(Self.digits(partition.index).utf8))
    }

    /// What the registers of a topic's partitions begin with; of all topics without one.
    package static func keyPrefix(_ topic: TopicID?) -> [UInt8] {
        SystemKeys.partition.key(topic.map { "\($0)/" } ?? "").bytes
    }

    /// The partition whose register a key names.
    package static func partition(of key: Key) -> PartitionID? {
        let text = Substring(decoding: key.bytes.dropFirst(keyPrefix(nil).count), as: UTF8.self)
        let parts = text.split(separator: "/")
        guard parts.count == 2, let topic = Hex.number(parts[0]), let index = UInt32(parts[1]) else { return nil }
        return PartitionID(topic: TopicID(topic), index: index)
    }

    // Four digits: scans come in the order of the index.
    private static func digits(_ index: UInt32) -> String {
        let text = String(index)
        return String(repeating: "0", count: max(0, 4 - text.count)) + text
    }

    /// The bytes kept in the register.
    package var encoded: [UInt8] {
        var writer = ByteWriter(capacity: 128)
        writer.text(topic)
        writer.integer(epoch)
        writer.integer(primary.rawValue)
        writer.integer(UInt16(minInSync))
        writer.list(replicas) { $0.integer($1.rawValue) }
        writer.list(target) { $0.integer($1.rawValue) }
        writer.list(inSync) {
            $0.integer($1.node.rawValue)
            $0.integer($1.logID)
        }
        if uncleanEpoch > 0 || horizonMs > 0 { writer.integer(uncleanEpoch) }
        if uncleanEpoch > 0 && cuts.epoch > 0 || horizonMs > 0 { cuts.encode(into: &writer) }
        if horizonMs > 0 { writer.integer(horizonMs) }
        return writer.bytes
    }

    /// Reads the bytes of a register; nil when they are not a configuration.
    package init?(_ bytes: [UInt8]) {
        let read: PartitionConfiguration? = bytes.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            return try? PartitionConfiguration(from: &reader)
        }
        guard let read else { return nil }
        self = read
    }

    /// Reads the cell of a register; nil when it is absent, a tombstone or not a configuration.
    package init?(in cell: Cell?) {
        guard case .value(let bytes)? = cell?.content else { return nil }
        self.init(bytes)
    }

    private init(from reader: inout ByteReader) throws(WireError) {
        topic = try reader.text("topic")
        epoch = try reader.integer("epoch")
        primary = NodeID(try reader.integer("primary"))
        minInSync = Int(try reader.integer("min in-sync", as: UInt16.self))
        replicas = try reader.nodes("replicas")
        target = try reader.nodes("target")
        inSync = try reader.list("in-sync set", max: WireLimits.ringMembersMax, minBytes: 16) {
            reader throws(WireError) in
            let node = NodeID(try reader.integer("node"))
            return LogMember(node: node, logID: try reader.integer("log id"))
        }
        if reader.remaining > 0 { uncleanEpoch = try reader.integer("unclean epoch") }
        if reader.remaining > 0 { cuts = try LogCuts(from: &reader) }
        if reader.remaining > 0 { horizonMs = try reader.integer("horizon") }
    }

    /// Where the replicas should be, the preferred primary first.
    package var wanted: [NodeID] { target.isEmpty ? replicas : target }

    /// The partition as clients see it, without the extent that only its primary knows.
    package func info(index: UInt32) -> PartitionInfo {
        PartitionInfo(
            index: index, epoch: epoch, primary: primary, replicas: replicas, inSync: inSync.map(\.node), extent: nil)
    }

    /// All replicas in the order in which the leadership goes on: those that stay first.
    package var order: [NodeID] { wanted + replicas.filter { !wanted.contains($0) } }
}

extension PartitionInfo {
    /// Stands for a partition whose register has no quorum.
    package static func unreadable(index: UInt32) -> PartitionInfo {
        PartitionInfo(index: index, epoch: 0, primary: .none, replicas: [], inSync: [], extent: nil)
    }

    /// Whether it was made by `unreadable(index:)`.
    package var isUnreadable: Bool { replicas.isEmpty && primary == .none }
}

extension ByteReader {
    fileprivate mutating func nodes(_ field: StaticString) throws(WireError) -> [NodeID] {
        try list(field, max: WireLimits.ringMembersMax, minBytes: 8) { reader throws(WireError) in
            NodeID(try reader.integer("node"))
        }
    }
}
