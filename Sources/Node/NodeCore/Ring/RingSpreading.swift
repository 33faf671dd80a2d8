import Wire

/// Decides when the first member spreads a ring from before 0.8.0, in which one zone could hold a key's majority.
struct RingSpreading {
    private var nextMs: UInt64 = 0
    private var wereAllAlive = false
    /// The last ring that needed nothing. Finding that out lays all its keys out again.
    private var spreadEpoch: Epoch?
    private var hasProposed = false
    /// An operator may abort the change, so it is made once in each run.
    private var isOver = false

    /// Returns whether to propose the change now. All members must have been alive at two looks in a row.
    mutating func isDue(_ context: NodeContext) -> Bool {
        let intervalMs = context.limits.topics.balanceIntervalMs
        guard let ring = context.ring, !isOver, intervalMs > 0, ring.epoch != spreadEpoch else { return false }
        isOver = hasProposed && ring.next != nil
        guard ring.next == nil, context.nowMs >= nextMs else { return false }
        nextMs = context.nowMs + intervalMs
        guard ring.members.first?.id == context.identity.id, ring.layout.zoneCount > 1, ring.isOutdated else {
            spreadEpoch = ring.epoch
            return false
        }
        let areAllAlive = ring.members.dropFirst().allSatisfy { context.peers.isAvailable($0.id) }
        hasProposed = exchange(&wereAllAlive, with: areAllAlive) && areAllAlive
        return hasProposed
    }
}

extension RingManager {
    mutating func spreadIfOutdated(_ context: inout NodeContext) {
        guard spreading.isDue(context), let ring = context.ring else { return }
        context.note(
            .info, "one zone could hold a majority under the ring of an earlier release, so its keys are spread")
        let change = ChangeRing(change: .replicationFactor(ring.replicationFactor), dryRun: false)
        changeRing(change, for: .own, .oneWay, &context)
    }
}
