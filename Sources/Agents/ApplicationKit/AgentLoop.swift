package import Logging
import ServiceLifecycle
package import StormoClient
import Wire

/// Retries an idempotent operation with exponential backoff until it succeeds. Each failure is logged at `level` and
/// reported to `onFailure`. Throws `CancellationError`, or the client's error once it is closed.
package func untilReachable<Value: Sendable, Failure: Error>(
    pausesMs: ClosedRange<UInt64>, _ logger: Logger, level: Logger.Level = .warning, onFailure: () -> Void = {},
    _ operation: () async throws(Failure) -> Value
) async throws -> Value {
    var backoff = Backoff(pauseMs: pausesMs)
    while true {
        do {
            return try await operation()
        } catch {
            if error is CancellationError || error as? ClientError == .closed { throw error }
            try Task.checkCancellation()
            onFailure()
            let pauseMs = backoff.nextMs()
            logger.log(
                level: level, "waiting for the cluster", metadata: ["error": "\(error)", "pause_ms": "\(pauseMs)"])
            try await Task.sleep(for: .milliseconds(pauseMs))
        }
    }
}

/// Does a step of work that is repeated anyway: a failure is logged as `failure`. Throws the client's error once it is closed.
package func attempt(
    orLog failure: Logger.Message, _ logger: Logger, _ step: () async throws(ClientError) -> Void
) async throws(ClientError) {
    do throws(ClientError) {
        try await step()
    } catch {
        if case .closed = error { throw error }
        logger.debug(failure, metadata: ["error": "\(error)"])
    }
}

/// Runs `work` at once and again `ms` milliseconds after each run has ended, until the task is cancelled or `work` throws.
package func every<Failure: Error>(ms: UInt64, _ work: () async throws(Failure) -> Void) async throws(Failure) {
    while !Task.isCancelled {
        try await work()
        try? await Task.sleep(for: .milliseconds(ms))
    }
}

/// Runs an agent's work until it ends. That it was cancelled, or its client closed, is a normal end; every other error
/// is thrown.
package func untilEnded(_ work: @escaping @Sendable () async throws -> Void) async throws {
    do {
        try await cancelWhenGracefulShutdown { try await work() }
    } catch is CancellationError {
        return
    } catch let error as ClientError where error == .closed {
        return
    }
}
