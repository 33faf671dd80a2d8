import CSQLite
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
    private(set) var entries: [Entry] = []
    private(set) var runs = SortedKeys()
    private(set) var tokens = TokenBuckets()
    /// By how much it changes the number of keys with a value, but for `AssumedValues`; nil after a replay.
    var valueChange: Int? = 0
    /// Whether it deletes values, so that writing it frees space.
    var hasDeletions = false
    /// Bytes that all of it takes in memory, about.
    private(set) var bytes = 0
    /// Bytes of its registers' keys and values, with what copying one to another node takes beside them.
    private(set) var registerBytes = 0
    /// The highest ballot of any state that it has held.
    private(set) var highestBallot = Ballot.zero
    private var index = KeyIndex()

    /// An empty one.
    init(generation: UInt64) { self.generation = generation }

    /// Whether nothing changed.
    var isEmpty: Bool { entries.isEmpty }

    /// The disk space that writing it takes at most, about: a row and its digest take less than an entry in memory.
    var flushBytes: Int { bytes }

    /// A key's state; nil when it did not change in this memtable.
    @inline(__always)
    func state(_ key: Key) -> RegisterState? {
        index.find(key.token) { entries[$0].key.bytes == key.bytes }.map { entries[$0].state }
    }

    /// Has the processor load what looking these tokens up will touch: cells, then entries, then keys and values. One search waits
    /// for memory at each of these steps in turn, while the loads of one step for many keys overlap.
    func prefetch(_ tokens: [UInt64]) {
        for token in tokens { index.prefetch(token) }
        prefetch(entriesOf: tokens[...]) { index.find($0) { _ in true } }
    }

    /// The same for entries whose numbers are known.
    @inline(__always)
    func prefetch<Item>(entriesOf items: ArraySlice<Item>, number: (Item) -> Int?) {
        entries.withUnsafeBufferPointer { entries in
            guard let first = entries.baseAddress else { return }
            for item in items {
                guard let number = number(item) else { continue }
                stormo_prefetch(first + number)
                stormo_prefetch(UnsafeRawPointer(first + number + 1) - 1)
            }
            for item in items {
                guard let number = number(item) else { continue }
                // Reading the arrays as arrays would count references, which waits for the very memory that is wanted.
                for offset in Self.storageOffsets {
                    stormo_prefetch(
                        UnsafeRawPointer(first + number).load(fromByteOffset: offset, as: UnsafeRawPointer?.self))
                }
            }
        }
    }

    /// Sets a key's state. Returns whether it had a value before; nil when it had not changed in this memtable.
    @discardableResult
    mutating func update(_ key: Key, _ state: RegisterState) -> Bool? {
        highestBallot = max(highestBallot, state.highestBallot)
        if let number = index.find(key.token, { entries[$0].key.bytes == key.bytes }) {
            let hadValue = entries[number].state.hasValue
            let more = state.contentBytes - entries[number].state.contentBytes
            bytes += more
            registerBytes += more
            entries[number].state = state
            return hadValue
        }
        let number = entries.count
        entries.append(Entry(key: key, state: state))
        index.insert(key.token, number)
        bytes += Self.entryBytes + 2 * key.bytes.count + state.contentBytes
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

    /// Where an entry points to the storage of its key and of its value. Nothing but speed depends on these being right.
    private static let storageOffsets = [
        MemoryLayout<Entry>.offset(of: \.key.bytes) ?? 0,
        (MemoryLayout<Entry>.offset(of: \.state.accepted) ?? 0)
            + (MemoryLayout<AcceptedCell>.offset(of: \.cell.content) ?? 0),
    ]

    // The entry, its cell in the index, in a run and in a bucket, and the headers of the arrays for key and value.
    private static let entryBytes = MemoryLayout<Entry>.stride + KeyIndex.bytesPerKey + 24 + 64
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
