import DequeModule
import Wire

/// Keys in the order of their due times, each at most once.
struct DueKeys {
    private var times: [Key: UInt64] = [:]
    private var order: Deque<(atMs: UInt64, key: Key)> = []

    var count: Int { order.count }

    /// The earliest due time; `.max` without keys.
    var nextMs: UInt64 { order.first?.atMs ?? .max }

    /// Replaces the key's due time. Nil removes the key.
    mutating func set(_ key: Key, dueMs: UInt64?) {
        let previous = exchange(&times[key], with: dueMs)
        guard previous != dueMs else { return }
        if let previous { order.remove(at: index(of: key, atMs: previous)) }
        if let dueMs { order.insert((dueMs, key), at: index(of: key, atMs: dueMs)) }
    }

    /// Adds the key, or makes it due earlier.
    mutating func schedule(_ key: Key, byMs: UInt64) { set(key, dueMs: min(byMs, times[key] ?? .max)) }

    mutating func popFirst(dueBy nowMs: UInt64) -> Key? {
        guard nextMs <= nowMs, let first = order.popFirst() else { return nil }
        times[first.key] = nil
        return first.key
    }

    /// Removes the key that is due last, and returns its time.
    mutating func removeLatest() -> UInt64 {
        let last = order.removeLast()
        times[last.key] = nil
        return last.atMs
    }

    private func index(of key: Key, atMs: UInt64) -> Int {
        order.startOfSuffix(where: { $0.atMs == atMs ? $0.key >= key : $0.atMs > atMs })
    }
}
