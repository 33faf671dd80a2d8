extension CoreLimits {
    /// Bounds and times of transactions. No time here decides an outcome.
    package struct Transactions: Sendable {
        /// Votes that a replica gives at a time. Their plans may take `bytesMax`.
        package var votesMax = 1_024
        /// The same with those that it copies.
        var storedVotesMax: Int { 2 * votesMax }
        /// An attempt with more voters is slow, because it would hardly be unanimous in time. It is at most 12.
        package var fastVotersMax = 12
        /// How far a partition's horizon stays behind the voters' clocks, in milliseconds. An older attempt gets no vote any more.
        package var horizonAgeMs: UInt64 = 3_000
        /// Bytes of the requests in flight, with the values that they have read.
        package var bytesMax = 64 << 20
        /// After this many milliseconds the voters settle an attempt themselves, and its locks refuse requests.
        package var overdueMs: UInt64 = 1_000
        /// The least length of a refused writer's turn, in milliseconds.
        package var patienceMs: UInt64 = 50
        /// The pause before a failed step is repeated, in milliseconds.
        package var retryPauseMs: UInt64 = 50
        /// Requests that share one attempt.
        package var groupMembersMax = 64
        /// How long after its commit a plan with records may keep its turn, in milliseconds, unless its rounds are slow. The next
        /// group gathers meanwhile.
        package var turnAfterCommitMs: UInt64 = 250
        /// Overdue attempts that a node settles at a time.
        package var recoveriesMax = 256
        /// With this many requests in flight, a timer's transaction does not wait for a sick partition. Its lane retries instead.
        package var patientRequestsMax = 16
        /// How long the outcome of an idempotency key is kept, in milliseconds.
        package var outcomeTtlMs: UInt64 = 86_400_000
        /// Whether a node counts the stored outcomes, and looks for transactions of earlier releases. Only a cluster that has
        /// neither can do without.
        package var searchesUnasked = true

        /// The defaults.
        package init() {}
    }
}
