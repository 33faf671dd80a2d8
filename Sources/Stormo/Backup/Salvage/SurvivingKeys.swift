import NodeCore
import NodeStorage
import Settings
import Wire

/// Merges the survivors' keys in key order. As in a quorum read, the copy with the highest accepted ballot wins.
struct SurvivingKeys {
    private let survivors: [Survivor]
    let coverage: KeyCoverage
    /// For each survivor, the time of the newest cell read so far, in milliseconds since 1970; 0 before the first.
    private(set) var lastWriteMs: [UInt64]
    /// The transactions that had committed. `forEach` applies their writes.
    var plans = CommittedPlans()
    /// Where a survivor's keys could not be read.
    private(set) var warnings: [String] = []

    init(_ survivors: [Survivor], coverage: KeyCoverage) {
        self.survivors = survivors
        self.coverage = coverage
        lastWriteMs = survivors.map { _ in 0 }
        plans = readPlans()
    }

    private mutating func readPlans() -> CommittedPlans {
        var (found, votes, unreadable, guessed) = (plans, FoundVotes(), 0, 0)
        forEach(prefix: SlotMarker.key.bytes) { _, cell in found = CommittedPlans(marker: try? SlotMarker(cell)) }
        forEach(prefix: TransactionSlot.keyPrefix) { _, cell in
            do { if let slot = try TransactionSlot(cell) { found.add(slot) } } catch { unreadable += 1 }
        }
        for survivor in survivors {
            var cursor = Cursor(survivor, prefix: StoredVote.keyPrefix)
            while cursor.peek() != nil, let item = cursor.page.popFirst() {
                do { votes.add(try StoredVote(item.accepted.cell), of: survivor.identity.nodeID) } catch {
                    unreadable += 1
                }
            }
        }
        forEach(prefix: SystemKeys.decision.prefix) { votes.add(decision: $1, at: $0) }
        let committed = votes.committed(in: coverage.ring) { plan, holders in
            if hasCell(of: plan) { return true }
            let voters = plan.votedKeys.flatMap { coverage.ring.replicas(of: $0.token) }
            let haveAllVoted = coverage.nodes.intersection(voters).isSubset(of: holders)
            // Only a unanimous vote on a fast attempt commits without a decision.
            if coverage.isComplete(VoteDecision.key(of: plan.id)), plan.isSlow || !haveAllVoted { return false }
            guessed += 1
            return haveAllVoted
        }
        found.add(committed) { !coverage.isComplete($0) }
        if unreadable > 0 { warnings.append("\(unreadable) transactions are unreadable, and may be saved in part") }
        if guessed > 0 {
            warnings.append(
                "too few nodes are here to tell whether \(Text.counted(UInt64(guessed), "transaction")) had committed: "
                    + "each is saved as a whole if all of its voters here had agreed")
        }
        return found
    }

    private func hasCell(of plan: VotePlan) -> Bool {
        plan.keys.contains { entry in
            guard let version = entry.cell?.version else { return false }
            return survivors.contains { (try? $0.store.register(entry.key))?.accepted?.cell.version == version }
        }
    }

    /// Calls `body` with the newest cell of each key that begins with `prefix`, tombstones included. An empty prefix leaves out
    /// the system's keys. One page of each survivor is in memory at a time.
    mutating func forEach(prefix: [UInt8], _ body: (Key, Cell) throws -> Void) rethrows {
        var cursors = survivors.map { Cursor($0, prefix: prefix) }
        var voted = plans.votedCells(under: prefix)
        while let key = voted.nextKey(before: cursors.indices.compactMap({ cursors[$0].peek()?.key }).min()) {
            var newest: AcceptedCell?
            var holders: [NodeID] = []
            for index in cursors.indices where cursors[index].peek()?.key == key {
                guard let copy = cursors[index].page.popFirst()?.accepted else { continue }
                holders.append(survivors[index].identity.nodeID)
                lastWriteMs[index] = max(lastWriteMs[index], copy.ballot.time.milliseconds)
                if copy.ballot >= newest?.ballot ?? .zero { newest = copy }
            }
            if let newest = voted.take(key, or: coverage.isLeftover(key, heldBy: holders) ? nil : newest) {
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
