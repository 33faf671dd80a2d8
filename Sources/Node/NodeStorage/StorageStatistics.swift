package import Wire

extension StorageEngine {
    /// Statistics of the storage, in a fixed order. Counters begin at 0 with each start; times are in microseconds.
    package var statistics: NodeStatistics {
        var items: [NodeStatistics.Item] = []
        func add(_ name: String, _ value: UInt64) {
            items.append(NodeStatistics.Item(name: "storage_" + name, value: value))
        }
        func add(_ name: String, _ value: Int) { add(name, UInt64(max(0, value))) }

        // Left out while it is not known.
        if let valueCount {
            add("keys", valueCount)
            add("key_bytes", valueCount * registerBytesMean)
        }
        add("cache_items", cache.count)
        add("cache_bytes", cache.bytes)
        add("cache_hits_total", cache.hits)
        add("cache_misses_total", cache.misses)
        add("cache_evictions_total", cache.evictions)
        add("key_filter_bytes", flushedKeys.trees.memoryBytes)
        add("journal_bytes_total", counters.journalBytes.value)
        add("journal_records_total", counters.journalRecords.value)
        add("journal_syncs_total", counters.journalSyncs.value)
        add("journal_sync_us_total", counters.journalSyncNs.value / 1_000)
        add("journal_sync_us_max", counters.journalSyncNsMax.value / 1_000)
        add("journal_failures_total", counters.journalFailures.value)
        add("journal_segment_waits_total", counters.journalWaits.value)
        add("backlog_bytes", backlogBytes)
        add("log_backlog_bytes", logBacklogBytes)
        add("memtable_bytes", keyLane.active.bytes + logLane.active.bytes)
        add("memtables_waiting", max(keyLane.frozen.count, logLane.frozen.count))
        add("memtables_waiting_bytes", keyLane.frozenBytes + logLane.frozenBytes)
        add("memtable_waits_total", memtableWaits)
        add("flushes_total", counters.flushes.value)
        add("flush_registers_total", counters.flushedRegisters.value)
        add("flush_batch_bytes_total", counters.flushedBatchBytes.value)
        add("flush_us_total", counters.flushNs.value / 1_000)
        add("flush_failures_total", counters.flushFailures.value)
        let (ranges, results) = (flushedKeys.trees.ranges, keyWorker.results)
        add("flush_key_bytes_total", counters.flushedKeyBytes.value)
        add("runs", ranges.reduce(0) { $0 + $1.runs.count })
        add("ranges", ranges.count { !$0.runs.isEmpty })
        add("range_runs_max", ranges.map(\.runs.count).max() ?? 0)
        add("run_bytes", results.diskBytes)
        add("dead_bytes", ranges.reduce(results.unfreedBytes) { $0 + $1.deadBytes })
        add("merge_debt_bytes", results.debtBytes)
        add("merges_total", counters.merges.value)
        add("merge_bytes_total", counters.mergedBytes.value)
        add("merge_us_total", counters.mergeNs.value / 1_000)
        add("merge_failures_total", counters.mergeFailures.value)
        add("compaction_ranges_left", results.compactionRangesLeft)
        add("converting", flushedKeys.legacy == nil ? 0 : 1)
        add("conversion_percent", results.conversionPercent ?? 0)
        add("conversion_missing_bytes", results.conversionMissingBytes)
        add("logs", logs.logs.count)
        add("log_bytes", logs.bytes)
        add("log_recent_bytes", logs.recentBytes)
        add("sqlite_keys", flushedKeys.tally.keys)
        add("sqlite_bytes", counters.sqliteBytes.value + UInt64(flushedKeys.legacy?.bytes ?? 0))
        if let space = FileSystemSpace(configuration.directory) {
            add("disk_free_bytes", space.freeBytes)
            add("disk_size_bytes", space.sizeBytes)
        }
        add("damaged", damage == nil ? 0 : 1)
        add("read_only", readOnlyReason == nil ? 0 : 1)
        let damagedFiles = flushedKeys.files.damagedRuns.all.keys.map(\.file)
        items += [
            Statistic.storageSetbacks.item(results.faults.count), Statistic.storageRunsDamaged.item(damagedFiles.count),
            Statistic.storageRangesRepaired.item(counters.rangesRepaired.value),
        ]
        if let file = damagedFiles.min() ?? results.faults.lazy.compactMap(flushedKeys.files.file(namedBy:)).first {
            items.append(Statistic.storageFailingFile.item(file))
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
