extension Statistic {
    /// A gauge of `PartitionTurns`.
    package static let partitionsWaiting = Statistic(
        "partitions_waiting", "Partitions that wait for their turn at an election, a heartbeat or a change of replicas."
    )

    static let ofPartitions = [partitionsWaiting]
}
