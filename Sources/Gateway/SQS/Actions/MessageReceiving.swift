import JSON
import StormoClient
import Wire
import WireTransport

/// `ReceiveMessage`. ``SQSExchange`` turns its transient failures into empty responses.
struct MessageReceiving: Sendable {
    private static let firstReceiveName = "ApproximateFirstReceiveTimestamp"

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
        let messages = try await takeListedMessages(from: queue)
        guard !messages.isEmpty else { return [] }
        let firstReceivesMs =
            wants(Self.firstReceiveName) ? await FirstReceives(request: request, queue: queue).times(of: messages) : []
        let render: @Sendable () throws -> SQSOutput.Members = {
            let outputs = try messages.enumerated().map { place, message in
                try output(of: message, in: queue, firstReceiveMs: firstReceivesMs.dropFirst(place).first)
            }
            return [("Messages", .list(element: "Message", outputs))]
        }
        let isSmall = messages.reduce(0) { $0 + $1.record.encodedCount } <= GatewayMemory.smallBytesMax
        // Digests of megabytes would hold up the loop's other connections.
        return isSmall ? try render() : try await Task.detached(operation: render).value
    }

    /// Lists the client as a worker of the queue, and as the holder of its messages.
    private func takeListedMessages(from queue: QueueDescription) async throws -> [QueueMessage] {
        let visit = request.service.context.attendance.begin(request.call, at: [.queue(queue.name)])
        var messages: [QueueMessage] = []
        defer { visit.end(holding: messages, of: queue.name) }
        messages = try await takeMessages(from: queue)
        return messages
    }

    private func takeMessages(from queue: QueueDescription) async throws -> [QueueMessage] {
        let (client, name) = (request.client, request.queueName)
        let waitMs = UInt64(waitSeconds ?? QueueSettings(queue.configuration).waitSeconds) * 1_000
        let ackWaitMsMin = queue.configuration.ownsTopic ? 0 : QueueLimits.ackWaitMs.lowerBound
        var demand = try QueueDemand(
            max: max, waitMs: waitMs, ackWaitMs: visibilitySeconds.map { Swift.max(ackWaitMsMin, UInt64($0) * 1_000) })
        if queue.configuration.ownsTopic { demand.fillBatches() }
        var deadline = request.deadline.offLoop
        deadline.atMs += waitMs
        let take: @Sendable () async throws -> [QueueMessage] = { [deadline, demand] in
            do {
                return try await deadline.runOnce { try await client.receive(from: name, demand).messages }
            } catch QueueError.cancelled {
                return []
            }
        }
        guard waitMs > 0 else { return try await take() }
        let wait = LongWait()
        // If this fails, the messages come back at their deadline.
        func release(_ messages: [QueueMessage]) async {
            if !messages.isEmpty { _ = try? await client.release(messages.map(\.receipt), in: name) }
        }
        let messages = try await wait.run(for: request.call, in: request.service.context, take, release: release)
        guard wait.hasClientLeft else { return messages }
        await release(messages)
        return []
    }

    private func output(of message: QueueMessage, in queue: QueueDescription, firstReceiveMs: UInt64?) throws(SQSError)
        -> SQSOutput
    {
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
        let system =
            systemNames.isEmpty
            ? []
            : systemAttributes(of: message, isOrdered: queue.configuration.isOrdered, firstReceiveMs: firstReceiveMs)
        if !system.isEmpty { members.append(("Attributes", .map(element: "Attribute", system))) }
        if !attributes.isEmpty {
            members += [
                ("MD5OfMessageAttributes", .text(try attributes.digest())), ("MessageAttributes", attributes.output),
            ]
        }
        return .structure(members)
    }

    /// Celery spells the name for all attributes in capitals.
    private func wants(_ name: String) -> Bool { systemNames.contains { $0 == name || $0 == "All" || $0 == "ALL" } }

    private func systemAttributes(of message: QueueMessage, isOrdered: Bool, firstReceiveMs: UInt64?)
        -> SQSOutput.Members
    {
        let (record, origin) = (message.record, DeadLetter(message.record))
        var members: SQSOutput.Members = []
        func add(_ name: String, _ value: @autoclosure () -> String?) {
            if wants(name), let value = value() { members.append((name, .text(value))) }
        }
        add("SenderId", SQSAddress.account)
        add("SentTimestamp", String(record.timestampMs))
        add("ApproximateReceiveCount", String(message.attempt + Int(UInt16(clamping: origin?.attempts ?? 0))))
        add(Self.firstReceiveName, firstReceiveMs.map { String($0) })
        add("MessageGroupId", record.text(of: .group) ?? (isOrdered ? record.key.flatMap(SQSText.text) : nil))
        add("MessageDeduplicationId", record.text(of: .deduplication))
        add("AWSTraceHeader", record.text(of: .trace))
        add("DeadLetterQueueSourceArn", origin.map { SQSAddress.arn(of: $0.group) })
        if let place = record.text(of: .place).flatMap({ UInt8($0) }),
            let version = record.text(of: .version).flatMap({ Ballot($0) })
        {
            add("SequenceNumber", MessageNumbers.sequenceNumber(version, place: place))
        }
        return members
    }
}
