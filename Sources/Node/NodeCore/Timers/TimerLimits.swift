extension CoreLimits {
    /// Bounds and times of firing delayed records and schedules. No time here decides whether a record is appended.
    package struct Timers: Sendable {
        /// Keys of a lane that are read at once. The number grows with the backlog, and falls after a failure.
        package var pageKeys = 32...1_024
        /// About the most bytes of such a page.
        package var pageBytes = 2 << 20
        /// Pages that one step reads from memory before other work has its turn.
        package var pagesPerStep = 8
        /// Timers that one round of a lane fires.
        package var roundTimersMax = 384
        /// No round begins while this many rounds, or this many timers, are in flight.
        package var inFlightMax = (rounds: 128, timers: 1_024)
        /// The rounds that one topic may have in flight, and those of all lanes whose last round failed.
        package var shareRoundsMax = (topic: 64, failing: 32)
        /// The pause of a lane that has no backlog of its own, in milliseconds. It lets a transaction carry many records.
        package var pauseMs: UInt64 = 50
        /// The pause after a failed round, in milliseconds; it doubles.
        package var retryPauseMs: ClosedRange<UInt64> = 50...1_000
        /// How long a replica leaves a due timer to each replica before it, in milliseconds.
        package var patienceMs: UInt64 = 300
        /// Whether a node searches its store for the timers of earlier runs. Only a cluster that has none can do without.
        package var searchesStore = true

        /// The defaults.
        package init() {}
    }
}
