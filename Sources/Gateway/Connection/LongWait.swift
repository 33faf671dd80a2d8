import NIOCore
import Synchronization

/// One request's wait for something to happen, such as a message. The wait holds one of the gateway's slots for waiting requests instead
/// of a place among the requests in flight, and uses no timer: the connection interrupts it.
final class LongWait: Sendable {
    private let isAbandoned = Atomic(false)

    /// Whether the client stopped sending during ``run(for:in:_:)``. It will probably not read the response.
    var hasClientLeft: Bool { isAbandoned.load(ordering: .relaxed) }

    /// Runs `body` in a task that is cancelled when the client leaves or the gateway stops accepting connections. Throws 503 if the
    /// gateway or this client has too many waiting requests. If the client has lost its rights meanwhile, `release` gives back
    /// what `body` has taken for it.
    func run<Value: Sendable>(
        for call: Call, in context: GatewayContext, _ body: @escaping @Sendable () async throws -> Value,
        release: (Value) async -> Void = { _ in }
    ) async throws -> Value {
        let slot = try context.waits.acquire(for: call)
        context.metrics.addWaiting(1)
        defer {
            context.metrics.addWaiting(-1)
            slot.release()
        }
        let task = Task { try await body() }
        HTTPConnectionHandler.onInterruption(of: call.channel) { [self] hasClientLeft in
            isAbandoned.store(hasClientLeft, ordering: .relaxed)
            task.cancel()
        }
        // A request of SQS has no `wait_ms`, and all of its wait counts as asked for.
        let waitMs = call.acceptedBody?.given("wait_ms")?.whole ?? .max
        let value = try await call.waiting(atMostMs: waitMs) { try await task.value }
        do { try await call.authorizeAgain() } catch {
            await release(value)
            throw error
        }
        return value
    }
}
