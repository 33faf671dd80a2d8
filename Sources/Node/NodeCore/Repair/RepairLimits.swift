extension CoreLimits {
    /// Bounds of bringing replicas what they missed.
    package struct Repair: Sendable {
        /// Bytes of hints that are kept for one replica; beyond it they are dropped and the rest is left to anti-entropy.
        package var hintBytesMax = 1 << 30
        /// How old a hint may become, in milliseconds: a replica that was away longer has to be compared anyway.
        package var hintAgeMaxMs: UInt64 = 10_800_000
        /// Hints that one node delivers in a second, so that a replica that comes back can also serve.
        package var hintsPerSecond: UInt64 = 2_000
        /// Hints that one node delivers at a time.
        package var hintsInFlightMax = 64
        /// How long the delivery to a target rests after one has failed, in milliseconds.
        package var hintRetryPauseMs: UInt64 = 1_000
        /// How long hints rest that could not be read from the store, in milliseconds: the operator hears of it each time.
        package var hintUnreadablePauseMs: UInt64 = 60_000
        /// How often the oldest hints are looked at, in milliseconds.
        package var hintLookMs: UInt64 = 1_000
        /// Hints read from the store at a time.
        package var hintPageItems = 256
        /// About how many bytes of hints are read from the store at a time.
        package var hintPageBytes = 1 << 20
        /// How often a node compares its ranges with the other replicas' by itself, in milliseconds; 0 for never.
        package var repairIntervalMs: UInt64 = 3_600_000
        /// Registers that are read for trees in one tick, the own and those that others ask for together: whoever waits for a
        /// register must not wait for them.
        package var repairKeysPerTick = 256
        /// About how many bytes of registers are read for a tree at a time.
        package var repairSliceBytes = 1 << 20
        /// Requests of clients in a second from which on a node counts as busy, and trees give way.
        package var repairBusyRequests = 100
        /// How long a busy node reads registers for trees at a time, in milliseconds. From a disk a tick's registers take 30 ms or more,
        /// in which they compete with the reads of clients.
        package var repairSliceMs: UInt64 = 1
        /// The same of a node that is not busy.
        package var repairIdleSliceMs: UInt64 = 10
        /// The time between two ticks in which a busy node reads for trees, in milliseconds.
        package var repairPauseMs: UInt64 = 40
        /// How long a comparison gives way, in milliseconds; then it goes on as on a node that is not busy.
        package var repairPatienceMs: UInt64 = 6 * 3_600_000
        /// An operator's repair, which does not give way, is over on a node that had no work for this time, in milliseconds.
        package var repairOrderMs: UInt64 = 15_000
        /// Bytes of differing registers that a comparison moves in a second, so that live traffic keeps its latency.
        package var repairBytesPerSecond = 16 << 20
        /// Differing registers that are settled at a time.
        package var repairKeysInFlight = 16
        /// How often another replica is asked for the same before the comparison goes on without it.
        package var repairAttemptsMax = 3
        /// How long a comparison rests before it asks again, in milliseconds.
        package var repairRetryPauseMs: UInt64 = 1_000
        /// Registers that one tree takes in; where a range has more, another tree follows.
        package var treeKeysMax = 16_384
        /// A leaf that differs and has more registers than this is compared by a tree of its own before they are moved.
        package var treeLeafKeysMax = 64
        /// Trees that are made for others at a time.
        package var treeJobsMax = 16
        /// Tombstones and expired cells that all replicas are asked about at a time: each is a read from disk.
        package var collectKeys = 128
        /// The shortest pause between two comparisons on a full disk, in milliseconds: they collect old tombstones.
        package var fullDiskRepairPauseMs: UInt64 = 10_000
        /// Bytes of the smallest expired value that a sweep frees. A smaller one takes hardly more than its tombstone,
        /// and freeing it would begin its grace period again.
        package var sweepValueBytesMin = 128
        /// Bytes of expired values that are freed at a time, beside the last one.
        package var sweepBytesInFlight = 64 << 10
        /// The shortest pause between two sweeps for expired values, in milliseconds. A longer sweep rests as long as it took.
        package var sweepPauseMs: UInt64 = 2_000
        /// How long a sweep rests after a key has failed, in milliseconds.
        package var sweepRetryPauseMs: UInt64 = 100

        /// The defaults of the configuration reference.
        package init() {}
    }
}
