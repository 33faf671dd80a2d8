extension Statistic {
    /// Reported by `KeyScheduler`.
    package static let storageSetbacks = Statistic(
        "storage_setbacks", "Merges and other background work on keys that wait for a retry after a disk error.")
    /// Absent unless an error names a file.
    package static let storageFailingFile = Statistic(
        "storage_failing_file", "Number of a file in the folder runs that is damaged or fails background work.")
    /// Starts at 0 after a restart, until the damage is found again.
    package static let storageRunsDamaged = Statistic(
        "storage_runs_damaged", "Damaged runs of keys that are not repaired yet.")
    /// Includes repairs that needed no other replica.
    package static let storageRangesRepaired = Statistic(
        "storage_ranges_repaired_total", "Ranges of keys that were rewritten because a run was damaged.")

    static let ofStorage = [storageSetbacks, storageFailingFile, storageRunsDamaged, storageRangesRepaired]
}
