package import Wire

/// The promises that a replica has given from memory, so that a prepare costs no sync (docs/internals/syncs.md).
///
/// A promise leaves the table when a stored state has caught up with it, or when the floor covers it. `NodeFact.unstoredPromises`
/// says whether the table is open. A start that finds it open has lost the table, and raises the floor to the ballot ceiling.
package struct UnstoredPromises {
    private static let version: UInt8 = 1

    /// Counts as promised for every replicated key.
    package private(set) var floor = Ballot.zero
    private var newer: [Key: Ballot] = [:]
    private var older: [Key: Ballot] = [:]
    /// When `older` last took a promise, by the monotonic clock.
    private var rotatedMs: UInt64 = 0
    /// The entry that has opened the table on the disk; nil while it is closed there.
    private var openedAt: JournalSequence?
    private var isStopping = false

    /// Reads the values of `NodeFact.unstoredPromises` and `NodeFact.ballotCeiling`. An unreadable fact counts as open.
    package init(fact: [UInt8]?, ceiling: [UInt8]?) {
        guard let fact else { return }
        let stored = try? ByteReader.read(fact, version: Self.version, of: "the floor of promises") {
            reader throws(WireError) in
            let floor = try reader.ballot("floor")
            return (floor: floor, isOpen: try reader.bool("open"))
        }
        floor = stored?.floor ?? .zero
        guard stored?.isOpen != false else { return }
        openedAt = .start
        if !Mutation.lostPromisesUncovered.isOn { raiseFloor(to: BallotCeiling(recovered: ceiling).floor) }
    }

    /// The key's promise in the table; zero for none.
    @inline(__always)
    func listed(for key: Key) -> Ballot { newer[key] ?? older[key] ?? .zero }

    /// The highest ballot that the replica may have promised for the key without storing it.
    @inline(__always)
    package func promised(for key: Key) -> Ballot { key.isLocal ? .zero : max(listed(for: key), floor) }

    /// Adds a promise, and returns the entry that opens the table. Returns nil if the promise has to be stored instead.
    fileprivate mutating func add(
        _ ballot: Ballot, for key: Key, countMax: Int, keptMs: UInt64, nowMs: UInt64, store: any NodeStore
    ) -> JournalSequence? {
        guard !isStopping, countMax > 0 else { return nil }
        guard newer.count < countMax / 2 || rotate(keptMs: keptMs, nowMs: nowMs) else { return nil }
        newer[key] = ballot
        if !older.isEmpty { older[key] = nil }
        if openedAt == nil { openedAt = save(isOpen: true, in: store) }
        return openedAt
    }

    /// Lets the floor take the place of the promises from before the last rotation.
    /// Returns false if that one is more recent than `keptMs`.
    @discardableResult
    mutating func rotate(keptMs: UInt64, nowMs: UInt64) -> Bool {
        // A floor above the ballots of running operations would make all of them begin again.
        guard older.isEmpty || nowMs >= rotatedMs + keptMs else { return false }
        if !Mutation.evictedPromiseForgotten.isOn { cover(older) }
        older = exchange(&newer, with: [:])
        rotatedMs = nowMs
        return true
    }

    /// Drops a key's promise once a state with at least that promise is in the journal.
    @inline(__always)
    mutating func remove(_ key: Key) {
        if !newer.isEmpty { newer[key] = nil }
        if !older.isEmpty { older[key] = nil }
    }

    /// Raises the floor, and returns the entry that stores it.
    mutating func storeFloor(atLeast time: HybridTime, in store: any NodeStore) -> JournalSequence {
        raiseFloor(to: time)
        return save(isOpen: openedAt != nil, in: store)
    }

    /// Closes the table before a planned stop. The next start then has a floor in the past, and votes at once.
    mutating func close(in store: any NodeStore) {
        isStopping = true
        guard openedAt != nil, store.acceptsDeletions else { return }
        for table in [older, newer] where !Mutation.stopForgetsPromises.isOn { cover(table) }
        openedAt = nil
        _ = save(isOpen: false, in: store)
    }

    private mutating func cover(_ table: [Key: Ballot]) {
        if let highest = table.values.max() { raiseFloor(to: highest.time) }
    }

    private mutating func raiseFloor(to time: HybridTime) { floor = max(floor, .floor(time)) }

    private func save(isOpen: Bool, in store: any NodeStore) -> JournalSequence {
        var writer = ByteWriter(capacity: 18)
        writer.integer(Self.version)
        writer.ballot(floor)
        writer.bool(isOpen)
        return store.apply(.fact(.unstoredPromises, writer.bytes))
    }
}

extension NodeContext {
    /// Gives a promise from memory, and returns the entry that the reply must wait for. Returns nil if it has to be stored.
    mutating func promiseFromMemory(_ ballot: Ballot, for key: Key, over stored: RegisterState) -> JournalSequence? {
        // A disk that would refuse the accept must refuse the promise, which keeps the outcome certain.
        guard !key.isLocal, store.readOnlyReason == nil, overloadReason == nil, time.standing == .agreed,
            !stored.isListableAsExpired || Mutation.expiringPromiseUnstored.isOn
        else { return nil }
        raiseCeiling(for: ballot.time)
        guard let coveredAt = ceiling.entry(covering: ballot.time),
            let openedAt = promises.add(
                ballot, for: key, countMax: limits.replica.unstoredPromisesMax, keptMs: limits.operationTimeoutMs,
                nowMs: nowMs, store: store)
        else { return nil }
        if coveredAt > gate.durable { syncs.endDeferral() }
        return max(gate.needed(for: key) ?? .start, openedAt, Mutation.promiseBeforeCeiling.isOn ? .start : coveredAt)
    }
}

extension RegisterState {
    /// Whether a scan will take the value's expiry for settled because the disk shows no later promise. The first such promise is
    /// stored: if the floor stood in for it, every expired value would need a serial read after a crash.
    fileprivate var isListableAsExpired: Bool {
        guard let accepted, case .value = accepted.cell.content else { return false }
        return accepted.cell.expiryMs != nil && promised <= accepted.ballot
    }
}
