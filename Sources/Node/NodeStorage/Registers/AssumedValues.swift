import NodeCore
import Wire

/// Keys of the active memtable that were written without a read and are assumed to have had a value on the disk.
///
/// The background looks these keys up, so that the count of an idle node is exact.
struct AssumedValues {
    /// Keys for the background to look up, and then its answer.
    struct Check: Sendable {
        let generation: UInt64
        var keys: [Key]
        /// How many of the keys that were looked up had no value.
        var withoutValue = 0
    }

    /// Keys of one check while more keep coming, and once they have stopped.
    private static let busyKeysMax = 16
    private static let idleKeysMax = 512

    // Numbers of the memtable's entries.
    private var unchecked: [UInt32] = []
    private var hasGrown = false
    private var isChecking = false

    mutating func append(entry number: Int) {
        unchecked.append(UInt32(number))
        hasGrown = true
    }

    /// The next check, unless one is under way or nothing is left.
    mutating func nextCheck(of memtable: borrowing Memtable) -> Check? {
        guard !isChecking, !unchecked.isEmpty else { return nil }
        let count = min(unchecked.count, hasGrown ? Self.busyKeysMax : Self.idleKeysMax)
        (hasGrown, isChecking) = (false, true)
        defer { unchecked.removeLast(count) }
        let entries = memtable.entries
        return Check(generation: memtable.generation, keys: unchecked.suffix(count).map { entries.key(Int($0)) })
    }

    /// The background has answered.
    mutating func endCheck() { isChecking = false }
}

extension StorageEngine {
    /// Whether a key that has just entered the active memtable had a value before, as far as memory knows.
    func hadValueOrIsAssumedTo(_ key: Key) -> Bool {
        for index in keyLane.frozen.indices.reversed() {
            if let state = keyLane.frozen[index].state(key) { return state.hasValue }
        }
        guard flushedKeys.mayContain(key) else { return false }
        if let state = cache.peek(key) { return state.hasValue }
        assumedValues.append(entry: keyLane.active.entries.count - 1)
        return true
    }

    /// Corrects the count by the background's last answer, and asks for the next one.
    func checkAssumedValues(_ background: KeyWorker) {
        if let check = background.takeCheckedValues(), check.generation == keyLane.active.generation {
            keyLane.active.valueChange? += check.withoutValue
            assumedValues.endCheck()
        }
        if let check = assumedValues.nextCheck(of: keyLane.active) { background.order { $0.valuesToCheck = check } }
    }
}
