import Logging
import StormoClient
import Synchronization
import WireTransport

/// What the SQS requests of one gateway share.
final class SQSService: Sendable {
    let context: GatewayContext
    let signatures = SignatureVerifier()
    let moves: MoveTaskRunner
    private let definitions = Mutex<[String: (queue: QueueDescription, untilMs: UInt64)]>([:])
    private let nextWarningMs = Mutex<UInt64>(0)

    init(_ context: GatewayContext, moves: MoveTaskRunner) { (self.context, self.moves) = (context, moves) }

    /// A queue's definition, if a read that began at most ``SQSLimits/definitionMs`` ago has found it.
    func cachedQueue(_ name: String) -> QueueDescription? {
        definitions.withLock { $0[name] }.flatMap { SystemClock.monotonicMs < $0.untilMs ? $0.queue : nil }
    }

    /// Reads a queue's present definition, and caches it. A missing queue is not cached, so a new one is found at once.
    func readQueue(_ name: String) async throws -> QueueDescription {
        let untilMs = SystemClock.monotonicMs + SQSLimits.definitionMs
        guard let queue = try await context.client.queueDescription(name) else { throw SQSError.noQueue(name) }
        definitions.withLock { definitions in
            if definitions.count >= SQSLimits.cacheEntriesMax { definitions.removeAll() }
            definitions[name] = (queue, untilMs)
        }
        return queue
    }

    /// Counts and logs a failure that a receive hides from its client.
    func reportFailedReceive(_ cause: SQSError) {
        context.metrics.count(.sqsReceivesFailed)
        let nowMs = SystemClock.monotonicMs
        let isDue = nextWarningMs.withLock { nextMs in
            guard nowMs >= nextMs else { return false }
            nextMs = nowMs + SQSLimits.warningPauseMs
            return true
        }
        if isDue { context.logger.warning("SQS receives fail, and return no messages: \(cause.message)") }
    }
}
