import NodeCore
import Synchronization
import Wire

/// The flushed registers at one moment, for any thread. Nothing that it refers to is freed while it lives.
final class KeySnapshot: Sendable {
    let trees: RunTrees
    /// The last memtable that it holds.
    let generation: UInt64
    let files: RunFiles
    let tally: Tally
    /// The free space that merging the largest range may need.
    let mergeBytesMax: Int
    /// The ranges of keys once more, laid out for `mayContain`, which the event loop calls for most writes.
    private let lowers: PackedKeys
    private let baseFilters: [KeyFilter?]

    init(_ trees: RunTrees, generation: UInt64, files: RunFiles) {
        (self.trees, self.generation, self.files) = (trees, generation, files)
        tally = trees.keys.ranges.reduce(.zero) { $0 + $1.tally }
        mergeBytesMax = trees.ranges.map(\.runBytes).max() ?? 0
        lowers = trees.keys.ranges.reduce(into: PackedKeys()) { $0.append($1.lower) }
        baseFilters = trees.keys.ranges.map { $0.runs.first?.filter }
    }

    /// False only when there is no row for the key. Reads nothing.
    func mayContain(_ key: Key) -> Bool {
        let range = lowers.withView { lowers in
            key.bytes.withUnsafeBytes { key in
                (1..<baseFilters.count).firstInOrder { KeyOrder.compare(lowers[$0], key) > 0 } - 1
            }
        }
        if baseFilters[range]?.mayContain(key.token) == true { return true }
        let runs = trees.keys.ranges[range].runs
        return runs.indices.contains { runs[$0].mayContain(key.token) }
    }

    /// A key's state; nil when there is no row for it.
    func state(_ key: Key, omitsValue: Bool = false) throws(StoreError) -> RegisterState? {
        try key.bytes.span.bytes.withUnsafeBytes { bytes throws(StoreError) in
            var lookup = RunLookup(trees.keys.ranges[trees.keys.range(of: bytes)].runs[...], files: files)
            return try lookup.find(bytes) { row throws(StoreError) in
                try files.state(of: row, key: key, omitsValue: omitsValue)
            }
        }
    }

    /// The rows for a page, and the one after them, which shows that the page is full.
    func rows(_ query: RegisterQuery, skipsDamage: Bool) throws(StoreError) -> Rows {
        let deadlineNs = query.readMsMax.map { StorageCounters.now() + $0 * 1_000_000 }
        let options = WalkOptions(skipsDamage: skipsDamage, isScrub: query.isScrub)
        var found = Rows()
        var (listed, bytes, omissionsLeft) = (0, 0, query.omission?.countMax ?? .max)
        for span in query.walk.spans {
            var cursor = try SnapshotCursor(self, span: span, options: options)
            while true {
                if let beforeMs = query.omission?.deadBeforeMs {
                    omissionsLeft -= try cursor.skipDead(beforeMs: beforeMs, countMax: omissionsLeft)
                }
                guard let key = cursor.key else { break }
                let isLate = deadlineNs.map { StorageCounters.now() >= $0 } ?? false
                if listed > query.limit || bytes > query.bytesMax || isLate, !found.rows.isEmpty {
                    found.hasMore = true
                    return found
                }
                if !query.walk.hasPassed(key) {
                    let result = Result { () throws(StoreError) in try cursor.state(omitsValue: query.omitsValues) }
                    // A marker is returned only as the place at which a late walk goes on.
                    if result != .success(.empty) || isLate || omissionsLeft == 0 {
                        let state = (try? result.get()) ?? .empty
                        listed += query.walk.lists(state) ? 1 : 0
                        bytes += state.pageBytes(key: key)
                        found.rows.append(Rows.Row(key: key, state: result))
                    }
                }
                guard omissionsLeft > 0 else { return Rows(rows: found.rows, hasMore: true) }
                try cursor.advance()
            }
        }
        return found
    }
}

/// Hands the newest snapshot from the thread that writes runs to those that read.
final class PublishedKeys: Sendable {
    private let snapshot: Mutex<KeySnapshot>

    init(_ first: KeySnapshot) { snapshot = Mutex(first) }

    var current: KeySnapshot { snapshot.withLock { $0 } }

    func publish(_ next: KeySnapshot) { snapshot.withLock { $0 = next } }
}
