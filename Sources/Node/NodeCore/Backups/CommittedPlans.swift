package import Wire

/// Finishes the transactions in an image of the cluster: a committed one takes effect as a whole, and all others abort.
package struct CommittedPlans: Sendable {
    private let marker: SlotMarker?
    private var releases: [Ballot: [TransactionSlot.Release]] = [:]
    private var publishes: [PartitionID: [PublishTagged]] = [:]
    private var voted: [ReplicaPage.Item] = []

    /// `marker` is the one in the image. Without it every slot's plan counts.
    package init(marker: SlotMarker? = nil) { self.marker = marker }

    /// Adds the plan of an earlier release. All of them come before the votes.
    package mutating func add(_ slot: TransactionSlot) {
        guard marker?.attempts.contains(slot.attempt) != false else { return }
        releases[slot.attempt, default: []] += slot.releases
        // A batch that was being deferred is in its slot and in a register of its own.
        for publish in slot.publishes
        where publishes[publish.partition]?.contains(where: { $0.matches(publish.batch) }) != true {
            publishes[publish.partition, default: []].append(publish)
        }
    }

    /// Adds the committed attempts of `FoundVotes`. A cell that none of its replicas has in a vote is at a majority already, and
    /// may have been deleted since. It counts only for a key whose copies `mayLack` it.
    package mutating func add(_ attempts: [[StoredVote]], mayLack: (Key) -> Bool = { _ in false }) {
        for votes in attempts where !VoteMutation.backupSkipsVotes.isOn {
            let plan = votes[0].plan
            for (index, entry) in plan.keys.enumerated()
            where votes.contains(where: { $0.owned[index] }) || mayLack(entry.key) {
                guard let cell = entry.cell else { continue }
                voted.append(ReplicaPage.Item(key: entry.key, accepted: AcceptedCell(ballot: plan.id, cell: cell)))
            }
            for publish in plan.batches.indices.map(plan.publish) {
                publishes[publish.partition, default: []].append(publish)
            }
        }
        voted.sort { $0.key < $1.key }
    }

    /// Leaves out the batches below a partition's horizon, which its log may have deleted.
    package mutating func applyHorizon(of configuration: PartitionConfiguration, to partition: PartitionID) {
        guard !VoteMutation.backupIgnoresHorizon.isOn else { return }
        publishes[partition]?.removeAll { $0.attemptMs ?? .max < configuration.horizonMs }
    }

    /// The cells of the committed votes, which count as further copies in a scan of the prefix.
    package func votedCells(under prefix: [UInt8]) -> VotedCells {
        VotedCells(items: voted.filter { $0.key.isListed(under: prefix) }[...])
    }

    /// A key's cell once its intent is released.
    package func finished(_ cell: Cell, of key: Key) -> Cell {
        guard let attempt = cell.intent?.attempt else { return cell }
        var found = cell
        found.intent = nil
        return releases[attempt]?.first { $0.key == key }?.replacement(of: cell, by: attempt) ?? found
    }

    /// The batches that a partition's log must have.
    package func batches(for partition: PartitionID) -> PlannedBatches {
        PlannedBatches(missing: publishes[partition] ?? [])
    }
}

/// Cells in the order of their keys, which a scan merges with the stored ones.
package struct VotedCells: Sendable {
    var items: ArraySlice<ReplicaPage.Item>

    /// The next key of the scan, given the next stored one.
    package func nextKey(before stored: Key?) -> Key? { items.first.map { min($0.key, stored ?? $0.key) } ?? stored }

    /// Returns the newest of that key's cells.
    package mutating func take(_ key: Key, or stored: AcceptedCell?) -> AcceptedCell? {
        var newest = stored
        while items.first?.key == key {
            let copy = items.removeFirst().accepted
            if copy.ballot > newest?.ballot ?? .zero { newest = copy }
        }
        return newest
    }
}

/// The batches of committed transactions that have not been found in a log yet.
package struct PlannedBatches: Sendable {
    var missing: [PublishTagged]

    /// Whether the log up to and with this batch cannot have one of them. All later batches have to pass `markFound`.
    package func follow(_ batch: RecordBatch) -> Bool {
        missing.allSatisfy { publish in
            publish.attemptMs.map { batch.appendedMs < $0 } ?? (batch.endOffset <= publish.from)
        }
    }

    /// Records that the log has this batch.
    package mutating func markFound(_ batch: RecordBatch) {
        guard !Mutation.backupRepeatsBatches.isOn else { return }
        missing.removeAll { ($0.attemptMs != nil || batch.baseOffset >= $0.from) && $0.matches(batch) }
    }

    /// The missing batches, placed after the log's end in the order of their attempts.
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
