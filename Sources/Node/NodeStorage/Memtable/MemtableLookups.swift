import Wire

/// Looks keys up in the memtables that are not flushed yet.
///
/// The functions change nothing. They are `mutating` so that they work in place: to read a property of a class, the compiler copies
/// the memtable and retains each of its arrays.
extension FlushLane<Memtable> {
    /// A key's state in the newest memtable that has it.
    @inline(never)
    mutating func state(_ key: Key) -> RegisterState? {
        if let state = active.state(key) { return state }
        for index in frozen.indices.reversed() {
            if let state = frozen[index].state(key) { return state }
        }
        return nil
    }

    /// Whether a key has changed in any of them.
    @inline(never)
    mutating func contains(_ key: Key) -> Bool {
        active.contains(key) || frozen.indices.contains { frozen[$0].contains(key) }
    }

    /// Returns nil if the key has not changed in the active memtable.
    @inline(never)
    mutating func highestActiveBallot(of key: Key) -> Ballot? { active.highestBallot(of: key) }

    /// See `Memtable.prefetch`.
    @inline(never)
    mutating func prefetch(_ tokens: [UInt64]) {
        active.prefetch(tokens)
        for index in frozen.indices { frozen[index].prefetch(tokens) }
    }
}
