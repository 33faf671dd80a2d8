/// The actions that the gateway serves.
enum SQSAction: String, Sendable, CaseIterable {
    case sendMessage = "SendMessage"
    case sendMessageBatch = "SendMessageBatch"
    case receiveMessage = "ReceiveMessage"
    case deleteMessage = "DeleteMessage"
    case deleteMessageBatch = "DeleteMessageBatch"
    case changeMessageVisibility = "ChangeMessageVisibility"
    case changeMessageVisibilityBatch = "ChangeMessageVisibilityBatch"
    case getQueueURL = "GetQueueUrl"
    case getQueueAttributes = "GetQueueAttributes"
    case listQueueTags = "ListQueueTags"
    case listDeadLetterSourceQueues = "ListDeadLetterSourceQueues"
    case listQueues = "ListQueues"
    case createQueue = "CreateQueue"
    case deleteQueue = "DeleteQueue"
    case purgeQueue = "PurgeQueue"
    case setQueueAttributes = "SetQueueAttributes"
    case tagQueue = "TagQueue"
    case untagQueue = "UntagQueue"
    case startMessageMoveTask = "StartMessageMoveTask"
    case cancelMessageMoveTask = "CancelMessageMoveTask"
    case listMessageMoveTasks = "ListMessageMoveTasks"

    private static let unsupported = ["AddPermission", "RemovePermission"]

    init(name: String?) throws(SQSError) {
        guard let name else {
            throw SQSError(.missingAction, "the request has neither X-Amz-Target nor the field Action")
        }
        guard let action = Self(rawValue: name) else {
            if Self.unsupported.contains(name) { throw .unsupported(name) }
            throw SQSError(.invalidAction, "\(SQSError.quoted(name)) is not an action of SQS")
        }
        self = action
    }

    /// What the client needs for the action's queue; nil if it has none.
    var right: SQSRight? {
        switch self {
        case .sendMessage, .sendMessageBatch: .send
        case .receiveMessage, .deleteMessage, .deleteMessageBatch, .changeMessageVisibility,
            .changeMessageVisibilityBatch:
            .receive
        case .getQueueURL, .getQueueAttributes, .listQueueTags, .listDeadLetterSourceQueues: .describe
        case .createQueue, .deleteQueue, .purgeQueue, .setQueueAttributes, .tagQueue, .untagQueue: .manage
        case .listQueues: nil
        case .startMessageMoveTask, .cancelMessageMoveTask: .manage
        case .listMessageMoveTasks: .describe
        }
    }

    var isBatch: Bool {
        self == .sendMessageBatch || self == .deleteMessageBatch || self == .changeMessageVisibilityBatch
    }
}
