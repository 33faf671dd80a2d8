import QueueCore
import Synchronization
import Wire
import WireTransport

/// The numbers of delayed records that topics wait for. Counting scans them, so all callers share a result for a second.
final class ScheduledCounts: Sendable {
    private struct Entry {
        let count: Task<Result<UInt64, QueueError>, Never>
        /// Nil while the scan runs.
        var untilMs: UInt64?
    }

    private static let sharedMs: UInt64 = 1_000
    private static let countMax = 100_000

    private let entries = Mutex<[String: Entry]>([:])

    func count(of topic: String, client: StormoClient) async throws(QueueError) -> UInt64 {
        let count = entries.withLock { entries in
            let nowMs = SystemClock.monotonicMs
            if let entry = entries[topic], entry.untilMs ?? .max > nowMs { return entry.count }
            entries = entries.filter { $0.value.untilMs ?? .max > nowMs }
            let count = Task.detached { await self.scan(topic, client) }
            entries[topic] = Entry(count: count)
            return count
        }
        return try await count.value.get()
    }

    func forget(_ topic: String) { entries.withLock { $0[topic] = nil } }

    private func scan(_ topic: String, _ client: StormoClient) async -> Result<UInt64, QueueError> {
        defer { entries.withLock { $0[topic]?.untilMs = SystemClock.monotonicMs + Self.sharedMs } }
        do throws(ClientError) {
            let keys = try await client.scanFirst(Self.countMax, prefix: TimerKey.lane(ofTopic: topic), keysOnly: true)
            return .success(UInt64(keys.count))
        } catch { return .failure(.cluster(error)) }
    }
}
