import StormoClient
import Synchronization
import Wire

/// Stores the responses to requests with `Idempotency-Scope: retries` after they were sent, many in one sync.
///
/// Such a client repeats a request only if it got no response. Its repetition waits for the stored one, so the delay matters only
/// if the gateway dies and the response is lost too. That equals a death just before the response, which every client must expect.
final class DeferredAnswers: Sendable {
    typealias Write = @Sendable () async -> Void

    /// Below the pause with which a repetition looks for the response.
    private static let delay = Duration.milliseconds(50)
    private static let recordBytesMax = 4 << 10
    /// Of those that wait or are being stored.
    static let answersMax = 256

    private let store: StormoClient
    private let state = Mutex((waiting: [Write](), unstored: 0))

    init(store: StormoClient) { self.store = store }

    /// Returns false beyond a bound. The caller then stores its record before it responds.
    func add(bytes: Int, _ write: @escaping Write) -> Bool {
        let waiting: Int? = state.withLock { state in
            guard bytes <= Self.recordBytesMax, state.unstored < Self.answersMax else { return nil }
            state.unstored += 1
            state.waiting.append(write)
            return state.waiting.count
        }
        if waiting == 1 { Task.detached { await self.storeWaiting() } }
        return waiting != nil
    }

    private func storeWaiting() async {
        try? await Task.sleep(for: Self.delay)
        let writes = state.withLock { exchange(&$0.waiting, with: []) }
        await withDiscardingTaskGroup { [store] group in
            for write in writes { group.addTask(executorPreference: store.taskExecutor) { await write() } }
        }
        state.withLock { $0.unstored -= writes.count }
    }
}
