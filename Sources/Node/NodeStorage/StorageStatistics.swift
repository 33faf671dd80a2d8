package import Wire

extension StorageEngine {
    /// Statistics of the storage, in a fixed order. Counters begin at 0 with each start; times are in microseconds.
    package var statistics: NodeStatistics {
        var items: [NodeStatistics.Item] = []
        func add(_ statistic: Statistic, _ value: some BinaryInteger) { items.append(statistic.item(value)) }

        // Left out while it is not known.
        if let valueCount {
            add(.storageKeys, valueCount)
            add(.storageKeyBytes, valueCount * registerBytesMean)
        }
        add(.storageCacheItems, cache.count)
        add(.storageCacheBytes, cache.bytes)
        add(.storageCacheHits, cache.hits)
        add(.storageCacheMisses, cache.misses)
        add(.storageCacheEvictions, cache.evictions)
        add(.storageKeyFilterBytes, flushedKeys.trees.memoryBytes)
        add(.storageJournalBytes, counters.journalBytes.value)
        add(.storageJournalRecords, counters.journalRecords.value)
        add(.storageJournalSyncs, counters.journalSyncs.value)
        add(.storageJournalSyncUs, counters.journalSyncNs.value / 1_000)
        add(.storageJournalSyncUsMax, counters.journalSyncNsMax.value / 1_000)
        add(.storageJournalFailures, counters.journalFailures.value)
        add(.storageJournalSegmentWaits, counters.journalWaits.value)
        add(.storageBacklogBytes, backlogBytes)
        add(.storageLogBacklogBytes, logBacklogBytes)
        add(.storageMemtableBytes, keyLane.active.bytes + logLane.active.bytes)
        add(.storageMemtablesWaiting, max(keyLane.frozen.count, logLane.frozen.count))
        add(.storageMemtablesWaitingBytes, keyLane.frozenBytes + logLane.frozenBytes)
        add(.storageMemtableWaits, memtableWaits)
        add(.storageFlushes, counters.flushes.value)
        add(.storageFlushRegisters, counters.flushedRegisters.value)
        add(.storageFlushBatchBytes, counters.flushedBatchBytes.value)
        add(.storageFlushUs, counters.flushNs.value / 1_000)
        add(.storageFlushFailures, counters.flushFailures.value)
        let (ranges, results) = (flushedKeys.trees.ranges, keyWorker.results)
        add(.storageFlushKeyBytes, counters.flushedKeyBytes.value)
        add(.storageRuns, ranges.reduce(0) { $0 + $1.runs.count })
        add(.storageRanges, ranges.count { !$0.runs.isEmpty })
        add(.storageRangeRunsMax, ranges.map(\.runs.count).max() ?? 0)
        add(.storageRunBytes, results.diskBytes)
        add(.storageDeadBytes, ranges.reduce(results.unfreedBytes) { $0 + $1.deadBytes })
        add(.storageMergeDebtBytes, results.debtBytes)
        add(.storageMerges, counters.merges.value)
        add(.storageMergeBytes, counters.mergedBytes.value)
        add(.storageMergeUs, counters.mergeNs.value / 1_000)
        add(.storageMergeFailures, counters.mergeFailures.value)
        add(.storageCompactionRangesLeft, results.compactionRangesLeft)
        add(.storageLogs, logs.logs.count)
        add(.storageLogBytes, logs.bytes)
        add(.storageLogRecentBytes, logs.recentBytes)
        add(.storageSqliteKeys, flushedKeys.tally.keys)
        add(.storageSqliteBytes, counters.sqliteBytes.value)
        if let space = FileSystemSpace(configuration.directory) {
            add(.storageDiskFreeBytes, space.freeBytes)
            add(.storageDiskSizeBytes, space.sizeBytes)
        }
        add(.storageDamaged, damage == nil ? 0 : 1)
        add(.storageReadOnly, readOnlyReason == nil ? 0 : 1)
        let damagedFiles = flushedKeys.files.damagedRuns.all.keys.map(\.file)
        add(.storageSetbacks, results.faults.count)
        add(.storageRunsDamaged, damagedFiles.count)
        add(.storageRangesRepaired, counters.rangesRepaired.value)
        if let file = damagedFiles.min() ?? results.faults.lazy.compactMap(flushedKeys.files.file(namedBy:)).first {
            add(.storageFailingFile, file)
        }
        return NodeStatistics(items: items + loader.statistics)
    }

    /// Bytes of a register in the mean, as a copy of it for another node takes them.
    private var registerBytesMean: UInt64 {
        var (registers, bytes) = (UInt64(clamping: flushedKeys.tally.keys), UInt64(clamping: flushedKeys.tally.bytes))
        for memtable in keyLane.frozen + [keyLane.active] {
            registers += UInt64(memtable.entries.count)
            bytes += UInt64(memtable.registerBytes)
        }
        return registers == 0 ? 0 : bytes / registers
    }
}
