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
        let (rows, order) = (memtable.entries, memtable.runs.merged())
        for (place, number) in order.enumerated() {
            if place + 8 < order.count { rows.prefetch(Int(order[place + 8])) }
            try rows.withRow(Int(number)) { stored, header throws(StoreError) in
                if !tree.begins(range + 1, after: stored.key) {
                    try endRun(of: .keys, &edit, &writer)
                    range = tree.range(of: stored.key)
                }
                let runs = tree.ranges[range].runs
                let older = runs.indices.last { runs[$0].mayContain(header.token) }.map { runs[$0].content }
                if older == nil, !edit.keepsMarkers, stored.isMarker { return }
                var row = stored
                if let value = rows.sharedValue(header) { row = try join(stored, value, token: header.token, &writer) }
                try writer.append(row, token: header.token)
                tally += row.tally
                if let older {
                    let hadValue = 2 * older.rowsWithoutValue <= older.rows
                    tally -= Tally(key: row.key, hasValue: hadValue, bytes: older.rawBytes / older.rows)
                }
                if !row.isLocal { addDigest(of: stored, header, mayReplace: older != nil) }
            }
        }
        try endRun(of: .keys, &edit, &writer)
    }

    /// Completes a row with its value, or with the value's place if it is large. The result is valid until the next call.
    private mutating func join(_ row: Row, _ value: [UInt8], token: UInt64, _ writer: inout RunWriter)
        throws(StoreError) -> Row
    {
        let isLarge = value.count >= Row.largeValueBytesMin
        state.removeAll()
        state.append((isLarge ? Row.Kind.largeValue : .value).rawValue)
        state.append(UnsafeRawBufferPointer(rebasing: row.state[1...]))
        if isLarge {
            let checksum = XXH64.hash(value, seed: token)
            state.append(LargeValue(extent: try writer.append(largeValue: value), checksum: checksum))
        } else {
            state.append(value)
        }
        return Row(key: row.key, state: state.bytes)
    }

    private mutating func addDigest(of row: Row, _ header: MemtableRows.Header, mayReplace: Bool) {
        let (start, prefix) = (digestRows.count, TreeKind.digestPrefix(TokenOrder.place(header.token)))
        digestRows.append(prefix.byteSwapped)
        digestRows.append(row.key)
        let keyBytes = digestRows.count - start
        digestRows.append(UnsafeRawBufferPointer(rebasing: row.state[..<Int(header.headBytes)]))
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
