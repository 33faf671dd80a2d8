import HTTPTypes
import StormoClient
import Wire

extension Schema {
    /// The partitions that a response leaves out.
    static let skippedPartitions = list(object([.required("partition", .count), .required("reason", .text)]))

    fileprivate static func attendee(_ name: String, _ more: [Member] = []) -> Schema {
        object([.required("name", .text, name), .required("address", .text), .required("gateway", .text)] + more)
    }

    fileprivate static let foundRecord = object(
        [
            .required("id", .text, "`PARTITION@OFFSET`, which is its id in every queue of the topic."),
            .required("published_at", .moment, "When it was appended."),
        ] + recordMembers
    ).named("FoundRecord")

    private static let deadLetter = object([
        .required("topic", .text), .required("id", .text), .required("dead_at", .moment),
        .required("open", .flag, "False once it was redriven or discarded."),
    ])

    private static let messageState: [Member] = [
        .required("id", .text), .required("topic", .text), .required("state", .words(MessageReport.State.self)),
        .required("attempt", .count.orNull, "Its deliveries so far; null once the queue has forgotten them."),
        .required("published_at", .moment.orNull, "Null if the topic has removed the record."),
        .optional("records_ahead", .count, "Ready: earlier records of its partition that the queue has not read."),
        .optional("waits_for", .text, "Blocked: the id of the earliest unsettled message of its key."),
        .optional("deliver_at", .moment, "Delayed: the end of its delay."),
        .optional("delivered_at", .moment.orNull, "In flight: when its worker got it."),
        .optional("deadline", .moment, "In flight: when it is delivered again."),
        .optional("worker", attendee("Its account.").orNull, "In flight: null if no gateway reports its worker."),
        .optional("reason", .text, "The reason of its dead letter, or of a nack with a delay of 5 s or more."),
        .optional("dead_letter", deadLetter, "Dead or settled: its latest dead letter."),
        .optional("dead_letter_unknown", .flag, "Settled: true if not all dead letters could be searched."),
        .optional("outcome", .words(MessageReport.Outcome.self), "Settled: `unknown` may also be discarded or lost."),
        .optional("dropped_at", .moment, "Purged or skipped: when the purge or the seek began."),
    ]

    fileprivate static let messageReport = object(messageState + recordMembers.map { .optional($0.name, $0.schema) })
        .named("MessageState")
}

// The operations of InspectionRoutes.
extension Operation {
    static func searchRecords(_ limits: GatewayLimits) -> Operation {
        let text = Schema.text(1...RecordFilter.bytesMax)
        let progress: [Schema.Member] = [
            .required("searched", .count, "The offsets that this request has passed."),
            .required("remaining", .count, "The offsets that are left."),
            .required("skipped", .skippedPartitions, "Partitions that could not be read. Later pages omit them."),
        ]
        return Operation(
            "searchRecords", .topics, "Searches a topic's records, the newest of each partition first.",
            details:
                "A request reads for a second or \(RecordSearch.bytesMax >> 20) MiB at most, so a page may be empty. Repeat it with `cursor` and the same conditions until `next_cursor` is null. Without a condition it returns the newest records.",
            parameters: [
                topicName, .query("key", text, "Only records with exactly this key."),
                .query(
                    "contains", text,
                    "Only records with this text in their key, value or a header's value. JSON's escapes are also compared decoded, as is a JSON object in Base64."
                ),
                .query("since", .time, "Only records appended at or after this time."),
                .query("before", .time, "Only records appended before this time."), .limit(limits), .cursor,
            ],
            answers: [.json(.page(of: .foundRecord, progress)), unknownTopic, invalidTopic])
    }

    static let readMessage = Operation(
        "readMessage", .queues, "Returns the state of one message, without taking it.",
        details:
            "`blocked` waits for an earlier message of its key, and `dying` for its dead letter to be stored. `settled` has left the queue, and `outcome` says how. `before_start` was published before the queue's start. In these two states, a client with grants sees the record only with `read` for the topic.",
        parameters: [queueName, .path("id", .text(matching: "^[0-9]{1,4}@[0-9]{1,16}$"), "`PARTITION@OFFSET`.")],
        answers: [
            .json(.messageReport), .problem(.notFound, "message_not_found", "the topic never had this record"),
            unknownQueue, topicDeleted, invalidQueue,
        ])

    static let listWorkers = Operation(
        "listWorkers", .queues, "Lists the clients that receive from a queue through a gateway.",
        details:
            "A worker is listed while it waits or holds a message, and for 30 s after its last receive. The workers of other gateways are up to 10 s old.",
        parameters: [queueName],
        answers: [
            .json(
                .object([
                    .required("items", .list(worker)),
                    .required("complete", .flag, "False while the cluster refuses the gateway's reports."),
                ])), unknownQueue, invalidQueue,
        ])

    private static let worker = Schema.attendee(
        "Its account.",
        [
            .required("waiting", .count, "Its receives that wait at present."), .required("seen_at", .moment),
            .required("messages", .list(.text), "The ids of the messages that it holds."),
        ]
    ).named("Worker")

    static let readQueueHistory = Operation(
        "readQueueHistory", .queues, "Returns a queue's counts of the last hour, oldest first.",
        details: "Each gateway samples the first \(QueueHistories.queuesMax) queues by name, from its own start on.",
        parameters: [queueName],
        answers: [
            .json(.object([.required("interval_ms", .count), .required("samples", .list(queueSample))])), unknownQueue,
            invalidQueue,
        ])

    private static let queueSample = Schema.object([
        .required("time", .moment), .required("ready", .count.orNull), .required("in_flight", .count),
        .required("delayed", .count), .required("settled", .count), .required("dead", .count),
    ])

    static func listLocks(_ limits: GatewayLimits) -> Operation {
        let lock = Schema.object([
            .required("name", .text), .required("owner", .text), .required("expires_at", .moment.orNull),
            .required("waiters", .list(.attendee("The owner that it has given.")), "Clients that wait at a gateway."),
        ])
        return Operation(
            "listLocks", .keys, "Lists the held locks by name, with their owners and waiters.",
            details: "The response never contains a token. The waiters of other gateways are up to 10 s old.",
            parameters: [
                .query("prefix", .text(0...StormoClient.lockNameBytesMax), "Only locks with this prefix."),
                .limit(limits), .cursor,
            ],
            answers: [.json(.page(of: lock))])
    }
}
