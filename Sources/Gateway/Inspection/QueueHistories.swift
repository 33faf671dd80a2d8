import StormoClient
import Synchronization

/// The counts of each queue over the last hour, as this gateway has sampled them since its start.
final class QueueHistories: Sendable {
    struct Sample: Sendable {
        let timeMs: UInt64
        let ready: UInt64?
        let inFlight: UInt64
        let delayed: UInt64
        let settled: UInt64
        let dead: UInt64
    }

    static let intervalMs: UInt64 = 30_000
    /// The first queues by name that have a history. Each takes up to 8 KiB.
    static let queuesMax = 2_000
    private static let spanMs: UInt64 = 3_600_000

    private let histories = Mutex<[String: [Sample]]>([:])

    /// Oldest first.
    func samples(of queue: String) -> [Sample] { histories.withLock { $0[queue] ?? [] } }

    /// Adds a sample to each queue, and forgets the queues that are not among them.
    func add(_ queues: [QueueInfo], nowMs: UInt64) {
        histories.withLock { histories in
            var kept: [String: [Sample]] = [:]
            for queue in queues {
                let recent = (histories[queue.name] ?? []).filter {
                    $0.timeMs < nowMs && nowMs < $0.timeMs + Self.spanMs
                }
                let sample = Sample(
                    timeMs: nowMs, ready: queue.ready, inFlight: queue.inFlight, delayed: queue.delayed,
                    settled: queue.settled, dead: queue.dead)
                kept[queue.name] = recent + [sample]
            }
            histories = kept
        }
    }

    /// Samples until the task is cancelled. A listing that fails leaves a gap.
    func run(_ client: StormoClient) async {
        while (try? await Task.sleep(for: .milliseconds(Self.intervalMs))) != nil {
            guard let queues = try? await client.queues(after: "", limit: Self.queuesMax) else { continue }
            add(queues, nowMs: client.timeOfDayMs)
        }
    }
}
