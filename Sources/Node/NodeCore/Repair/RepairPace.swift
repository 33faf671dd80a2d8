/// When a node may read registers for trees, and for how long.
///
/// Reading takes disk time and CPU time from everything on the host. While clients keep the node busy it gets a short
/// slice now and then; otherwise, and for an operator who waits, one in every tick.
package struct RepairPace {
    private let limits: CoreLimits.Repair
    /// Requests of clients in the present second, and in the one before.
    private var requests = (present: 0, previous: 0)
    private var secondEndMs: UInt64 = 0
    private var pauseEndMs: UInt64 = 0
    /// Until when an operator's repair counts as going on.
    private var orderEndMs: UInt64 = 0

    /// How long one slice may take, in milliseconds.
    package private(set) var sliceMs: UInt64

    /// The pace of a node that nobody has asked anything yet.
    package init(_ limits: CoreLimits.Repair) {
        self.limits = limits
        sliceMs = limits.repairSliceMs
    }

    /// A client has sent a request.
    package mutating func noteRequest() { requests.present += 1 }

    /// An operator has asked for a repair. It lasts while this node has work, for its own comparison or for those of the others.
    package mutating func noteOrder(nowMs: UInt64) { orderEndMs = nowMs + limits.repairOrderMs }

    /// Says whether registers may be read in this tick. A comparison that `isOverdue` no longer gives way: tombstones and expired values
    /// are only collected by comparisons that end.
    package mutating func tick(nowMs: UInt64, hasWork: Bool, isOverdue: Bool) -> Bool {
        let isOrdered = nowMs < orderEndMs
        if isOrdered, hasWork { noteOrder(nowMs: nowMs) }
        if nowMs >= secondEndMs { (requests, secondEndMs) = ((0, requests.present), nowMs + 1_000) }
        guard max(requests.present, requests.previous) >= limits.repairBusyRequests, !isOverdue, !isOrdered else {
            sliceMs = max(limits.repairSliceMs, limits.repairIdleSliceMs)
            return true
        }
        sliceMs = limits.repairSliceMs
        guard nowMs >= pauseEndMs else { return false }
        pauseEndMs = nowMs + limits.repairPauseMs
        return true
    }
}
