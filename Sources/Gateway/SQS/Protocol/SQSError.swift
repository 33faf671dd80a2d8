/// A refusal in the terms of SQS.
struct SQSError: Error, Sendable, Equatable {
    /// The raw value is the error's name in the JSON protocol.
    enum Kind: String, Sendable {
        case accessDenied = "AccessDenied"
        case batchEntryIDsNotDistinct = "BatchEntryIdsNotDistinct"
        case batchRequestTooLong = "BatchRequestTooLong"
        case emptyBatchRequest = "EmptyBatchRequest"
        case incompleteSignature = "IncompleteSignature"
        case internalFailure = "InternalFailure"
        case invalidAction = "InvalidAction"
        case invalidAttributeName = "InvalidAttributeName"
        case invalidAttributeValue = "InvalidAttributeValue"
        case invalidBatchEntryID = "InvalidBatchEntryId"
        case invalidClientTokenID = "InvalidClientTokenId"
        case invalidMessageContents = "InvalidMessageContents"
        case invalidParameterValue = "InvalidParameterValue"
        case malformedQueryString = "MalformedQueryString"
        case missingAction = "MissingAction"
        case missingAuthenticationToken = "MissingAuthenticationToken"
        case missingParameter = "MissingParameter"
        case queueDoesNotExist = "QueueDoesNotExist"
        case queueNameExists = "QueueNameExists"
        case receiptHandleIsInvalid = "ReceiptHandleIsInvalid"
        case requestThrottled = "RequestThrottled"
        case resourceNotFound = "ResourceNotFoundException"
        case serviceUnavailable = "ServiceUnavailable"
        case signatureDoesNotMatch = "SignatureDoesNotMatch"
        case tooManyEntriesInBatchRequest = "TooManyEntriesInBatchRequest"
        case unsupportedOperation = "UnsupportedOperation"
    }

    let kind: Kind
    let message: String

    init(_ kind: Kind, _ message: String) {
        self.kind = kind
        self.message = message
    }

    static func invalid(_ name: String, expected: String, found: String, as kind: Kind = .invalidParameterValue) -> Self
    {
        Self(kind, "\(name) is not valid: expected \(expected), found \(quoted(found))")
    }

    static func missing(_ name: String) -> Self { Self(.missingParameter, "\(name) is missing or empty") }

    static func unsupported(_ feature: String) -> Self {
        Self(.unsupportedOperation, "Stormo does not support \(feature)")
    }

    /// A client's text, short and on one line.
    static func quoted(_ text: String) -> String { String(text.unicodeScalars.prefix(100)).debugDescription }

    /// The error's name in the Query protocol, which programs compare in both protocols.
    var code: String {
        switch kind {
        case .queueDoesNotExist: "AWS.SimpleQueueService.NonExistentQueue"
        case .queueNameExists: "QueueAlreadyExists"
        case .batchEntryIDsNotDistinct, .batchRequestTooLong, .emptyBatchRequest, .invalidBatchEntryID,
            .tooManyEntriesInBatchRequest, .unsupportedOperation:
            "AWS.SimpleQueueService.\(kind.rawValue)"
        default: kind.rawValue
        }
    }

    var status: Int {
        switch kind {
        case .accessDenied, .invalidClientTokenID, .missingAuthenticationToken, .signatureDoesNotMatch: 403
        case .resourceNotFound: 404
        case .requestThrottled: 429
        case .internalFailure: 500
        case .serviceUnavailable: 503
        default: 400
        }
    }

    /// The side that is at fault.
    var fault: String { status < 500 ? "Sender" : "Receiver" }

    /// Whether the same request may succeed later.
    var isTransient: Bool { kind == .serviceUnavailable || kind == .requestThrottled }
}
