import NodeCore
package import Wire

extension StorageEngine {
    /// See `NodeStore`.
    package var hasDamagedRanges: Bool { !flushedKeys.files.damagedRuns.all.isEmpty }

    /// See `NodeStore`.
    package func lostKeys(limit: Int) -> [Key] {
        let lost = keyWorker.results.lost
        // A memtable that the list does not know of, and that has left memory, may have replaced some of its keys.
        guard lost.generation >= flushedKeys.generation else { return [] }
        return Array(lost.keys.filter { memtableState($0) == nil }.prefix(limit))
    }

    /// Whether all lost keys were written again, so that their repair waits only for a flush of the active memtable.
    var repairAwaitsFlush: Bool {
        let keys = keyWorker.results.lost.keys
        return !keys.isEmpty && keys.allSatisfy { keyLane.active.contains($0) }
    }
}
