import CommandKit
import Diagnosis
import Settings
import StormoClient
import Wire

/// A topic in the output of `stormo topic list` and `stormo topic describe`.
struct TopicReport: Encodable, Sendable, Hashable {
    /// A partition.
    struct Partition: Encodable, Sendable, Hashable {
        /// Its index.
        var partition: UInt32
        /// The node that takes and gives its records; absent while there is none.
        var primary: String?
        /// All replicas, in order of preference.
        var replicas: [String]
        /// Those that hold everything acknowledged.
        var inSync: [String]
        /// First offset left; absent while the partition has no active primary, like the two below.
        var firstOffset: UInt64?
        /// Behind the last record.
        var nextOffset: UInt64?
        /// Bytes on one replica.
        var bytes: UInt64?
        /// `ok`, `under_replicated`, `not_writable`, `unavailable` or `unknown`. Only `describe` has it, like `down`.
        var state: String?
        /// The replicas whose nodes take no records or have stalled disks, whether or not they are in the in-sync set.
        var down: [String]?

        func text(of nodes: [String]) -> String {
            nodes.map { down?.contains($0) == true ? "\($0) (down)" : $0 }.joined(separator: ",")
        }

        /// The primary, with a note when it does not serve the partition.
        var primaryText: String {
            guard let primary else { return "none" }
            return nextOffset == nil ? "\(primary), inactive or late" : primary
        }
    }

    /// Its name.
    var name: String
    /// Its life.
    var id: String
    /// Copies of each partition as configured.
    var replicationFactor: UInt16
    /// How few in-sync replicas still take publishes; 0 for a majority.
    var minInSync: UInt16
    /// Age at which records may go, in milliseconds; 0 keeps them.
    var retentionMs: UInt64
    /// Whether older records stay until every queue and group has finished them.
    var keepsUnfinished: Bool
    /// Bytes of a partition above which its oldest records may go; 0 for no bound.
    var retentionBytes: UInt64
    /// `delete` or `compact`.
    var cleanup: String
    /// Records that may be read; absent while a partition has no active primary.
    var records: UInt64?
    /// Bytes on one replica of each partition; absent like the records.
    var bytes: UInt64?
    /// By index.
    var partitions: [Partition]

    /// Puts a report together; nodes are called by their names where the cluster knows them.
    init(_ topic: TopicInfo, in cluster: ClusterState?, model: Availability? = nil) {
        let labels = NodeLabels(of: [topic], in: cluster)
        self.name = topic.name
        id = "\(topic.id)"
        replicationFactor = topic.configuration.replicationFactor
        minInSync = topic.configuration.minInSync
        retentionMs = topic.configuration.retentionMs
        keepsUnfinished = topic.configuration.keepsUnfinished
        retentionBytes = topic.configuration.retentionBytes
        cleanup = topic.configuration.cleanup == .delete ? "delete" : "compact"
        partitions = topic.partitions.map { partition in
            Partition(
                partition: partition.index, primary: partition.primary == .none ? nil : labels[partition.primary],
                replicas: partition.replicas.map { labels[$0] }, inSync: partition.inSync.map { labels[$0] },
                firstOffset: partition.extent?.firstOffset, nextOffset: partition.extent?.highWatermark,
                bytes: partition.extent?.bytes, state: model.map { Self.word(for: $0.state(of: partition, in: topic)) },
                down: model.map { model in
                    partition.replicas.filter { model.takesNoRecords($0) || model.nodes[$0] == .stalled }.map {
                        labels[$0]
                    }
                })
        }
        records = topic.records
        bytes = topic.bytes
    }

    private static func word(for state: Availability.PartitionState) -> String {
        switch state {
        case .ok: "ok"
        case .underReplicated: "under_replicated"
        case .unknown: "unknown"
        case .notWritable: "not_writable"
        case .electing, .unavailable: "unavailable"
        }
    }

    /// Replicas of each partition: fewer than configured while there are too few nodes.
    private var replicasText: String {
        fewestReplicas < replicationFactor ? "\(fewestReplicas) of \(replicationFactor)" : "\(replicationFactor)"
    }

    /// A partition whose register cannot be read lists no replicas.
    private var fewestReplicas: Int {
        partitions.map(\.replicas.count).filter { $0 > 0 }.min() ?? Int(replicationFactor)
    }

    private var retention: String {
        let bounds = [
            retentionMs > 0 ? Text.duration(ms: retentionMs) + (keepsUnfinished ? " once finished" : "") : nil,
            retentionBytes > 0 ? "\(Text.size(bytes: retentionBytes)) a partition" : nil,
        ].compactMap { $0 }
        return bounds.isEmpty ? "for good" : bounds.joined(separator: ", ")
    }

    /// Topics for people, one to a line.
    static func lines(_ topics: [TopicReport]) -> [String] {
        var table = TextTable([
            .init("TOPIC"), .init("PARTITIONS", right: true), .init("REPLICAS", right: true),
            .init("RECORDS", right: true), .init("SIZE", right: true), .init("KEPT"), .init("CLEANUP"),
        ])
        for topic in topics {
            table.add([
                topic.name, "\(topic.partitions.count)", topic.replicasText, Text.known(topic.records),
                Text.known(topic.bytes) { Text.size(bytes: $0) }, topic.retention, topic.cleanup,
            ])
        }
        return table.lines
    }

    /// The topic for people, with its partitions.
    var lines: [String] {
        var table = TextTable([
            .init("PARTITION", right: true), .init("PRIMARY"), .init("IN SYNC"), .init("MISSING"),
            .init("FIRST", right: true), .init("NEXT", right: true), .init("SIZE", right: true), .init("STATE"),
        ])
        for partition in partitions {
            table.add([
                "\(partition.partition)", partition.primaryText, partition.text(of: partition.inSync),
                partition.text(of: partition.replicas.filter { !partition.inSync.contains($0) }),
                Text.known(partition.firstOffset), Text.known(partition.nextOffset),
                Text.known(partition.bytes) { Text.size(bytes: $0) }, partition.state?.replacing("_", with: " ") ?? "?",
            ])
        }
        let needed = TopicConfiguration(replicationFactor: replicationFactor, minInSync: minInSync)
            .inSyncMinimum(ofReplicas: fewestReplicas)
        let inSync = minInSync == 0 ? "a majority" : needed < minInSync ? "\(needed) of \(minInSync)" : "\(needed)"
        return [
            "topic \(name): \(partitions.count) partitions, \(replicasText) replicas, \(inSync) in sync to publish",
            cleanup == "compact" ? "the newest record of each key is kept" : "records are kept: \(retention)", "",
        ] + table.lines
    }
}
