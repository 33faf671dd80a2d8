import DequeModule

/// Operations of one key take turns at their coordinator: either one that writes, or any number that read. Without it,
/// the operations of one node would collide with each other.
///
/// Overwrites that wait one behind the other take one turn together: only the last one's value can still be read afterwards.
struct KeyQueue {
    /// What an operation does to the key.
    enum Access {
        case read
        /// Writes whatever is there.
        case overwrite
        /// Writes, and depends on what is there or has a turn of its own for another reason.
        case write
    }

    private var waiting: Deque<(id: OperationID, access: Access)> = []
    private var readers = 0
    private var writing = false

    /// Whether nobody runs or waits.
    var isIdle: Bool { readers == 0 && !writing && waiting.isEmpty }

    /// Whether an operation that writes runs or is next.
    var hasWriter: Bool { writing || waiting.first.map { $0.access != .read } == true }

    /// Adds an operation; says whether it may run at once.
    mutating func enter(_ id: OperationID, _ access: Access) -> Bool {
        if waiting.isEmpty, !writing, access == .read || readers == 0 {
            if access == .read { readers += 1 } else { writing = true }
            return true
        }
        waiting.append((id, access))
        return false
    }

    /// An operation that ran is over.
    mutating func leave(isRead: Bool) {
        if isRead { readers -= 1 } else { writing = false }
    }

    /// An operation that never ran is over. Mostly it is the oldest, so that ending a long queue takes no search.
    mutating func abandon(_ id: OperationID) {
        guard let index = waiting.firstIndex(where: { $0.id == id }) else { return }
        waiting.remove(at: index)
    }

    /// The next operation that may run now, and the overwrites right before it. Those still wait: they are over when it has
    /// been written, and have their turns when it has not.
    mutating func next() -> (id: OperationID, overwritten: [OperationID])? {
        guard let first = waiting.first, !writing, first.access == .read || readers == 0 else { return nil }
        if first.access == .read { readers += 1 } else { writing = true }
        let overwrites = waiting.prefix { $0.access == .overwrite }
        guard overwrites.count > 1 else { return (waiting.removeFirst().id, []) }
        let overwritten = overwrites.dropLast().map(\.id)
        return (waiting.remove(at: overwritten.count).id, overwritten)
    }
}
