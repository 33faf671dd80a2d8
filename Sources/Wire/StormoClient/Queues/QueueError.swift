/// Why an operation on a work queue failed.
public enum QueueError: Error, Hashable, Sendable, CustomStringConvertible {
    /// An argument that can be out of range.
    public enum Argument: String, Hashable, Sendable {
        case name, topic, attempts, backoff, max, wait, delay, receipts, partition
        case ackWait = "ack wait"
        case deadLetterTopic = "dead-letter topic"
        case ordered, queues, ids, limit
        case longestRun = "longest run"
    }

    /// No queue has this name.
    case unknownQueue(String)
    /// A queue of this name exists with other settings.
    case conflict(queue: String, existing: QueueConfiguration)
    /// The queue's topic was deleted. A new topic of the same name is another topic: delete the queue and create it again.
    case topicDeleted(queue: String, topic: String)
    /// The receipt at this index of the request was not issued by this queue. No receipt of the request was applied.
    case invalidReceipt(queue: String, index: Int)
    /// An argument is out of range; the text says what was expected and what was found. Nothing was changed.
    case invalid(Argument, String)
    /// The task was cancelled while it waited for messages. It holds none.
    case cancelled
    /// The cluster failed the request. Ack, nack, extend and reject can be repeated safely, also after `outcomeUnknown`.
    case cluster(ClientError)

    /// One line that names the cause.
    public var description: String {
        switch self {
        case .unknownQueue(let queue): "queue '\(queue)' does not exist"
        case .conflict(let queue, let existing):
            "queue '\(queue)' exists with other settings, on topic '\(existing.topic)': change them with 'stormo queue alter' or PATCH /queues/\(queue), or choose another name"
        case .topicDeleted(let queue, let topic):
            "topic '\(topic)' of queue '\(queue)' was deleted: delete the queue and create it again"
        case .invalidReceipt(let queue, let index): "the receipt at index \(index) was not issued by queue '\(queue)'"
        case .invalid(let argument, let detail): "invalid \(argument.rawValue): \(detail)"
        case .cancelled: "the wait for messages was cancelled"
        case .cluster(let error): error.description
        }
    }
}

extension QueueError {
    /// The same failure of a request that has changed something, which only `outcomeUnknown` admits.
    var afterPartialEffect: QueueError {
        guard case .cluster(let cause) = self, !cause.isOutcomeUnknown else { return self }
        return .cluster(.outcomeUnknown("only a part of the request is done, and a repetition does the rest: \(cause)"))
    }
}

/// Runs an operation of the client on behalf of a queue.
func inCluster<T>(
    isolation: isolated (any Actor)? = #isolation, _ body: () async throws(ClientError) -> T
) async throws(QueueError) -> T {
    do throws(ClientError) { return try await body() } catch { throw .cluster(error) }
}
