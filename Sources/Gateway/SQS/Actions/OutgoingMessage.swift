import StormoClient
import Wire

/// A validated message to send.
struct OutgoingMessage: Sendable {
    /// What a message has only in a FIFO queue.
    struct Order: Sendable {
        let group: String
        let deduplicationID: String
    }

    let id: String
    private(set) var record: Record
    let delaySeconds: Int
    /// Its size as SQS counts it.
    let byteCount: Int
    private(set) var order: Order?
    /// The digests for the response.
    private(set) var digests: SQSOutput.Members

    /// `trace` is the request's trace header, which applies unless the message has its own.
    init(_ input: SQSInput, id: String, trace: String? = nil, nowMs: UInt64, settings: QueueSettings) throws(SQSError) {
        let body = try input.requiredText("MessageBody")
        guard SQSText.isCarried(body) else {
            throw SQSError(
                .invalidMessageContents, "the body has a control character, U+FFFE or U+FFFF: encode it, as with base64"
            )
        }
        let attributes = try MessageAttributes(input.map("MessageAttributes", element: "MessageAttribute"))
        self.id = id
        delaySeconds = try input.integer("DelaySeconds", in: SQSLimits.delaySeconds) ?? settings.delaySeconds
        byteCount = body.utf8.count + attributes.byteCount
        record = Record(key: nil, value: Array(body.utf8), timestampMs: nowMs)
        digests = [("MD5OfMessageBody", .text(try SQSDigest.md5.text(of: record.value)))]
        record.add(.id, Array(id.utf8))
        if !attributes.isEmpty {
            record.add(.attributes, attributes.output.json)
            digests.append(("MD5OfMessageAttributes", .text(try attributes.digest())))
        }
        try addTrace(input)
        // A proxy may have added the header, so a bad one is no reason to refuse the message.
        if record[.trace] == nil, let trace, (1...SQSLimits.traceBytesMax).contains(trace.utf8.count) {
            record.add(.trace, Array(trace.utf8))
        }
        try addOrder(input, settings)
        guard byteCount <= settings.messageBytesMax, record.encodedCount <= ScheduleLimits.recordBytesMax else {
            let found =
                byteCount > settings.messageBytesMax
                ? "\(byteCount)" : "\(record.encodedCount) with its encoded attributes"
            throw SQSError(
                .invalidParameterValue,
                "a message of this queue has at most \(settings.messageBytesMax) bytes, found \(found)")
        }
    }

    private mutating func addTrace(_ input: SQSInput) throws(SQSError) {
        let system = try MessageAttributes(input.map("MessageSystemAttributes", element: "MessageSystemAttribute"))
        for trace in system.all {
            guard trace.name == "AWSTraceHeader", trace.type == "String", trace.value.count <= SQSLimits.traceBytesMax
            else {
                throw .invalid(
                    "MessageSystemAttributes",
                    expected: "only AWSTraceHeader, a String of up to \(SQSLimits.traceBytesMax) bytes",
                    found: trace.name)
            }
            record.add(.trace, trace.value)
            digests.append(("MD5OfMessageSystemAttributes", .text(try system.digest())))
        }
    }

    private mutating func addOrder(_ input: SQSInput, _ settings: QueueSettings) throws(SQSError) {
        let (group, given) = (
            try Self.label("MessageGroupId", in: input), try Self.label("MessageDeduplicationId", in: input)
        )
        if let group { record.add(.group, Array(group.utf8)) }
        guard settings.isFIFO else {
            guard given == nil else {
                throw SQSError(.invalidParameterValue, "only a FIFO queue takes a MessageDeduplicationId")
            }
            return
        }
        guard let group else { throw .missing("MessageGroupId") }
        guard delaySeconds == 0 else {
            throw SQSError(.invalidParameterValue, "a message of a FIFO queue cannot have DelaySeconds")
        }
        guard given != nil || settings.deduplicatesByContent else {
            throw SQSError(
                .invalidParameterValue,
                "the message needs a MessageDeduplicationId, because its queue has no ContentBasedDeduplication")
        }
        let deduplicationID = if let given { given } else { try SQSDigest.sha256.text(of: record.value) }
        record.key = Array(group.utf8)
        record.add(.deduplication, Array(deduplicationID.utf8))
        order = Order(group: group, deduplicationID: deduplicationID)
    }

    private static func label(_ name: String, in input: SQSInput) throws(SQSError) -> String? {
        guard let text = try input.text(name), !text.isEmpty else { return nil }
        guard text.utf8.count <= 128, text.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else {
            throw .invalid(name, expected: "up to 128 letters, digits and punctuation marks of ASCII", found: text)
        }
        return text
    }
}
