import Wire

/// The sessions for which a coordinator watches sets of keys, and their limits.
struct KeySets {
    /// In the order of their opening.
    private(set) var all: [KeySet] = []

    static let interruption = ErrorMessage(
        code: .invalid, detail: "the session has ended or lost a message: open another one")

    subscript(session: UInt64) -> KeySet? { all.first { $0.session == session } }

    var keyCount: Int { all.reduce(0) { $0 + $1.count } }

    var nextTickMs: UInt64 { all.reduce(.max) { min($0, $1.dueMs) } }

    enum Outcome {
        case done
        case interrupted
        /// The additions were refused.
        case full
    }

    mutating func apply(_ change: ChangeKeySet, feeds: inout WatchFeeds, _ context: inout NodeContext) -> Outcome {
        let limits = context.limits.watches
        if self[change.session] == nil, change.sequence == 0 {
            guard all.count < limits.keySetsMax else { return .full }
            all.append(KeySet(session: change.session, nowMs: context.nowMs))
        }
        guard let set = self[change.session], change.sequence == set.next.change else { return .interrupted }
        set.next.change += 1
        set.remove(change.removed, feeds: &feeds, context)
        let addedBytes = change.added.reduce(0) { $0 + KeySet.memberBytes + $1.bytes.count }
        guard set.keyBytes + addedBytes <= limits.keySetBytesMax / 2,
            all.reduce(addedBytes, { $0 + $1.keyBytes }) <= limits.keySetBytesMax
        else { return .full }
        set.add(change.added, feeds: &feeds, &context)
        return .done
    }

    /// A repeated request is refused, since the response to the first one may be lost.
    func wait(_ request: KeySetRequest, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext) {
        guard let set = self[request.session], request.sequence == set.next.request, !set.isWaiting else {
            return context.reply(channel, id, .error(Self.interruption))
        }
        set.next.request += 1
        set.wait(forMs: request.waitMs, channel, id, &context)
    }

    mutating func tick(feeds: inout WatchFeeds, _ context: inout NodeContext) {
        for set in all where context.nowMs >= set.dueMs {
            if !set.isWaiting, context.nowMs >= set.usedUntilMs + context.limits.watches.keySetIdleMs {
                set.removeAll(feeds: &feeds, context)
                all.removeAll { $0 === set }
            } else {
                set.startDueWork(&context)
            }
        }
    }
}
