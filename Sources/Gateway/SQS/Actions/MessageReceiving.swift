import JSON
import StormoClient
import Wire
import WireTransport

/// `ReceiveMessage`. ``SQSExchange`` turns its transient failures into empty responses.
struct MessageReceiving: Sendable {
    private let request: SQSRequest
    private let max: Int
    private let waitSeconds: Int?
    private let visibilitySeconds: Int?
    private let systemNames: [String]
    private let attributePatterns: [String]

    init(_ request: SQSRequest) throws(SQSError) {
        let input = request.input
        self.request = request
        max = try input.integer("MaxNumberOfMessages", in: 1...SQSLimits.batchEntriesMax) ?? 1
        waitSeconds = try input.integer("WaitTimeSeconds", in: SQSLimits.waitSeconds)
        visibilitySeconds = try input.integer("VisibilityTimeout", in: SQSLimits.visibilitySeconds)
        systemNames =
            try input.texts("AttributeNames", element: "AttributeName")
            + input.texts("MessageSystemAttributeNames", element: "MessageSystemAttributeName")
        attributePatterns = try input.texts("MessageAttributeNames", element: "MessageAttributeName")
    }

    func receive() async throws -> SQSOutput.Members {
        let cached = request.service.cachedQueue(request.queueName)
        let queue = if let cached { cached } else { try await request.deadline.runOnce(request.readQueue) }
        let messages = try await takeMessages(from: queue)
        guard !messages.isEmpty else { return [] }
        let render: @Sendable () throws -> SQSOutput.Members = {
            [("Messages", .list(element: "Message", try messages.map { try output(of: $0, in: queue) }))]
        }
        let isSmall = messages.reduce(0) { $0 + $1.record.encodedCount } <= GatewayMemory.smallBytesMax
        // Digests of megabytes would hold up the loop's other connections.
        return isSmall ? try render() : try await Task.detached(operation: render).value
    }

    private func takeMessages(from queue: QueueDescription) async throws -> [QueueMessage] {
        let (client, name) = (request.client, request.queueName)
        let waitMs = UInt64(waitSeconds ?? QueueSettings(queue.configuration).waitSeconds) * 1_000
        let ackWaitMsMin = queue.configuration.ownsTopic ? 0 : QueueLimits.ackWaitMs.lowerBound
        let demand = try QueueDemand(
            max: max, waitMs: waitMs, ackWaitMs: visibilitySeconds.map { Swift.max(ackWaitMsMin, UInt64($0) * 1_000) })
        var deadline = request.deadline.offLoop
        deadline.atMs += waitMs
        let take: @Sendable () async throws -> [QueueMessage] = { [deadline] in
            do {
                return try await deadline.runOnce { try await client.receive(from: name, demand).messages }
            } catch QueueError.cancelled {
                return []
            }
        }
        guard waitMs > 0 else { return try await take() }
        let wait = LongWait()
        let messages = try await wait.run(for: request.call, in: request.service.context, take)
        guard wait.hasClientLeft, !messages.isEmpty else { return messages }
        // If this fails, the messages come back at their deadline.
        _ = try? await client.release(messages.map(\.receipt), in: name)
        return []
    }

    private func output(of message: QueueMessage, in queue: QueueDescription) throws(SQSError) -> SQSOutput {
        let (record, position) = (message.record, message.position)
        var attributes = MessageAttributes()
        if !attributePatterns.isEmpty, let stored = record[.attributes].flatMap(MessageAttributes.init(header:)) {
            attributes = stored
            attributes.select(attributePatterns)
        }
        let text = SQSText.text(record.value)
        if text == nil { attributes.set(.init(name: "stormo-encoding", type: "String", value: Array("base64".utf8))) }
        let body = text ?? Base64.encode(record.value)
        var members: SQSOutput.Members = [
            (
                "MessageId",
                .text(record.text(of: .id) ?? MessageNumbers.id(queue.id, UInt64(position.partition), position.offset))
            ),
            ("ReceiptHandle", .text(message.receipt.description)),
            ("MD5OfBody", .text(try SQSDigest.md5.text(of: text == nil ? Array(body.utf8) : record.value))),
            ("Body", .text(body)),
        ]
        let system = systemNames.isEmpty ? [] : systemAttributes(of: message, isOrdered: queue.configuration.isOrdered)
        if !system.isEmpty { members.append(("Attributes", .map(element: "Attribute", system))) }
        if !attributes.isEmpty {
            members += [
                ("MD5OfMessageAttributes", .text(try attributes.digest())), ("MessageAttributes", attributes.output),
            ]
        }
        return .structure(members)
    }

    private func systemAttributes(of message: QueueMessage, isOrdered: Bool) -> SQSOutput.Members {
        let (record, wantsAll) = (message.record, systemNames.contains("All"))
        var members: SQSOutput.Members = []
        func add(_ name: String, _ value: @autoclosure () -> String?) {
            if wantsAll || systemNames.contains(name), let value = value() { members.append((name, .text(value))) }
        }
        add("SenderId", SQSAddress.account)
        add("SentTimestamp", String(record.timestampMs))
        add("ApproximateReceiveCount", String(message.attempt))
        add("ApproximateFirstReceiveTimestamp", String(request.client.timeOfDayMs))
        add("MessageGroupId", record.text(of: .group) ?? (isOrdered ? record.key.flatMap(SQSText.text) : nil))
        add("MessageDeduplicationId", record.text(of: .deduplication))
        add("AWSTraceHeader", record.text(of: .trace))
        add("DeadLetterQueueSourceArn", DeadLetter(record).map { SQSAddress.arn(of: $0.group) })
        if let place = record.text(of: .place).flatMap({ UInt8($0) }),
            let version = record.text(of: .version).flatMap({ Ballot($0) })
        {
            add("SequenceNumber", MessageNumbers.sequenceNumber(version, place: place))
        }
        return members
    }
}
