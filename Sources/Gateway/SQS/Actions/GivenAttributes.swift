import StormoClient

/// The validated attributes of a `CreateQueue` or `SetQueueAttributes`.
struct GivenAttributes: Sendable {
    /// Normalized, except for a redrive policy, which tools expect back as they wrote it.
    private var values: [QueueAttribute: String] = [:]

    init(_ input: SQSInput) throws(SQSError) {
        for (name, value) in try input.map("Attributes", element: "Attribute") {
            guard let attribute = QueueAttribute(rawValue: name) else {
                throw SQSError(.invalidAttributeName, "\(SQSError.quoted(name)) is not an attribute that can be set")
            }
            let text = try value.asScalar(name)
            let normalized = try attribute.normalized(text)
            values[attribute] =
                attribute == .redrivePolicy && text.utf8.count <= SQSLimits.attributeBytesMax ? text : normalized
        }
    }

    var isFIFO: Bool? { values[.fifo].map { $0 == "true" } }
    var retentionMs: UInt64? { values[.retention].map(Self.milliseconds) }
    var redrivePolicy: RedrivePolicy? { values[.redrivePolicy].flatMap { try? RedrivePolicy($0) } }

    static let defaultRetentionMs = milliseconds(QueueAttribute.retention.defaultValue)

    /// Throws for an attribute that this kind of queue cannot have.
    func check(forFIFO isFIFO: Bool) throws(SQSError) {
        guard self.isFIFO ?? isFIFO == isFIFO else {
            throw SQSError(.invalidAttributeValue, "FifoQueue cannot be changed")
        }
        for attribute in QueueAttribute.allCases
        where values[attribute] ?? attribute.defaultValue != attribute.defaultValue {
            if isFIFO, attribute == .delay { throw .unsupported("DelaySeconds on a FIFO queue") }
            if !isFIFO, attribute.isOnlyForFIFO {
                throw SQSError(.invalidAttributeName, "only a FIFO queue has the attribute \(attribute.rawValue)")
            }
        }
    }

    func apply(to configuration: inout QueueConfiguration) {
        for (attribute, value) in values {
            switch attribute {
            case .fifo, .retention: break
            case .visibilityTimeout: configuration.ackWaitMs = Self.milliseconds(value)
            default: configuration.attributes[attribute.rawValue] = value == attribute.defaultValue ? nil : value
            }
        }
        guard values[.redrivePolicy] != nil else { return }
        configuration.attemptsMax = redrivePolicy?.receivesMax ?? QueueConfiguration.unlimitedAttempts
        configuration.deadLetterTopic = redrivePolicy.map { SQSAddress.topic(of: $0.target) }
    }

    /// The first given attribute that an existing queue has another value of.
    func difference(from configuration: QueueConfiguration, retentionMs: UInt64?) -> QueueAttribute? {
        QueueAttribute.allCases.first { attribute in
            guard let given = values[attribute] else { return false }
            return switch attribute {
            case .retention: retentionMs != self.retentionMs
            case .redrivePolicy: RedrivePolicy(configuration) != redrivePolicy
            default: attribute.value(in: configuration) != given
            }
        }
    }

    private static func milliseconds(_ validSeconds: String) -> UInt64 { (UInt64(validSeconds) ?? 0) * 1_000 }
}
