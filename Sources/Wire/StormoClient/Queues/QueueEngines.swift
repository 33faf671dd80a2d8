import Synchronization
import Wire

/// The engines of the queues that a client works on. An engine removes itself when it closes.
final class QueueEngines: Sendable {
    private let engines = Mutex<[String: QueueEngine]>([:])

    /// Returns a queue's engine if it is open.
    func engine(of name: String) -> QueueEngine? { engines.withLock { $0[name] } }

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
        engines.withLock { if $0[engine.name] === engine { $0[engine.name] = nil } }
    }

    private func open(_ name: String, client: StormoClient) async throws(QueueError) -> QueueEngine {
        try QueueLimits.check(name: name)
        let directory = QueueDirectory(client: client)
        guard let definition = try await directory.definition(of: name)?.value else { throw .unknownQueue(name) }
        let topic = try await directory.topic(of: name, definition)
        let engine: QueueEngine? = engines.withLock { engines in
            if let other = engines[name] { return other }
            guard engines.count < QueueLimits.enginesMax else { return nil }
            engines[name] = QueueEngine(
                name: name, definition: definition, partitions: topic.partitions.count, client: client)
            return engines[name]
        }
        guard let engine else {
            throw client.overloadedQueue("this client works on \(QueueLimits.enginesMax) queues already")
        }
        await engine.start()
        return engine
    }
}

extension StormoClient {
    /// Counts a refusal for a bound of queues, and returns its error.
    func overloadedQueue(_ detail: String) -> QueueError {
        router.engine.counters.overloaded.count()
        return .cluster(.overloaded(detail))
    }
}
