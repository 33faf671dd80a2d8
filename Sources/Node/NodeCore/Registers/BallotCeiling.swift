import Wire

/// Keeps ballots from being used twice. A ceiling ahead of the clock is made durable before ballots below it are given
/// out, and after a restart none is given out until the clock has passed the ceiling of the run before.
///
/// The lead is short, since a restarted node waits for it, and the ceiling is only raised while ballots are asked for, or were
/// lately: an unused node writes nothing.
struct BallotCeiling {
    /// Ballots of earlier runs are not above this.
    let floor: HybridTime
    private var ceiling = HybridTime.zero
    private var raising: (to: HybridTime, at: JournalSequence)?
    /// Operations that wait for a ballot.
    private var held: [OperationID] = []
    /// When this node last gave out a ballot or stored a key, by the monotonic clock.
    var usedMs: UInt64?

    init(recovered bytes: [UInt8]?) {
        floor =
            bytes.map { bytes in
                bytes.withUnsafeBytes { bytes in
                    var reader = ByteReader(bytes)
                    return HybridTime((try? reader.integer("ballot ceiling")) ?? 0)
                }
            } ?? .zero
    }

    /// What is on disk: no ballot of a later run is below it.
    var persisted: HybridTime { max(floor, ceiling) }

    /// Whether a ballot may have this time now.
    func allows(_ time: HybridTime) -> Bool { time > floor && time <= ceiling }

    /// Whether it is time to raise it: less than half of the lead is left, also once what is on its way to the disk is
    /// there. So no promise is ever above what was written before it. What the run before has written counts as well: else a
    /// node that starts over and over would put it off further each time, and wait for ever longer.
    func isDue(_ time: HybridTime, leadMs: UInt64) -> Bool {
        max(persisted, raising?.to ?? .zero).milliseconds < time.milliseconds + leadMs / 2
    }

    /// The ceiling to persist at a time. Never below the one found at start, also when the clock was set back since: the
    /// next run must not give out again what an earlier one has.
    func target(_ time: HybridTime, leadMs: UInt64) -> HybridTime {
        HybridTime(milliseconds: max(time, floor).milliseconds + leadMs)
    }

    /// The entry with which the ceiling on disk reaches a time; nil if none does.
    func entry(covering time: HybridTime) -> JournalSequence? {
        time <= persisted ? .start : raising.flatMap { time <= $0.to ? $0.at : nil }
    }

    /// A higher ceiling has been applied under `sequence`.
    mutating func raise(to time: HybridTime, at sequence: JournalSequence) { raising = (time, sequence) }

    /// The disk has everything up to `sequence`.
    mutating func durable(upTo sequence: JournalSequence) {
        guard let (time, needed) = raising, needed <= sequence else { return }
        ceiling = time
        raising = nil
    }

    /// Remembers who waits.
    mutating func hold(_ id: OperationID) { held.append(id) }

    /// Those who wait, to be tried again.
    mutating func takeHeld() -> [OperationID] {
        defer { held = [] }
        return held
    }

    static func encoded(_ time: HybridTime) -> [UInt8] {
        var writer = ByteWriter(capacity: 8)
        writer.integer(time.rawValue)
        return writer.bytes
    }
}

extension NodeContext {
    /// When the ceiling has to be raised although no request needs it; `.max` if it may lapse.
    ///
    /// A lapsed ceiling costs the next write a sync at its coordinator and one at its replicas. The upkeep comes later than the
    /// raise that a request would make, which shares that request's sync.
    var nextCeilingUpkeepMs: UInt64 {
        guard syncs.areCostly, let usedMs = ceiling.usedMs, nowMs < usedMs + limits.ballotCeilingUpkeepMs,
            store.readOnlyReason == nil
        else { return .max }
        let dueMs = wallMs + limits.ballotCeilingLeadMs * 3 / 8
        return nowMs + max(ceiling.persisted.milliseconds, dueMs) - dueMs
    }

    mutating func keepCeilingAhead() {
        guard nextCeilingUpkeepMs <= nowMs else { return }
        raiseCeiling(for: stamp())
        syncs.endDeferral()
    }
}

extension RegisterCoordinator {
    /// Tries the operations again that waited for a ballot.
    mutating func resumeHeld(_ context: inout NodeContext) {
        for id in context.ceiling.takeHeld() {
            guard let operation = operations[id], case .pausing(_, let purpose) = operation.phase else { continue }
            resume(operation, purpose, &context)
        }
        resumePaced(&context)
    }
}
