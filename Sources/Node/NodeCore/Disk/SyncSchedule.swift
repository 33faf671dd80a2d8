import Wire

/// When the shell starts the journal's next sync.
package enum SyncDemand: Sendable, Equatable {
    /// Nothing waits for the unsynced entries, if there are any.
    case later
    case now
    /// Related entries are on their way. The pause, in microseconds, counts from when the journal is idle.
    case afterPause(us: UInt64)
}

/// Decides which entries start a sync. An entry that just misses a sync waits for two, which matters once syncs take milliseconds.
/// On a quicker disk every entry starts one at once.
struct SyncSchedule {
    /// The times of the latest syncs, in microseconds and in no order; 0 until there were so many.
    private var recentUs = [UInt64](repeating: 0, count: 16)
    private let limits: CoreLimits.Disk
    private(set) var count = 0
    /// The shortest of the latest syncs, in microseconds. Neither a stall nor a large block raises it.
    private(set) var quickestUs: UInt64 = 0
    /// The last entries of the journal, as far as they are all deferred.
    private var deferred: (after: JournalSequence, through: JournalSequence, untilMs: UInt64)?
    private var gathersThrough = JournalSequence.start
    /// The gathered entries since the last sync ended, and in the interval before.
    private var gathered = (present: 0, previous: 0)

    init(limits: CoreLimits.Disk) { self.limits = limits }

    /// Whether a request's time is mostly that of its syncs.
    var areCostly: Bool { quickestUs >= limits.costlySyncUs }

    /// The median of the latest syncs, in microseconds; nil while there were too few.
    var medianUs: UInt64? { count < recentUs.count ? nil : recentUs.sorted()[recentUs.count / 2] }

    mutating func recordSync(tookUs: UInt64, through sequence: JournalSequence) {
        recentUs[count % recentUs.count] = tookUs
        count += 1
        gathered = (0, gathered.present)
        quickestUs = recentUs.min() ?? 0
        if let through = deferred?.through, through <= sequence { deferred = nil }
    }

    /// Lets the journal's last entry travel with a later sync.
    fileprivate mutating func deferEntry(_ sequence: JournalSequence, nowMs: UInt64) {
        guard areCostly else { return }
        let previous = JournalSequence(sequence.rawValue - 1)
        if deferred?.through == previous {
            deferred?.through = sequence
        } else {
            deferred = (previous, sequence, nowMs + limits.deferredEntryMs)
        }
    }

    /// Makes all entries so far start a sync.
    mutating func endDeferral() { deferred = nil }

    mutating func tick(nowMs: UInt64) {
        if let untilMs = deferred?.untilMs, nowMs >= untilMs { endDeferral() }
    }

    /// Lets the sync of an entry wait a moment for its siblings.
    mutating func gather(around sequence: JournalSequence) {
        gathersThrough = sequence
        gathered.present += 1
    }

    /// The same only among many transactions, because a lone one has no siblings.
    mutating func gatherInCrowd(around sequence: JournalSequence) {
        guard areCostly else { return }
        if gathered.previous >= limits.crowdEntries { gathersThrough = sequence }
        gathered.present += 1
    }

    /// The last entry that is not deferred.
    @inline(__always)
    func lastUrgent(upTo latest: JournalSequence) -> JournalSequence {
        if let deferred, deferred.through == latest { deferred.after } else { latest }
    }

    fileprivate func demand(durable: JournalSequence) -> SyncDemand {
        guard gathersThrough > durable else { return .now }
        // Among many transactions, the pause also lets the next steps of those that the last sync has completed arrive.
        let factor: UInt64 = gathered.previous >= limits.crowdEntries ? 3 : 1
        return .afterPause(us: factor * min(quickestUs / limits.gatherDivisor, limits.gatherUsMax))
    }
}

extension NodeContext {
    /// Applies an entry that no request waits for.
    mutating func applyDeferred(_ entry: JournalEntry) -> JournalSequence {
        let sequence = store.apply(entry)
        syncs.deferEntry(sequence, nowMs: nowMs)
        return sequence
    }

    /// Whether an unsynced entry is urgent, or has become so because a reply waits for it.
    @inline(__always)
    var needsSync: Bool { syncs.lastUrgent(upTo: store.latest) > gate.durable || gate.count > 0 }

    var syncDemand: SyncDemand { needsSync ? syncs.demand(durable: gate.durable) : .later }

    /// The end of one attempt's decision arrives just before the next one's decision, and both should share a sync.
    @inline(__always)
    mutating func gatherIfDecision(_ key: Key, _ state: RegisterState, at sequence: JournalSequence) {
        guard syncs.areCostly, state.accepted?.cell.expiryMs != nil, SystemKeys(key) == .decision else { return }
        syncs.gather(around: sequence)
    }
}
