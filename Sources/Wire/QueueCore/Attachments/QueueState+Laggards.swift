package import Wire

/// A *laggard* is a message that stays unsettled while many later ones are settled. It gets a copy, so that an owned log can be freed
/// past it (docs/internals/queues.md).
extension QueueState {
    /// A message that is with one worker or delayed for so long, in milliseconds, is a laggard although it has not failed often.
    private static let lagMs: UInt64 = 600_000

    /// Every record before this offset is settled or has a copy.
    package var copiedEnd: Offset {
        let inWindow = window.first { $0.copyExpiryMs == 0 && !QueueMutation.queueFreesUnsettled.isOn }?.offset
        let shelved = shelves.filter { !$0.isCopied && !QueueMutation.queueFreesShelved.isOn }.map(\.firstOffset).min()
        return min(inWindow ?? next, shelved ?? next)
    }

    /// Returns the copies that laggards lack, for up to `countMax` records. They free more records than they store.
    func copiesOfLaggards(_ loaded: QueueShelves, _ policy: QueuePolicy, countMax: Int, nowMs: UInt64) -> [QueueCopy] {
        guard let lagMin = policy.lagMin, let oldest = window.first,
            next - oldest.offset >= lagMin + UInt64(window.count)
        else { return [] }
        var unsettled = window.reduce(0) { $0 + $1.count } + shelves.reduce(0) { $0 + $1.messages }
        var (copies, left, stuckKeys) = ([QueueCopy](), countMax, Set<UInt32>())
        for entry in window {
            guard left > 0, next - entry.offset >= unsettled + max(lagMin, unsettled) else { break }
            unsettled -= entry.count
            guard
                Self.isStuck(entry, nowMs: nowMs) || stuckKeys.contains(entry.keyHash)
                    || loaded.predecessor(of: entry, in: self) != nil
            else { continue }
            if entry.keyHash != 0 { stuckKeys.insert(entry.keyHash) }
            guard entry.copyExpiryMs == 0 else { continue }
            let offsets = (entry.offset..<entry.end).prefix(left)
            copies.append(QueueCopy(offsets: offsets, previousExpiryMs: 0, expiryMs: policy.copyExpiryMs(dueMs: nowMs)))
            left -= offsets.count
        }
        return copies
    }

    private static func isStuck(_ entry: Entry, nowMs: UInt64) -> Bool {
        switch entry.phase {
        case .blocked, .dying: false
        case .delayed: entry.keepsFailing || entry.dueMs > nowMs + lagMs
        case .leased: entry.keepsFailing || (QueueToken.deliveredMs(entry.token, nowMs: nowMs) ?? nowMs) + lagMs < nowMs
        }
    }

    /// Starts afresh at an offset. Earlier messages from `start` on stay if they have copies, because the log may begin after them.
    package mutating func seek(to offset: Offset, keepingCopiesFrom start: Offset, _ policy: QueuePolicy) {
        // The primary may be about to free the records of laggards, so those must keep their copies too.
        let hasLaggard =
            shelves.contains(where: \.isCopied)
            || window.contains { $0.copyExpiryMs != 0 && $0.end > offset && next - $0.offset >= policy.lagMin ?? .max }
        let first = hasLaggard ? max(offset, copiedEnd) : offset
        var kept = self
        for index in kept.window.indices { _ = kept.window[index].dropRecords(before: start) }
        kept.window.removeAll { $0.count == 0 || $0.copyExpiryMs == 0 }
        kept.truncate(to: first)
        seek(to: first)
        window = kept.window
        shelves = kept.shelves.filter { $0.isCopied && $0.firstOffset < first && start < first }
        for entry in window { setReason(kept.reasons[entry.offset], at: entry.offset) }
    }
}

extension QueueShelf.Reference {
    /// The id of a shelf whose entries all have copies. Other ids are odd, so the stored form needs no new version.
    static func copiedID(_ id: UInt64) -> UInt64 { id & ~1 | 2 }

    var isCopied: Bool { id & 1 == 0 }
}
