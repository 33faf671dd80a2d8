import NodeCore

/// A walk over several runs that shows the newest row of each key, markers included.
struct MergedRuns {
    private struct Head {
        let row: Row
        /// The number of the run; a higher one is newer.
        let run: Int
    }

    private let options: WalkOptions
    private var cursors: [RunCursor] = []
    /// The row of each cursor that has one, in the order of the walk. Of equal keys the newest is first.
    private var heads: [Head] = []

    /// `runs` begins with the oldest. See `RunCursor.seek` for `bound`.
    init(_ runs: some Sequence<Run>, files: RunFiles, from bound: [UInt8]? = nil, options: WalkOptions = WalkOptions())
        throws(StoreError)
    {
        self.options = options
        for run in runs {
            var cursor = try RunCursor(run, files: files, options: options)
            try cursor.seek(bound)
            if let row = cursor.row { heads.append(Head(row: row, run: cursors.count)) }
            cursors.append(cursor)
        }
        heads = heads.sorted(by: precedes)
    }

    /// Nil at the end. Valid until `advance`.
    var row: Row? { heads.first?.row }

    /// Whether a damaged block that was skipped may hold a newer row of the present key.
    var mayBeOutdated: Bool {
        guard options.skipsDamage, let head = heads.first else { return false }
        return cursors[(head.run + 1)...].contains { $0.gap?.mayHold(head.row.key) == true }
    }

    /// The damage that the walk has passed.
    var gaps: [RunGap] { cursors.compactMap(\.gap) }

    /// Moves to the next key. `hidden` gets the older rows of the present one.
    mutating func advance(hidden: (Row) -> Void = { _ in }) throws(StoreError) {
        while heads.count > 1, KeyOrder.compare(heads[0].row.key, heads[1].row.key) == 0 {
            hidden(heads[1].row)
            try advance(head: 1)
        }
        try advance(head: 0)
    }

    /// See `RunCursor.skipDeadBlocks`. No run passes an older one, whose rows it may have to hide.
    mutating func skipDeadBlocks(beforeMs: UInt64, countMax: Int) throws(StoreError) -> Int {
        var examined = 0
        heads.removeAll(keepingCapacity: true)
        for run in cursors.indices {
            let limit = heads.first?.row.key
            examined += try cursors[run].skipDeadBlocks(beforeMs: beforeMs, upTo: limit, countMax: countMax - examined)
            guard let row = cursors[run].row else { continue }
            let head = Head(row: row, run: run)
            let place = heads.indices.firstInOrder { precedes(head, heads[$0]) }
            heads.insert(head, at: place)
        }
        return examined
    }

    private mutating func advance(head first: Int) throws(StoreError) {
        let run = heads[first].run
        try cursors[run].advance()
        guard let row = cursors[run].row else {
            heads.remove(at: first)
            return
        }
        let head = Head(row: row, run: run)
        var place = first
        while place + 1 < heads.count, precedes(heads[place + 1], head) {
            heads[place] = heads[place + 1]
            place += 1
        }
        heads[place] = head
    }

    @inline(__always)
    private func precedes(_ a: Head, _ b: Head) -> Bool {
        let order = KeyOrder.compare(a.row.key, b.row.key)
        return order == 0 ? a.run > b.run : (order < 0) != options.isDescending
    }
}
