import Wire

/// A replica's side of watches: who wants to hear of changed keys, and what has not been reported yet.
struct Subscriptions {
    private struct Entry {
        let node: NodeID
        /// `Peers.disconnects` of the node at the last renewal.
        let disconnects: Int?
        let untilMs: UInt64
    }

    private var entries = PrefixMap<[Entry]>()
    private var pending: [NodeID: [Key]] = [:]
    /// No entry lapses before this time.
    private var nextLapseMs = UInt64.max

    /// Whether nobody wants to hear anything: the case on every write of most clusters.
    var isEmpty: Bool { count == 0 }

    /// How many there are.
    private(set) var count = 0

    /// Begins or renews an interest. Returns whether every change since its last renewal was reported, or nil when there are too many.
    mutating func renew(_ prefix: [UInt8], for node: NodeID, disconnects: Int?, untilMs: UInt64, max: Int) -> Bool? {
        let present = entries[prefix] ?? []
        let previous = present.first { $0.node == node }
        if previous == nil {
            guard count < max else { return nil }
            count += 1
        }
        entries[prefix] =
            present.filter { $0.node != node } + [Entry(node: node, disconnects: disconnects, untilMs: untilMs)]
        nextLapseMs = min(nextLapseMs, untilMs)
        return previous.map { $0.disconnects == disconnects } ?? false
    }

    private mutating func removeAll(where isOver: (Entry) -> Bool) {
        for (prefix, present) in entries.entries where present.contains(where: isOver) {
            let kept = present.filter { !isOver($0) }
            count -= present.count - kept.count
            entries[prefix] = kept.isEmpty ? nil : kept
        }
        nextLapseMs = entries.values.joined().map(\.untilMs).min() ?? .max
    }

    /// A key has changed. A node that more is kept for than fits in a message loses its interests: it starts again.
    mutating func changed(_ key: Key, keysMax: Int) {
        entries.forEach(covering: key) { interested in
            for entry in interested where pending[entry.node]?.last != key {
                pending[entry.node, default: []].append(key)
            }
        }
        for (node, keys) in pending where keys.count > keysMax {
            pending[node] = nil
            removeAll { $0.node == node }
        }
    }

    /// What is to be reported now, and to whom.
    mutating func take(nowMs: UInt64) -> [(node: NodeID, keys: [Key])] {
        if nowMs >= nextLapseMs { removeAll { $0.untilMs <= nowMs } }
        guard !pending.isEmpty else { return [] }
        defer { pending.removeAll(keepingCapacity: true) }
        return pending.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
}

extension RegisterReplica {
    /// Another node, or this one, wants to hear of changes under a prefix.
    mutating func subscribe(_ subscribe: Subscribe, for node: NodeID, _ context: inout NodeContext) -> Message {
        guard context.peers.isConnected(node) else {
            let detail =
                "\(context.identity.name) has no connection on which to report changes to \(context.name(of: node))"
            return .error(ErrorMessage(code: .notReady, detail: detail))
        }
        let known = subscriptions.renew(
            subscribe.prefix, for: node, disconnects: context.peers.disconnects[node],
            untilMs: context.nowMs + context.limits.subscriptionMs,
            max: limits.subscriptionsMax)
        guard let known else {
            context.counters[.overloaded] += 1
            return .error(
                ErrorMessage(
                    code: .overloaded,
                    detail: "\(context.identity.name) serves \(limits.subscriptionsMax) watches already"))
        }
        return .subscribed(Subscribed(wasKnown: known))
    }

    mutating func tickSubscriptions(_ context: inout NodeContext) {
        guard !subscriptions.isEmpty else { return }
        for (node, keys) in subscriptions.take(nowMs: context.nowMs) {
            for start in stride(from: 0, to: keys.count, by: WireLimits.scanItemsMax) {
                let part = Array(keys[start..<min(keys.count, start + WireLimits.scanItemsMax)])
                context.send(.changedKeys(ChangedKeys(keys: part)), to: node)
            }
        }
    }
}
