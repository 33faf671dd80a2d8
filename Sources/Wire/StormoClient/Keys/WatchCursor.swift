package import Wire

/// How far a watch is, and what it has reported: a value, so that the order of events follows from the answers alone.
package struct WatchCursor: Sendable {
    /// Where the next request goes on; nil: at the beginning.
    private(set) var position: WatchPosition?
    private var reported: RecentKeys<KeyState>
    /// Whether the scan that goes on is the first thing reported: who hears it knows no key yet that could be gone.
    private var isFirstScan: Bool
    /// The last version that was reported behind the position.
    private var last: Ballot?

    /// A watch that goes on at a position, or behind the version that was reported last since.
    init(position: WatchPosition?, last: Ballot? = nil, versionsMax: Int = ClientLimits.watchedVersionsMax) {
        self.position = position
        self.last = last
        reported = RecentKeys(max: versionsMax)
        isFirstScan = position == nil
    }

    /// A cursor that remembers no key, for a caller that drops repeated and older states itself.
    package init(position: WatchPosition?, last: Ballot?, isFirstScan: Bool) {
        self.init(position: position, last: last, versionsMax: 0)
        self.isFirstScan = isFirstScan
    }

    /// The events of an answer to a request that went out with the present position.
    package mutating func take(_ answer: WatchAnswer) -> [WatchEvent] {
        var before = position
        var events: [WatchEvent] = []
        if answer.isReset {
            reported.removeAll()
            // Who begins at the beginning has nothing to forget.
            if before != nil { events.append(WatchEvent(change: .reset, position: nil)) }
            before = nil
            isFirstScan = true
        }
        let isScan = isScan(answer)
        for item in unreported(answer.items, isScan) {
            if isFirstScan, item.cell.content == .tombstone, reported[item.key] == nil { continue }
            guard recordIfNews(item) else { continue }
            let change = WatchEvent.Change(item)
            if isScan {
                // In the order of keys: the scan can go on behind each of them.
                var place = answer.position
                place.after = item.key.bytes
                events.append(WatchEvent(change: change, position: place))
            } else {
                events.append(WatchEvent(change: change, position: before, last: item.cell.version))
            }
        }
        // Only the last event may skip the others.
        if case .put? = events.last?.change {
            events[events.count - 1].end(at: answer.position)
        } else if case .delete? = events.last?.change {
            events[events.count - 1].end(at: answer.position)
        } else if answer.position != position || !events.isEmpty {
            events.append(WatchEvent(change: .nothing, position: answer.position))
        }
        position = answer.position
        if answer.position.after == nil { isFirstScan = false }
        return events
    }

    /// Returns whether a state is later than the last one reported of its key, which it then replaces.
    private mutating func recordIfNews(_ item: ScanItem) -> Bool {
        let state = KeyState(item.cell)
        guard reported[item.key].map({ $0 < state }) ?? true else { return false }
        reported.remember(state, of: item.key)
        return true
    }

    /// Whether an answer is a page of a scan. Only the node of a position knows what has changed since.
    private func isScan(_ answer: WatchAnswer) -> Bool {
        guard let position, !answer.isReset else { return true }
        return position.after != nil || answer.position.after != nil || answer.position.node != position.node
    }

    /// Leaves out what was reported before this watch began. Changes stand in the order in which they were found, and one that was
    /// followed by another of its key is not among them any more: all before the last one reported were reported as they are.
    private mutating func unreported(_ items: [ScanItem], _ isScan: Bool) -> ArraySlice<ScanItem> {
        defer { last = nil }
        guard let last, !isScan, let index = items.firstIndex(where: { $0.cell.version == last }) else {
            return items[...]
        }
        // An expiry keeps the version of its value, but stands later.
        if items[index].cell.content == .tombstone, items[index].cell.expiryMs != nil { return items[...] }
        for item in items[...index] { _ = recordIfNews(item) }
        return items[(index + 1)...]
    }
}

extension WatchEvent.Change {
    /// The `put` or the `delete` that reports a state.
    package init(_ item: ScanItem) {
        self = VersionedValue(item.cell).map { .put(item.key, $0) } ?? .delete(item.key, version: item.cell.version)
    }

    /// The key and the state that a `put` or a `delete` reports.
    package var subject: (key: Key, state: KeyState)? {
        switch self {
        case .put(let key, let value): (key, KeyState(version: value.version, isGone: false))
        case .delete(let key, let version): (key, KeyState(version: version, isGone: true))
        case .reset, .nothing: nil
        }
    }
}
