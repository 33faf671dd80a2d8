package import Wire

/// Finishes the transactions in an image of the cluster: one whose slot has a plan takes effect as a whole, and all others abort.
package struct CommittedPlans: Sendable {
    private var releases: [Ballot: [ReleaseKey]] = [:]
    private var publishes: [PartitionID: [PublishTagged]] = [:]

    package init() {}

    /// Adds the cell of a key under `TransactionSlot.keyPrefix`.
    package mutating func add(slot cell: Cell) throws(WireError) {
        let slot = try TransactionSlot(cell)
        guard let plan = slot.plan, !Mutation.backupSkipsSlots.isOn else { return }
        releases[slot.attempt, default: []] += plan.releases
        // A batch that is being deferred is in its slot and in a register of its own.
        for publish in plan.publishes
        where publishes[publish.partition]?.contains(where: { $0.matches(publish.batch) }) != true {
            publishes[publish.partition, default: []].append(publish)
        }
    }

    /// A key's cell once its intent is released.
    package func finished(_ cell: Cell, of key: Key) -> Cell {
        guard let attempt = cell.intent?.attempt else { return cell }
        let release = releases[attempt]?.first { $0.key == key } ?? ReleaseKey(key: key, attempt: attempt, planned: nil)
        return release.applied(to: cell)
    }

    /// The batches that a partition's log must have.
    package func batches(for partition: PartitionID) -> PlannedBatches {
        PlannedBatches(missing: publishes[partition] ?? [])
    }
}

/// The batches of committed transactions that have not been found in a log yet.
package struct PlannedBatches: Sendable {
    var missing: [PublishTagged]

    /// Every batch of the log from this offset on has to pass `markFound`.
    package var searchStart: Offset { missing.map(\.from).min() ?? .max }

    /// Records that the log has this batch.
    package mutating func markFound(_ batch: RecordBatch) {
        guard !Mutation.backupRepeatsBatches.isOn else { return }
        missing.removeAll { batch.baseOffset >= $0.from && $0.matches(batch) }
    }

    /// The missing batches, placed after the log's end. Their order is free: held keys or a barrier stop every dependent transaction.
    ///
    /// They have epoch 0, like no stored batch, so the next backup never takes them for a part of the cluster's log.
    package func missingBatches(after end: Offset) -> [RecordBatch] {
        var next = end
        return missing.map { publish in
            var batch = publish.batch
            (batch.baseOffset, batch.epoch) = (next, 0)
            next = batch.endOffset
            return batch
        }
    }
}
