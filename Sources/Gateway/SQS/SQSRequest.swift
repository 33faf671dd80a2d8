import HTTPTypes
import NIOCore
import StormoClient
import Wire
import WireTransport

/// A verified request, whatever its protocol.
final class SQSRequest: Sendable {
    let action: SQSAction
    let input: SQSInput
    let call: Call
    let service: SQSService
    /// A valid name of a native queue; empty for `ListQueues`.
    let queueName: String
    let deadline: SQSDeadline

    init(
        _ action: SQSAction, _ input: SQSInput, call: Call, service: SQSService, startMs: UInt64,
        executor: LoopExecutor?
    ) throws(SQSError) {
        (self.action, self.input, self.call, self.service) = (action, input, call, service)
        deadline = SQSDeadline(atMs: startMs + SQSLimits.retryMs, loop: call.channel.eventLoop, executor: executor)
        queueName = action == .listQueues ? "" : try Self.queueName(of: action, in: input, path: call.record.path)
    }

    private static func queueName(of action: SQSAction, in input: SQSInput, path: Substring) throws(SQSError) -> String
    {
        let name =
            switch action {
            case .createQueue: try QueueManagement.checked(newName: input.requiredText("QueueName"))
            case .getQueueURL: try input.requiredText("QueueName")
            case .startMessageMoveTask, .listMessageMoveTasks:
                SQSText.lastSegment(of: try input.requiredText("SourceArn"))
            case .cancelMessageMoveTask: try MoveTaskHandle(input.requiredText("TaskHandle")).queue
            default: SQSText.lastSegment(of: try input.text("QueueUrl") ?? String(path))
            }
        guard !name.isEmpty else { throw .missing("QueueUrl") }
        guard TopicInfo.isName(name), name.utf8.count <= QueueLimits.nameBytesMax else { throw .noQueue(name) }
        return name
    }

    var client: StormoClient { service.context.client }

    /// Checks the client's right, and returns the action's result; nil for an action that has none.
    func perform() async throws -> SQSOutput.Members? {
        try action.right?.require(of: call.identity, on: queueName)
        let (inquiry, management) = (QueueInquiry(request: self), QueueManagement(request: self))
        switch action {
        case .sendMessage, .sendMessageBatch: return try await deadline.run(MessageSending(self).send)
        case .receiveMessage: return try await MessageReceiving(self).receive()
        case .deleteMessage, .deleteMessageBatch, .changeMessageVisibility, .changeMessageVisibilityBatch:
            return try await deadline.run(MessageSettling(request: self).settle)
        case .getQueueURL: return try await deadline.run(inquiry.url)
        case .getQueueAttributes: return try await deadline.run(inquiry.attributes)
        case .listQueueTags: return try await deadline.run(inquiry.tags)
        case .listQueues: return try await deadline.offLoop.run(inquiry.queues)
        case .listDeadLetterSourceQueues: return try await deadline.offLoop.run(inquiry.deadLetterSources)
        case .listMessageMoveTasks: return try await deadline.run(MessageMoving(request: self).list)
        // These are not abandoned at the deadline: a purge that went on after its response would drop later messages.
        case .createQueue: return try await deadline.retry(management.create)
        case .startMessageMoveTask: return try await deadline.retry(MessageMoving(request: self).start)
        case .cancelMessageMoveTask: return try await deadline.retry(MessageMoving(request: self).cancel)
        case .deleteQueue: try await management.delete()
        case .purgeQueue: try await deadline.retry(management.purge)
        case .setQueueAttributes: try await deadline.retry(management.setAttributes)
        case .tagQueue: try await deadline.retry(management.tag)
        case .untagQueue: try await deadline.retry(management.untag)
        }
        return nil
    }

    /// The queue's definition, which may be cached.
    func queue() async throws -> QueueDescription {
        if let cached = service.cachedQueue(queueName) { cached } else { try await readQueue() }
    }

    func readQueue() async throws -> QueueDescription { try await service.readQueue(queueName) }

    /// Throws 403 unless the client may write a queue's topic, which a native program may have named freely.
    func requireWrite(toTopic topic: String) throws(Problem) {
        try call.identity.require(action.right == .send ? .publish : .write, .topic, topic)
        try service.context.refuseWrite(toTopic: topic)
    }

    func url(of queue: String) -> SQSOutput {
        let isSecure =
            call.header(.forwardedProto).map { $0.hasPrefix("https") } ?? service.context.configuration.isReachedByTLS
        return .text("\(isSecure ? "https" : "http")://\(call.head.headers.host)/\(SQSAddress.account)/\(queue)")
    }
}
