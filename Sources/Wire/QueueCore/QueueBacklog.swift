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
    /// The same among the messages that have no copy, and so depend on the topic's retention.
    package private(set) var firstExposed: Offset?
    /// The offset of the oldest message that is not settled or lost. Shelves count only in a queue that owns its topic.
    package private(set) var firstUnsettled: Offset?
    /// Whether new records wait because the window is full.
    package let isStalled: Bool
    /// The unsettled messages before `QueueState.next`.
    package let unsettled: UInt64

    /// Counts the messages, given the offsets that the partition's log has.
    package init(_ state: QueueState, _ policy: QueuePolicy, log: Range<Offset>, nowMs: UInt64) {
        lost = state.lost
        let isFull = state.window.count >= policy.windowMax || state.shelves.count >= QueuePolicy.shelvesMax
        isStalled = isFull && state.next < log.upperBound
        unsettled = state.window.reduce(0) { $0 + $1.count } + state.shelves.reduce(0) { $0 + $1.messages }
        // Without reading a shelf, its messages count as delayed until the last of them is due.
        for shelf in state.shelves {
            if shelf.lastDueMs > nowMs { delayed += shelf.messages } else { ready += shelf.messages }
        }
        let unseen = QueueState.Entry(
            offset: state.next, count: log.upperBound - min(log.upperBound, state.next), phase: .blocked)
        if policy.ownsTopic { firstUnsettled = state.shelves.map(\.firstOffset).min() }
        for var entry in state.window + [unseen] {
            defer { if entry.count > 0 { firstUnsettled = min(firstUnsettled ?? .max, entry.offset) } }
            if entry.isHeld(atMs: nowMs) {
                inFlight += 1
                continue
            }
            if !entry.hasCopy(atMs: nowMs) { lost += entry.dropRecords(before: log.lowerBound) }
            if entry.isSpent(policy) {
                inFlight += entry.count
            } else if entry.dueMs > nowMs {
                delayed += entry.count
            } else if entry.count > 0 {
                ready += entry.count
                firstReady = firstReady ?? entry.offset
                if !entry.hasCopy(atMs: nowMs) { firstExposed = firstExposed ?? entry.offset }
            }
        }
    }
}

/// A message that is with a worker or delayed, as an operator sees it. Times are the cluster's.
package struct QueueSighting: Sendable {
    package let offset: Offset
    package let attempt: Int
    /// Its deadline, or the end of its delay.
    package let dueMs: UInt64
    /// When its worker got it, if that is known.
    package let deliveredMs: UInt64?
    /// Names the record's copy; 0 if it has none.
    package let copyExpiryMs: UInt64
}

extension QueueState {
    /// The messages that `QueueBacklog` counts as in flight, by offset.
    package func messagesInFlight(_ policy: QueuePolicy, nowMs: UInt64) -> [QueueSighting] {
        window.filter { $0.isHeld(atMs: nowMs) || $0.isSpent(policy) }
            .map { $0.sighting(deliveredMs: QueueToken.deliveredMs($0.token, nowMs: nowMs)) }
    }

    /// The messages that wait for the end of their own delay, by offset.
    package func delayedMessages(_ loaded: QueueShelves, nowMs: UInt64) -> [QueueSighting] {
        (window + shelves.flatMap { loaded[$0] }).filter { $0.phase == .delayed && $0.dueMs > nowMs }
            .sorted { $0.offset < $1.offset }.map { $0.sighting(deliveredMs: nil) }
    }
}

extension QueueState.Entry {
    fileprivate func sighting(deliveredMs: UInt64?) -> QueueSighting {
        .init(offset: offset, attempt: Int(attempt), dueMs: dueMs, deliveredMs: deliveredMs, copyExpiryMs: copyExpiryMs)
    }
}
