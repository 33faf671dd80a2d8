import NodeCore
import Wire

/// The newest states of what changed since the last one was handed to the background: registers by key with orders for
/// scans. An empty state says that the key is forgotten.
///
/// A value: the loop writes one, and a copy that no longer changes is read by the loop and the background at once.
struct Memtable: LaneMemtable {
    /// A register.
    struct Entry: Sendable {
        let key: Key
        var state: RegisterState
    }

    /// Which of the node's memtables this is; they are numbered from 1.
    let generation: UInt64
    /// The registers, in the order in which they came.
    private(set) var entries = MemtableRows()
    private(set) var runs = SortedKeys()
    private(set) var tokens = TokenBuckets()
    /// By how much it changes the number of keys with a value, but for `AssumedValues`; nil after a replay.
    var valueChange: Int? = 0
    /// Whether it deletes values, so that writing it frees space.
    var hasDeletions = false
    /// The disk space that writing it takes at most, about: a row and its digest take less than an entry in memory.
    private(set) var flushBytes = 0
    /// Bytes of its registers' keys and values, with what copying one to another node takes beside them.
    private(set) var registerBytes = 0
    /// The highest ballot of any state that it has held.
    private(set) var highestBallot = Ballot.zero
    private var index = KeyIndex()

    /// An empty one.
    init(generation: UInt64) { self.generation = generation }

    /// Whether nothing changed.
    var isEmpty: Bool { entries.isEmpty }

    /// Bytes that all of it takes in memory while it is flushed, about.
    var bytes: Int { flushBytes + entries.deadBytes }

    @inline(__always)
    private func number(of key: Key) -> Int? { index.find(key.token) { entries.compare($0, with: key.bytes) == 0 } }

    /// Whether a key changed in this memtable.
    @inline(__always)
    func contains(_ key: Key) -> Bool { number(of: key) != nil }

    /// A key's state; nil when it did not change in this memtable.
    @inline(__always)
    func state(_ key: Key) -> RegisterState? { number(of: key).map { entries.state($0) } }

    /// The highest ballot of that state.
    @inline(__always)
    func highestBallot(of key: Key) -> Ballot? { number(of: key).map { entries.highestBallot($0) } }

    /// Has the processor load what looking these tokens up will touch: cells, then rows. One search waits for memory at each of these
    /// steps in turn, while the loads of one step for many keys overlap.
    func prefetch(_ tokens: [UInt64]) {
        for token in tokens { index.prefetch(token) }
        for token in tokens {
            if let number = index.find(token, { _ in true }) { entries.prefetch(number) }
        }
    }

    /// Spares the copies of growing to the size of `other`.
    mutating func reserveCapacity(like other: Memtable) { entries.reserveCapacity(like: other.entries) }

    /// Sets a key's state. Returns whether it had a value before; nil when it had not changed in this memtable.
    @discardableResult
    mutating func update(_ key: Key, _ state: RegisterState) -> Bool? {
        highestBallot = max(highestBallot, state.highestBallot)
        if let number = number(of: key) {
            let (hadValue, valueBytes) = entries.withRow(number) { ($0.hasValue, Int($1.valueBytes)) }
            flushBytes += state.contentBytes - valueBytes
            registerBytes += state.contentBytes - valueBytes
            entries.store(state, of: key, at: number)
            return hadValue
        }
        index.insert(key.token, entries.count)
        entries.store(state, of: key, at: entries.count)
        flushBytes += Self.entryBytes + 2 * key.bytes.count + state.contentBytes
        registerBytes += RegisterState.rowBytes + key.bytes.count + state.contentBytes
        runs.append(key.bytes)
        return nil
    }

    /// Sorts what is not yet, so that a cursor can walk the keys.
    mutating func sort() { runs.seal() }

    /// Finds the places in the order of tokens of what has none yet, so that a cursor can walk them.
    mutating func fileTokens() { tokens.file(entries) }

    /// Walks the keys from `lower` (itself included) on that are below `upper`, in order, or from the last to the first when
    /// `isDescending`. Everything must be sorted.
    func cursor(
        from lower: [UInt8] = [], below upper: [UInt8]? = nil, isDescending: Bool = false
    ) -> MemtableCursor {
        MemtableCursor(self, from: lower, below: upper, isDescending: isDescending)
    }

    // The row's header and ballots, its cells in the index, in a run and in a bucket, and its digest during the flush.
    private static let entryBytes = 80 + KeyIndex.bytesPerKey + 32 + 80
}

extension RegisterState {
    /// Whether there is a value, and not only a deletion or a promise.
    var hasValue: Bool { if case .value = accepted?.cell.content { true } else { false } }

    /// The higher of the promised and the accepted ballot.
    var highestBallot: Ballot { max(promised, accepted?.ballot ?? .zero) }

    /// Bytes that a register takes beside its key and value: ballots, times and lengths.
    static let rowBytes = 64

    /// Bytes of the value.
    var contentBytes: Int {
        if case .value(let bytes) = accepted?.cell.content { return bytes.count }
        return 0
    }
}
