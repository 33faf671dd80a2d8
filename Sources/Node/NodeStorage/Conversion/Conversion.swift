import NodeCore
import Wire

/// Moves the keys of schema 4 from their table into runs, before the store opens.
///
/// Each batch commits its last row with its runs, so an interrupted conversion goes on there. Releases up to 0.8.0 served meanwhile,
/// so a row in the runs, even a marker, is newer than that of the table.
struct Conversion {
    private struct Batch {
        var memtable = Memtable(generation: 0)
        /// The last row that was read; nil when none follows.
        var lastRow: Int64?
    }

    private let store: RunStore
    private let table: RegisterTable
    private let configuration: StorageConfiguration
    private let damage: DatabaseDamage

    /// Does nothing if the keys are converted. A salvage leaves out what is damaged and records that in `damage`; a node throws.
    static func finish(
        _ store: RunStore, _ configuration: StorageConfiguration, damage: DatabaseDamage,
        onProgress: (_ percent: Int) -> Void
    ) throws(StorageOpenError) {
        guard store.progress.convertedRow != nil else { return }
        let table = try RegisterTable(configuration, damage: damage)
        defer { table.close() }
        let conversion = Conversion(store: store, table: table, configuration: configuration, damage: damage)
        do throws(StoreError) { try conversion.run(onProgress) } catch {
            if case .corrupt(let what, _) = error { throw .corrupt(what) }
            guard error.isFull else { throw .database("\(error)") }
            throw .conversionNeedsSpace(directory: configuration.directory, missingBytes: conversion.missingBytes)
        }
        try StorageOpenError.fromDisk { () throws(DiskError) in
            try PosixDirectory.removeFile(RegisterTable.path(in: configuration.directory))
        }
        onProgress(100)
    }

    private var freeBytes: Int { FileSystemSpace(configuration.directory)?.freeBytes ?? .max }

    /// An estimate changes with every batch, so an operator is told a bound: room for the table's size, and for one merge.
    private var missingBytes: Int {
        max(0, table.bytes - freeBytes) + max(configuration.memtableBytesMax, store.snapshot.mergeBytesMax)
    }

    private func run(_ onProgress: (Int) -> Void) throws(StoreError) {
        var reported = -1
        while let row = store.progress.convertedRow {
            let percent = Int(99 * Double(min(row, table.lastRow)) / Double(max(1, table.lastRow)))
            if exchange(&reported, with: percent) != percent { onProgress(percent) }
            try mergeRuns()
            let batch = try readBatch(after: row)
            // It ends before it has filled the disk, if the rows that follow would not fit at the size of these.
            let batches = batch.lastRow.map { max(1, Double(table.lastRow - row) / Double($0 - row)) } ?? 1
            let boundBytes = Double(table.bytes - store.space.diskBytes)
            guard Int(min(boundBytes, Double(batch.memtable.registerBytes) * batches)) <= freeBytes else {
                throw .full("the converted keys would not fit")
            }
            try store.edit { edit, writer throws(StoreError) in
                try MemtableFlush.write(batch.memtable, to: &edit, &writer)
                edit.progress.convertedRow = batch.lastRow
            }
        }
    }

    private func readBatch(after converted: Int64) throws(StoreError) -> Batch {
        let snapshot = store.snapshot
        var batch = Batch()
        var row = converted
        table.seek(to: row + 1)
        while let entry = try nextEntry(after: row) {
            row = entry.row
            try skippingDamageInSalvage { () throws(StoreError) in
                guard try snapshot.state(entry.key, omitsValue: true) == nil else { return }
                batch.memtable.update(entry.key, try entry.state.get())
            }
            if batch.memtable.bytes >= configuration.memtableBytesMax / 2 {
                batch.lastRow = row
                break
            }
        }
        batch.memtable.sort()
        return batch
    }

    private func nextEntry(after row: Int64) throws(StoreError) -> RegisterTable.Entry? {
        do throws(StoreError) { return try table.next() } catch {
            try skippingDamageInSalvage { () throws(StoreError) in throw error }
            guard let readable = try table.readableRow(after: row) else { return nil }
            table.seek(to: readable)
            return try table.next()
        }
    }

    /// Keeps the ranges small, so that no later merge needs room for all keys at once.
    private func mergeRuns() throws(StoreError) {
        let policy = MergePolicy(rangeBytesMin: configuration.rangeBytes, keepsMarkers: true)
        try skippingDamageInSalvage { () throws(StoreError) in
            while let merge = policy.due(in: store.snapshot.trees).first {
                let sparseFiles = store.space.sparseFiles
                try store.edit { edit, writer throws(StoreError) in
                    let rangeBytes = policy.rangeBytes(of: edit.trees[merge.kind])
                    try edit.merge(merge, rangeBytes: rangeBytes, sparseFiles: sparseFiles, &writer)
                }
                do throws(DiskError) { try store.freeGarbage(bytesMax: .max) } catch { throw error.storeError }
            }
        }
    }

    private func skippingDamageInSalvage(_ body: () throws(StoreError) -> Void) throws(StoreError) {
        do throws(StoreError) { try body() } catch {
            guard configuration.isOffline, case .corrupt = error else { throw error }
            damage.note(error)
        }
    }
}
