import NIOCore

/// The callers that wait for a client to know a ring and a node.
struct ReadyWaiters {
    /// Resumes with nil when the client is ready.
    typealias Continuation = CheckedContinuation<ClientError?, Never>

    private var waiters: [(deadline: NIODeadline, continuation: Continuation)] = []

    var isEmpty: Bool { waiters.isEmpty }

    mutating func add(_ continuation: Continuation, timeoutMs: UInt64) {
        waiters.append((.now() + .milliseconds(Int64(timeoutMs)), continuation))
    }

    /// Resumes the callers whose deadline is not after `time`, and by default all.
    mutating func resume(dueBy time: NIODeadline = .distantFuture, returning error: @autoclosure () -> ClientError?) {
        waiters.removeAll { waiter in
            guard waiter.deadline <= time else { return false }
            waiter.continuation.resume(returning: error())
            return true
        }
    }
}
