import NodeCore
import Wire

/// A walk over the registers of all ages, each once and as it is now, in the order of the memtables' walks.
struct MergedRegisters<Walk: MemtableWalk> {
    // From the newest on: of equal keys the first one counts.
    private var memtables: [Walk]
    // The key at which each of them stands, because reading it copies it.
    private var heads: [Key?]
    private var rows: ArraySlice<Rows.Row>
    private let endsWithRows: Bool

    /// Merges walks that stand where it should begin, the newest memtable's first, with rows of the table. `endsWithRows` says
    /// that the table has further rows, so that nothing is known of the keys after the last one.
    init(memtables: [Walk], rows: ArraySlice<Rows.Row>, endsWithRows: Bool) {
        self.memtables = memtables
        heads = memtables.map(\.key)
        self.rows = rows
        self.endsWithRows = endsWithRows
    }

    /// The next register; nil at the end. Throws when the table's row is damaged.
    mutating func next() throws(StoreError) -> Memtable.Entry? {
        if endsWithRows, rows.isEmpty { return nil }
        var source: Int?
        var least: Key?
        for index in heads.indices {
            guard let key = heads[index] else { continue }
            if let least, !precedes(key, least) { continue }
            source = index
            least = key
        }
        if let row = rows.first, least.map({ precedes(row.key, $0) }) ?? true {
            rows.removeFirst()
            return Memtable.Entry(key: row.key, state: try row.state.get())
        }
        guard let source, let least, let state = memtables[source].state else { return nil }
        if rows.first?.key == least { rows.removeFirst() }
        for index in heads.indices where index == source || heads[index] == least {
            memtables[index].advance()
            heads[index] = memtables[index].key
        }
        return Memtable.Entry(key: least, state: state)
    }

    /// Moves past the next dead registers as long as one memtable alone has them, without decoding them. Returns their number.
    mutating func skipDead(beforeMs: UInt64, countMax: Int) -> Int {
        if endsWithRows, rows.isEmpty { return 0 }
        let ordered = heads.indices.compactMap { index in heads[index].map { (index: index, key: $0) } }
            .sorted { precedes($0.key, $1.key) }
        guard let first = ordered.first else { return 0 }
        let limit = [ordered.dropFirst().first?.key, rows.first?.key].compactMap(\.self).min(by: precedes)
        defer { heads[first.index] = memtables[first.index].key }
        return memtables[first.index].skipDead(beforeMs: beforeMs, upTo: limit, countMax: countMax)
    }

    // There is always a memtable, the active one.
    private func precedes(_ a: Key, _ b: Key) -> Bool { memtables[0].precedes(a, b) }
}
