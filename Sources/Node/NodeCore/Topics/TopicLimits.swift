extension CoreLimits {
    /// Bounds of topics as a whole.
    package struct Topics: Sendable {
        /// How often one node looks where the replicas of all partitions are, in milliseconds; 0 for never.
        package var balanceIntervalMs: UInt64 = 10_000
        /// Partitions whose replicas move at a time. A small one mostly waits for syncs, and `CatchUpThrottle` limits the bytes.
        package var partitionMovesMax = 64

        /// The defaults of the configuration reference.
        package init() {}
    }
}
