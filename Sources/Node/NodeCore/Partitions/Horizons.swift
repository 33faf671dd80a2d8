import Wire

/// A vote can outlive its batch, so a log forgets a batch only below the partition's horizon (docs/internals/transactions.md).
extension PartitionReplicas {
    /// The append time before which retention may delete batches, and compaction may join them to gaps.
    func horizonMs(of partition: Partition, _ context: NodeContext) -> UInt64 {
        guard !VoteMutation.deletionIgnoresHorizon.isOn else { return .max }
        return max(partition.horizonMs, partition.primary?.configuration.horizonMs ?? 0)
    }

    /// A primary asks the partition's voters how far the horizon may move. A follower reads how far it has moved.
    func renewHorizon(of partition: Partition, _ context: inout NodeContext) {
        let (key, requester) = (PartitionConfiguration.key(partition.id), Requester.partition(partition.id, .horizon))
        guard partition.isPrimary else { return context.readConfiguration(of: partition.id, for: requester) }
        context.start(
            .fanOut(.horizonRequest(HorizonRequest(key: key)), context.replicaSet(of: key)), key: key, for: requester)
    }

    /// What a majority has said stays true under any later primary. It counts once the configuration has it.
    mutating func recordHorizon(of partition: Partition, _ result: OperationResult, _ context: inout NodeContext) {
        if case .read(let accepted) = result, let stored = PartitionConfiguration(in: accepted?.cell) {
            partition.horizonMs = max(partition.horizonMs, stored.horizonMs)
        }
        guard let primary = partition.primary, let beforeMs = result.horizons?.map(\.beforeMs).min() else { return }
        primary.wantedHorizonMs = max(primary.wantedHorizonMs, beforeMs)
        reviewInSyncSet(partition, primary, &context)
    }
}
