extension CoreLimits {
    /// Bounds and times of transactions. No time here decides an outcome.
    package struct Transactions: Sendable {
        /// Whether transactions commit by votes (docs/internals/votes.md). Only the simulator sets it.
        package var usesVotes = false
        /// Votes that a replica gives at a time. Their plans may take `bytesMax`.
        package var votesMax = 1_024
        /// The same with those that it copies.
        var storedVotesMax: Int { 2 * votesMax }
        /// An attempt with more voters is slow, because it would hardly be unanimous in time. It is at most 12.
        package var fastVotersMax = 12
        /// How far a partition's horizon stays behind the voters' clocks, in milliseconds. An older attempt gets no vote any more.
        package var horizonAgeMs: UInt64 = 3_000
        /// Attempts that hold keys or publish at a time; at most 256.
        package var slots = 256
        /// Bytes of the requests in flight, with the values that they have read.
        package var bytesMax = 64 << 20
        /// After this many milliseconds other nodes abort an undecided attempt, and finish a committed one. A batch that is not
        /// published by then is deferred.
        package var overdueMs: UInt64 = 1_000
        /// How long a hold waits for one older attempt before it suspects a deadlock and yields, in milliseconds.
        package var patienceMs: UInt64 = 50
        /// How often a node with waiters reads their key, in milliseconds: its release may go through another node.
        package var probePauseMs: UInt64 = 15
        /// The pause before a failed publish or release is repeated, in milliseconds.
        package var retryPauseMs: UInt64 = 50
        /// Requests that share one attempt.
        package var groupMembersMax = 64
        /// How long after its commit a plan with records may keep its turn, in milliseconds, unless its rounds are slow. The next
        /// group gathers meanwhile.
        package var turnAfterCommitMs: UInt64 = 250
        /// A key is kept for the next transaction from this many in a row on. Beginning and ending that cost a prepare each.
        package var streakLengthMin = 8
        /// The longest pause between two transactions of a streak, in milliseconds.
        package var streakGapMs: UInt64 = 10
        /// Keys whose streaks are tracked at a time. Further keys are released at once.
        package var streakKeysMax = 1_024
        /// A kept key pins a slot, so none is kept while more slots than this are in use. So many transactions share syncs anyway.
        package var streakSlotsMax = 64
        /// Overdue plans that a node finishes at a time.
        package var recoveriesMax = 256
        /// Partitions whose deferred batches a node publishes at a time.
        package var drainsMax = 32
        /// With this many requests in flight, a timer's transaction does not wait for a sick partition. Its lane retries instead.
        package var patientRequestsMax = 16
        /// How long the outcome of an idempotency key is kept, in milliseconds.
        package var outcomeTtlMs: UInt64 = 86_400_000
        /// Whether a node looks for transactions of earlier runs and other nodes. Only a cluster that has none can do without.
        package var searchesUnasked = true

        /// The defaults.
        package init() {}
    }
}
