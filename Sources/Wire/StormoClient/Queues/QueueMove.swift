import QueueCore
import Wire
import WireTransport

/// Moves a queue's ready messages to other topics. One transaction publishes and acknowledges each batch, so a move that is
/// interrupted loses and repeats nothing. The messages that it passes over stay in flight until `finish`.
package struct QueueMove: Sendable {
    /// How long the messages of an interrupted move stay in flight, in milliseconds.
    package static let holdMs: UInt64 = 15_000
    /// Messages of one transaction. Each may go to another partition.
    package static let batchMax = WireLimits.transactionPartitionsMax
    /// Bytes of records in one transaction, which leaves room for the caller's writes.
    private static let batchBytesMax = WireLimits.valueBytesMax / 2

    private let client: StormoClient
    private let queue: QueueDescription
    private let until: DeadLetterBound
    private var held: [QueueReceipt] = []
    private var extendedMs = SystemClock.monotonicMs
    /// The messages before the bound that were given no target, by partition.
    private var unselected: [UInt32: Int] = [:]

    /// `until` leaves out later messages, so that one which fails again meanwhile is not moved twice.
    package init(from queue: QueueDescription, until: DeadLetterBound, client: StormoClient) {
        (self.client, self.queue, self.until) = (client, queue, until)
    }

    /// Whether a message was left because it was given no target.
    package var hasUnselected: Bool { !unselected.isEmpty }

    /// Whether such messages may hide others, by blocking their keys or by filling a partition's window.
    package var isObstructed: Bool {
        queue.configuration.isOrdered ? hasUnselected : unselected.values.contains { $0 >= QueuePolicy.windowMax }
    }

    /// Moves up to `max` messages, and returns the result of their transaction; nil when no message is left.
    /// - Parameters:
    ///   - target: Returns the topic for a message, or nil to leave it.
    ///   - amend: Adds the caller's checks and writes to the transaction.
    package mutating func step(
        max: Int = batchMax, target: (QueueMessage) -> String?, amend: (inout Transaction) -> Void = { _ in }
    ) async throws -> (count: Int, result: TransactionResult)? {
        var demand = try QueueDemand(max: min(max, Self.batchMax), waitMs: 0, ackWaitMs: Self.holdMs)
        if queue.configuration.ownsTopic { demand.fillBatches() }
        while true {
            try await extendHeld()
            let messages = try await client.receive(from: queue.name, demand).messages
            guard !messages.isEmpty else { return nil }
            var (transaction, surplus) = select(messages, target: target)
            guard !transaction.acks.isEmpty else { continue }
            amend(&transaction)
            let receipts = transaction.acks.map(\.receipt)
            do {
                let result = try await client.transact(transaction)
                await release(result.isCommitted ? surplus : receipts + surplus)
                return (result.isCommitted ? receipts.count : 0, result)
            } catch {
                // A release makes the receipts stale, so a transaction in doubt either came first or is refused.
                await release(receipts + surplus)
                throw error
            }
        }
    }

    /// Makes the messages that were passed over ready again.
    package mutating func finish() async { await release(exchange(&held, with: [])) }

    /// Returns the transaction of the selected messages that fit into one, and the receipts of those after them.
    private mutating func select(
        _ messages: [QueueMessage], target: (QueueMessage) -> String?
    ) -> (Transaction, surplus: [QueueReceipt]) {
        var (transaction, surplus, bytes) = (Transaction(), [QueueReceipt](), 0)
        for message in messages {
            let position = message.position
            let isEarly = position.offset < until.end(of: position.partition, in: queue.topicID)
            guard isEarly, let topic = target(message) else {
                if isEarly { unselected[position.partition, default: 0] += 1 }
                held.append(message.receipt)
                continue
            }
            let record = DeadLetter.original(of: message.record)
            bytes += record.encodedCount
            guard transaction.acks.isEmpty || bytes <= Self.batchBytesMax else {
                surplus.append(message.receipt)
                continue
            }
            transaction.records.append(Transaction.Publish(topic, record))
            transaction.acks.append(Transaction.Ack(queue.name, message.receipt))
        }
        return (transaction, surplus)
    }

    private mutating func extendHeld() async throws(QueueError) {
        guard SystemClock.monotonicMs >= extendedMs + Self.holdMs / 3 else { return }
        extendedMs = SystemClock.monotonicMs
        for part in Self.parts(of: held) { try await client.extend(part, in: queue.name, ackWaitMs: Self.holdMs) }
    }

    /// If this fails, the messages come back at their deadline.
    private func release(_ receipts: [QueueReceipt]) async {
        for part in Self.parts(of: receipts) { _ = try? await client.release(part, in: queue.name) }
    }

    private static func parts(of receipts: [QueueReceipt]) -> [[QueueReceipt]] {
        stride(from: 0, to: receipts.count, by: QueueLimits.batchMax).map {
            Array(receipts[$0...].prefix(QueueLimits.batchMax))
        }
    }
}

extension StormoClient {
    /// Returns the present end of a queue's messages, for a `QueueMove`. Throws for a paused queue, which would seem empty.
    package func boundOfMove(from name: String) async throws(QueueError) -> DeadLetterBound {
        let queue = try await OpenQueue(name, client: self)
        guard !queue.definition.policy.isPaused else {
            throw .invalid(.name, "queue '\(name)' is paused: resume it to move its messages")
        }
        let topic = queue.topic
        let ends = try await QueueDirectory(client: self).find(.latest, in: topic.partitions.map(\.index), of: topic)
        return DeadLetterBound(topic: topic.id, ends: ends.map(\.offset))
    }

    /// Returns the queue whose messages a queue's dead letters become; nil if it keeps them itself, or that queue is deleted.
    package func deadLetterQueue(of name: String) async throws(QueueError) -> QueueDescription? {
        let definition = try await OpenQueue(name, client: self).definition
        guard definition.ownership.handsOverLetters,
            let owner = try await OwnedTopic(client: self, name: definition.deadLetterTopic).register()?.owner
        else { return nil }
        return try await queueDescription(owner.queue)
    }
}
