extension Statistic {
    package static let dataDirectoryLost = Statistic(
        "data_directory_lost", "1 while the data directory that the node has open is deleted, moved or replaced.")
    package static let storageLoads = Statistic(
        "storage_loads_total", "Groups of reads that missed memory and went to the reader threads.")
    package static let storageLoadUs = Statistic(
        "storage_load_us_total", "Time that the reader threads have spent reading.")
    package static let storageBlockingReads = Statistic(
        "storage_blocking_reads_total", "Reads from the disk that the event loop made itself, as at the start.")
    package static let storageKeys = Statistic(
        "storage_keys", "Keys with a value of which the node holds a replica.")
    package static let storageKeyBytes = Statistic(
        "storage_key_bytes", "Approximate size of these keys with their values.")
    package static let storageCacheItems = Statistic("storage_cache_items", "Keys in the cache.")
    package static let storageCacheBytes = Statistic("storage_cache_bytes", "Space of the cache.")
    package static let storageCacheHits = Statistic("storage_cache_hits_total", "Reads answered by the cache.")
    package static let storageCacheMisses = Statistic(
        "storage_cache_misses_total", "Reads that the cache did not answer.")
    package static let storageCacheEvictions = Statistic(
        "storage_cache_evictions_total", "Keys that left the cache for others.")
    package static let storageKeyFilterBytes = Statistic(
        "storage_key_filter_bytes", "Memory of the runs' filters and block indexes.")
    package static let storageJournalBytes = Statistic("storage_journal_bytes_total", "Bytes written to the journal.")
    package static let storageJournalRecords = Statistic(
        "storage_journal_records_total", "Entries written to the journal.")
    package static let storageJournalSyncs = Statistic("storage_journal_syncs_total", "Syncs of the journal.")
    package static let storageJournalSyncUs = Statistic("storage_journal_sync_us_total", "Time of these syncs.")
    package static let storageJournalSyncUsMax = Statistic(
        "storage_journal_sync_us_max", "Longest sync of the journal since the start.")
    package static let storageJournalFailures = Statistic(
        "storage_journal_failures_total", "Writes or syncs of the journal that failed.")
    package static let storageJournalSegmentWaits = Statistic(
        "storage_journal_segment_waits_total", "Times that the journal waited for a free file.")
    package static let storageBacklogBytes = Statistic(
        "storage_backlog_bytes", "Writes of keys that wait for the journal or for a late flush.")
    package static let storageMemtableBytes = Statistic(
        "storage_memtable_bytes", "Newest writes, in memory until they are flushed.")
    package static let storageMemtablesWaiting = Statistic(
        "storage_memtables_waiting", "Full memtables that wait for their flush.")
    package static let storageMemtablesWaitingBytes = Statistic("storage_memtables_waiting_bytes", "Their size.")
    package static let storageMemtableWaits = Statistic(
        "storage_memtable_waits_total", "Writes that came when all memtables were full.")
    package static let storageFlushes = Statistic("storage_flushes_total", "Memtables flushed.")
    package static let storageFlushRegisters = Statistic("storage_flush_registers_total", "Keys flushed to runs.")
    package static let storageFlushBatchBytes = Statistic(
        "storage_flush_batch_bytes_total", "Bytes of records written to the files of topics.")
    package static let storageFlushUs = Statistic("storage_flush_us_total", "Time of these writes.")
    package static let storageFlushFailures = Statistic(
        "storage_flush_failures_total", "Of these writes, those that failed.")
    package static let storageLogs = Statistic("storage_logs", "Replicas of partitions.")
    package static let storageLogBytes = Statistic("storage_log_bytes", "Their size.")
    package static let storageLogRecentBytes = Statistic("storage_log_recent_bytes", "Records in memory.")
    package static let storageSqliteKeys = Statistic("storage_sqlite_keys", "Flushed keys, tombstones included.")
    package static let storageSqliteBytes = Statistic(
        "storage_sqlite_bytes", "Size of the SQLite files, which hold the indexes of topics.")
    package static let storageRuns = Statistic("storage_runs", "Sorted runs that hold the flushed keys.")
    package static let storageRanges = Statistic("storage_ranges", "Key ranges, each of which merges its own runs.")
    package static let storageRangeRunsMax = Statistic(
        "storage_range_runs_max", "Most runs in one key range. Up to 12 is normal; at 24, flushes wait for merges.")
    package static let storageRunBytes = Statistic("storage_run_bytes", "Disk space of runs and large values.")
    package static let storageDeadBytes = Statistic(
        "storage_dead_bytes",
        "Estimated space of overwritten and deleted keys. Up to 40 % of the runs is normal under load.")
    package static let storageMergeDebtBytes = Statistic(
        "storage_merge_debt_bytes", "Size of the runs whose merge is due.")
    package static let storageMerges = Statistic("storage_merges_total", "Merges of runs.")
    package static let storageMergeBytes = Statistic("storage_merge_bytes_total", "Bytes written by merges.")
    package static let storageMergeUs = Statistic("storage_merge_us_total", "Time spent on merges.")
    package static let storageMergeFailures = Statistic(
        "storage_merge_failures_total", "Merges that failed, for lack of space or with a disk error.")
    package static let storageFlushKeyBytes = Statistic(
        "storage_flush_key_bytes_total", "Bytes written by flushes of keys.")
    package static let storageLogBacklogBytes = Statistic(
        "storage_log_backlog_bytes", "Records that wait for the journal or for a late flush.")
    package static let storageCompactionRangesLeft = Statistic(
        "storage_compaction_ranges_left", "Key ranges that 'stormo node compact' has yet to merge and free.")
    package static let storageDiskFreeBytes = Statistic(
        "storage_disk_free_bytes", "Free space of the file system with the data directory.")
    package static let storageDiskSizeBytes = Statistic("storage_disk_size_bytes", "Size of this file system.")
    package static let storageDamaged = Statistic("storage_damaged", "1 when the database is damaged.")
    package static let storageReadOnly = Statistic("storage_read_only", "1 while the disk takes no writes.")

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

    static let ofStorage = [
        dataDirectoryLost, storageLoads, storageLoadUs, storageBlockingReads, storageKeys, storageKeyBytes,
        storageCacheItems, storageCacheBytes, storageCacheHits, storageCacheMisses, storageCacheEvictions,
        storageKeyFilterBytes, storageJournalBytes, storageJournalRecords, storageJournalSyncs, storageJournalSyncUs,
        storageJournalSyncUsMax, storageJournalFailures, storageJournalSegmentWaits, storageBacklogBytes,
        storageMemtableBytes, storageMemtablesWaiting, storageMemtablesWaitingBytes, storageMemtableWaits,
        storageFlushes, storageFlushRegisters, storageFlushBatchBytes, storageFlushUs, storageFlushFailures,
        storageLogs, storageLogBytes, storageLogRecentBytes, storageSqliteKeys, storageSqliteBytes, storageRuns,
        storageRanges, storageRangeRunsMax, storageRunBytes, storageDeadBytes, storageMergeDebtBytes, storageMerges,
        storageMergeBytes, storageMergeUs, storageMergeFailures, storageFlushKeyBytes, storageLogBacklogBytes,
        storageCompactionRangesLeft,
        storageDiskFreeBytes, storageDiskSizeBytes, storageDamaged, storageReadOnly, storageSetbacks,
        storageFailingFile, storageRunsDamaged, storageRangesRepaired,
    ]
}
