extension CoreLimits {
    /// When a node's disk counts as too slow, and when it syncs. A name ends with its unit.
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
        /// How often a node that writes or trails reports its disk's speed, and compares it with its peers'.
        package var reportIntervalMs: UInt64 = 1_000
        /// How long peers believe that a node trails without a further report.
        package var reportLifeMs: UInt64 = 5_000
        /// So many comparisons in a row must find a disk slower before its node trails.
        package var trailingReviews = 4
        /// The least difference between disks that is worth a smaller in-sync set.
        package var trailingMarginUs: UInt64 = 5_000
        /// From this time of a sync on, `SyncSchedule` spends messages and CPU time to save syncs.
        package var costlySyncUs: UInt64 = 1_500
        /// How long an entry that no request waits for may stay unsynced. An idle node may add `idleTickMs`.
        package var deferredEntryMs: UInt64 = 500
        /// A sync waits for the siblings of a transaction's entry for this fraction of its own time, and at most `gatherUsMax`.
        package var gatherDivisor: UInt64 = 8
        /// See `gatherDivisor`.
        package var gatherUsMax: UInt64 = 4_000
        /// After a sync with so many such entries, the next one waits three times as long.
        package var crowdEntries = 8

        /// The defaults.
        package init() {}
    }
}
