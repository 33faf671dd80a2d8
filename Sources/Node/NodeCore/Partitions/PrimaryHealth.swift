import Wire

/// A primary's proof that it has not been replaced, and the reads that wait for a newer one.
struct LeadershipCheck {
    enum Read {
        case fetch(WaitingFetch)
        case offset(OffsetRequest, ChannelID, RequestID)
    }

    /// The configuration named this primary at this time or later, by the monotonic clock.
    fileprivate var confirmedMs: UInt64
    fileprivate var isRunning = false
    fileprivate var waiting: [(read: Read, untilMs: UInt64)] = []

    init(electedMs: UInt64) { confirmedMs = electedMs }

    var isIdle: Bool { waiting.isEmpty }
}

/// Whether a primary can serve, judged by its in-sync followers (docs/internals/topics.md). The test runs
/// only when a request asks, so it costs an idle partition nothing.
extension PartitionReplicas {
    /// Why the partition could not commit a record now. Publishes, transactions and timers all pass this test.
    func writeRefusal(_ partition: Partition, _ primary: Primary, _ context: NodeContext) -> ErrorMessage? {
        if let reason = context.store.readOnlyReason {
            return ErrorMessage(code: .readOnly, detail: "\(context.identity.name) takes no writes: \(reason)")
        }
        var healthy = 0
        var last: (node: NodeID, code: ErrorCode)?
        for member in primary.configuration.inSync {
            if let code = primary.fault(of: member.node, context) { last = (member.node, code) } else { healthy += 1 }
        }
        guard healthy < primary.inSyncMinimum else { return nil }
        let cause = last.map { node, code in
            let state = code == .readOnly ? "is read-only" : code == .notReady ? "does not answer" : "cannot be reached"
            return "\(context.name(of: node)) \(state)"
        }
        let joining = primary.followers.count { follower in
            context.peers.isTrailing(follower.node) && primary.fault(of: follower.node, context) == nil
                && !primary.configuration.inSync.contains { $0.node == follower.node }
        }
        return ErrorMessage(
            code: healthy + joining >= primary.inSyncMinimum ? .notReady : last?.code ?? .noQuorum,
            detail: "\(primary.inSyncMinimum) in-sync replicas are needed for partition "
                + "\(label(partition.id)), and \(cause ?? "it has \(healthy)")")
    }

    /// Returns whether a read may learn where the log ends. If not, the read waits for a quorum read of the configuration.
    ///
    /// A client that asks beyond the end may come from a successor, so only a check that began after its request counts.
    mutating func mayReportEnd(
        to read: LeadershipCheck.Read, _ partition: Partition, _ primary: Primary, _ context: inout NodeContext
    ) -> Bool {
        var needsCheck = primary.mayBeReplaced(context)
        if case .fetch(let waiting) = read, waiting.fetch.offset > primary.highWatermark, waiting.fetch.offset != .max,
            !TransactionMutation.readBeyondEndUnconfirmed.isOn
        {
            needsCheck = needsCheck || primary.check.confirmedMs < waiting.untilMs - UInt64(waiting.fetch.waitMs)
        }
        guard needsCheck else { return true }
        guard primary.check.waiting.count < limits.fetchesWaitingMax else {
            refuse(read, of: partition, &context)
            return false
        }
        primary.check.waiting.append((read, context.nowMs + context.limits.leadershipDoubtMs))
        if !exchange(&primary.check.isRunning, with: true) {
            let step = PartitionStep.confirm(primary.epoch, startedMs: context.nowMs)
            context.readConfiguration(of: partition.id, for: .partition(partition.id, step))
        }
        return false
    }

    mutating func finishLeadershipCheck(
        _ partition: Partition, epoch: LogEpoch, startedMs: UInt64, _ result: OperationResult,
        _ context: inout NodeContext
    ) {
        guard let primary = partition.primary, primary.epoch == epoch else { return }
        primary.check.isRunning = false
        refreshed(partition, result, &context)
        guard partition.isPrimary, case .read(let found?) = result, PartitionConfiguration(in: found.cell) != nil else {
            return refuseUnconfirmedReads(partition, primary, dueByMs: .max, &context)
        }
        primary.check.confirmedMs = startedMs
        for (read, _) in exchange(&primary.check.waiting, with: []) {
            switch read {
            case .fetch(let waiting): serve(waiting, partition, primary, &context)
            case .offset(let ask, let channel, let request): findOffset(ask, for: channel, request, &context)
            }
        }
    }

    /// Keeps long polls from waiting at a replaced primary.
    mutating func tickLeadershipCheck(_ partition: Partition, _ primary: Primary, _ context: inout NodeContext) {
        if !primary.check.isIdle { refuseUnconfirmedReads(partition, primary, dueByMs: context.nowMs, &context) }
        guard !primary.fetches.isEmpty, primary.mayBeReplaced(context) else { return }
        for waiting in exchange(&primary.fetches, with: []) { serve(waiting, partition, primary, &context) }
    }

    mutating func refuseUnconfirmedReads(
        _ partition: Partition, _ primary: Primary, dueByMs: UInt64, _ context: inout NodeContext
    ) {
        let due = Array(primary.check.waiting.prefix { $0.untilMs <= dueByMs })
        primary.check.waiting.removeFirst(due.count)
        for (read, _) in due { refuse(read, of: partition, &context) }
    }

    private mutating func refuse(_ read: LeadershipCheck.Read, of partition: Partition, _ context: inout NodeContext) {
        context.counters[.unconfirmedReads] += 1
        let detail = "no quorum confirms the primary of partition \(label(partition.id))"
        switch read {
        case .fetch(let waiting): context.refuse(waiting.channel, waiting.request, .notPrimary, detail)
        case .offset(_, let channel, let request): context.refuse(channel, request, .notPrimary, detail)
        }
    }
}

extension CoreLimits {
    /// How long a follower's silence raises no doubt, and how long a confirmation is awaited and then valid.
    fileprivate var leadershipDoubtMs: UInt64 { operationTimeoutMs / 2 }
}

extension Primary {
    /// Clients retry `notReady`, so a follower that was only slow costs them no error.
    fileprivate func fault(of node: NodeID, _ context: NodeContext) -> ErrorCode? {
        guard node != context.identity.id else { return nil }
        guard context.peers.isConnected(node) else { return .noQuorum }
        if context.space.report(of: node).isReadOnly { return .readOnly }
        return isSilent(node, for: context.limits.operationTimeoutMs, nowMs: context.nowMs) ? .notReady : nil
    }

    /// Only a member of the in-sync set can be elected, and it then stops answering in this epoch.
    fileprivate func mayBeReplaced(_ context: NodeContext) -> Bool {
        let (doubtMs, nowMs) = (context.limits.leadershipDoubtMs, context.nowMs)
        return nowMs >= check.confirmedMs + doubtMs && !TransactionMutation.isolatedPrimaryReportsEnd.isOn
            && configuration.inSync.contains { isSilent($0.node, for: doubtMs, nowMs: nowMs) }
    }

    private func isSilent(_ node: NodeID, for timeoutMs: UInt64, nowMs: UInt64) -> Bool {
        followers.contains { $0.node == node && $0.isSilent(for: timeoutMs, nowMs: nowMs) }
    }
}
