import NodeCore
package import Wire

extension MemoryStore {
    /// Loses all registers, those of the ring among them, and all logs; the facts stay, and say so.
    package func lose(_ reason: String = "the database is damaged") {
        damaged = []
        for key in registers.keys.sorted() { _ = apply(.forget(key)) }
        loseLogs()
        _ = apply(.fact(.stateLoss, Array(reason.utf8)))
        _ = sync()
    }

    /// Loses all logs, and nothing else; the facts say so.
    package func loseLogs() {
        for log in recoveredLogs() { _ = apply(.remove(log.partition)) }
        _ = apply(.fact(.logsLost, LogLosses.encode(LogLosses.decode(fact(.logsLost)) + 1)))
        _ = sync()
    }

    /// See `NodeStore`.
    package var hasDamagedRanges: Bool { !lostKeys(limit: 1).isEmpty }

    /// See `NodeStore`.
    package func lostKeys(limit: Int) -> [Key] {
        guard listsDamage, !damaged.isEmpty else { return [] }
        let vital = VitalKeys.all(ring: fact(.ring))
        return Array(damaged.filter { !$0.isLocal || vital.contains($0) }.sorted().prefix(limit))
    }

    /// Damage as the real store finds it: by the register, and by every page that it is on.
    func expectComplete(_ keys: some Sequence<Key>) throws(StoreError) {
        try readFailures?.read()
        guard !damaged.isEmpty, let key = keys.first(where: { damaged.contains($0) }) else { return }
        throw .corrupt("the state of key \"\(key)\" fails its checksum", key: key)
    }

    /// Damage of batches as the real store finds it: by all that is read with them.
    func expectComplete(_ batches: [RecordBatch], of partition: PartitionID) throws(StoreError) {
        try readFailures?.read()
        guard !damagedBatches.isEmpty, let logID = logFacts(partition)?.logID,
            let batch = batches.first(where: { !$0.isGap && damagedBatches.contains(StoredBatch($0, partition, logID)) }
            )
        else { return }
        throw .corruptBatches(
            "the batch of partition \(partition) at offset \(batch.baseOffset) is damaged",
            offsets: batch.baseOffset..<batch.endOffset)
    }

    /// A stored batch fails its checksum from now on, as long as it is there.
    package func damage(_ batch: RecordBatch, of partition: PartitionID) {
        guard let logID = logFacts(partition)?.logID else { return }
        damagedBatches.insert(StoredBatch(batch, partition, logID))
    }

    /// Whether it holds a batch, or what compaction has left of it, durably and undamaged.
    func holdsIntact(_ batch: RecordBatch, of partition: PartitionID) -> Bool {
        guard let log = durableLog(partition), log.facts.logID == logFacts(partition)?.logID else { return false }
        let stored = StoredBatch(batch, partition, log.facts.logID)
        return log.batches.contains { $0.isSame(as: batch) } && !damagedBatches.contains(stored)
            && !repairs.contains { $0.batch == stored && $0.sequence > durable }
    }

    /// A batch that is stored again is intact, unless a crash loses the entry.
    func recordRepairs(by entry: JournalEntry) {
        guard !damagedBatches.isEmpty, case .compact(let id, let batches) = entry, let logID = logFacts(id)?.logID
        else { return }
        for batch in batches {
            if let stored = damagedBatches.remove(StoredBatch(batch, id, logID)) {
                repairs.append((stored, applied.rawValue))
            }
        }
    }

    /// How many batches that it holds are damaged; of one partition when it is given.
    package func damagedCount(_ partition: PartitionID? = nil) -> Int {
        guard !damagedBatches.isEmpty else { return 0 }
        return recoveredLogs().reduce(0) { sum, log in
            guard partition == nil || partition == log.partition else { return sum }
            return sum
                + allBatches(log.partition).count {
                    !$0.isGap && damagedBatches.contains(StoredBatch($0, log.partition, log.facts.logID))
                }
        }
    }
}

/// A batch in one copy of a partition: what comes there again after it was cut, or into another copy, is another one.
struct StoredBatch: Hashable {
    let partition: PartitionID
    let logID: LogID
    let base: Offset
    let epoch: LogEpoch

    init(_ batch: RecordBatch, _ partition: PartitionID, _ logID: LogID) {
        self.partition = partition
        self.logID = logID
        (base, epoch) = (batch.baseOffset, batch.epoch)
    }
}
