extension CoreLimits {
    /// When a node's disk counts as too slow. All times are in milliseconds.
    package struct Disk: Sendable {
        /// One sync that takes this long is overdue. It leaves the other nodes time to take over within an operation's timeout.
        package var overdueMs: UInt64 = 500
        /// `slowSyncs` consecutive syncs that each take this long make a disk slow.
        package var slowMs: UInt64 = 100
        /// See `slowMs`.
        package var slowSyncs = 5
        /// How many times faster the peers' disks must be.
        package var ratio: UInt64 = 5
        /// How often a node with a slow disk probes its peers.
        package var probeIntervalMs: UInt64 = 100
        /// How long a node stays withdrawn after its disk was last found slower than its peers'.
        package var returnMs: UInt64 = 3_000
        /// How long peers believe a withdrawal that is not repeated.
        package var announcementMs: UInt64 = 1_500

        /// The defaults.
        package init() {}
    }
}
