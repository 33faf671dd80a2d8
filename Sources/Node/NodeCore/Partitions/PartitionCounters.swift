import Wire

extension CoreCounters {
    /// What is counted of partitions of topics.
    package struct Partitions: Sendable {
        /// Batches appended as primary.
        package internal(set) var batchesAppended: UInt64 = 0
        /// Records in them.
        package internal(set) var recordsAppended: UInt64 = 0
        /// Batches taken from a primary.
        package internal(set) var batchesReplicated: UInt64 = 0
        /// Logs cut since a primary had other records.
        package internal(set) var logTruncations: UInt64 = 0
        /// Batches that were damaged.
        package internal(set) var batchesRefused: UInt64 = 0
        /// Fetches served or held.
        package internal(set) var fetches: UInt64 = 0
        /// Elections won.
        package internal(set) var primariesTaken: UInt64 = 0
        /// Changes of in-sync sets proposed.
        package internal(set) var inSyncChanges: UInt64 = 0
        /// Times that the leadership was given to another member of the in-sync set.
        package internal(set) var resignations: UInt64 = 0
        /// Times that this node became primary by an operator's decision, without everything that was acknowledged.
        package internal(set) var uncleanElections: UInt64 = 0
        /// Copies of partitions of which a batch could not be read whole.
        package internal(set) var logsDamaged: UInt64 = 0
        /// Damaged batches that were replaced by another replica's copy.
        package internal(set) var batchesRepaired: UInt64 = 0
        /// Damaged copies of partitions that were given up whole for the primary's.
        package internal(set) var logsReplaced: UInt64 = 0
        /// Copies of partitions given up: the topic was deleted, or others have the partition now.
        package internal(set) var logsDropped: UInt64 = 0
        /// Records deleted by retention, as primary.
        package internal(set) var recordsRetired: UInt64 = 0
        /// Publishes of batches that were there already.
        package internal(set) var duplicatesAnswered: UInt64 = 0
        /// Batches refused that were not their producer's next.
        package internal(set) var sequenceGaps: UInt64 = 0
        /// Times a replica outside the in-sync set was shipped nothing since others had used what such replicas may have.
        package internal(set) var catchUpsThrottled: UInt64 = 0
        /// Ways through a partition's log that compaction by key has finished.
        package internal(set) var compactionPasses: UInt64 = 0
        /// Passes given up since batches could not be read.
        package internal(set) var compactionsFailed: UInt64 = 0
        /// Records deleted by compaction, in this node's copies.
        package internal(set) var recordsCompacted: UInt64 = 0
        /// Bytes of batches that went with them.
        package internal(set) var bytesCompacted: UInt64 = 0
        /// Deletion markers among the records.
        package internal(set) var markersPurged: UInt64 = 0
        /// Copies started again since they may have missed deletions that were compacted away.
        package internal(set) var replicasRecopied: UInt64 = 0
        var unconfirmedReads: UInt64 = 0

        /// All of them, by name.
        var items: [NodeStatistics.Item] {
            [
                .init(name: "batches_appended_total", value: batchesAppended),
                .init(name: "records_appended_total", value: recordsAppended),
                .init(name: "batches_replicated_total", value: batchesReplicated),
                .init(name: "log_truncations_total", value: logTruncations),
                .init(name: "batches_refused_total", value: batchesRefused),
                .init(name: "fetches_total", value: fetches),
                .init(name: "elections_won_total", value: primariesTaken),
                .init(name: "in_sync_changes_total", value: inSyncChanges),
                .init(name: "resignations_total", value: resignations),
                .init(name: "unclean_elections_total", value: uncleanElections),
                .init(name: "logs_damaged_total", value: logsDamaged),
                .init(name: "batches_repaired_total", value: batchesRepaired),
                .init(name: "logs_replaced_total", value: logsReplaced),
                .init(name: "logs_dropped_total", value: logsDropped),
                .init(name: "records_retired_total", value: recordsRetired),
                .init(name: "publish_duplicates_total", value: duplicatesAnswered),
                .init(name: "publish_sequence_gaps_total", value: sequenceGaps),
                .init(name: "catch_ups_throttled_total", value: catchUpsThrottled),
                .init(name: "compaction_passes_total", value: compactionPasses),
                .init(name: "compactions_failed_total", value: compactionsFailed),
                .init(name: "records_compacted_total", value: recordsCompacted),
                .init(name: "bytes_compacted_total", value: bytesCompacted),
                .init(name: "deletion_markers_purged_total", value: markersPurged),
                .init(name: "replicas_recopied_total", value: replicasRecopied),
                Statistic.unconfirmedReads.item(unconfirmedReads),
            ]
        }
    }
}
