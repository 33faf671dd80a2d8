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
        guard let afterMs = policy.shelveAfterMs else { return nil }
        var copies: [QueueCopy] = []
        if !state.shelves.isEmpty || state.window.contains(where: { $0.phase == .delayed && $0.dueMs > nowMs }) {
            let found = QueueUpkeep(state, shelves, policy, nowMs: nowMs, laterMs: nowMs + afterMs)
            let enough = state.window.count >= policy.windowMax ? 1 : max(1, policy.windowMax / 4)
            if found.shelvable.count >= enough, !QueueMutation.queueNeverShelves.isOn {
                return .shelve(found.shelving(of: state, shelves, policy, id: shelfID, laterMs: nowMs + afterMs))
            }
            copies = found.copies
        }
        if copies.isEmpty { copies = state.copiesOfLaggards(shelves, policy, countMax: copiesMax, nowMs: nowMs) }
        copies.removeAll { copying.contains($0.offsets.lowerBound) }
        // Marking a copy can split a run, which adds an entry.
        return copies.isEmpty || state.window.count >= 2 * QueuePolicy.windowMax - policy.overflowMax
            ? nil : .copy(copies)
    }

    /// A shelf keeps the log unless all its entries have copies, so laggards get shelves of their own.
    private func shelving(
        of state: QueueState, _ shelves: QueueShelves, _ policy: QueuePolicy, id: UInt64, laterMs: UInt64
    ) -> QueueShelving {
        func hasCopy(_ entry: QueueState.Entry) -> Bool { policy.lagMin != nil && entry.copyExpiryMs != 0 }
        let isCopied = hasCopy(shelvable[0].entry)
        var stayingKeys: Set<UInt32> = []
        let leaving = shelvable.filter { entry, _ in
            let stays = hasCopy(entry) != isCopied || stayingKeys.contains(entry.keyHash)
            if stays, entry.keyHash != 0 { stayingKeys.insert(entry.keyHash) }
            return !stays || QueueMutation.queueShelfPassesForCopied.isOn
        }
        var waiting = leaving.map { entry, dueMs in
            var entry = entry
            entry.dueMs = dueMs
            return entry
        }
        // Without this, a few long delays among short ones would each keep a shelf.
        var absorbed: [QueueShelf.Reference] = []
        for reference in state.shelves where reference.dueMs > laterMs && waiting.count < 2 * policy.windowMax {
            guard (1...max(2, policy.windowMax / 8)).contains(shelves[reference].count), reference.cutEnd == nil,
                reference.isCopied == isCopied
            else {
                continue
            }
            absorbed.append(reference)
            waiting += shelves[reference]
        }
        return QueueShelving(
            id: isCopied ? QueueShelf.Reference.copiedID(id) : id, shelf: QueueShelf(waiting),
            previousID: state.lastShelfID,
            entries: leaving.map(\.entry), absorbed: absorbed)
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
