/// An operation that runs beside its caller. It is cancelled when the caller drops it, or is cancelled while waiting for it.
///
/// It replaces `async let`, whose finished task the runtime of Swift 6.3 reads after the caller may have freed it
/// (swiftlang/swift#89883). That crashes a busy process now and then.
package final class SideTask<Value: Sendable, Failure: Error>: Sendable {
    private let task: Task<Value, Failure>

    /// Starts an operation that cannot fail.
    package init(_ operation: @escaping @Sendable () async -> Value) where Failure == Never {
        task = Task { await operation() }
    }

    /// Starts an operation that can fail.
    package init(_ operation: @escaping @Sendable () async throws -> Value) where Failure == any Error {
        task = Task { try await operation() }
    }

    deinit { task.cancel() }

    private func awaitResult() async -> Result<Value, Failure> {
        await withTaskCancellationHandler {
            await task.result
        } onCancel: {
            task.cancel()
        }
    }
}

extension SideTask where Failure == Never {
    /// Waits for the operation's end.
    package var value: Value { get async { await awaitResult().get() } }
}

extension SideTask where Failure == any Error {
    /// Waits for the operation's end.
    package var value: Value { get async throws { try await awaitResult().get() } }
}
