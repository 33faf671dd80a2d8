import Wire

/// Finds the waiting entries of a window that need a copy, or should make room for others.
struct QueueUpkeep {
    /// Records that one chore copies.
    private static let copiesMax = 512

    private var copies: [QueueCopy] = []
    /// Each entry with the time until which it cannot be delivered.
    private var shelvable: [(entry: QueueState.Entry, dueMs: UInt64)] = []

    /// Returns the next chore. An entry does not change on a shelf, so it needs its copy first. `copying` has the copies under way.
    static func chore(
        for state: QueueState, _ shelves: QueueShelves, _ policy: QueuePolicy, copying: Set<Offset>, shelfID: UInt64,
        nowMs: UInt64
    ) -> QueueChore? {
        guard let afterMs = policy.shelveAfterMs,
            !state.shelves.isEmpty || state.window.contains(where: { $0.phase == .delayed && $0.dueMs > nowMs })
        else { return nil }
        let laterMs = nowMs + afterMs
        let found = QueueUpkeep(state, shelves, policy, nowMs: nowMs, laterMs: laterMs)
        let enough = state.window.count >= policy.windowMax ? 1 : max(1, policy.windowMax / 4)
        guard found.shelvable.count >= enough, !QueueMutation.queueNeverShelves.isOn else {
            let copies = found.copies.filter { !copying.contains($0.offsets.lowerBound) }
            // Marking a copy can split a run, which adds an entry.
            return copies.isEmpty || state.window.count >= 2 * QueuePolicy.windowMax ? nil : .copy(copies)
        }
        var waiting = found.shelvable.map { entry, dueMs in
            var entry = entry
            entry.dueMs = dueMs
            return entry
        }
        // Without this, a few long delays among short ones would each keep a shelf.
        var absorbed: [QueueShelf.Reference] = []
        for reference in state.shelves where reference.dueMs > laterMs && waiting.count < 2 * policy.windowMax {
            guard (1...max(2, policy.windowMax / 8)).contains(shelves[reference].count), reference.cutEnd == nil else {
                continue
            }
            absorbed.append(reference)
            waiting += shelves[reference]
        }
        return .shelve(
            QueueShelving(
                id: shelfID, shelf: QueueShelf(waiting), previousID: state.lastShelfID,
                entries: found.shelvable.map(\.entry), absorbed: absorbed))
    }

    private init(_ state: QueueState, _ shelves: QueueShelves, _ policy: QueuePolicy, nowMs: UInt64, laterMs: UInt64) {
        var delays: [UInt32: QueueState.Entry] = [:]
        var shelvedKeys: Set<UInt32> = []
        var copiesLeft = Self.copiesMax
        for entry in state.window where entry.phase == .delayed || entry.phase == .blocked {
            let shelved = shelves.predecessor(of: entry, in: state)
            var cause = entry
            if let shelved, shelved.dueMs > cause.dueMs { cause = shelved }
            if let earlier = delays[entry.keyHash], earlier.dueMs > cause.dueMs { cause = earlier }
            if entry.keyHash != 0, cause.dueMs > nowMs { delays[entry.keyHash] = cause }
            if var copy = policy.copy(of: entry, delayedBy: cause, nowMs: nowMs) {
                copy.offsets = copy.offsets.prefix(copiesLeft)
                copiesLeft -= copy.offsets.count
                if !copy.offsets.isEmpty { copies.append(copy) }
            } else if shelved != nil || shelvedKeys.contains(entry.keyHash) || entry.dueMs > laterMs {
                // A record never leaves before the one that blocks it, whose worker could still end the delay.
                if entry.keyHash != 0 { shelvedKeys.insert(entry.keyHash) }
                shelvable.append((entry, cause.dueMs))
            }
        }
    }
}
