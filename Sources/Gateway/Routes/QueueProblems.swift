import HTTPTypes
import JSON
package import StormoClient

extension QueueError: ProblemConvertible {
    package var problem: Problem {
        switch self {
        case .unknownQueue: .notFound("queue", description)
        case .conflict: .conflict("queue_exists", description)
        case .topicDeleted: .conflict("topic_deleted", description)
        case .invalidReceipt(let queue, let index):
            Problem(
                .unprocessableContent, "invalid_receipt", "A receipt is not valid",
                "\(description); no receipt of this request was applied",
                errors: [FieldError(field: "receipts[\(index)]", detail: "was not issued by queue '\(queue)'")])
        case .invalid(let argument, let detail): .invalidBody([FieldError(field: argument.field, detail: detail)])
        case .cancelled: Problem(ClientError.closed)
        case .cluster(let error): Problem(error)
        }
    }
}

extension QueueError.Argument {
    /// The name in a request.
    fileprivate var field: String {
        switch self {
        case .name, .topic, .max, .receipts, .partition, .ordered, .queues, .ids, .limit: rawValue
        case .longestRun: "max_run_sec"
        case .attempts: "max_attempts"
        case .backoff: "backoff_sec"
        case .wait: "wait_ms"
        case .delay: "delay_sec"
        case .ackWait: "ack_wait_sec"
        case .deadLetterTopic: "dead_letter_topic"
        }
    }
}
