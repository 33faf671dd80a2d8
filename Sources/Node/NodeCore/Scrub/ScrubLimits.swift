extension CoreLimits {
    /// Bounds of reading all stored data, and of repairing damaged batches.
    package struct Scrub: Sendable {
        /// The time from the start of one scrub to that of the next, in milliseconds; 0 for scrubs on request only.
        package var intervalMs: UInt64 = 7 * 86_400_000
        /// A node scrubs by itself no sooner than this after its start, in milliseconds. Each node waits up to twice as long, so that
        /// the nodes of a cluster do not begin together.
        package var startDelayMs: UInt64 = 600_000
        /// Bytes that a periodic scrub reads in a second. An operator's reads one slice in every tick.
        package var bytesPerSecond = 16 << 20
        /// Bytes that are read at a time, and that one response to a `batchQuery` carries beside its first batch.
        package var sliceBytes = 1 << 20
        /// Registers that are read at a time.
        package var sliceKeys = 512
        /// How often the position of a scrub is stored, in milliseconds: a restart repeats that much.
        package var saveMs: UInt64 = 60_000
        /// How often a read that fails with an I/O error is tried before the scrub skips the rest of that log or index.
        package var readAttemptsMax = 3
        /// The first and the longest pause before a query for batches, or a failed read, is repeated, in milliseconds.
        package var retryPauseMs: ClosedRange<UInt64> = 100...2_000
        /// After this time without a repaired batch, in milliseconds, a replica prepares to replace its whole log.
        package var patienceMs: UInt64 = 2_000
        /// Runs of damaged batches that are remembered of one log. Those beyond are found again by the next read.
        package var damagedRangesMax = 16_384

        /// The defaults of the configuration reference.
        package init() {}
    }
}
