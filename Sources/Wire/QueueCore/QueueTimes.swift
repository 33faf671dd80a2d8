package import Wire

/// Converts the deadlines and delays of saved queues, which are times of the saved cluster, for a cluster with another lead.
package enum QueueTimes {
    /// Subtracts `shiftMs` from every time in a queue's register or attachment. Other keys and unreadable values stay as they are. So do the
    /// names of copies, whose times end nothing that is unsettled.
    package static func shifted(_ key: Key, _ value: [UInt8], byMs shiftMs: Int64) -> (key: Key, value: [UInt8]) {
        guard shiftMs != 0 else { return (key, value) }
        if case .state = QueueKey(key), let state = try? QueueState(value) {
            return (key, state.shifted(byMs: shiftMs).encoded)
        }
        guard var address = QueueAttachment.Address(key) else { return (key, value) }
        switch address.attachment {
        case .copy: return (key, value)
        case .shelf: return (key, (try? QueueShelf(value))?.shifted(byMs: shiftMs).encoded ?? value)
        case .reason(let offset, let dueMs):
            address.attachment = .reason(offset: offset, dueMs: dueMs.shifted(byMs: shiftMs))
            return (address.key, value)
        }
    }
}

extension QueueState {
    fileprivate func shifted(byMs shiftMs: Int64) -> QueueState {
        var state = self
        state.rewoundMs = rewoundMs.shifted(byMs: shiftMs)
        state.window = window.map { $0.shifted(byMs: shiftMs) }
        for (index, shelf) in shelves.enumerated() {
            state.shelves[index].dueMs = shelf.dueMs.shifted(byMs: shiftMs)
            state.shelves[index].lastDueMs = shelf.lastDueMs.shifted(byMs: shiftMs)
        }
        return state
    }
}

extension QueueState.Entry {
    /// The token stays, so that a worker can still settle the message.
    func shifted(byMs shiftMs: Int64) -> Self {
        var entry = self
        entry.dueMs = dueMs.shifted(byMs: shiftMs)
        return entry
    }
}

extension UInt64 {
    /// Zero stands for no time, and stays.
    fileprivate func shifted(byMs shiftMs: Int64) -> UInt64 { self == 0 ? 0 : less(shiftMs) }
}
