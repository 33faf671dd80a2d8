import QueueCore
import Wire

/// The events after which offsets of a topic have meant other records: unclean elections and a restore.
struct TopicPast: Sendable {
    private(set) var cuts: [UInt32: LogCuts] = [:]
    /// The end of the restore; 0 without one, and unless the queue takes the receipts of earlier deliveries.
    private(set) var restoredMs: UInt64 = 0
    /// The partitions' epochs at which this was read, since every cut begins another; nil if it must be read again anyway.
    private var epochs: [LogEpoch]?

    /// Reads the registers, unless `known` is still current.
    init(of topic: TopicInfo, _ policy: QueuePolicy, known: TopicPast? = nil, client: StormoClient)
        async throws(ClientError)
    {
        let present = topic.partitions.map(\.epoch)
        if let known, known.epochs == present {
            self = known
            return
        }
        epochs = present
        if policy.ownsTopic, !policy.isOrdered, let origin = try await client.origin(of: topic) {
            restoredMs = origin.restoredMs ?? 0
            if origin.restoredMs == nil { epochs = nil }
        }
        cuts = known?.cuts ?? [:]
        let changed = topic.partitions.filter {
            $0.epoch > 1 && known?.epochs?.dropFirst(Int($0.index)).first != $0.epoch
        }
        cuts.merge(try await Self.cuts(of: changed, in: topic.id, client: client)) { $1 }
    }

    /// Has no entry for a partition without an unclean election.
    static func cuts(of partitions: [PartitionInfo], in topic: TopicID, client: StormoClient) async throws(ClientError)
        -> [UInt32: LogCuts]
    {
        let found = try await pipelined(partitions, inFlightMax: QueueLimits.requestsAtOnceMax) {
            partition throws(ClientError) in
            try await cuts(of: PartitionID(topic: topic, index: partition.index), client: client)
        }
        return Dictionary(uniqueKeysWithValues: zip(partitions.map(\.index), found)).compactMapValues(\.self)
    }

    /// Nil for a partition without an unclean election.
    static func cuts(of partition: PartitionID, client: StormoClient) async throws(ClientError) -> LogCuts? {
        let cuts = PartitionConfiguration(in: try await client.cell(of: PartitionConfiguration.key(partition)))?.cuts
        return cuts?.epoch ?? 0 > 0 ? cuts : nil
    }
}
