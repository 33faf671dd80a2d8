import Wire

/// Why a transaction has no result. An entry is named as in `writes[2]`.
package enum TransactionError: Error, Hashable, Sendable {
    case invalid(entry: String, String)
    /// The entry is the first one beyond a limit.
    case tooLarge(entry: String, String)
    case unknownTopic(entry: String, topic: String)
    case queue(entry: String, QueueError)
    case cluster(ClientError)
    /// An earlier attempt with the same idempotency key was refused. Its cause is nil once it no longer holds.
    indirect case stored(TransactionError?)

    /// Stands for a cause that no longer holds.
    package static let formerCause = "a topic or queue was missing, or a limit was exceeded"

    /// Whether the transaction was refused for what it is or what it found, and not for a failure of the cluster.
    var isRefusal: Bool {
        switch self {
        case .invalid, .tooLarge, .unknownTopic: true
        case .cluster(.refused(let code, _)), .queue(_, .cluster(.refused(let code, _))):
            [.invalid, .unknownTopic, .partitionOutOfRange, .transactionTooLarge].contains(code)
        case .cluster, .queue(_, .cluster), .queue(_, .cancelled), .stored: false
        case .queue: true
        }
    }

    /// The same failure as the public interface reports it.
    package var clientError: ClientError {
        switch self {
        case .invalid(let entry, let detail): .refused(.invalid, "\(entry): \(detail)")
        case .tooLarge(let entry, let detail): .refused(.transactionTooLarge, "\(entry): \(detail)")
        case .unknownTopic(let entry, let topic): .refused(.unknownTopic, "\(entry): topic '\(topic)' does not exist")
        case .cluster(let error), .queue(_, .cluster(let error)): error
        case .queue(let entry, let error): .refused(.invalid, "\(entry): \(error)")
        case .stored(let cause): Self.replayed(cause?.clientError)
        }
    }

    private static func replayed(_ cause: ClientError?) -> ClientError {
        guard case .refused(let code, let detail)? = cause else {
            return .refused(.idempotencyKeyReused, formerCause + IdempotencyClaim.storedRefusalNote)
        }
        return .refused(code, detail + IdempotencyClaim.storedRefusalNote)
    }
}
