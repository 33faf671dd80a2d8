extension CoreLimits {
    /// Bounds of this node's own copies of keys.
    package struct Replica: Sendable {
        /// Promises that are kept in memory alone. Beyond this the floor covers the older half, or new ones are stored.
        package var unstoredPromisesMax = 8_192
        /// Damaged registers that are repaired at a time.
        package var recoveriesInFlightMax = 16
        /// Damaged registers that may wait for it; those beyond are noticed again when they are asked for.
        package var damagedRegistersMax = 1_024
        /// Longest pause before a failed attempt to repair a register is made again, in milliseconds; it grows from 100.
        package var recoveryRetryPauseMaxMs: UInt64 = 10_000
        /// How often the operator hears of damage that cannot be attributed to one register, in milliseconds.
        package var damageNoteMs: UInt64 = 60_000
        /// How often the store is asked for the keys of its damaged ranges, in milliseconds.
        package var lostKeysIntervalMs: UInt64 = 250
        /// Bytes that a new owner copies in a second, so that live traffic keeps its latency.
        package var copyBytesPerSecond = 32 << 20
        /// Registers that a new owner copies in a second: small ones cost their reading, not their bytes.
        package var copyKeysPerSecond = 10_000
        /// Registers that belong to others now and are dropped in one tick: all previous owners drop theirs at the same time, and
        /// each is an entry of the journal and of the database. Nobody waits for it, so live traffic goes first.
        package var clearKeysPerTick = 50
        /// Registers of a previous time that a new owner drops in one tick before it copies: the change waits for it.
        package var clearFirstKeysPerTick = 500
        /// Prefixes under which one replica reports its changes to other nodes.
        package var subscriptionsMax = 4_096
        /// Bytes by which the registers of locks, queues and groups may grow on a full disk: an eighth of the default reserve.
        package var fullDiskGrowthBytesMax = 2 << 20
        /// The dead registers that one page omits. It bounds the time for which a page occupies a thread.
        package var omittedRegistersMax = 32_768

        /// The defaults of the configuration reference.
        package init() {}
    }
}
