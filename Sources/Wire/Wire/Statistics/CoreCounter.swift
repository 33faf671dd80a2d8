/// The counters of a node's core.
package enum CoreCounter: String, CounterName {
    case outcomesUnknown = "outcomes_unknown_total: Changes answered as unknown: they may have been done, or not."
    case noQuorum = "no_quorum_total: Operations refused since too few replicas answered."
    case overloaded = "overloaded_total: Operations refused since too many were in flight."
    case clockDriftRefused = "clock_drift_refused_total: Messages refused since their sender's clock was too far ahead."
    case tooOldRefused = "too_old_refused_total: Messages refused since they were sent too long ago."
    case staleEpochRefused =
        "stale_epoch_refused_total: Messages between nodes refused since they were of another ring epoch."
    case recoveringRefused = "recovering_refused_total: Requests refused for keys that were being recovered."
    case storeErrors = "store_errors_total: Reads of the node's own data that failed."
    case rollbacks =
        "rollbacks_total: Times since the start that the node found its data directory to be an older copy."

    // MARK: Operations on keys that the node coordinates

    case reads = "reads_total: Keys read for clients and for the node's own work."
    case writes = "writes_total: Changes of keys that the node has coordinated."
    case scans = "scans_total: Pages of keys that the node has listed."
    case readRepairs = "read_repairs_total: Reads that wrote the newest value back to replicas without it."
    case serialReads = "serial_reads_total: Reads that needed a ballot to be sure."
    case fastPaths = "fast_paths_total: Conditional changes that took one round trip."
    case writesOverwritten =
        "writes_overwritten_total: Overwrites that waited, and were done with a later one of the same key."
    case conditionsRefused = "conditions_refused_total: Conditional changes whose condition did not hold."
    case distantTurns = "distant_turns_total: Times that a busy key was kept for a distant client's compare-and-set."
    case resolves = "resolves_total: Changes whose outcome had to be found out."

    // MARK: The node's own replicas of keys

    case transferKeys = "transfer_keys_total: Keys copied from other nodes."
    case transferBytes = "transfer_bytes_total: Bytes of keys copied from other nodes."
    case transferRangesCopied = "transfer_ranges_copied_total: Ranges copied from other nodes."
    case keysCleared = "keys_cleared_total: Keys deleted since other nodes own them now."
    case tombstonesDropped = "tombstones_dropped_total: Deleted keys that were forgotten, since all replicas know."
    case registersDamagedTotal = "registers_damaged_total: Keys found damaged."
    case registersRecovered = "registers_recovered_total: Damaged keys recovered."
    case recoveryRetries = "recovery_retries_total: Ranges whose recovery was tried again."
    case recoveriesPostponed = "recoveries_postponed_total: Recoveries of damaged keys that had to wait."

    // MARK: Partitions and topics

    case batchesAppended = "batches_appended_total: Batches appended as primary."
    case recordsAppended = "records_appended_total: Records appended as primary."
    case batchesReplicated = "batches_replicated_total: Batches taken over as follower."
    case logTruncations = "log_truncations_total: Ends of logs cut since the primary has other records there."
    case batchesRefused = "batches_refused_total: Batches refused since they were damaged or did not follow."
    case fetches = "fetches_total: Requests for records."
    case electionsWon = "elections_won_total: Partitions that the node became primary of."
    case inSyncChanges = "in_sync_changes_total: Changes of in-sync sets of partitions that the node leads."
    case resignations = "resignations_total: Leaderships given to other nodes."
    case uncleanElections =
        "unclean_elections_total: Leaderships taken by an operator's request with a loss of records."
    case logsDamagedTotal = "logs_damaged_total: Replicas of partitions found damaged."
    case batchesRepaired = "batches_repaired_total: Damaged batches replaced by another replica's copy."
    case logsReplaced = "logs_replaced_total: Damaged replicas of partitions that were replaced whole by the primary's."
    case logsDropped = "logs_dropped_total: Replicas of partitions deleted, as their topic was deleted or moved."
    case recordsRetired = "records_retired_total: Records deleted by retention."
    case publishDuplicates = "publish_duplicates_total: Batches sent again that the log had already."
    case publishSequenceGaps = "publish_sequence_gaps_total: Batches refused since one before them was missing."
    case catchUpsThrottled =
        "catch_ups_throttled_total: Times that a lagging follower was sent less, to spare the disks."
    case compactionPasses = "compaction_passes_total: Compactions of a partition."
    case compactionsFailed = "compactions_failed_total: Compactions that failed."
    case recordsCompacted = "records_compacted_total: Records removed by compaction."
    case bytesCompacted = "bytes_compacted_total: Bytes removed by compaction."
    case deletionMarkersPurged = "deletion_markers_purged_total: Deletion markers removed by compaction."
    case replicasRecopied = "replicas_recopied_total: Replicas of partitions copied again from the start."
    /// Counted by the primary.
    case unconfirmedReads =
        "reads_unconfirmed_total: Reads of a log's end that a primary refused because it may have been replaced."
    case partitionTargetsSet = "partition_targets_set_total: Partitions whose replicas were given another place."

    // MARK: Hints and repair

    case hintsLeft = "hints_left_total: Writes kept for nodes that missed them, since the start."
    case hintsReplayed = "hints_replayed_total: Kept writes delivered."
    case hintsSuperseded = "hints_superseded_total: Kept writes dropped for newer ones."
    case hintsDropped = "hints_dropped_total: Kept writes dropped for want of space or time: repair transfers them."
    case repairRuns = "repair_runs_total: Comparisons with the other replicas."
    case repairRanges = "repair_ranges_total: Ranges compared."
    case repairRangesFailed = "repair_ranges_failed_total: Ranges that could not be compared."
    case repairLeavesDiffering = "repair_leaves_differing_total: Parts of ranges that differed."
    case repairKeysCompared = "repair_keys_compared_total: Keys compared one by one."
    case repairKeysRepaired = "repair_keys_repaired_total: Keys that differed and were repaired."
    case repairBytes = "repair_bytes_total: Bytes moved by repair."
    case repairTreesBuilt = "repair_trees_built_total: Merkle trees made for comparisons."

    // MARK: Watches

    case watchEvents = "watch_events_total: Changes of keys reported to clients."

    // MARK: Transactions

    case transactionsCommitted = "transactions_committed_total: Transactions that committed, consistent reads included."
    case transactionsRefused =
        "transactions_refused_total: Transactions that a check, an increment or a receipt refused."
    case transactionsReplayed =
        "transactions_replayed_total: Retries that got the stored outcome of their idempotency key."
    case transactionsFailed =
        "transactions_failed_total: Transactions that ended with an error, an unknown outcome included."
    case transactionRetries = "transaction_retries_total: Attempts of transactions that met a conflict or a fault."
    /// Counted by the coordinator.
    case transactionsShared =
        "transactions_shared_total: Times that a transaction joined the attempt of another one on the same key."
    case transactionsAborted = "transactions_aborted_total: Overdue attempts that this node aborted."
    case transactionsRecovered =
        "transactions_recovered_total: Committed transactions that this node finished in place of their coordinator."
    /// Counted by the coordinator.
    case outcomesRefused = "outcomes_refused_total: Requests with a new idempotency key that this budget has refused."
}

extension NodeStatistics {
    /// Nil if the node does not report the counter.
    package subscript(counter: CoreCounter) -> UInt64? { self[counter.name] }
}
