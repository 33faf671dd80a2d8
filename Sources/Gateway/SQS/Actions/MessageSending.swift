import HTTPTypes
import StormoClient
import Wire

/// `SendMessage` and `SendMessageBatch`.
struct MessageSending: Sendable {
    private let request: SQSRequest
    private let batch: SQSBatch
    /// Gives a message the same id in every attempt.
    private let seed = (UInt64.random(in: 0 ... .max), UInt64.random(in: 0 ... .max))

    init(_ request: SQSRequest) throws(SQSError) {
        self.request = request
        batch = try SQSBatch(request.action, request.input)
    }

    func send() async throws -> SQSOutput.Members {
        // A cached definition could name the deduplication keys from before a purge, and those would drop a new message.
        let cached = request.service.cachedQueue(request.queueName)
        let queue = if let cached, !cached.configuration.isOrdered { cached } else { try await request.readQueue() }
        let (topic, settings) = (queue.configuration.topic, QueueSettings(queue.configuration))
        guard queue.configuration.ownsTopic else {
            throw SQSError.unsupported(
                "sending to a queue that does not own its topic: publish to the topic of \(queue.name)")
        }
        try request.requireWrite(toTopic: topic)
        let entries = try parse(settings)
        let messages = entries.compactMap { try? $0.get() }
        if settings.isFIFO {
            // The other messages would overtake an invalid one that is sent again.
            for entry in entries { _ = try entry.get() }
            let results = try await sendInOrder(FIFOSend(messages, to: queue))
            return try batch.result(zip(messages, results).map { .success($0.digests + $1) })
        }
        try await publish(messages, to: topic)
        return try batch.result(entries.map { $0.map { $0.digests + [("MessageId", .text($0.id))] } })
    }

    private func parse(_ settings: QueueSettings) throws(SQSError) -> [Result<OutgoingMessage, SQSError>] {
        let (nowMs, trace) = (request.client.timeOfDayMs, request.call.header(.amznTraceID))
        var (place, bytes, storedBytes) = (UInt64(0), 0, 0)
        let entries = batch.parse { input throws(SQSError) in
            place += 1
            let message = try OutgoingMessage(
                input, id: MessageNumbers.id(seed.0, seed.1, place), trace: trace, nowMs: nowMs, settings: settings)
            bytes += message.byteCount
            storedBytes += message.record.encodedCount
            return message
        }
        guard bytes <= SQSLimits.messageBytesMax, storedBytes <= ScheduleLimits.recordBytesMax else {
            throw SQSError(
                .batchRequestTooLong,
                "a batch has at most \(SQSLimits.messageBytesMax) bytes, found \(storedBytes) with all headers")
        }
        return entries
    }

    /// Stores all messages or none: records without a key go to one partition, and these fit into one of its batches.
    private func publish(_ messages: [OutgoingMessage], to topic: String) async throws(ClientError) {
        guard messages.contains(where: { $0.delaySeconds > 0 }) else {
            _ = try await request.client.publishEach(toExisting: topic, messages.map(\.record)).positions()
            return
        }
        let records = messages.map {
            Transaction.Publish(
                topic, $0.record, due: $0.delaySeconds > 0 ? .after(ms: UInt64($0.delaySeconds) * 1_000) : nil)
        }
        _ = try await request.client.transact(Transaction(records: records))
    }

    private func sendInOrder(_ send: consuming FIFOSend) async throws -> [SQSOutput.Members] {
        while let transaction = send.nextTransaction {
            try send.apply(await request.client.transact(transaction))
        }
        return send.results
    }
}
