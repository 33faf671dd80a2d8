import StormoClient

/// The attributes that a client can give a queue.
enum QueueAttribute: String, CaseIterable, Sendable {
    case visibilityTimeout = "VisibilityTimeout"
    case retention = "MessageRetentionPeriod"
    case maximumSize = "MaximumMessageSize"
    case delay = "DelaySeconds"
    case receiveWait = "ReceiveMessageWaitTimeSeconds"
    case redrivePolicy = "RedrivePolicy"
    case fifo = "FifoQueue"
    case contentDeduplication = "ContentBasedDeduplication"
    case deduplicationScope = "DeduplicationScope"
    case throughputLimit = "FifoThroughputLimit"
    case policy = "Policy"
    case redriveAllowPolicy = "RedriveAllowPolicy"
    case kmsKey = "KmsMasterKeyId"
    case kmsReusePeriod = "KmsDataKeyReusePeriodSeconds"
    case encryption = "SqsManagedSseEnabled"

    /// The value of a queue that was given none. An empty one is not shown.
    var defaultValue: String {
        switch self {
        case .visibilityTimeout: "30"
        case .retention: "345600"
        case .maximumSize: "1048576"
        case .delay, .receiveWait: "0"
        case .fifo, .contentDeduplication, .encryption: "false"
        case .deduplicationScope: "queue"
        case .throughputLimit: "perQueue"
        case .redrivePolicy, .policy, .redriveAllowPolicy, .kmsKey, .kmsReusePeriod: ""
        }
    }

    var isOnlyForFIFO: Bool { [.fifo, .contentDeduplication, .deduplicationScope, .throughputLimit].contains(self) }

    /// Validates a value, and returns its one spelling, by which values are compared.
    func normalized(_ text: String) throws(SQSError) -> String {
        switch self {
        case .visibilityTimeout: return try number(text, in: SQSLimits.visibilitySeconds)
        case .retention: return try number(text, in: 60...1_209_600)
        case .maximumSize: return try number(text, in: 1_024...1_048_576)
        case .delay: return try number(text, in: SQSLimits.delaySeconds)
        case .receiveWait: return try number(text, in: SQSLimits.waitSeconds)
        case .kmsReusePeriod: return text.isEmpty ? "" : try number(text, in: 0...86_400)
        case .fifo, .contentDeduplication: return try choice(text.lowercased(), "true", "false")
        case .deduplicationScope: return try choice(text, "queue", "messageGroup")
        case .throughputLimit: return try choice(text, "perQueue", "perMessageGroupId")
        case .redrivePolicy: return text.isEmpty ? "" : try RedrivePolicy(text).text
        case .policy, .redriveAllowPolicy, .kmsKey, .encryption:
            guard text.isEmpty || text.lowercased() == defaultValue else {
                throw .unsupported("the attribute \(rawValue)")
            }
            return defaultValue
        }
    }

    /// A queue's value, except for the retention, which is its topic's. The native settings decide where there are any.
    func value(in configuration: QueueConfiguration) -> String {
        let stored = configuration.attributes[rawValue] ?? defaultValue
        switch self {
        case .visibilityTimeout: return String((configuration.ackWaitMs + 999) / 1_000)
        case .fifo: return String(configuration.isOrdered)
        case .redrivePolicy:
            guard let policy = RedrivePolicy(configuration) else { return "" }
            return (try? RedrivePolicy(stored)) == policy ? stored : policy.text
        default: return stored
        }
    }

    private func number(_ text: String, in range: ClosedRange<Int>) throws(SQSError) -> String {
        if let number = Int(text), range.contains(number) { return String(number) }
        throw .invalid(
            rawValue, expected: "\(range.lowerBound) to \(range.upperBound)", found: text, as: .invalidAttributeValue)
    }

    private func choice(_ text: String, _ words: String...) throws(SQSError) -> String {
        if words.contains(text) { return text }
        throw .invalid(rawValue, expected: words.joined(separator: " or "), found: text, as: .invalidAttributeValue)
    }
}

/// The attributes that sends and receives depend on.
struct QueueSettings {
    let isFIFO: Bool
    let delaySeconds: Int
    let waitSeconds: Int
    let messageBytesMax: Int
    let deduplicatesByContent: Bool
    let deduplicatesPerGroup: Bool

    init(_ configuration: QueueConfiguration) {
        func value(_ attribute: QueueAttribute) -> String { attribute.value(in: configuration) }
        isFIFO = configuration.isOrdered
        delaySeconds = Int(UInt16(value(.delay)) ?? 0)
        waitSeconds = Int(UInt16(value(.receiveWait)) ?? 0)
        messageBytesMax = min(Int(value(.maximumSize)) ?? .max, SQSLimits.messageBytesMax)
        deduplicatesByContent = value(.contentDeduplication) == "true"
        deduplicatesPerGroup = value(.deduplicationScope) == "messageGroup"
    }
}
