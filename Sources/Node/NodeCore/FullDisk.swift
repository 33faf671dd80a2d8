import Wire

/// What a node with a full disk still writes: deletions and the little that they depend on, without which a cluster whose disks
/// are all full could never free them, and the registers of `CoordinationAllowance` and `TransactionAllowance`.
extension NodeStore {
    /// Whether the disk is full and the store takes only deletions.
    var acceptsOnlyDeletions: Bool { readOnlyReason != nil && acceptsDeletions }

    /// Whether tombstones may be collected.
    var acceptsCollection: Bool { readOnlyReason == nil || acceptsDeletions && !Mutation.fullDiskKeepsTombstones.isOn }

    /// Whether a register may go from one state to another while the store is read-only.
    func acceptsWhenFull(_ key: Key, from old: RegisterState, to new: RegisterState) -> Bool {
        guard acceptsDeletions, !Mutation.fullDiskRefusesDeletions.isOn else { return false }
        if SystemKeys(key)?.onFullDisk == .always { return true }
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
        guard case .write(let change, let consistency) = goal, case .client = requester,
            !context.space.isAmple || context.store.readOnlyReason != nil
        else { return nil }
        switch change {
        case .delete, .release: return nil
        case .put, .acquire, .renew:
            if CoordinationAllowance.covers(key, in: context.store) { return nil }
            if SystemKeys(key) == .settingResponse, context.store.acceptsDeletions { return nil }
        }
        if let reason = context.store.readOnlyReason, context.store.acceptsDeletions {
            return .failed(.readOnly, "\(context.identity.name) takes no writes: \(reason)")
        }
        guard change.isConditional || consistency != .one && consistency != .any else { return nil }
        return context.readOnlyRefusal(of: key, needsAll: consistency == .all).map { .failed($0.code, $0.detail) }
    }
}

extension NodeContext {
    /// Why a new value of the key would find too few replicas with room; nil if it would find enough.
    func readOnlyRefusal(of key: Key, needsAll: Bool = false) -> ErrorMessage? {
        let full = indispensableReplicas(of: key, needsAll: needsAll, where: \.isReadOnly)
        guard !full.isEmpty else { return nil }
        let names = full.map(name(of:)).joined(separator: ", ")
        return ErrorMessage(code: .readOnly, detail: "too few replicas take writes; disk full or failed: \(names)")
    }

    /// Why a transaction is refused before its first attempt; nil when it may run.
    func fullDiskRefusal(of request: Transact) -> ErrorMessage? {
        guard request.hasEffects, !space.isAmple || store.readOnlyReason != nil else { return nil }
        if request.storesNoData, request.acks.isEmpty ? store.acceptsDeletions : store.acceptsCoordination {
            return nil
        }
        if let reason = store.readOnlyReason {
            return ErrorMessage(code: .readOnly, detail: "\(identity.name) takes no writes: \(reason)")
        }
        let keys = request.writes.map(\.key) + [request.idempotency?.key].compactMap(\.self)
        return keys.lazy.compactMap { readOnlyRefusal(of: $0) }.first
    }
}
