import Wire

/// What a node with a full disk still writes: deletions and the little that they depend on, without which a cluster whose disks
/// are all full could never free them, and the registers of `CoordinationAllowance`.
extension NodeStore {
    /// Whether the disk is full and the store takes only deletions.
    var acceptsOnlyDeletions: Bool { readOnlyReason != nil && acceptsDeletions }

    /// Whether tombstones may be collected.
    var acceptsCollection: Bool { readOnlyReason == nil || acceptsDeletions && !Mutation.fullDiskKeepsTombstones.isOn }

    /// Whether a register may go from one state to another while the store is read-only.
    func acceptsWhenFull(_ key: Key, from old: RegisterState, to new: RegisterState) -> Bool {
        guard acceptsDeletions, !Mutation.fullDiskRefusesDeletions.isOn else { return false }
        // Deleting and altering a topic, and electing the primary that applies its retention.
        if key.bytes.starts(with: TopicRegister.keyPrefix)
            || key.bytes.starts(with: PartitionConfiguration.keyPrefix(nil))
        {
            return true
        }
        // Aborting a transaction, or freeing its slot.
        if TransactionSlot.isOne(key), TransactionSlot.planner(in: new) == nil { return true }
        // A promise or a write-back for a value that is here already adds nothing to it.
        guard let cell = new.accepted?.cell else { return false }
        return cell.content == .tombstone || cell.version == old.accepted?.cell.version
    }

    /// Whether a follower takes and answers an append.
    ///
    /// With a full disk it stays silent, so that it leaves the in-sync set, except while a new primary commits the records that
    /// it inherited: until then that primary can neither serve them nor apply retention.
    func accepts(_ append: Append) -> Bool {
        guard readOnlyReason != nil else { return true }
        let (end, epoch) =
            append.batches.last.map { ($0.endOffset, $0.epoch) } ?? (append.previousEnd, append.previousEpoch)
        return acceptsDeletions && epoch < append.epoch && end > append.highWatermark
            && !Mutation.fullFollowerStaysSilent.isOn
    }
}

extension RegisterCoordinator {
    /// Why a client's write is refused at once; nil when it may run. Full replicas promise, for the sake of deletions, and then
    /// refuse the value, which would leave the client with an unknown outcome.
    @inline(__always)
    func fullDiskRefusal(of goal: Operation.Goal, key: Key, for requester: Requester, _ context: NodeContext)
        -> OperationResult?
    {
        guard case .write(let change, _) = goal, case .client = requester, let reason = context.store.readOnlyReason,
            context.store.acceptsDeletions, !CoordinationAllowance.covers(key, in: context.store)
        else { return nil }
        switch change {
        case .delete, .release: return nil
        case .put, .acquire, .renew: return .failed(.readOnly, "\(context.identity.name) takes no writes: \(reason)")
        }
    }
}
