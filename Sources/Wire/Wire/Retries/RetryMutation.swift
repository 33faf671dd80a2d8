/// A rule of clients' retries and locks that builds with `MUTANTS` can break on purpose, to show that the simulator notices it.
package enum RetryMutation: String, BreakableRule {
    // A retried put takes effect once, between its call and its response.
    case writeWindowNeverCloses, retryReadsInsideWindow, earlierOverwriteCountsAsLater
    // A retried record is stored once.
    case retrySkipsSharedProducer, retriedRecordUnmarked
    // A conditional write whose coordinator falls silent takes effect once, and only its own client is told so.
    case changeSettledBeforeBound, emptyKeyUnfenced, equalChangeCountsAsOwn, equalChangeCountsAsOther
    case creationTakesPromisedPath
    // A named write takes effect once, and its retry is told the truth.
    case namedWriteTakesPromisedPath, namedVersionBelowBase, overwriteProvesMissing, twoChangesProveMissing
    case refusalGetsName, forgottenWriteCountsAsMissing
    // A lock that passes to a waiter has one holder, with a greater token.
    case handoverKeepsToken, handoverUnconditional
}
