import Wire

/// A follower never truncates records that it knows to be committed, unless an operator has accepted their loss.
///
/// A primary that lacks such records has lost writes unnoticed. The follower does not acknowledge its appends. A follower in
/// the in-sync set then takes the leadership; any other keeps its log and reports the conflict.
extension PartitionReplicas {
    /// Refuses an append after which the log would end at `end`, if that would discard committed records. Returns whether
    /// it has refused.
    mutating func refuseIfBelowCommitted(
        _ end: Offset, _ append: Append, _ partition: Partition, _ context: inout NodeContext
    ) -> Bool {
        guard let log = partition.log, end < log.committedEnd, !partition.isLossAccepted,
            !Mutation.truncatesCommitted.isOn
        else { return false }
        if append.epoch > log.facts.epoch { stepDown(partition.id, because: "another epoch has begun", &context) }
        guard let follower = partition.follower else { return true }
        // The configuration says whether the election was unclean, and whether this replica can take over.
        if follower.refusedEpoch != append.epoch || context.nowMs >= follower.nextLoadMs {
            follower.refusedEpoch = append.epoch
            load(partition.id, &context)
        }
        return true
    }

    /// Stores a high watermark that has moved, so that a restart does not forget which records are committed. Nothing waits
    /// for this entry.
    func saveHighWatermark(of partition: Partition, _ context: inout NodeContext) {
        guard context.nowMs >= partition.savedHighWatermark.nextMs else { return }
        partition.savedHighWatermark.nextMs = context.nowMs + limits.highWatermarkSaveMs
        guard let facts = partition.log?.facts, facts.highWatermark != partition.savedHighWatermark.offset,
            context.store.acceptsDeletions
        else { return }
        partition.savedHighWatermark.offset = facts.highWatermark
        _ = context.applyDeferred(.log(partition.id, facts))
    }

    /// Ends a refusal that the configuration has made obsolete, and reports one that stands.
    mutating func reviewRefusal(
        _ partition: Partition, _ follower: Follower, _ configuration: PartitionConfiguration, _ context: NodeContext
    ) {
        partition.uncleanEpoch = configuration.uncleanEpoch
        guard follower.refusedEpoch == configuration.epoch, !partition.isLossAccepted,
            configuration.replicas.contains(context.identity.id)
        else {
            follower.refusedEpoch = nil
            return
        }
        let primary = context.name(of: configuration.primary)
        let isInSync = configuration.inSync.contains(ownMember(partition, configuration, context))
        report(
            .error, "\(context.identity.name) has committed records that the primary \(primary) lacks in", partition.id,
            isInSync
                ? "; it takes the leadership"
                : "; it keeps them until an operator chooses one log with 'stormo topic elect --unclean'", context)
    }
}

extension Partition {
    /// Whether an operator has given up the committed records of this log in an unclean election.
    fileprivate var isLossAccepted: Bool {
        guard let log else { return true }
        return (log.epoch(endingAt: log.committedEnd) ?? 0) < uncleanEpoch
    }
}

extension ReplicaLog {
    /// The offset below which this replica knows all records to be committed. Retention deletes only committed ones.
    fileprivate var committedEnd: Offset { max(facts.highWatermark, facts.firstOffset) }
}
