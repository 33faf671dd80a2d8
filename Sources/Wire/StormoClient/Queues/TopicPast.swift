import QueueCore
import Wire

extension StoredFormat {
    /// Version 4 of a state. Nodes read states in transactions, and to free an owned log.
    static let rewoundQueues = StoredFormat(
        "positions of queues after an unclean election", feature: .fifthRelease,
        roles: [.node, .gateway, .tool, .agent])
}

/// The events after which offsets of a topic have meant other records: unclean elections and a restore.
struct TopicPast: Sendable {
    /// Empty while a connected process could not read the state of a queue that follows them.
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
        guard present.contains(where: { $0 > 1 }) else { return }
        cuts = try await Self.cuts(of: topic.id, client: client)
        if !cuts.isEmpty, (try? await client.require(.rewoundQueues)) == nil { (cuts, epochs) = ([:], nil) }
    }

    static func cuts(of topic: TopicID, client: StormoClient) async throws(ClientError) -> [UInt32: LogCuts] {
        var found: [UInt32: LogCuts] = [:]
        for item in try await client.scanFirst(.max, prefix: PartitionConfiguration.keyPrefix(topic)) {
            guard let partition = PartitionConfiguration.partition(of: item.key),
                let cuts = PartitionConfiguration(in: item.cell)?.cuts, cuts.epoch > 0
            else { continue }
            found[partition.index] = cuts
        }
        return found
    }
}
