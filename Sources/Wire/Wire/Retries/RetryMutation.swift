/// A rule of retries by write id that builds with `MUTANTS` can break on purpose, to show that the simulator notices it.
package enum RetryMutation: String, CaseIterable, Sendable {
    // A retried put takes effect once, between its call and its response.
    case writeWindowNeverCloses, retryReadsInsideWindow, earlierOverwriteCountsAsLater
    // A retried record is stored once.
    case retrySkipsSharedProducer, retriedRecordUnmarked

    #if MUTANTS
        /// The rule that is broken in this task and those that it starts; nil for none.
        @TaskLocal package static var broken: RetryMutation?

        var isOn: Bool { Self.broken == self }
    #else
        var isOn: Bool { false }
    #endif
}
