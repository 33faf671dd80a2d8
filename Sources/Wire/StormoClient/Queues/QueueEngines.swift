import Synchronization
import Wire
import WireTransport

/// The engines of the queues that a client works on. An engine removes itself when it closes.
final class QueueEngines: Sendable {
    /// Each engine with the `StormoClient.queueUser` that opened it.
    private let engines = Mutex<[String: (engine: QueueEngine, user: String)]>([:])

    /// When each queue may be swept again, by its id. It outlasts the engines, which close after a short idle time.
    private let nextSweepsMs = Mutex<[UInt64: UInt64]>([:])

    /// Returns whether a sweep of the queue is due. The next one is then due after `QueueSweep.intervalMs`.
    func beginSweep(of queue: UInt64) -> Bool {
        let nowMs = SystemClock.monotonicMs
        return nextSweepsMs.withLock { nextMs in
            guard nowMs >= nextMs[queue] ?? 0 else { return false }
            if nextMs.count >= QueueLimits.enginesMax { nextMs = [:] }
            nextMs[queue] = nowMs + QueueSweep.intervalMs
            return true
        }
    }

    /// Returns a queue's engine if it is open.
    func engine(of name: String) -> QueueEngine? { engines.withLock { $0[name]?.engine } }

    /// Runs an operation on a queue's engine. When the engine turns out to be closed or to serve a deleted incarnation of the
    /// queue, the operation runs again on a new one.
    func withEngine<Value>(
        of name: String, client: StormoClient, _ body: (QueueEngine) async throws(QueueError) -> Value
    ) async throws(QueueError) -> Value {
        if let engine = engine(of: name) {
            do throws(QueueError) { return try await body(engine) } catch {
                switch error {
                case .unknownQueue, .topicDeleted, .invalidReceipt: await engine.verify()
                default: throw error
                }
                guard self.engine(of: name) !== engine else { throw error }
            }
        }
        return try await body(try await open(name, client: client))
    }

    func remove(_ engine: QueueEngine) {
        engines.withLock { if $0[engine.name]?.engine === engine { $0[engine.name] = nil } }
    }

    private func open(_ name: String, client: StormoClient) async throws(QueueError) -> QueueEngine {
        let (queue, user) = (try await OpenQueue(name, client: client), StormoClient.queueUser)
        let engine = try engines.withLock { engines throws(QueueError) in
            if let other = engines[name] { return other.engine }
            guard engines.values.count(where: { $0.user == user }) < QueueLimits.enginesOfUserMax else {
                let subject = user.isEmpty ? "this client" : user
                throw client.overloadedQueue("\(subject) works on \(QueueLimits.enginesOfUserMax) queues already")
            }
            guard engines.count < QueueLimits.enginesMax else {
                throw client.overloadedQueue("this gateway works on \(QueueLimits.enginesMax) queues already")
            }
            let engine = QueueEngine(queue)
            engines[name] = (engine, user)
            return engine
        }
        await engine.start()
        return engine
    }
}

extension StormoClient {
    /// For whom a gateway works in this task. The queues that it opens count towards that user's bound.
    @TaskLocal package static var queueUser = ""

    /// Counts a refusal for a bound of queues, and returns its error.
    func overloadedQueue(_ detail: String) -> QueueError {
        router.engine.counters.count(.overloaded)
        return .cluster(.overloaded(detail))
    }
}
