import NodeCore
import Wire

/// Writes a memtable as one run for each range that it touches. It reads nothing from the disk.
struct MemtableFlush: ~Copyable {
    /// The digest of a row that was written, in `digestRows`.
    private struct Digest {
        let prefix: UInt64
        let start: Int
        let keyBytes: UInt16
        let stateBytes: UInt16
        let mayReplace: Bool
    }

    private var digests: [Digest] = []
    private var digestRows = RawBuffer()
    private var key = RawBuffer()
    private var state = RawBuffer()
    /// The range and the tally of the open run.
    private var range = 0
    private var tally = Tally()

    static func write(_ memtable: Memtable, to edit: inout TreeEdit, _ writer: inout RunWriter) throws(StoreError) {
        var flush = MemtableFlush()
        flush.digests.reserveCapacity(memtable.entries.count)
        try flush.writeKeys(of: memtable, &edit, &writer)
        try flush.writeDigests(&edit, &writer)
    }

    private mutating func writeKeys(of memtable: Memtable, _ edit: inout TreeEdit, _ writer: inout RunWriter)
        throws(StoreError)
    {
        let tree = edit.trees.keys
        let order = memtable.runs.merged()
        for (place, number) in order.enumerated() {
            if place.isMultiple(of: 16) { memtable.prefetch(entriesOf: order[place...].prefix(16)) { Int($0) } }
            let entry = memtable.entries[Int(number)]
            key.removeAll()
            key.append(entry.key.bytes)
            if !tree.begins(range + 1, after: key.bytes) {
                try endRun(of: .keys, &edit, &writer)
                range = tree.range(of: key.bytes)
            }
            let runs = tree.ranges[range].runs
            let older = runs.indices.last { runs[$0].mayContain(entry.key.token) }.map { runs[$0].content }
            if older == nil, !edit.keepsMarkers, entry.state == .empty { continue }
            try encode(entry, &writer)
            let row = Row(key: key.bytes, state: state.bytes)
            try writer.append(row, token: entry.key.token)
            tally += row.tally
            if let older {
                let hadValue = 2 * older.rowsWithoutValue <= older.rows
                tally -= Tally(key: row.key, hasValue: hadValue, bytes: older.rawBytes / older.rows)
            }
            if !entry.key.isLocal { addDigest(of: entry, mayReplace: older != nil) }
        }
        try endRun(of: .keys, &edit, &writer)
    }

    private mutating func encode(_ entry: Memtable.Entry, _ writer: inout RunWriter) throws(StoreError) {
        let isLarge = entry.state.contentBytes >= Row.largeValueBytesMin
        state.removeAll()
        state.appendHead(of: entry.state, isLarge: isLarge)
        guard case .value(let value)? = entry.state.accepted?.cell.content else { return }
        guard isLarge else { return state.append(value) }
        let checksum = XXH64.hash(value, seed: entry.key.token)
        state.append(LargeValue(extent: try writer.append(largeValue: value), checksum: checksum))
    }

    private mutating func addDigest(of entry: Memtable.Entry, mayReplace: Bool) {
        let (start, prefix) = (digestRows.count, TreeKind.digestPrefix(TokenOrder.place(entry.key.token)))
        digestRows.append(prefix.byteSwapped)
        digestRows.append(key.bytes)
        let keyBytes = digestRows.count - start
        digestRows.appendHead(of: entry.state)
        digests.append(
            Digest(
                prefix: prefix, start: start, keyBytes: UInt16(keyBytes),
                stateBytes: UInt16(digestRows.count - start - keyBytes), mayReplace: mayReplace))
    }

    private mutating func writeDigests(_ edit: inout TreeEdit, _ writer: inout RunWriter) throws(StoreError) {
        // The sort is stable, so keys with the same token stay in their order.
        digests.sort { $0.prefix < $1.prefix }
        let tree = edit.trees.digests
        range = 0
        for digest in digests {
            let middle = digest.start + Int(digest.keyBytes)
            let row = Row(
                key: .init(rebasing: digestRows.bytes[digest.start..<middle]),
                state: .init(rebasing: digestRows.bytes[middle..<middle + Int(digest.stateBytes)]))
            if !tree.begins(range + 1, after: row.key) {
                try endRun(of: .digests, &edit, &writer)
                range = tree.range(of: row.key)
            }
            try writer.append(row, token: nil)
            tally.bytes += row.tally.bytes - (digest.mayReplace ? row.rawBytes : 0)
        }
        try endRun(of: .digests, &edit, &writer)
    }

    private mutating func endRun(of kind: TreeKind, _ edit: inout TreeEdit, _ writer: inout RunWriter)
        throws(StoreError)
    {
        var run = try writer.endRun()
        run?.tally = tally
        run?.isCounted = edit.trees[kind].ranges[range].runs.isEmpty
        edit.place(run, in: range, of: kind)
        tally = Tally()
    }
}
