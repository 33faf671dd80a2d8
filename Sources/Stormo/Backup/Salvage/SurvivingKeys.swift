import NodeCore
import NodeStorage
import Wire

/// Merges the survivors' keys in key order. As in a quorum read, the copy with the highest accepted ballot wins.
struct SurvivingKeys {
    private let survivors: [Survivor]
    let coverage: KeyCoverage
    /// For each survivor, the time of the newest cell read so far, in milliseconds since 1970; 0 before the first.
    private(set) var lastWriteMs: [UInt64]
    /// The transactions that had committed. `forEach` applies their writes.
    private(set) var plans = CommittedPlans()
    /// Where a survivor's keys could not be read.
    private(set) var warnings: [String] = []

    init(_ survivors: [Survivor], coverage: KeyCoverage) {
        self.survivors = survivors
        self.coverage = coverage
        lastWriteMs = survivors.map { _ in 0 }
        var (found, unreadable) = (plans, 0)
        forEach(prefix: TransactionSlot.keyPrefix) { _, cell in
            do { try found.add(slot: cell) } catch { unreadable += 1 }
        }
        plans = found
        if unreadable > 0 { warnings.append("\(unreadable) transactions are unreadable, and may be saved in part") }
    }

    /// Calls `body` with the newest cell of each key that begins with `prefix`, tombstones included. An empty prefix leaves out
    /// the system's keys. One page of each survivor is in memory at a time.
    mutating func forEach(prefix: [UInt8], _ body: (Key, Cell) throws -> Void) rethrows {
        var cursors = survivors.map { Cursor($0, prefix: prefix) }
        while let key = cursors.indices.compactMap({ cursors[$0].peek()?.key }).min() {
            var newest: AcceptedCell?
            var holders: [NodeID] = []
            for index in cursors.indices where cursors[index].peek()?.key == key {
                guard let copy = cursors[index].page.popFirst()?.accepted else { continue }
                holders.append(survivors[index].identity.nodeID)
                lastWriteMs[index] = max(lastWriteMs[index], copy.ballot.time.milliseconds)
                if copy.ballot >= newest?.ballot ?? .zero { newest = copy }
            }
            if let newest, !coverage.isLeftover(key, heldBy: holders) {
                try body(key, plans.finished(newest.cell, of: key))
            }
        }
        warnings += cursors.compactMap(\.warning).filter { !warnings.contains($0) }
    }

    /// Reads one survivor's keys page by page, and skips those that are damaged.
    private struct Cursor {
        private static let pageKeys = 1_000
        private static let pageBytes = 4 << 20

        var page: ArraySlice<ReplicaPage.Item> = []
        private let survivor: Survivor
        private let prefix: [UInt8]
        /// The key after which the next page begins; nil after the last page.
        private var after: [UInt8]? = []
        private var limit = pageKeys
        private var firstDamage: String?
        private var isAbandoned = false

        init(_ survivor: Survivor, prefix: [UInt8]) {
            self.survivor = survivor
            self.prefix = prefix
        }

        mutating func peek() -> ReplicaPage.Item? {
            while page.isEmpty, let from = after { readPage(after: from) }
            return page.first
        }

        var warning: String? {
            // The store skips damaged blocks by itself.
            (firstDamage ?? survivor.store.damage).map {
                "\(isAbandoned ? "the remaining" : "some") keys of \(survivor.identity.name) are unreadable, "
                    + "and missing or outdated unless another directory has them: "
                    + $0.replacing(survivor.copy, with: survivor.directory)
            }
        }

        private mutating func readPage(after from: [UInt8]) {
            do throws(StoreError) {
                let found = try survivor.store.scan(prefix: prefix, after: from, limit: limit, bytesMax: Self.pageBytes)
                page = found.items[...]
                after = found.hasMore ? found.items.last?.key.bytes : nil
                limit = min(limit * 2, Self.pageKeys)
            } catch {
                // One damaged key fails its whole page, so smaller pages recover the keys before it.
                guard limit == 1 else {
                    limit = 1
                    return
                }
                let place = from.isEmpty ? "at the first key" : "after key '\(Key(from))'"
                if case .corrupt(_, let damaged?) = error, from.lexicographicallyPrecedes(damaged.bytes) {
                    // A scan reads one key ahead, so the key before the damaged one is read from the other side.
                    let before = try? survivor.store.scan(
                        prefix: prefix, after: damaged.bytes, limit: 1, bytesMax: Self.pageBytes, isDescending: true)
                    page = (before?.items ?? []).filter { from.lexicographicallyPrecedes($0.key.bytes) }[...]
                    after = damaged.bytes
                    firstDamage = firstDamage ?? "\(place), \(error)"
                } else {
                    (after, isAbandoned, firstDamage) = (nil, true, "\(place), \(error)")
                }
            }
        }
    }
}
