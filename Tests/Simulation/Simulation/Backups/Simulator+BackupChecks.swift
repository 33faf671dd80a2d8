import NodeCore
import Wire

/// A backup is one moment: no request in it was sent after the acknowledgement of one that it lacks.
extension Simulator {
    private struct Effect {
        let name: String
        let sentMs: UInt64
        let acknowledgedMs: UInt64?
        let isSaved: Bool
    }

    func check(_ backup: SimulatedBackup) {
        statistics.add(.checked, "backups")
        let effects =
            effectsOfWrites(in: backup) + logs.partitions.indices.flatMap { effectsOfPublishes(to: $0, in: backup) }
        guard
            let missing = effects.filter({ !$0.isSaved }).min(by: {
                $0.acknowledgedMs ?? .max < $1.acknowledgedMs ?? .max
            }),
            let acknowledgedMs = missing.acknowledgedMs
        else { return }
        let lack = "the backup of \(backup.beganMs) lacks \(missing.name), acknowledged at \(acknowledgedMs)"
        if acknowledgedMs < backup.beganMs {
            fail("backup completeness", lack)
        } else if let later = effects.first(where: { $0.isSaved && $0.sentMs > acknowledgedMs }) {
            fail("backup order", "\(lack), and has \(later.name), sent at \(later.sentMs)")
        }
    }

    private func effectsOfWrites(in backup: SimulatedBackup) -> [Effect] {
        let ledger = backups.ledger.flatMap { backup.logs[$0]?.batches } ?? []
        let records = ledger.flatMap { (try? $0.records()) ?? [] }.map(\.value)
        let deleted = Set(backups.writes.compactMap(\.deleted))
        // An absent key shows its deletion only if its put must be in the backup.
        let old = Set(
            backups.writes.filter { backups.acknowledgedMs(of: $0) ?? .max < backup.beganMs }.flatMap(\.created))
        return backups.writes.compactMap { write in
            let isSaved: Bool
            if let key = write.deleted {
                isSaved = !backup.keys.contains(key)
                if isSaved, !old.contains(key) { return nil }
            } else {
                var counts = write.created.map { backup.keys.contains($0) ? 1 : 0 }
                if let record = write.record { counts.append(records.count { $0 == record }) }
                if Set(counts).count > 1 {
                    fail(
                        "backup atomicity", "the backup has the keys and the record of c\(write.client) \(counts) times"
                    )
                }
                isSaved = counts[0] == 1
                if !isSaved, deleted.contains(write.created[0]) { return nil }
            }
            return Effect(
                name: "c\(write.client)", sentMs: write.sentMs, acknowledgedMs: backups.acknowledgedMs(of: write),
                isSaved: isSaved)
        }
    }

    /// Leaves out the records that retention or compaction may have removed before the backup.
    private func effectsOfPublishes(to partition: Int, in backup: SimulatedBackup) -> [Effect] {
        guard let log = backup.logs[logs.partitions[partition]] else { return [] }
        let saved = log.batches.flatMap { (try? $0.entries()) ?? [] }.compactMap { entry in
            RecordLabel(entry.record).map { (offset: entry.offset, label: $0) }
        }
        let labels = Set(saved.map(\.label))
        let newest = newestOffsets(
            saved + logs.histories[partition].known.filter { $0.offset < log.offsets.upperBound })
        return logs.batches.filter { $0.partition == partition }.flatMap { batch in
            (0..<batch.count).compactMap { place in
                let label = RecordLabel(batch: batch.number, place: place)
                let isSaved = labels.contains(label)
                if isSaved, batch.outcome == .refused {
                    fail("backup order", "the backup has the refused record \(label)")
                }
                if !isSaved, case .kept(let base) = batch.outcome, base < log.offsets.upperBound,
                    base < log.offsets.lowerBound || mayBeGone(label, at: base + Offset(place), newest)
                {
                    return nil
                }
                return Effect(
                    name: "record \(label)", sentMs: batch.sentMs, acknowledgedMs: batch.keptMs, isSaved: isSaved)
            }
        }
    }
}
