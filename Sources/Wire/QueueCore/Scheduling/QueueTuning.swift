/// The times and sizes by which a client works on a queue. Times are in milliseconds.
package struct QueueTuning: Sendable {
    /// How often a busy queue is checked for new settings and partitions. Signals cover one whose workers only wait.
    package static let verifyMs: UInt64 = 1_000
    /// Bytes of records after which a receive takes no further message.
    package static let batchBytesMax = 8 << 20
    /// Writes of one register without a break, after which a client pauses to let the compare-and-sets of other clients through.
    package static let writesInARowMax = 24
    /// Compressed bytes of one fetch: some thousand small records, which unpack in about a millisecond.
    package static let fetchBytesMax = 128 << 10
    /// A busy partition fetches ahead when it has fewer new records at hand.
    static let readAheadMin: UInt64 = 500
    /// Waiters that one deal serves, so that its cost does not grow with their number.
    static let takersMax = 256
    /// How long a client follows a queue after the last receiver has stopped waiting.
    static let followMs: UInt64 = 2_000
    /// How long a client keeps the caches of an unused queue.
    static let idleMs: UInt64 = 30_000
    /// A receive with a shorter wait reads every partition afresh before it returns nothing.
    static let shortWaitMs: UInt64 = 500
    /// How long a receive waits for those reads to fill its batch, so that a slow partition delays it little.
    static let gatherMs: UInt64 = 50
    /// How often a client that delivers messages reads the partitions in which it knows of no new record.
    package static let refreshMs: UInt64 = 1_000
    /// Pauses after a partition's register or log has failed.
    static let retryPauseMs: ClosedRange<UInt64> = 20...1_000

    /// How long a command is retried, and how long after its wait a receive gives up on reads and rounds.
    package var patienceMs: UInt64
    /// Bytes of records that a client caches for one queue, in equal shares for its partitions.
    package var cacheBytesMax = 64 << 20

    package init(patienceMs: UInt64) { self.patienceMs = patienceMs }
}
