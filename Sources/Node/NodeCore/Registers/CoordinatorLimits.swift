extension CoreLimits {
    /// Bounds of operations on keys that this node coordinates.
    package struct Coordinator: Sendable {
        /// How long one round of messages is waited for before another way is tried, in milliseconds.
        package var roundTimeoutMs: UInt64 = 400
        /// After this time, in milliseconds, a read that asked only a quorum asks the other replicas too.
        package var readHedgeMs: UInt64 = 20
        /// Longest pause before a refused round is tried again, in milliseconds; it grows from 1.
        package var retryPauseMaxMs: UInt64 = 64
        /// Keys whose next change may go without a prepare, remembered at a time: a third of 400,000 stay for certain.
        package var promisedPathsMax = 262_144
        /// What they may take in memory, about, in bytes; with long keys and values they are fewer.
        package var promisedPathsBytesMax = 64 << 20
        /// Bytes of the largest value that is remembered with them. Of larger ones only the version is.
        package var promisedValueBytesMax = 256
        /// Writes that are answered and still wait for their last replicas; beyond it these get their hints at once.
        package var awaitingLateMax = 4_096

        /// The defaults of the configuration reference.
        package init() {}
    }
}
