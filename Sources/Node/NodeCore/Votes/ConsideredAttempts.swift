import DequeModule
import Wire

/// The attempts on which a replica has said its word, and will not vote again.
///
/// It lives in memory. No reply relies on it before the ballot ceiling covers the id, so that ceiling is the floor after a restart.
struct ConsideredAttempts {
    /// Beyond this many ids the floor covers the oldest, which only makes slow attempts late.
    private static let countMax = 32_768

    /// Every id up to this one counts as considered.
    private(set) var floor: Ballot
    private var ids: Set<Ballot> = []
    private var oldestFirst: Deque<Ballot> = []

    init(_ context: NodeContext) {
        floor = VoteMutation.crashForgetsAttempts.isOn ? .zero : .floor(context.ceiling.floor)
    }

    func contains(_ id: Ballot) -> Bool { id <= floor || ids.contains(id) }

    /// Returns the entry that makes it outlast a crash.
    mutating func add(_ id: Ballot, _ context: inout NodeContext) -> JournalSequence {
        if id > floor, ids.insert(id).inserted { oldestFirst.append(id) }
        let keptFromMs = context.wallMs.less(Int64(context.limits.clientWriteAgeMaxMs))
        while let oldest = oldestFirst.first, oldest.time.milliseconds < keptFromMs || ids.count > Self.countMax {
            ids.remove(oldestFirst.removeFirst())
            floor = max(floor, oldest)
        }
        return context.coverByCeiling(id.time)
    }

    /// Returns the entry that makes it outlast a crash.
    mutating func raiseFloor(to time: HybridTime, _ context: inout NodeContext) -> JournalSequence {
        floor = max(floor, .floor(time))
        return context.coverByCeiling(time)
    }
}

extension NodeContext {
    /// Returns the entry with which the ceiling on disk reaches a time.
    fileprivate mutating func coverByCeiling(_ time: HybridTime) -> JournalSequence {
        if time > ceiling.floor { raiseCeiling(for: time) }
        return ceiling.entry(covering: time) ?? store.latest
    }
}
