/// A rule of clients' retries and locks that builds with `MUTANTS` can break on purpose, to show that the simulator notices it.
package enum RetryMutation: String, CaseIterable, Sendable {
    // A retried put takes effect once, between its call and its response.
    case writeWindowNeverCloses, retryReadsInsideWindow, earlierOverwriteCountsAsLater
    // A retried record is stored once.
    case retrySkipsSharedProducer, retriedRecordUnmarked
    // A conditional write whose coordinator falls silent takes effect once, and only its own client is told so.
    case changeSettledBeforeBound, emptyKeyUnfenced, equalChangeCountsAsOwn, equalChangeCountsAsOther
    case creationTakesPromisedPath
    // A lock that passes to a waiter has one holder, with a greater token.
    case handoverKeepsToken, handoverUnconditional

    #if MUTANTS
        /// The rule that is broken in this task and those that it starts; nil for none.
        @TaskLocal package static var broken: RetryMutation?

        /// Whether this rule is broken now.
        package var isOn: Bool { Self.broken == self }
    #else
        /// Whether this rule is broken now.
        package var isOn: Bool { false }
    #endif
}
