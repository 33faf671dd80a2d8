import Wire

/// Lets a node trail whose disk works, but stays many times slower than its peers' (docs/internals/syncs.md).
///
/// Nodes report the times of the syncs that they make anyway, so equal disks cost each other no write. Each node judges only itself.
struct DiskComparison {
    private let limits: CoreLimits.Disk
    private var reports = LatestReports<DiskReport>()
    private var reviewedSyncs = 0
    private var nextReviewMs: UInt64 = 0
    /// The consecutive reviews that have found the disk slower, and the time of the first.
    private var suspicion: (reviews: Int, sinceMs: UInt64)?
    private(set) var isTrailing = false

    init(limits: CoreLimits.Disk) { self.limits = limits }

    mutating func record(_ report: DiskReport, of node: NodeID, _ context: NodeContext) {
        reports.remove { peer, _ in context.ring?.member(peer) == nil }
        reports.record(report, of: node, nowMs: context.nowMs)
    }

    /// Returns whether the set of trailing nodes has changed.
    mutating func tick(_ context: inout NodeContext) -> Bool {
        if context.nowMs >= nextReviewMs { review(&context) }
        let trailing = reports.nodes(including: isTrailing ? context.identity.id : nil) { report, atMs in
            report.isTrailing && context.nowMs < atMs + limits.reportLifeMs
        }
        guard trailing != context.peers.slowerDisks else { return false }
        context.peers.set(slowerDisks: trailing)
        return true
    }

    private mutating func review(_ context: inout NodeContext) {
        let hasSynced = exchange(&reviewedSyncs, with: context.syncs.count) != context.syncs.count
        guard hasSynced || isTrailing, let medianUs = context.syncs.medianUs else { return }
        nextReviewMs = context.nowMs + limits.reportIntervalMs
        // An idle node still has to find out when its disk is back.
        if !hasSynced, !context.needsSync, context.store.readOnlyReason == nil { context.writeProbeEntry() }
        if isTrailing { endIfRecovered(medianUs: medianUs, &context) } else { beginIfSlower(&context) }
        let report = DiskReport(syncUs: UInt32(clamping: medianUs), isTrailing: isTrailing)
        for node in context.peers.others { context.send(.diskReport(report), to: node) }
    }

    private mutating func beginIfSlower(_ context: inout NodeContext) {
        let ownUs = context.syncs.quickestUs
        guard areQuicker(than: ownUs, context), !Mutation.slowerDiskUnnoticed.isOn else {
            suspicion = nil
            return
        }
        let reviews = (suspicion?.reviews ?? 0) + 1
        let sinceMs = suspicion?.sinceMs ?? context.nowMs
        suspicion = (reviews, sinceMs)
        // Earlier reports may predate a slowdown that all disks share.
        guard reviews >= limits.trailingReviews, areQuicker(than: ownUs, reportedSinceMs: sinceMs, context) else {
            return
        }
        isTrailing = true
        suspicion = nil
        context.note(
            .warning,
            "\(context.identity.name) trails: a sync of its journal takes \(ownUs / 1_000) ms or more, many times as long as on the other nodes. They lead its partitions, and wait for its disk only where they need it"
        )
    }

    /// Half of the difference that starts the trailing keeps it up, so a disk near the threshold does not come and go.
    private mutating func endIfRecovered(medianUs: UInt64, _ context: inout NodeContext) {
        guard !areQuicker(than: 2 * medianUs, context) else { return }
        isTrailing = false
        context.note(.info, "\(context.identity.name) no longer trails")
    }

    /// Whether peers with much quicker disks form a quorum for every key.
    private func areQuicker(than ownUs: UInt64, reportedSinceMs: UInt64 = 0, _ context: NodeContext) -> Bool {
        guard ownUs >= limits.trailingMarginUs else { return false }
        let quickUsMax = min(ownUs / limits.ratio, ownUs - limits.trailingMarginUs)
        return Mutation.trailsWithoutComparing.isOn
            || reports.formQuorum(context) { report, atMs in atMs >= reportedSinceMs && report.syncUs <= quickUsMax }
    }
}
