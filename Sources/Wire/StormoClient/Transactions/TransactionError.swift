import Wire

/// Why a transaction has no result. An entry is named as in `writes[2]`.
package enum TransactionError: Error, Hashable, Sendable {
    case invalid(entry: String, String)
    /// The entry is the first one beyond a limit.
    case tooLarge(entry: String, String)
    case unknownTopic(entry: String, topic: String)
    case queue(entry: String, QueueError)
    case cluster(ClientError)

    /// The same failure as the public interface reports it.
    package var clientError: ClientError {
        switch self {
        case .invalid(let entry, let detail): .refused(.invalid, "\(entry): \(detail)")
        case .tooLarge(let entry, let detail): .refused(.transactionTooLarge, "\(entry): \(detail)")
        case .unknownTopic(let entry, let topic): .refused(.unknownTopic, "\(entry): topic '\(topic)' does not exist")
        case .cluster(let error), .queue(_, .cluster(let error)): error
        case .queue(let entry, let error): .refused(.invalid, "\(entry): \(error)")
        }
    }
}
