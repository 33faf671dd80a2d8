import Wire

/// Memtables that go on serving reads of single keys after their flush. A key that is read moves into the cache, so neither the
/// flush nor the memtable's end sends its readers to the disk.
///
/// Every flushed memtable comes here, and the oldest leaves first. The newest one that has a key therefore has its state on the disk.
struct FlushedMemtables {
    /// A read that misses the cache searches each of them.
    private static let countMax = 4
    /// After this time an idle node has its memory back.
    static let lifetimeMs: UInt64 = 60_000

    /// From the oldest on.
    private var tables: [(memtable: Memtable, endMs: UInt64)] = []

    var bytes: Int { tables.reduce(0) { $0 + $1.memtable.bytes } }

    private var keyCount: Int { tables.reduce(0) { $0 + $1.memtable.entries.count } }

    func contains(_ key: Key) -> Bool { tables.indices.contains { tables[$0].memtable.contains(key) } }

    func state(_ key: Key) -> RegisterState? {
        for index in tables.indices.reversed() {
            if let state = tables[index].memtable.state(key) { return state }
        }
        return nil
    }

    mutating func append(_ memtables: [Memtable], nowMs: UInt64) {
        tables += memtables.filter { !$0.isEmpty }.map { ($0, nowMs + Self.lifetimeMs) }
    }

    /// Removes and returns the memtables that are too old or exceed a bound.
    mutating func trim(bytesMax: Int, keysMax: Int, nowMs: UInt64) -> [Memtable] {
        var removed: [Memtable] = []
        while let endMs = tables.first?.endMs,
            nowMs >= endMs || tables.count > Self.countMax || bytes > bytesMax || keyCount > keysMax
        {
            removed.append(tables.removeFirst().memtable)
        }
        return removed
    }
}

extension StorageEngine {
    /// Flushed memtables use memory that is set aside for the active and the waiting one, and the cache's settings bound them too.
    /// The background frees them, which takes too long for the event loop.
    func trimFlushedMemtables(nowMs: UInt64 = StorageCounters.nowMs()) {
        let roomBytes = configuration.memtableBytesMax / 2 * 3 - keyLane.active.bytes - keyLane.frozenBytes
        var removed = flushedMemtables.trim(
            bytesMax: min(roomBytes, configuration.cacheBytesMax), keysMax: configuration.cacheItemsMax, nowMs: nowMs)
        if !removed.isEmpty { keyWorker.order { $0.discarded += exchange(&removed, with: []) } }
    }
}
