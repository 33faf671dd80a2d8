import Wire

extension QueueState {
    func shelf(_ id: UInt64) -> QueueShelf.Reference? {
        let index = shelves.partitionPoint { $0.id >= id }
        return index < shelves.count && shelves[index].id == id ? shelves[index] : nil
    }

    /// Adds a shelf. Returns false, and changes nothing, if a part that it replaces has changed.
    mutating func apply(_ shelving: QueueShelving, _ policy: QueuePolicy) -> Bool {
        if lastShelfID == shelving.id || shelf(shelving.id) != nil { return true }
        let indices = shelving.entries.map { firstEntry(endingAfter: $0.offset) }
        guard lastShelfID == shelving.previousID, shelving.absorbed.allSatisfy({ shelf($0.id) == $0 }),
            zip(indices, shelving.entries).allSatisfy({ $0 < window.count && window[$0] == $1 })
        else { return false }
        for index in indices { window[index].count = 0 }
        window.removeAll { $0.count == 0 }
        shelves.removeAll(where: Set(shelving.absorbed).contains)
        var reference = shelving.shelf.reference(id: shelving.id)
        if policy.ownsTopic { reference.firstOffset = shelving.shelf.entries.lazy.map(\.offset).min() ?? 0 }
        shelves.insert(reference, at: shelves.partitionPoint { $0.id > shelving.id })
        lastShelfID = shelving.id
        return true
    }

    /// Moves due entries into the window while it has room. The earliest entry goes first, so a key's later records cannot keep
    /// its first one out.
    mutating func unshelve(from loaded: QueueShelves, _ policy: QueuePolicy, nowMs: UInt64) {
        guard !shelves.isEmpty else { return }
        let due = shelves.indices.filter { shelves[$0].dueMs <= nowMs }
            .map { (shelves[$0].dueMs, loaded[shelves[$0]].first?.offset ?? 0, $0) }
        for (_, _, index) in due.sorted(by: <) {
            var entries = loaded[shelves[index]]
            while let entry = entries.first, entry.dueMs <= nowMs, window.count < policy.windowMax {
                var kept = entry
                if let end = shelves[index].cutEnd { kept.count = min(entry.count, end - min(end, entry.offset)) }
                guard readmit(kept) else { break }
                lost += entry.count - kept.count
                entries.removeFirst()
                shelves[index].taken += 1
                shelves[index].messages -= min(shelves[index].messages, entry.count)
            }
            if let entry = entries.first {
                shelves[index].dueMs = entry.dueMs
                if policy.ownsTopic { shelves[index].firstOffset = entries.lazy.map(\.offset).min() ?? 0 }
            } else {
                lost += exchange(&shelves[index].messages, with: 0)
            }
        }
        shelves.removeAll { $0.messages == 0 }
    }

    /// Returns false if the entry must wait until its message's dead letter is settled. After a repeated redrive or a seek a message
    /// can be unsettled twice, and is then kept once.
    private mutating func readmit(_ shelved: Entry) -> Bool {
        var entry = shelved
        // A message that keeps failing has its place in line by this time.
        if !entry.keepsFailing { entry.dueMs = 0 }
        entry.count = min(entry.count, next - min(next, entry.offset))
        guard entry.count > 0 else { return true }
        let same = firstEntry(endingAfter: entry.offset)..<window.partitionPoint { $0.offset >= entry.end }
        guard !window[same].contains(where: { $0.phase == .dying }) else {
            return QueueMutation.queueRedriveMeetsDying.isOn
        }
        if same.isEmpty || entry.count > 1 { window.replaceSubrange(same, with: [entry]) }
        return true
    }
}
