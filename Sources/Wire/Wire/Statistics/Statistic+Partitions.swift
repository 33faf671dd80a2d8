extension Statistic {
    package static let batchesAppended = Statistic("batches_appended_total", "Batches appended as primary.")
    package static let recordsAppended = Statistic("records_appended_total", "Records appended as primary.")
    package static let batchesReplicated = Statistic("batches_replicated_total", "Batches taken over as follower.")
    package static let batchesRefused = Statistic(
        "batches_refused_total", "Batches refused since they were damaged or did not follow.")
    package static let logTruncations = Statistic(
        "log_truncations_total", "Ends of logs cut since the primary has other records there.")
    package static let fetches = Statistic("fetches_total", "Requests for records.")
    package static let electionsWon = Statistic("elections_won_total", "Partitions that the node became primary of.")
    package static let uncleanElections = Statistic(
        "unclean_elections_total", "Leaderships taken by an operator's request with a loss of records.")
    package static let resignations = Statistic("resignations_total", "Leaderships given to other nodes.")
    package static let inSyncChanges = Statistic(
        "in_sync_changes_total", "Changes of in-sync sets of partitions that the node leads.")
    package static let partitionsLed = Statistic("partitions_led", "Partitions of which the node is primary.")
    package static let partitionsUnderReplicated = Statistic(
        "partitions_under_replicated", "Of these, partitions of which a replica is neither in sync nor trails closely.")
    package static let logsDamaged = Statistic(
        "logs_damaged", "Replicas of partitions that are damaged and will be replaced.")
    package static let logsDamagedTotal = Statistic("logs_damaged_total", "Replicas of partitions found damaged.")
    package static let recordsDamaged = Statistic(
        "records_damaged", "Records in damaged batches that are not repaired yet.")
    package static let batchesRepaired = Statistic(
        "batches_repaired_total", "Damaged batches replaced by another replica's copy.")
    package static let logsReplaced = Statistic(
        "logs_replaced_total", "Damaged replicas of partitions that were replaced whole by the primary's.")
    package static let logsDropped = Statistic(
        "logs_dropped_total", "Replicas of partitions deleted, as their topic was deleted or moved.")
    package static let replicasRecopied = Statistic(
        "replicas_recopied_total", "Replicas of partitions copied again from the start.")
    package static let publishesPaced = Statistic("publishes_paced_total", "Publishes that had to wait for storage.")
    package static let publishesWaitingBytes = Statistic(
        "publishes_waiting_bytes", "Size of the publishes that wait for storage now.")
    package static let publishesSlowed = Statistic(
        "publishes_slowed", "1 while publishers are slowed because the storage of topics is behind.")
    package static let recordsRetired = Statistic("records_retired_total", "Records deleted by retention.")
    package static let recordsCompacted = Statistic("records_compacted_total", "Records removed by compaction.")
    package static let bytesCompacted = Statistic("bytes_compacted_total", "Bytes removed by compaction.")
    package static let compactionPasses = Statistic("compaction_passes_total", "Compactions of a partition.")
    package static let compactionsFailed = Statistic("compactions_failed_total", "Compactions that failed.")
    package static let deletionMarkersPurged = Statistic(
        "deletion_markers_purged_total", "Deletion markers removed by compaction.")
    package static let publishDuplicates = Statistic(
        "publish_duplicates_total", "Batches sent again that the log had already.")
    package static let publishSequenceGaps = Statistic(
        "publish_sequence_gaps_total", "Batches refused since one before them was missing.")
    package static let catchUpsThrottled = Statistic(
        "catch_ups_throttled_total", "Times that a lagging follower was sent less, to spare the disks.")
    package static let partitionTargetsSet = Statistic(
        "partition_targets_set_total", "Partitions whose replicas were given another place.")

    /// A gauge of `PartitionTurns`.
    package static let partitionsWaiting = Statistic(
        "partitions_waiting", "Partitions that wait for their turn at an election, a heartbeat or a change of replicas."
    )

    package static let memoryProducersBytes = Statistic(
        "memory_producers_bytes", "Size of the tables by which partitions recognise repeated batches.")
    package static let producersEvicted = Statistic(
        "producers_evicted_total", "Producers forgotten early because their tables exceeded their share of memory.")

    static let ofPartitions = [
        batchesAppended, recordsAppended, batchesReplicated, batchesRefused, logTruncations, fetches, electionsWon,
        uncleanElections, resignations, inSyncChanges, partitionsLed, partitionsUnderReplicated, logsDamaged,
        logsDamagedTotal, recordsDamaged, batchesRepaired, logsReplaced, logsDropped, replicasRecopied, publishesPaced,
        publishesWaitingBytes, publishesSlowed, recordsRetired, recordsCompacted, bytesCompacted, compactionPasses,
        compactionsFailed, deletionMarkersPurged, publishDuplicates, publishSequenceGaps, catchUpsThrottled,
        partitionTargetsSet, partitionsWaiting, memoryProducersBytes, producersEvicted,
    ]
}
