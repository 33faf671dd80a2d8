import Testing

/// Ends the waits of a test that is stuck. A suite's time limit only cancels the task, which a blocked thread never notices.
final class TestDeadline {
    private static let limit = Duration.seconds(240)

    private let end = ContinuousClock.now + limit
    private var hasFailed = false

    /// Returns false, and fails the test once, when the task was cancelled or the time is over.
    func allowsWaiting(_ sourceLocation: SourceLocation = #_sourceLocation) -> Bool {
        if !hasFailed, Task.isCancelled || ContinuousClock.now >= end {
            hasFailed = true
            Issue.record("the storage did not reach the awaited state in time", sourceLocation: sourceLocation)
        }
        return !hasFailed
    }
}
