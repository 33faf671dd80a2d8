import Wire

/// The replacement of a whole log that has a damaged batch. It is the last resort after `LogRepair`.
///
/// A primary first gives the leadership to a successor, who has everything committed. The copy itself goes when another primary is
/// heard of: until then it may be the only one, and all of it but the damaged batch is still good.
extension PartitionReplicas {
    /// Takes note that reading a log has failed; says whether the reason is damage, which another replica can repair.
    mutating func noticeLogDamage(_ partition: Partition, _ error: StoreError, _ context: inout NodeContext) -> Bool {
        context.counters[.storeErrors] += 1
        switch error {
        case .corruptBatches(let detail, let offsets):
            recordDamage(partition.id, offsets, detail, &context)
            // A primary asks its followers for single batches.
            if partition.primary?.followers.isEmpty == false { return true }
        case .corrupt: break
        // An I/O error says nothing about what is stored, and the next read may succeed.
        case .io, .full: guard Mutation.failedReadIsDamage.isOn else { return false }
        }
        guard !partition.isDamaged else { return true }
        partition.isDamaged = true
        wake(.one(partition.id))
        if partition.repair == nil { context.counters[.logsDamagedTotal] += 1 }
        context.note(
            .error,
            "\(context.identity.name)'s replica of partition \(label(partition.id)) is replaced as soon as another node is primary: \(error)"
        )
        if Mutation.damagedPrimaryDrops.isOn {
            stepDown(partition.id, because: "its replica is damaged", &context)
            dropDamagedLog(partition, &context)
        }
        return true
    }

    /// Whether a follower gives up its log for that of its primary. The primary must have verified its log, because
    /// this log may hold the last intact copy of one of its batches.
    func mayReplaceDamagedLog(_ partition: Partition, byThatOf primary: NodeID, _ context: NodeContext) -> Bool {
        guard let repair = partition.repair, repair.hasDamage else { return partition.isDamaged }
        return repair.verifiedPeers.contains(primary) || Mutation.replacedByUnverifiedLog.isOn
    }

    /// Gives up a damaged copy: another node is primary, so that it has all that is committed.
    mutating func dropDamagedLog(_ partition: Partition, _ context: inout NodeContext) {
        guard !Mutation.damagedCopyKept.isOn else { return }
        partition.isDamaged = false
        context.counters[.logsReplaced] += 1
        dropLog(partition.id, because: "it is damaged", livesOn: true, &context)
    }
}
