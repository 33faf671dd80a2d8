import StormoClient
import Wire
import WireTransport

/// Finds when messages were first received. A queue's state has only the previous delivery, so the first repetition that asks for
/// the time stores it in a key that expires.
struct FirstReceives: Sendable {
    let request: SQSRequest
    let queue: QueueDescription

    /// Returns a time of day for each message. If the cluster does not respond, it is that of the previous delivery.
    func times(of messages: [QueueMessage]) async -> [UInt64] {
        let known = messages.map(request.client.earliestKnownDeliveryMs)
        guard messages.contains(where: { $0.attempt > 1 }) else { return known }
        var deadline = request.deadline.offLoop
        deadline.atMs = SystemClock.monotonicMs + SQSLimits.firstReceiveWaitMs
        let stored = try? await deadline.runOnce {
            await withTaskGroup(of: (Int, UInt64?).self, returning: [UInt64].self) { tasks in
                for (place, message) in messages.enumerated() where message.attempt > 1 {
                    tasks.addTask {
                        let earlierMs = await store(known[place], for: message)
                        return (place, earlierMs)
                    }
                }
                var times = known
                for await (place, earlierMs) in tasks { times[place] = earlierMs ?? known[place] }
                return times
            }
        }
        return stored ?? known
    }

    /// Returns the time that was stored before, if there is one.
    private func store(_ timeMs: UInt64, for message: QueueMessage) async -> UInt64? {
        let key = SystemKeys.deduplication.key("received/\(Hex.fixed(queue.id))/\(queue.purges)/\(message.id)")
        let answer = try? await request.client.compareAndSet(
            key, Array(String(timeMs).utf8), if: .absent, ttlMs: SQSLimits.firstReceiveKeptMs)
        guard let answer, !answer.applied, case .value(let bytes)? = answer.current?.content else { return nil }
        return UInt64(String(decoding: bytes, as: UTF8.self))
    }
}
