import StormoClient
import Synchronization
import Wire

/// One backoff for all tasks of an agent: the failure of any task lengthens the next pause, and any success resets it.
package final class SharedBackoff: Sendable {
    private let backoff: Mutex<Backoff>

    /// A backoff with its shortest and longest pause.
    package init(pausesMs: ClosedRange<UInt64>) { backoff = Mutex(Backoff(pauseMs: pausesMs)) }

    /// Counts a failure and sleeps. Returns early when the task is cancelled.
    package func pause() async {
        let pauseMs = backoff.withLock { $0.nextMs() }
        try? await Task.sleep(for: .milliseconds(pauseMs))
    }

    /// Records a success.
    package func reset() { backoff.withLock { $0.reset() } }
}
