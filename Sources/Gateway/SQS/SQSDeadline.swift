import NIOCore
import StormoClient
import Synchronization
import Wire
import WireTransport

/// The time by which an action responds. The timeouts of the cluster's client are longer, and cannot be shortened for one request.
struct SQSDeadline: Sendable {
    /// On the monotonic clock.
    var atMs: UInt64
    let loop: any EventLoop
    /// Where the work runs; nil for the shared pool of threads.
    var executor: LoopExecutor?

    /// The same for work that could hold up the loop's other connections.
    var offLoop: SQSDeadline { SQSDeadline(atMs: atMs, loop: loop, executor: nil) }

    /// Repeats `work` after each transient failure, as long as an attempt can begin in time.
    func retry<Value>(_ work: () async throws -> Value) async throws -> Value {
        var backoff = Backoff(pauseMs: 20...500)
        while true {
            do { return try await work() } catch {
                let pauseMs = backoff.nextMs()
                guard SQSError(translating: error).isTransient, SystemClock.monotonicMs + pauseMs < atMs else {
                    throw error
                }
                try await Task.sleep(for: .milliseconds(pauseMs))
            }
        }
    }

    /// Retries `work`, and abandons it at the deadline.
    func run<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) async throws -> Value {
        try await runOnce { try await retry(work) }
    }

    /// At the deadline this cancels `work` and throws `ServiceUnavailable` without waiting for it, so the work may still take effect.
    func runOnce<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) async throws -> Value {
        let first = FirstResult<Value>()
        let task = Task(executorPreference: executor) {
            do { first.offer(.success(try await work())) } catch { first.offer(.failure(error)) }
        }
        let timer = loop.scheduleTask(in: .milliseconds(Int64(atMs) - Int64(SystemClock.monotonicMs))) {
            first.offer(.failure(SQSError(.serviceUnavailable, "the cluster did not respond in time")))
            task.cancel()
        }
        defer { timer.cancel() }
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation(first.deliver)
        } onCancel: {
            task.cancel()
        }
    }
}

/// Hands the first of several results to one waiter, who may come before or after it.
private final class FirstResult<Value: Sendable>: Sendable {
    private let state = Mutex<(result: Result<Value, any Error>?, waiter: CheckedContinuation<Value, any Error>?)>(
        (nil, nil))

    func offer(_ result: Result<Value, any Error>) {
        let waiter = state.withLock { state in
            state.result = state.result ?? result
            return state.waiter.take()
        }
        waiter?.resume(with: result)
    }

    func deliver(to waiter: CheckedContinuation<Value, any Error>) {
        let result = state.withLock { state in
            if state.result == nil { state.waiter = waiter }
            return state.result
        }
        if let result { waiter.resume(with: result) }
    }
}
