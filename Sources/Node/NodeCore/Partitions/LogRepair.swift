import Wire

/// The damaged batches of one log, and the state of their repair. A replica without damage has one while it verifies its log for
/// another replica. The log is not compacted meanwhile. A class for the same reason as `Partition`.
final class LogRepair {
    private let limits: CoreLimits.Scrub
    /// The offsets of the damaged batches.
    private var damaged = RangeSet<Offset>()
    /// The offsets that the inspection, a read of the whole log, has still to read; nil while none was asked for.
    private(set) var uninspected: Range<Offset>?
    /// The end of the last batch that was seen to have lost deletion markers.
    private var purgedEnd: Offset = 0
    /// Replicas that have verified their logs, and have no copy that this one can use.
    private(set) var verifiedPeers: [NodeID] = []
    /// When the damage was found, or a batch was repaired last.
    private var progressMs: UInt64 = 0
    private var nextQueryMs: UInt64 = 0
    private var pauseMs: UInt64 = 0
    /// Queries go round the damaged ranges, so that one without a good copy holds up no other.
    private var queriedEnd: Offset = 0
    /// Until when another replica is taken to wait for the verification.
    private var neededUntilMs: UInt64 = 0

    init(limits: CoreLimits.Scrub) { self.limits = limits }

    // MARK: Damage

    var hasDamage: Bool { !damaged.isEmpty }

    /// The number of offsets in damaged batches.
    var damagedCount: UInt64 { damaged.ranges.reduce(0) { $0 + ($1.upperBound - $1.lowerBound) } }

    /// The offset after the last damaged batch; 0 without one.
    var damagedEnd: Offset { damaged.ranges.last?.upperBound ?? 0 }

    func isDamaged(_ offset: Offset) -> Bool { damaged.contains(offset) }

    /// The first part of a range that is not known to be damaged.
    func firstIntactPart(of offsets: Range<Offset>) -> Range<Offset>? {
        RangeSet(offsets).subtracting(damaged).ranges.first
    }

    /// Clips a gap to the first damaged batches that it covers.
    func damagedPart(of copy: RecordBatch) -> RecordBatch {
        guard copy.isGap, let range = damaged.ranges.first(where: { $0.upperBound > copy.baseOffset }) else {
            return copy
        }
        return copy.clipped(from: range.lowerBound, below: range.upperBound)
    }

    func addDamage(_ offsets: Range<Offset>, nowMs: UInt64) {
        guard damaged.ranges.count < limits.damagedRangesMax else { return }
        if damaged.isEmpty { progressMs = nowMs }
        damaged.insert(contentsOf: offsets)
        (nextQueryMs, pauseMs) = (0, 0)
    }

    /// The batches in a range were repaired, cut off or deleted.
    func forgetDamage(in offsets: Range<Offset>) {
        guard hasDamage else { return }
        damaged.remove(contentsOf: offsets)
        // An inspection that found damage vouches for nothing: there may have been more than could be remembered.
        if damaged.isEmpty { (uninspected, verifiedPeers) = (nil, []) }
    }

    func recordRepair(of offsets: Range<Offset>, nowMs: UInt64) {
        forgetDamage(in: offsets)
        (progressMs, nextQueryMs, pauseMs, verifiedPeers) = (nowMs, 0, 0, [])
    }

    // MARK: Queries

    /// Returns the range to ask the other replicas for, when a query is due.
    func takeDueQuery(nowMs: UInt64) -> Range<Offset>? {
        guard nowMs >= nextQueryMs,
            let range = damaged.ranges.first(where: { $0.lowerBound >= queriedEnd }) ?? damaged.ranges.first
        else { return nil }
        queriedEnd = range.upperBound
        pauseMs = min(max(2 * pauseMs, limits.retryPauseMs.lowerBound), limits.retryPauseMs.upperBound)
        nextQueryMs = nowMs + pauseMs
        return range
    }

    /// Whether single batches have not been repaired for so long that the whole log may have to be replaced.
    func isStalled(nowMs: UInt64) -> Bool { hasDamage && nowMs >= progressMs + limits.patienceMs }

    func recordVerified(_ node: NodeID) { if !verifiedPeers.contains(node) { verifiedPeers.append(node) } }

    /// Whether there is nothing to repair, and no replica waits for the verification.
    func isOver(nowMs: UInt64) -> Bool { damaged.isEmpty && nowMs >= neededUntilMs }

    // MARK: Inspection

    /// Begins to read the whole log, unless that is under way or done.
    func requestInspection(of log: ReplicaLog, nowMs: UInt64) {
        if uninspected == nil { uninspected = log.facts.firstOffset..<log.end }
        neededUntilMs = nowMs + 4 * limits.retryPauseMs.upperBound
    }

    func recordInspected(through offset: Offset) {
        uninspected = uninspected.map { min(max(offset, $0.lowerBound), $0.upperBound)..<$0.upperBound }
    }

    /// Takes in batches that were inspected or appended.
    func notePurges(in batches: some Sequence<RecordBatch>) {
        for batch in batches where batch.isPurged { purgedEnd = max(purgedEnd, batch.endOffset) }
    }

    var isInspected: Bool { uninspected?.isEmpty == true }

    var isVerified: Bool { isInspected && damaged.isEmpty }

    /// Whether a copy that may be compacted differently brings no deleted record back; only valid once `isInspected`. A purged copy
    /// lacks markers for records that earlier batches of this log may still have. Any other copy may have records whose markers
    /// this log has purged from later batches.
    func keepsDeletions(_ copy: RecordBatch) -> Bool {
        !copy.isPurged && purgedEnd <= copy.endOffset || Mutation.repairIgnoresPurges.isOn
    }
}
