import Wire

/// Withdraws a node whose disk hangs or is much slower than its peers', and brings it back.
///
/// A withdrawn node refuses clients and leads nothing. Its peers elect other primaries, and form quorums and in-sync sets without it.
/// Nothing here needs the slow disk, and no safety rule depends on it: a wrong decision costs one failover.
struct DiskMonitor {
    /// A peer's last two answers to probes.
    private struct Probed {
        let node: NodeID
        var atMs: UInt64
        var tookMs: UInt64
        var previousTookMs = UInt64.max
    }

    private let limits: CoreLimits.Disk
    private var syncs = SyncTimes()
    private var probed: [Probed] = []
    private var nextProbeMs: UInt64 = 0
    /// When each withdrawal ends unless it is renewed, this node's own included.
    private var withdrawals: [(node: NodeID, untilMs: UInt64)] = []
    private var withdrawalsTotal: UInt64 = 0
    /// Whether the last tick found a disk that takes no writes.
    private var isReadOnly = false
    /// Whether the last tick found a sync that outlasts a request.
    private var isStalled = false

    init(limits: CoreLimits.Disk) { self.limits = limits }

    /// Whether `tick` has nothing to do.
    var isIdle: Bool { syncs.waitMs == nil && withdrawals.isEmpty && !isReadOnly && !isStalled }

    // MARK: The own disk

    /// Logs when the disk takes no more writes, and when it takes them again. Returns whether that has changed.
    mutating func reviewReadOnly(_ context: inout NodeContext) -> Bool {
        let reason = context.store.readOnlyReason
        guard isReadOnly != (reason != nil) else { return false }
        isReadOnly.toggle()
        if let reason {
            context.note(
                .error, "\(context.identity.name) is read-only: \(reason). Writes resume when the disk accepts them.")
        } else {
            context.note(.info, "\(context.identity.name) accepts writes again")
        }
        return true
    }

    /// Starts timing a sync if an entry waits for one. Called after every input.
    mutating func timePendingEntries(_ context: inout NodeContext) {
        guard syncs.waitMs == nil, context.needsSync else { return }
        let pauseUs: UInt64 = if case .afterPause(let us) = context.syncDemand { us } else { 0 }
        syncs.begin(atMs: context.nowMs + pauseUs / 1_000)
    }

    /// Records that the disk has made progress.
    mutating func synced(nowMs: UInt64) { syncs.end(nowMs: nowMs, slowMs: limits.slowMs) }

    /// Compares the disk with the peers' while it is slow. Returns whether a node has withdrawn or returned.
    mutating func tick(_ context: inout NodeContext) -> Bool {
        syncs.advance(to: context.nowMs)
        isStalled =
            max(syncs.waitMs ?? 0, syncs.last?.tookMs ?? 0) >= context.limits.operationTimeoutMs
            && context.store.readOnlyReason == nil
        // Only another sync can show that the disk is back, and no client may be writing.
        if isStalled, syncs.waitMs == nil { context.writeProbeEntry() }
        let (own, before) = (context.identity.id, context.peers.withdrawn)
        let slowMs = slowSyncMs(context)
        // A node that can give out no ballot leaves its clients and partitions in the same way.
        if context.time.standing == .behindOwnFloor, context.peersFormQuorum(context.peers.isAvailable) {
            renewWithdrawal(of: own, untilMs: context.nowMs + limits.returnMs)
        }
        guard slowMs != nil || !withdrawals.isEmpty else { return false }
        if let slowMs, areQuicker(than: slowMs, context) || Mutation.withdrawsWithoutComparing.isOn {
            renewWithdrawal(of: own, untilMs: context.nowMs + limits.returnMs)
        }
        // A slow replica is better than none, but one that outlasts a request helps no quorum.
        let isNeeded = before.contains(own) && !isStalled && !context.peersFormQuorum(context.peers.isAvailable)
        withdrawals.removeAll { $0.untilMs <= context.nowMs || $0.node == own && isNeeded }
        context.peers.set(withdrawn: withdrawals.map(\.node))
        let hasChanged = context.isWithdrawn != before.contains(own)
        if hasChanged { reportChange(slowMs: slowMs ?? 0, &context) }
        if hasChanged || context.nowMs >= nextProbeMs && (slowMs != nil || context.isWithdrawn) { probe(&context) }
        return context.peers.withdrawn != before
    }

    /// How long syncs take, if that is too long. A disk that takes not even deletions has its own rules.
    private func slowSyncMs(_ context: NodeContext) -> UInt64? {
        let waitMs = syncs.waitMs ?? 0
        var slowMs = waitMs >= limits.overdueMs ? waitMs : nil
        if let last = syncs.last, syncs.slowStreak >= limits.slowSyncs, context.nowMs < last.atMs + limits.overdueMs {
            slowMs = max(waitMs, last.tookMs)
        }
        return slowMs == nil || !context.store.acceptsDeletions || Mutation.slowDiskUnnoticed.isOn ? nil : slowMs
    }

    /// Whether peers that have answered two probes quickly form a quorum for every key, or for any key if this disk hangs. One answer
    /// could follow a stall that all shared.
    private func areQuicker(than slowMs: UInt64, _ context: NodeContext) -> Bool {
        func isQuick(_ node: NodeID) -> Bool {
            context.peers.isAvailable(node)
                && probed.contains {
                    $0.node == node && context.nowMs < $0.atMs + limits.overdueMs
                        && max($0.tookMs, $0.previousTookMs) <= slowMs / limits.ratio
                }
        }
        guard isStalled, let ring = context.ring, ring.replicas > 2 else { return context.peersFormQuorum(isQuick) }
        return ring.members.count { $0.id != context.identity.id && isQuick($0.id) } >= ring.quorum
    }

    private mutating func probe(_ context: inout NodeContext) {
        nextProbeMs = context.nowMs + limits.probeIntervalMs
        // A withdrawn node gets no writes, and still has to find out when its disk is back.
        if context.isWithdrawn, syncs.waitMs == nil { context.writeProbeEntry() }
        // The round is the time, from which the answer's delay follows.
        let probe = DiskProbe(round: context.nowMs, isWithdrawn: context.isWithdrawn)
        for node in context.peers.connected where node != context.identity.id {
            context.send(.diskProbe(probe), to: node)
        }
    }

    private mutating func reportChange(slowMs: UInt64, _ context: inout NodeContext) {
        let name = context.identity.name
        guard context.isWithdrawn else { return context.note(.info, "\(name) serves clients again") }
        withdrawalsTotal += 1
        guard slowMs > 0 else { return context.note(.error, context.withdrawalReason) }
        context.note(
            .error,
            "\(name) withdraws: a sync of its journal takes \(slowMs) ms or more, far longer than on the other nodes. They serve its clients and partitions until its disk recovers"
        )
    }

    // MARK: The peers' disks

    /// Records whether a peer has withdrawn, and answers once this node's disk has shown its speed.
    mutating func receive(_ probe: DiskProbe, from node: NodeID, _ context: inout NodeContext) {
        if probe.isWithdrawn {
            renewWithdrawal(of: node, untilMs: context.nowMs + limits.announcementMs)
        } else {
            withdrawals.removeAll { $0.node == node }
        }
        context.peers.set(withdrawn: withdrawals.map(\.node))
        let waitMs = syncs.waitMs ?? 0
        // Answers would pile up behind an overdue sync.
        guard probe.round != 0, waitMs < limits.overdueMs, context.store.readOnlyReason == nil else { return }
        let lastMs = syncs.last.flatMap { context.nowMs < $0.atMs + SyncTimes.windowMs ? $0.tookMs : nil } ?? 0
        // A disk that is known to be slow is not tried again: slow nodes would keep each other writing.
        if syncs.waitMs == nil, lastMs < limits.slowMs { context.writeProbeEntry() }
        let answer = DiskProbed(round: probe.round, syncMs: UInt32(clamping: max(waitMs, lastMs)))
        context.send(.diskProbed(answer), to: node, after: context.store.latest)
    }

    /// Records a peer's answer to a probe.
    mutating func receive(_ answer: DiskProbed, from node: NodeID, nowMs: UInt64) {
        guard answer.round <= nowMs else { return }
        var latest = Probed(node: node, atMs: nowMs, tookMs: max(nowMs - answer.round, UInt64(answer.syncMs)))
        probed.removeAll { nowMs >= $0.atMs + limits.overdueMs }
        if let index = probed.firstIndex(where: { $0.node == node }) {
            latest.previousTookMs = probed.remove(at: index).tookMs
        }
        probed.append(latest)
    }

    private mutating func renewWithdrawal(of node: NodeID, untilMs: UInt64) {
        if let index = withdrawals.firstIndex(where: { $0.node == node }) {
            withdrawals[index].untilMs = untilMs
        } else {
            withdrawals.append((node, untilMs))
        }
    }

    /// The state of the disk, as statistics.
    func gauges(_ context: NodeContext) -> [NodeStatistics.Item] {
        syncs.gauges(nowMs: context.nowMs) + [
            Statistic.withdrawn.item(context.isWithdrawn ? 1 : 0),
            Statistic.withdrawals.item(withdrawalsTotal),
            Statistic.diskStalled.item(isStalled ? 1 : 0),
            Statistic.trailing.item(context.peers.isTrailing(context.identity.id) ? 1 : 0),
        ]
    }
}

extension NodeContext {
    /// Whether the other nodes that pass a test form a quorum for every key.
    func peersFormQuorum(_ isCounted: (NodeID) -> Bool) -> Bool {
        guard let ring else { return false }
        let members = ReplicaSet(allOf: ring)
        return members.isQuorum(members.bits { $0 != identity.id && isCounted($0) })
    }

    /// Makes the journal sync without changing anything.
    func writeProbeEntry() { _ = store.apply(.fact(.peers, store.fact(.peers) ?? [])) }
}
