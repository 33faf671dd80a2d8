import NodeCore
import Wire

/// All registers at one moment, for any thread. While it lives, its memtables stay in memory and no dead run is freed.
final class PinnedKeys: Hashable, Sendable {
    /// Sorted, from the newest on.
    private let memtables: [Memtable]
    private let flushed: KeySnapshot

    init(memtables: [Memtable], flushed: KeySnapshot) { (self.memtables, self.flushed) = (memtables, flushed) }

    static func == (a: PinnedKeys, b: PinnedKeys) -> Bool { a === b }

    func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }

    /// Reads a page of a walk of keys, and blocks for as long as the disk takes.
    func page(_ query: RegisterQuery) throws(StoreError) -> RegisterPage {
        var builder = PageBuilder(query)
        var rest = query
        rest.readMsMax = DiskLoader.pageReadMsMax
        while true {
            let found = try flushed.rows(rest, skipsDamage: false)
            try builder.add(found, of: rest.walk, under: memtables)
            guard found.hasMore, let last = found.rows.last else { return builder.page }
            guard builder.page.items.isEmpty else { return RegisterPage(items: builder.page.items, hasMore: true) }
            rest.walk = query.walk.resumed(after: last.key)
        }
    }
}

extension StorageEngine {
    /// See `NodeStore`. The next write copies the active memtable.
    package func pinRegisters(_ id: UInt64) {
        keyLane.active.sort()
        pins[id] = PinnedKeys(memtables: keyMemtables, flushed: flushedKeys)
    }

    /// See `NodeStore`.
    package func unpinRegisters(_ id: UInt64) { pins[id] = nil }

    /// Returns nil unless the query names a pin that exists.
    func pinnedRead(_ query: RegisterQuery) -> DiskRead? { query.pin.flatMap { pins[$0] }.map { .page(query, of: $0) } }
}
