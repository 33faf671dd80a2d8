import CommandKit
import StormoClient
import Wire
import WireTransport

/// The `queue redrive` of letters that have become the messages of a dead-letter queue.
struct LetterMove {
    private static let progressMs: UInt64 = 3_000

    private let client: StormoClient
    private let holder: QueueDescription
    private let target: QueueDescription
    /// Whether only the target's own letters move. Ids then name their places there, and otherwise in the holder.
    private let returnsToSource: Bool
    private let ids: Set<String>

    /// Nil without a destination if the queue keeps its letters itself.
    init?(of queue: String, to destination: String?, ids: [String], client: StormoClient) async throws {
        func existing(_ name: String) async throws -> QueueDescription {
            guard let found = try await client.queueDescription(name) else { throw QueueError.unknownQueue(name) }
            return found
        }
        let holder = destination == nil ? try await client.deadLetterQueue(of: queue) : try await existing(queue)
        guard let holder else { return nil }
        let target = try await existing(destination ?? queue)
        guard target.name != holder.name, target.configuration.ownsTopic else {
            throw QueueError.invalid(.name, "expected another queue that owns its topic, found '\(target.name)'")
        }
        (self.client, self.holder, self.target) = (client, holder, target)
        (returnsToSource, self.ids) = (destination == nil, Set(ids))
    }

    /// Returns the number of messages that it has moved.
    func run() async throws -> Int {
        var move = QueueMove(from: holder, until: try await client.boundOfMove(from: holder.name), client: client)
        var (total, reportedMs) = (0, SystemClock.monotonicMs)
        do {
            while ids.isEmpty || total < ids.count, let step = try await move.step(target: topic(for:)) {
                total += step.count
                guard SystemClock.monotonicMs >= reportedMs + Self.progressMs else { continue }
                reportedMs = SystemClock.monotonicMs
                Console.error("stormo: \(total) redriven so far")
            }
        } catch {
            await move.finish()
            Console.error("stormo: at least \(total) were redriven, and a repetition does the rest")
            throw error
        }
        await move.finish()
        if move.isObstructed, ids.isEmpty || total < ids.count {
            Console.error("stormo: further letters may wait behind the other messages of queue '\(holder.name)'")
        }
        return total
    }

    private func topic(for message: QueueMessage) -> String? {
        let (topic, origin) = (target.configuration.topic, DeadLetter(message.record))
        guard !returnsToSource || origin?.group == target.name && origin?.topic == topic else { return nil }
        let id = returnsToSource ? origin?.position.messageID : message.id
        return ids.isEmpty || id.map(ids.contains) == true ? topic : nil
    }
}
