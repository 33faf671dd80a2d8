package import Wire

/// The unsettled messages of one partition at a moment, as the next receive would find them.
package struct QueueBacklog: Hashable, Sendable {
    package private(set) var ready: UInt64 = 0
    /// Messages with a worker, or due to become dead letters.
    package private(set) var inFlight: UInt64 = 0
    package private(set) var delayed: UInt64 = 0
    /// It includes records whose loss no receive has recorded yet.
    package private(set) var lost: UInt64
    /// The offset of the oldest ready message.
    package private(set) var firstReady: Offset?
    /// Whether new records wait because the window is full.
    package let isStalled: Bool

    /// Counts the messages, given the offsets that the partition's log has.
    package init(_ state: QueueState, _ policy: QueuePolicy, log: Range<Offset>, nowMs: UInt64) {
        lost = state.lost
        isStalled = state.window.count >= policy.windowMax && state.next < log.upperBound
        let unseen = QueueState.Entry(
            offset: state.next, count: log.upperBound - min(log.upperBound, state.next), phase: .blocked)
        for var entry in state.window + [unseen] {
            if entry.isHeld(atMs: nowMs) {
                inFlight += 1
                continue
            }
            lost += entry.dropRecords(before: log.lowerBound)
            if entry.phase == .dying || entry.attempt >= policy.attemptsMax {
                inFlight += entry.count
            } else if entry.dueMs > nowMs {
                delayed += entry.count
            } else if entry.count > 0 {
                ready += entry.count
                firstReady = firstReady ?? entry.offset
            }
        }
    }
}
