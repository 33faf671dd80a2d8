package import NodeCore
package import Wire

/// A disk in memory: what was applied, and apart from it what a crash would leave.
package final class MemoryStore: NodeStore {
    private struct Image {
        var registers: [Key: RegisterState] = [:]
        /// The keys of `registers`, in order.
        var order: [Key] = []
        var facts: [NodeFact: [UInt8]] = [:]
        var logs: [PartitionID: Log] = [:]

        struct Log {
            var facts: LogFacts
            var batches: [RecordBatch] = []
            var producers = ProducerTable()
        }

        /// Registers whose rows fail their checksum.
        var damaged: Set<Key> = []

        mutating func change(_ entry: JournalEntry) {
            // A row that is written again is whole.
            switch entry {
            case .register(let key, _), .forget(let key): if !damaged.isEmpty { damaged.remove(key) }
            default: break
            }
            switch entry {
            case .register(let key, let state):
                if registers.updateValue(state, forKey: key) == nil { order.insert(key, at: place(of: key)) }
            case .forget(let key):
                if registers.removeValue(forKey: key) != nil { order.remove(at: place(of: key)) }
            case .fact(let fact, let bytes): facts[fact] = bytes
            case .append(let id, let batches):
                logs[id]?.batches += batches
                for batch in batches { logs[id]?.producers.append(batch) }
            case .compact(let id, let compacted):
                for gap in compacted where gap.isGap {
                    guard let stored = logs[id]?.batches, let first = stored.firstIndex(where: gap.covers),
                        let last = stored.lastIndex(where: gap.covers), stored[last].endOffset == gap.endOffset
                    else { continue }
                    logs[id]?.batches.replaceSubrange(first...last, with: [gap.clipped(from: stored[first].baseOffset)])
                }
                for batch in compacted where !batch.isGap {
                    let place = logs[id]?.batches.firstIndex {
                        $0.baseOffset == batch.baseOffset && $0.endOffset == batch.endOffset && $0.epoch == batch.epoch
                    }
                    if let place { logs[id]?.batches[place] = batch }
                }
            case .truncate(let id, let from):
                logs[id]?.batches.removeAll { $0.endOffset > from }
                logs[id]?.producers.truncate(to: from)
            case .log(let id, let facts):
                logs[id, default: Log(facts: facts)].facts = facts
                logs[id]?.batches.removeAll { $0.endOffset <= facts.firstOffset }
            case .producers(let id, let positions):
                for position in positions { logs[id]?.producers.add(position) }
            case .remove(let id): logs[id] = nil
            case .renew(let id, let facts): logs[id] = Log(facts: facts)
            }
        }

        private func place(of key: Key) -> Int {
            var low = 0
            var high = order.count
            while low < high {
                let middle = (low + high) / 2
                if order[middle] < key { low = middle + 1 } else { high = middle }
            }
            return low
        }
    }

    private var live = Image()
    private var disk = Image()
    /// What was applied since the last sync, in order; the first has the number `durable + 1`.
    private var unsynced: [JournalEntry] = []
    private(set) var durable: UInt64 = 0
    /// Why it takes no writes, when a test makes it so.
    package var readOnlyReason: String?
    /// Whether deletions get through while it is read-only, as on a disk that lacks only space.
    package var hasReserve = false
    /// See `NodeStore`.
    package var acceptsDeletions: Bool { readOnlyReason == nil || hasReserve }
    /// See `NodeStore`.
    package var acceptsCoordination: Bool { acceptsDeletions }
    /// Registers whose rows fail their checksum, when a test makes it so, until they are written again; a crash that loses
    /// the new row brings the damage back.
    package var damaged: Set<Key> {
        get { live.damaged }
        set {
            live.damaged = newValue
            disk.damaged = newValue
        }
    }
    /// Whether the store knows its damaged registers, as those of a damaged block. A restart forgets that.
    package var listsDamage = false
    /// Which reads fail with an I/O error; nil for none.
    var readFailures: ReadFailures?
    /// Which reads miss memory; nil for none.
    package var coldReads: ColdReads?
    /// Batches that fail their checksum, when a test makes it so.
    var damagedBatches: Set<StoredBatch> = []
    /// The batches that were repaired, with the numbers of their entries.
    var repairs: [(batch: StoredBatch, sequence: UInt64)] = []
    /// Whether something was lost and not learned again, so that a crash would not bring the loss back.
    var hasLosses: Bool {
        [live, disk].contains { !$0.damaged.isEmpty || $0.facts[.stateLoss]?.isEmpty == false } || damagedCount() > 0
            || isUnnoticedImage || repairs.contains { $0.sequence > durable }
    }
    /// Set on a disk that was restored from an image.
    var rollback: Rollback?
    /// Whether a log was cut behind the node's back.
    var hasLostTail = false
    /// Whether all registers were lost, and a restart would find it so.
    var hasLostState: Bool { disk.facts[.stateLoss]?.isEmpty == false }
    /// Bytes that wait for the journal, when a test makes it so.
    package var backlogBytes = 0
    /// How far it is behind its writers, when a test makes it so.
    package var writePressure = WritePressure()
    /// The backlog of topics, when a test makes it so.
    package var logBacklogBytes = 0
    /// How far it is behind its publishers, when a test makes it so.
    package var logPressure = WritePressure()
    /// The highest ballot applied for each key since the start.
    private var appliedBallots: [Key: Ballot] = [:]
    private var pins: [UInt64: MemoryStore] = [:]
    /// See `NodeStore`.
    package var spareBytes = Int.max
    /// See `NodeStore`.
    package var lastSyncUs: UInt64 = 0

    /// An empty disk.
    package init() {}

    private init(disk: Image, damagedBatches: Set<StoredBatch>) {
        live = disk
        self.disk = disk
        self.damagedBatches = damagedBatches
    }

    /// Whether something was applied that a crash would lose.
    package var hasUnsynced: Bool { !unsynced.isEmpty }

    /// How many entries a crash would lose.
    var unsyncedCount: Int { unsynced.count }

    /// Registers whose rows are on the disk just as they were applied last.
    var settledKeys: [Key] {
        let changing = Set(
            unsynced.compactMap { entry in
                switch entry {
                case .register(let key, _), .forget(let key): key
                default: nil
                }
            })
        return disk.order.filter { !changing.contains($0) }
    }

    /// The number of the last entry.
    var applied: JournalSequence { JournalSequence(durable + UInt64(unsynced.count)) }

    /// See `NodeStore`.
    package var latest: JournalSequence { applied }

    /// The entries applied behind one.
    func entries(after sequence: JournalSequence) -> ArraySlice<JournalEntry> {
        unsynced[Int(max(sequence.rawValue, durable) - durable)...]
    }

    /// Makes everything applied so far durable.
    package func sync() -> JournalSequence { sync(through: applied) }

    /// Makes everything durable up to an entry.
    func sync(through sequence: JournalSequence) -> JournalSequence {
        let count = Int(max(sequence.rawValue, durable) - durable)
        for entry in unsynced.prefix(count) { disk.change(entry) }
        unsynced.removeFirst(count)
        durable += UInt64(count)
        return JournalSequence(durable)
    }

    /// What a restart finds: what was synced, and as many of the entries behind it as had reached the disk by chance.
    package func afterCrash(keeping count: Int = 0) -> MemoryStore {
        var disk = disk
        for entry in unsynced.prefix(count) { disk.change(entry) }
        let unrepaired = repairs.filter { $0.sequence > durable + UInt64(count) }.map(\.batch)
        let found = MemoryStore(disk: disk, damagedBatches: damagedBatches.union(unrepaired))
        (found.rollback, found.hasLostTail) = (rollback, hasLostTail)
        return found
    }

    /// Applies a change and says its number.
    package func apply(_ entry: JournalEntry) -> JournalSequence {
        unsynced.append(entry)
        live.change(entry)
        recordRepairs(by: entry)
        if case .register(let key, let state) = entry {
            appliedBallots[key] = max(state.promised, state.accepted?.ballot ?? .zero)
        }
        return applied
    }

    /// See `NodeStore`.
    package func exceedsStoredBallots(_ ballot: Ballot, of key: Key) -> Bool { ballot > appliedBallots[key] ?? .zero }

    /// See `NodeStore`.
    package func isInMemory(_ read: StoreRead) -> Bool { coldReads?.isInMemory(read) ?? true }

    /// The acceptor's state of a key.
    package func register(_ key: Key) throws(StoreError) -> RegisterState {
        coldReads?.record(.register(key))
        try expectComplete([key])
        return live.registers[key] ?? .empty
    }

    /// What a restart would find of a key.
    func durableRegister(_ key: Key) -> RegisterState { disk.registers[key] ?? .empty }

    /// All registers as a restart would find them.
    var durableRegisters: [Key: RegisterState] { disk.registers }

    /// All registers, for assertions.
    var registers: [Key: RegisterState] { live.registers }

    /// How long reading one register of a range takes, in microseconds, for pages that are bounded in time.
    package var registerReadUs = 1

    /// See `NodeStore`.
    package func registers(_ query: RegisterQuery) throws(StoreError) -> RegisterPage {
        coldReads?.record(.registers(query))
        let limit = min(
            coldReads?.limit(of: query) ?? query.limit,
            query.readMsMax.map { max(1, Int($0) * 1_000 / registerReadUs) } ?? .max)
        guard let id = query.pin else { return try page(query, limit: limit) }
        guard let pinned = pins[id] else { throw .io("the pinned keys were released") }
        try readFailures?.read()
        return try pinned.page(query, limit: limit)
    }

    /// See `NodeStore`.
    package func pinRegisters(_ id: UInt64) { pins[id] = MemoryStore(disk: live, damagedBatches: []) }

    /// See `NodeStore`.
    package func unpinRegisters(_ id: UInt64) { pins[id] = nil }

    private func page(_ query: RegisterQuery, limit: Int) throws(StoreError) -> RegisterPage {
        var (matching, limit) = (keys(of: query.walk), limit)
        if let omission = query.omission {
            let dead = matching.filter { live.registers[$0]?.isDead(beforeMs: omission.deadBeforeMs) == true }
            try expectComplete(dead.prefix(omission.countMax))
            matching.removeAll(where: Set(dead.prefix(omission.countMax)).contains)
            let end = dead.dropFirst(omission.countMax).first.flatMap(matching.firstIndex)
            if let end { limit = min(limit, end + 1) }
        }
        try expectComplete(matching.prefix(limit))
        let items = matching.prefix(limit).compactMap { key -> RegisterPage.Item? in
            guard var state = live.registers[key] else { return nil }
            if query.omitsValues, case .value? = state.accepted?.cell.content {
                state.accepted?.cell.content = .value([])
            }
            return RegisterPage.Item(key: key, state: state)
        }
        return RegisterPage(items: items, hasMore: matching.count > limit)
    }

    private func keys(of walk: RegisterQuery.Walk) -> [Key] {
        switch walk {
        case .keys(let prefix, let after, let isDescending):
            return (isDescending ? live.order.reversed() : live.order).filter { key in
                key.bytes.starts(with: prefix)
                    && (after.isEmpty || !isDescending
                        ? after.lexicographicallyPrecedes(key.bytes) : key.bytes.lexicographicallyPrecedes(after))
                    && (prefix.first == 0 || !key.isSystem) && (prefix.starts(with: [0, 0]) || !key.isLocal)
                    && live.registers[key]?.accepted != nil
            }
        case .tokens(let range, let after):
            func precedes(_ a: Key, _ b: Key) -> Bool {
                a.token == b.token ? a < b : range.distance(to: a.token) < range.distance(to: b.token)
            }
            return live.order.filter { key in
                !key.isLocal && range.contains(key.token) && after.map { precedes($0, key) } ?? true
            }.sorted(by: precedes)
        }
    }

    /// Batches of a partition.
    package func batches(_ partition: PartitionID, from: Offset, limit: Offset, bytesMax: Int) throws(StoreError)
        -> [RecordBatch]
    {
        coldReads?.record(.batches(partition, from: from, limit: limit, bytesMax: bytesMax))
        var bytes = 0
        var found: [RecordBatch] = []
        for batch in live.logs[partition]?.batches ?? [] where batch.endOffset > from && batch.baseOffset < limit {
            bytes += batch.encodedCount
            if !found.isEmpty, bytes > bytesMax { break }
            found.append(batch.clipped(from: max(from, live.logs[partition]?.facts.firstOffset ?? 0)))
        }
        try expectComplete(found, of: partition)
        return found
    }

    /// The first batch that answers a search.
    package func find(_ search: LogSearch, in partition: PartitionID, limit: Offset) throws(StoreError) -> BatchMark? {
        coldReads?.record(.find(search, partition, limit: limit))
        try readFailures?.read()
        let batches = (live.logs[partition]?.batches ?? []).filter { $0.baseOffset < limit }
        var bytes: UInt64 = 0
        let found =
            switch search {
            case .holding(let offset): batches.first { $0.endOffset > offset }
            case .appended(let ms): batches.first { $0.appendedMs >= ms }
            case .lastOf(let producer): batches.last { $0.producerID == producer }
            case .bytesBefore(let wanted):
                batches.first { batch in
                    defer { bytes += UInt64(batch.encodedCount) }
                    return bytes >= wanted
                }
            }
        return found.map { BatchMark($0) }
    }

    /// Bytes of batches.
    package func bytes(of partition: PartitionID, from: Offset, limit: Offset) throws(StoreError) -> UInt64 {
        coldReads?.record(.bytes(partition, from: from, limit: limit))
        try readFailures?.read()
        return (live.logs[partition]?.batches ?? []).reduce(0) {
            $0 + ($1.baseOffset >= from && $1.baseOffset < limit ? UInt64($1.encodedCount) : 0)
        }
    }

    /// All batches of a partition, for assertions.
    package func allBatches(_ partition: PartitionID) -> [RecordBatch] { live.logs[partition]?.batches ?? [] }

    /// A fact as last applied.
    package func fact(_ fact: NodeFact) -> [UInt8]? { live.facts[fact] }

    /// A fact as a restart would find it.
    func durableFact(_ fact: NodeFact) -> [UInt8]? { disk.facts[fact] }

    /// The promise for a key that a restart would find, stored or covered by the floor of unstored promises.
    func durablePromise(_ key: Key) -> Ballot {
        let promises = UnstoredPromises(fact: durableFact(.unstoredPromises), ceiling: durableFact(.ballotCeiling))
        return max(durableRegister(key).promised, promises.promised(for: key))
    }

    /// A log as a restart would find it.
    func durableLog(_ partition: PartitionID) -> (facts: LogFacts, batches: [RecordBatch])? {
        disk.logs[partition].map { ($0.facts, $0.batches) }
    }

    /// What is remembered of a log beside its batches.
    func logFacts(_ partition: PartitionID) -> LogFacts? { live.logs[partition]?.facts }

    /// See `NodeStore`.
    package func producers(of partition: PartitionID) -> ProducerTable {
        live.logs[partition]?.producers ?? ProducerTable()
    }

    /// See `NodeStore`. A crash always brings the entries back.
    package func setProducers(_ table: ProducerTable, of partition: PartitionID) {
        live.logs[partition]?.producers = table
    }

    /// All logs as a start finds them.
    package func recoveredLogs() -> [RecoveredLog] {
        live.logs.keys.sorted().compactMap { id in
            guard let log = live.logs[id] else { return nil }
            var epochs: [EpochStart] = []
            for batch in log.batches where epochs.last?.epoch != batch.epoch {
                epochs.append(EpochStart(epoch: batch.epoch, start: batch.baseOffset))
            }
            return RecoveredLog(
                partition: id, facts: log.facts, endOffset: log.batches.last?.endOffset ?? log.facts.firstOffset,
                epochs: epochs,
                bytes: log.batches.reduce(0) { $0 + UInt64($1.encodedCount) },
                appendedMs: log.batches.last?.appendedMs ?? 0)
        }
    }
}
