import CommandKit
import NodeCore
import NodeStorage
import Wire

/// The surviving replicas of one partition.
struct SurvivingLog {
    private struct Replica {
        let survivor: Survivor
        let log: ReplicaLog
    }

    /// Bytes of batches that are read at a time.
    private static let readBytes = 1 << 20

    private let id: PartitionID
    private let replicas: [Replica]
    /// Logs that their nodes have replaced. They fill the gaps of the saved log and continue it.
    private let quarantined: [QuarantinedLog]
    /// The replica whose log is saved.
    private let best: Replica

    /// Returns nil if no survivor has a log of the partition.
    init?(_ id: PartitionID, among survivors: [Survivor], quarantined: [QuarantinedLog]) {
        self.quarantined = quarantined
        self.id = id
        replicas = survivors.compactMap { survivor in
            survivor.logs[id].map { Replica(survivor: survivor, log: ReplicaLog($0)) }
        }
        // A primary holds all that earlier epochs committed, so the log whose last batch has the highest epoch is the most
        // complete one; a longer log of a lower epoch ends in records that were never acknowledged. A log that retention has
        // emptied has no epoch left, but its first offset outranks every log that ends before it.
        let retained = replicas.map(\.log.facts.firstOffset).max() ?? 0
        func rank(_ replica: Replica) -> (LogEpoch, Offset) { (replica.log.epochs.last?.epoch ?? 0, replica.log.end) }
        guard let best = replicas.filter({ $0.log.end >= retained }).max(by: { rank($0) < rank($1) }) else {
            return nil
        }
        self.best = best
    }

    var firstOffset: Offset { best.log.facts.firstOffset }

    /// Whether one of the logs is a member of the in-sync set, and so holds every record acknowledged under it.
    func isInSync(_ configuration: PartitionConfiguration) -> Bool {
        replicas.contains {
            configuration.inSync.contains(LogMember(node: $0.survivor.identity.nodeID, logID: $0.log.facts.logID))
        }
    }

    /// Appends the whole log to `parts`, also beyond the stored high watermark, which may lag behind acknowledgements.
    ///
    /// A batch that no replica can read is replaced by an empty one, so that later records keep their offsets. Returns the number
    /// of offsets lost in this way and the first of them, or nil if there are none.
    func write(to parts: inout LogParts, onProgress: () -> Void) throws -> (count: UInt64, first: Offset)? {
        var lost: (count: UInt64, first: Offset)?
        while parts.end < best.log.end {
            var batches = readBatches(at: parts.end, isFirst: parts.isEmpty)
            if batches.isEmpty {
                let count = UInt32(clamping: endOfDamage(at: parts.end) - parts.end)
                lost = ((lost?.count ?? 0) + UInt64(count), lost?.first ?? parts.end)
                batches = [RecordBatch(emptyOf: count, at: parts.end)]
            }
            for batch in batches { try parts.append(batch) }
            onProgress()
        }
        // A node that was copying its log again when the others were lost has the rest only in its quarantine.
        var epoch = best.log.epochs.last?.epoch ?? 0
        let continuing = quarantined.filter { log in
            guard let batch = log.firstBatch(endingAfter: max(best.log.end, 1) - 1), batch.baseOffset < best.log.end
            else { return true }
            return best.log.epoch(endingAt: best.log.end).map { $0 == batch.epoch } ?? true
        }
        while let batch = continuing.compactMap({ $0.firstBatch(endingAfter: parts.end) })
            .filter({ $0.baseOffset >= parts.end && $0.epoch >= epoch }).min(by: { $0.baseOffset < $1.baseOffset })
        {
            if batch.baseOffset > parts.end, !parts.isEmpty {
                guard let count = UInt32(exactly: batch.baseOffset - parts.end) else { break }
                lost = ((lost?.count ?? 0) + UInt64(count), lost?.first ?? parts.end)
                try parts.append(RecordBatch(emptyOf: count, at: parts.end))
            }
            try parts.append(batch)
            epoch = batch.epoch
            onProgress()
        }
        return lost
    }

    /// Returns consecutive intact batches from an offset on; none if no replica can read the first one.
    private func readBatches(at offset: Offset, isFirst: Bool) -> [RecordBatch] {
        // Logs with the same epoch at an offset hold the same batch there.
        let equal = replicas.filter { $0.log.epoch(at: offset) == best.log.epoch(at: offset) }
        for (replica, bytesMax) in [(best, Self.readBytes)] + equal.map({ ($0, 1) }) {
            guard
                let found = try? replica.survivor.store.batches(
                    id, from: offset, limit: best.log.end, bytesMax: bytesMax)
            else { continue }
            // Retention may have ended inside the first batch.
            var next = isFirst ? min(offset, found.first?.baseOffset ?? offset) : offset
            let usable = found.prefix { batch in
                defer { next = batch.endOffset }
                return batch.baseOffset == next && batch.isIntact
            }
            if !usable.isEmpty { return Array(usable) }
        }
        let copies = quarantined.compactMap { $0.firstBatch(endingAfter: offset) }
        return copies.first { $0.baseOffset == offset && $0.epoch == best.log.epoch(at: offset) }.map { [$0] } ?? []
    }

    /// Returns where the next batch after an unreadable offset begins; the log's end if the index is unreadable too.
    private func endOfDamage(at offset: Offset) -> Offset {
        guard let mark = try? best.survivor.store.find(.holding(offset), in: id, limit: best.log.end), mark.end > offset
        else { return best.log.end }
        return mark.base > offset ? mark.base : mark.end
    }
}
