/// The followers that must read their queues, because signals may have been missed. It paces them, so that a thousand idle queues
/// do not compete with a failover.
struct CatchUpQueue {
    /// Catch-ups under way at which no urgent one starts, and no routine one. The second spares a cluster that is slow.
    private static let runningMax = (urgent: 32, routine: 4)
    /// Routine catch-ups that start between two ticks.
    private static let routinePerTick = 10

    /// Both are in order of arrival, and may name followers that have been served since.
    private var urgent: ArraySlice<UInt64> = []
    private var routine: ArraySlice<UInt64> = []
    private var waiting: Set<UInt64> = []
    private var running = 0
    private var allowance = routinePerTick

    /// A catch-up under way does not count, because it may have read too early.
    mutating func add(_ follower: UInt64, isUrgent: Bool = false) {
        let isNew = waiting.insert(follower).inserted
        if isUrgent { urgent.append(follower) } else if isNew { routine.append(follower) }
    }

    mutating func remove(_ follower: UInt64) { waiting.remove(follower) }

    mutating func tick() { allowance = Self.routinePerTick }

    mutating func startNext() -> UInt64? {
        while running < (urgent.isEmpty ? Self.runningMax.routine : Self.runningMax.urgent) {
            let isUrgent = !urgent.isEmpty
            guard isUrgent || allowance > 0, let follower = urgent.popFirst() ?? routine.popFirst() else { break }
            guard waiting.remove(follower) != nil else { continue }
            running += 1
            if !isUrgent { allowance -= 1 }
            return follower
        }
        return nil
    }

    mutating func finishOne() { running -= 1 }
}
