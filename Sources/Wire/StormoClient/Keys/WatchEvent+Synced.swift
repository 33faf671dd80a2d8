public import Wire

extension WatchEvent {
    /// Whether the initial state is complete with this event. The first event for which it is true, after the start or after a `reset`,
    /// ends that state; if there are no keys, it is a `nothing`.
    public var isSynced: Bool { position?.isSynced ?? false }
}

extension WatchPosition {
    /// Whether the position is past the scan with which a watch begins.
    public var isSynced: Bool { after == nil }
}

/// Finds the event of a watch that ends its initial state, and the one that ends the state after each `reset`.
package struct WatchSync: Sendable {
    /// Whether the end of the state has been reached.
    package private(set) var isSynced: Bool

    /// For a watch that begins at `position`.
    package init(from position: WatchPosition?) { isSynced = position?.isSynced ?? false }

    /// Follows the next event. Returns true if it ends the state.
    package mutating func advance(past event: WatchEvent) -> Bool {
        if event.change == .reset { isSynced = false }
        guard !isSynced, event.isSynced else { return false }
        isSynced = true
        return true
    }
}
