extension Statistic {
    package static let partitionsLed = Statistic("partitions_led", "Partitions of which the node is primary.")
    package static let partitionsHeldBack = Statistic(
        "partitions_held_back", "Partitions that the node leads whose old records wait for a queue or a consumer group."
    )
    package static let partitionsUnderReplicated = Statistic(
        "partitions_under_replicated", "Of these, partitions of which a replica is neither in sync nor trails closely.")
    package static let logsDamaged = Statistic(
        "logs_damaged", "Replicas of partitions that are damaged and will be replaced.")
    package static let recordsDamaged = Statistic(
        "records_damaged", "Records in damaged batches that are not repaired yet.")
    package static let publishesPaced = Statistic("publishes_paced_total", "Publishes that had to wait for storage.")
    package static let publishesWaitingBytes = Statistic(
        "publishes_waiting_bytes", "Size of the publishes that wait for storage now.")
    package static let publishesSlowed = Statistic(
        "publishes_slowed", "1 while publishers are slowed because the storage of topics is behind.")

    /// A gauge of `PartitionTurns`.
    package static let partitionsWaiting = Statistic(
        "partitions_waiting", "Partitions that wait for their turn at an election, a heartbeat or a change of replicas."
    )

    package static let memoryProducersBytes = Statistic(
        "memory_producers_bytes", "Size of the tables by which partitions recognise repeated batches.")
    package static let producersEvicted = Statistic(
        "producers_evicted_total", "Producers forgotten early because their tables exceeded their share of memory.")

    static let ofPartitions = [
        partitionsLed, partitionsHeldBack, partitionsUnderReplicated, logsDamaged, recordsDamaged, publishesPaced,
        publishesWaitingBytes,
        publishesSlowed, partitionsWaiting, memoryProducersBytes, producersEvicted,
    ]
}
