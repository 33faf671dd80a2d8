import Wire

/// A copy of which a batch could not be read whole: it is given up, and recreated from the other replicas.
///
/// A primary first gives the leadership to a successor, who has everything committed. The copy itself goes when another primary is
/// heard of: until then it may be the only one, and all of it but the damaged batch is still good.
extension PartitionReplicas {
    /// Takes note that reading a log has failed; says whether the reason is damage, which another replica can repair.
    mutating func noticeLogDamage(_ partition: Partition, _ error: StoreError, _ context: inout NodeContext) -> Bool {
        context.counters.storeErrors += 1
        // An I/O error says nothing about what is stored, and the next read may succeed.
        guard case .corrupt(let detail, _) = Mutation.failedReadIsDamage.isOn ? .corrupt("\(error)") : error else {
            return false
        }
        guard !partition.isDamaged else { return true }
        partition.isDamaged = true
        counters.logsDamaged += 1
        context.note(
            .error,
            "\(context.identity.name)'s replica of partition \(label(partition.id)) is damaged; it is replaced as soon as another node is primary: \(detail)"
        )
        if Mutation.damagedPrimaryDrops.isOn {
            stepDown(partition.id, because: "its replica is damaged", &context)
            dropDamagedLog(partition, &context)
        }
        return true
    }

    /// Gives up a damaged copy: another node is primary, so that it has all that is committed.
    mutating func dropDamagedLog(_ partition: Partition, _ context: inout NodeContext) {
        guard partition.isDamaged, !Mutation.damagedCopyKept.isOn else { return }
        partition.isDamaged = false
        dropLog(partition.id, because: "it is damaged", livesOn: true, &context)
    }
}
