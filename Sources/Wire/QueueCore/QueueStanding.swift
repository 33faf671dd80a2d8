package import Wire

/// Where one message stands in a queue, as the next receive would find it. Times are the cluster's.
package struct QueueStanding: Sendable {
    /// The raw values appear in the HTTP API.
    package enum Phase: String, CaseIterable, Sendable {
        case ready
        /// It waits for an earlier message of its key.
        case blocked
        case delayed
        case inFlight = "in_flight"
        /// Its attempts are used up, and its dead letter is not stored yet.
        case dying
        /// Retention has removed its record, and no receive has counted that yet.
        case lost
        /// Acknowledged, dead, purged, skipped or lost: the state keeps no trace of which.
        case settled
    }

    package var phase: Phase
    /// Its deliveries so far, its deadline or the end of its delay, and its copy; nil unless the state has an entry for it.
    package var sighting: QueueSighting?
    /// The earliest unsettled message of its key, if that is another one.
    package var predecessor: Offset?
    /// The earlier records of the partition that the queue has not looked at yet.
    package var recordsAhead: UInt64 = 0
    /// The reason that its dead letter will have.
    package var reason: String?
}

extension QueueState {
    /// Returns where a message stands. `loaded` must have all shelves, and `firstOffset` is that of the partition's log.
    /// The key matters only for a record that the queue has not looked at yet.
    package func standing(
        of offset: Offset, key: [UInt8]?, _ policy: QueuePolicy, loaded: QueueShelves, firstOffset: Offset,
        nowMs: UInt64
    ) -> QueueStanding {
        let entries = window + shelves.flatMap { loaded[$0] }
        let entry = entries.first { $0.offset <= offset && offset < $0.end }
        guard entry != nil || offset >= next else { return QueueStanding(phase: .settled) }
        var standing = QueueStanding(phase: .ready, recordsAhead: offset - min(offset, max(next, firstOffset)))
        if let entry {
            standing.sighting = entry.sighting(at: offset, nowMs: nowMs)
            let isHeld = entry.isHeld(atMs: nowMs)
            if entry.phase == .dying || entry.isSpent(policy) && !isHeld {
                (standing.phase, standing.reason) = (.dying, reasons[offset])
            } else if isHeld {
                standing.phase = .inFlight
            } else if entry.phase == .delayed, entry.dueMs > nowMs {
                standing.phase = .delayed
            }
        }
        guard standing.phase == .ready else { return standing }
        let keyHash = entry?.keyHash ?? policy.hash(of: key)
        if offset < firstOffset, entry?.hasCopy(atMs: nowMs) != true {
            standing.phase = .lost
        } else if keyHash != 0, let first = entries.filter({ $0.keyHash == keyHash }).map(\.offset).min(),
            first < offset
        {
            (standing.phase, standing.predecessor) = (.blocked, first)
        }
        return standing
    }

    /// Returns up to `limit` messages from `start` on that wait for a worker, by offset, among those before `next`.
    package func readyMessages(
        from start: Offset, limit: Int, _ policy: QueuePolicy, loaded: QueueShelves, nowMs: UInt64
    ) -> [QueueSighting] {
        messages(in: start..<Offset.max, limit: limit, loaded: loaded, nowMs: nowMs) {
            !$0.isSpent(policy) && ($0.phase == .blocked || $0.dueMs <= nowMs)
        }
    }

    /// Returns up to `limit` unsettled messages that have copies, by offset.
    package func copiedMessages(in offsets: Range<Offset>, limit: Int, loaded: QueueShelves, nowMs: UInt64)
        -> [QueueSighting]
    {
        messages(in: offsets, limit: limit, loaded: loaded, nowMs: nowMs) { $0.hasCopy(atMs: nowMs) }
    }

    private func messages(
        in range: Range<Offset>, limit: Int, loaded: QueueShelves, nowMs: UInt64, where isWanted: (Entry) -> Bool
    ) -> [QueueSighting] {
        let wanted = (window + shelves.flatMap { loaded[$0] }).filter { $0.end > range.lowerBound && isWanted($0) }
        var messages: [QueueSighting] = []
        for entry in wanted.sorted(by: { $0.offset < $1.offset }) where messages.count < limit {
            let offsets = (entry.offset..<entry.end).clamped(to: range).prefix(limit - messages.count)
            messages += offsets.map { entry.sighting(at: $0, nowMs: nowMs) }
        }
        return messages
    }

    /// The messages that a worker may still settle.
    package func leasedMessages(nowMs: UInt64) -> [QueueSighting] {
        window.filter { $0.phase == .leased && $0.dueMs > nowMs }.map { $0.sighting(at: $0.offset, nowMs: nowMs) }
    }
}

extension QueueState.Entry {
    fileprivate func sighting(at offset: Offset, nowMs: UInt64) -> QueueSighting {
        QueueSighting(
            offset: offset, attempt: Int(attempt), dueMs: dueMs,
            deliveredMs: phase == .leased ? QueueToken.deliveredMs(token, nowMs: nowMs) : nil,
            copyExpiryMs: copyExpiryMs)
    }
}
