import Wire

extension QueueState {
    /// How long the upkeep has to shelve the messages that have yielded, in milliseconds.
    private static let shelvingMs: UInt64 = 2_000

    /// Delays failing messages that have had their turn, if they crowd others out of the window. The upkeep then shelves them like
    /// any delayed ones. Their tokens are revoked, so none yields again before its next delivery.
    mutating func yieldPlaces(logEnd: Offset, _ policy: QueuePolicy, nowMs: UInt64) {
        guard window.count >= policy.windowMax, let afterMs = policy.shelveAfterMs,
            shelves.count < QueuePolicy.shelvesMax,
            next < logEnd || shelves.contains(where: { $0.dueMs <= nowMs })
        else { return }
        var (served, crowd, leaving, isAnyUnserved) = ([Int](), 0, 0, false)
        var failingKeys: Set<UInt32> = []
        for (index, entry) in window.enumerated() where entry.keepsFailing || failingKeys.contains(entry.keyHash) {
            crowd += 1
            guard entry.keyHash == 0 || failingKeys.insert(entry.keyHash).inserted, !entry.isSpent(policy) else {
                continue
            }
            switch (entry.dueMs <= nowMs, entry.hasYielded) {
            case (true, false): served.append(index)
            case (true, true): isAnyUnserved = true
            case (false, true): leaving += 1
            case (false, false): break
            }
        }
        // Single messages would each need a shelf.
        guard 2 * crowd >= policy.windowMax, served.count >= policy.overflowMax || !isAnyUnserved else { return }
        served.sort { (window[$0].attempt, $1) > (window[$1].attempt, $0) }
        for index in served.prefix(max(0, 2 * policy.overflowMax - leaving)) {
            let entry = window[index]
            window[index].token =
                entry.isSuspect(policy) ? QueueToken.alone(0) : entry.crashes > 0 ? QueueToken.crashed(0) : 0
            (window[index].phase, window[index].dueMs) = (.delayed, nowMs + afterMs + Self.shelvingMs)
        }
    }
}

extension QueueState.Entry {
    /// Whether it keeps failing, and has given up its place or its worker since its last delivery.
    var hasYielded: Bool { keepsFailing && QueueToken.isRevoked(token) }
}
