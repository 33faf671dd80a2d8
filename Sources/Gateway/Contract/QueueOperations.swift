import HTTPTypes
import StormoClient
import Wire

extension Operation.Group {
    static let queues = Operation.Group(
        name: "Queues",
        note: "Durable subscriptions to topics, whose messages workers share and acknowledge one by one.")
}

extension Schema {
    fileprivate static func plainName(bytesMax: Int) -> Schema {
        .text(1...bytesMax, pattern: "^[.]*[A-Za-z0-9_-][A-Za-z0-9._-]*$")
    }

    private static let topicName = plainName(bytesMax: WireLimits.nameBytesMax).validated {
        TopicInfo.isName($0.text) ? nil : QueueRoutes.expectedName(bytesMax: WireLimits.nameBytesMax, found: $0.text)
    }

    private static let backoff = list(seconds(msRange: QueueLimits.delayMs), 0...QueueLimits.backoffStepsMax).expecting(
        "at most \(QueueLimits.backoffStepsMax) numbers from 0 to \(QueueLimits.delayMs.upperBound / 1_000)")

    /// The client refuses 0 in both, unless the queue owns its topic.
    fileprivate static let ackWait = seconds(msRange: 0...QueueLimits.ackWaitMs.upperBound)
    private static let attempts = whole(0...QueueLimits.attempts.upperBound)

    fileprivate static let queueSettings = closed([
        .required("topic", topicName, "An existing topic, or a new one with `owns_topic`."),
        .optional(
            "owns_topic", .flag,
            "The topic is created and deleted with the queue, takes no other queue, and keeps only unsettled messages. Default: false."
        ),
        .optional(
            "from", .either([.words(TopicEnd.self), .time]), "Where a new queue starts. Default: `earliest`."),
        .optional(
            "ack_wait_sec", ackWait,
            "A message that is not settled within this time is delivered again. At least 0.1, or 0 with `owns_topic`. Default: 30."
        ),
        .optional(
            "max_attempts", attempts,
            "Deliveries before a message becomes a dead letter. With `owns_topic`, 0 sets no limit. Default: 5."),
        .optional(
            "backoff_sec", backoff,
            "The delay after the first, second and each further nack; the last one repeats. Default: `[1, 10, 60]`."),
        .optional("ordered", .flag, "Hands out the records of one key one at a time, in order. Default: false."),
        .optional(
            "dead_letter_topic", topicName,
            "Created on first use; must differ from `topic`. Default: the queue's name followed by `.dead`."),
        longestRun,
    ])

    private static let longestRun = Member.optional(
        "max_run_sec", seconds(msRange: QueueLimits.runMs).orNull,
        "An attempt fails after this time, however often it was extended. Null, the default, sets no limit.")

    fileprivate static let queueChange = closed([
        .optional("ack_wait_sec", ackWait),
        .optional("max_attempts", attempts),
        .optional("backoff_sec", backoff),
        .optional("dead_letter_topic", topicName, "Letters in the previous topic can no longer be listed or redriven."),
        longestRun, .optional("paused", .flag, "A paused queue takes records and settlements, and delivers nothing."),
    ])

    fileprivate static let queueName = plainName(bytesMax: QueueLimits.nameBytesMax).validated {
        TopicInfo.isName($0.text) ? nil : QueueRoutes.expectedName(bytesMax: QueueLimits.nameBytesMax, found: $0.text)
    }

    private static let messageID = Member.required("id", .text, "The same in every attempt and after every redrive.")

    fileprivate static let peekedState = words(
        [QueueRoutes.readyState] + QueuePage.State.allCases.map(\.rawValue) + [QueueRoutes.copiedState])

    fileprivate static let peekedMessage = object(
        [
            messageID, .required("state", .peekedState),
            .required("attempt", .count, "Its deliveries so far."),
            .optional("age_sec", .number.orNull, "In flight: how long its worker has had it; null if that is unknown."),
            .optional("deadline", .moment, "In flight: when it is delivered again."),
            .optional("deliver_at", .moment, "Delayed: the end of its delay."),
            .optional("reason", .text, "Dead: why. Delayed by 5 s or more: the reason of its nack."),
            .optional("dead_at", .moment, "Dead: when its letter was stored."),
        ] + recordMembers.map { .optional($0.name, $0.schema) }
    ).named("PeekedMessage")

    /// A queue's settings and backlog.
    static let queue = object([
        .required("name", .text), .required("topic", .text), .required("ack_wait_sec", .number),
        .required("max_attempts", .count), .required("backoff_sec", .list(.number)), .required("ordered", .flag),
        .required("dead_letter_topic", .text),
        .required("ready", .count.orNull, "Messages that wait for a worker; null while a partition has no primary."),
        .required("in_flight", .count, "Messages that are with a worker."),
        .required("delayed", .count, "Messages that wait for the end of a nack's delay."),
        .required("dead", .count, "Dead letters since the queue was created."),
        .required("lost", .count, "Records that retention deleted before they were settled."),
        .required(
            "oldest_ready_age_sec", .number.orNull, "The age of the oldest ready message; null if none is known."),
        .required("topic_deleted", .flag, "The topic was deleted, so the queue delivers nothing."),
        .required("max_run_sec", .number.orNull), .required("paused", .flag), .required("owns_topic", .flag),
        .required("settled", .count, "Messages that the queue has finished since its start."),
        .required("dead_open", .count, "Dead letters that were not redriven, discarded or removed by retention."),
        .optional("unattended", .flag, "Present while messages have waited for 15 s and the queue has no worker."),
    ]).named("Queue")

    fileprivate static let message = object(
        [
            .required("receipt", .text, "Identifies this delivery at any gateway."),
            .optional("max_run_sec", .number, "The queue's time limit, which counts from this delivery."),
            .required("attempt", .count, "1 for the first delivery."), messageID, .required("queue", .text),
            .optional(
                "alone", .flag,
                "This message has missed two deadlines, or one before its last attempt. Do not run it beside others."),
        ] + recordMembers
    ).named("Message")
}

// The operations of QueueRoutes and QueueMessageRoutes.
extension Operation {
    static let queueName = Parameter.path(
        "name", .plainName(bytesMax: QueueLimits.nameBytesMax), "Letters, digits, `.`, `_` and `-`; not dots alone."
    ).checked { try QueueRoutes.name($0) }
    static let invalidQueue = Answer.problem(
        .unprocessableContent, "invalid_queue", "the queue name is invalid")
    static let unknownQueue = Answer.problem(.notFound, "queue_not_found", "the queue does not exist")
    static let topicDeleted = Answer.problem(
        .conflict, "topic_deleted", "the queue's topic was deleted; delete the queue and create it again")
    private static let ackWait = Schema.Member.optional(
        "ack_wait_sec", .seconds(msRange: QueueLimits.ackWaitMs),
        "Seconds from now until the messages are delivered again. Default: the queue's setting.")
    private static let demand: [Schema.Member] = [
        .optional("max", .whole(1...QueueLimits.batchMax), "The most messages to take. Default: 1."),
        .optional(
            "max_per_key", .whole(1...QueueLimits.batchMax),
            "The most successive messages of one key from an ordered queue. No other receive gets the key while you hold any of them. Default: 1."
        ),
        .optional("wait_ms", .whole(0...QueueMessageRoutes.waitMsMax), "How long to wait for a message. Default: 0."),
    ]
    private static let receipts = Schema.list(.text, 0...QueueLimits.batchMax)
    private static let invalidReceipt = Answer.problem(
        .unprocessableContent, "invalid_receipt", "the queue did not issue one of the receipts; none was applied")
    private static let reason = Schema.text(0...QueueMessageRoutes.reasonBytesMax)

    static func listQueues(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listQueues", .queues, "Lists queues by name.",
            parameters: [.query("topic", .text, "Only the queues of this topic."), .limit(limits), .cursor],
            answers: [.json(.page(of: .queue))])
    }

    static let readQueue = Operation(
        "readQueue", .queues, "Returns a queue's settings and backlog.", parameters: [queueName],
        answers: [.json(.queue), unknownQueue, invalidQueue])

    static let putQueue = Operation(
        "putQueue", .queues, "Creates a queue.",
        details:
            "Each queue on a topic gets every record. A client with grants also needs `read` for the topic, or `write` to own it, and `write` for the dead-letter topic.",
        parameters: [queueName], body: Schema.queueSettings.example(#"{"topic":"orders","max_attempts":5}"#),
        idempotencyKey: .setsState,
        answers: [
            .json(.queue, "the queue exists with the settings that the request names"),
            .json(.queue, "the queue was created", status: .created, headers: ["Location"]),
            .problem(.notFound, "topic_not_found", "the topic does not exist"),
            .problem(.conflict, "queue_exists", "the queue exists with other settings; `PATCH` changes them"),
            topicDeleted, invalidQueue,
        ])

    static let patchQueue = Operation(
        "patchQueue", .queues, "Changes a queue's settings, or pauses it. Settled messages stay settled.",
        details:
            "A change takes a second, in which the other gateways learn of it. A client with grants also needs `write` for a new dead-letter topic.",
        parameters: [queueName], body: Schema.queueChange.example(#"{"max_attempts":10}"#),
        idempotencyKey: .setsState,
        answers: [.json(.queue), unknownQueue, topicDeleted, invalidQueue])

    static func peekMessages(_ limits: GatewayLimits) -> Operation {
        Operation(
            "peekMessages", .queues, "Shows messages without taking them.",
            details:
                "`copied` lists the unsettled messages that have outlasted their records in the topic. A message with neither a record nor a copy has none of a record's members.",
            parameters: [
                queueName, .query("state", .peekedState, isRequired: true), .limit(limits), .cursor,
            ],
            answers: [
                .json(
                    .page(
                        of: .peekedMessage,
                        [
                            .optional(
                                "until", .text, "Dead: limits a redrive or discard to the letters that exist now."),
                            .optional("skipped", .skippedPartitions, "Ready: the partitions that could not be read."),
                        ])
                ), unknownQueue, topicDeleted, invalidQueue,
            ])
    }

    static let redriveMessages = closing(
        "redriveMessages",
        "Gives dead letters back to this queue only, with their ids, keys and headers, and with all their attempts.")

    static let discardMessages = closing(
        "discardMessages", "Drops dead letters from the queue's list. Their records stay in the dead-letter topic.")

    private static func closing(_ id: String, _ summary: String) -> Operation {
        let ids = Schema.list(.text(matching: "^[0-9]{1,4}@[0-9]{1,16}$"), 0...QueueLimits.batchMax)
        let until = Schema.text(1...DeadLetterBound.bytesMax, pattern: "^[0-9a-f]{16}([.](0|[1-9a-f][0-9a-f]{0,15}))*$")
            .validated {
                DeadLetterBound($0.text) == nil ? "expected the until of an earlier response" : nil
            }
        let result = Schema.object([
            .required("count", .count, "The dead letters that were found."),
            .required("more", .flag, "The request has used up its time. Repeat it with `until` for the rest."),
            .required("until", .text, "The end of the letters that the request covers."),
        ])
        return Operation(
            id, .queues, summary, parameters: [queueName],
            body: Schema.closed([
                .optional("ids", ids, "Message ids. Default: all dead letters."),
                .optional(
                    "until", until, "From an earlier response or the list of dead letters: later letters stay open."),
            ]).example(
                #"{"ids":["0@17"]}"#),
            answers: [.json(result), unknownQueue, topicDeleted, invalidQueue])
    }

    static let deleteQueue = Operation(
        "deleteQueue", .queues,
        "Deletes a queue. Its open dead letters stay, and so does its topic unless the queue owns it.",
        details: "A client with grants also needs `write` for an owned topic.", parameters: [queueName],
        answers: [.empty("it was deleted or did not exist"), invalidQueue])

    static let purgeQueue = Operation(
        "purgeQueue", .queues, "Drops all ready, in-flight and delayed messages. Dead letters stay.",
        details:
            "If the queue owns its topic, scheduled records go too, and a client with grants also needs `write` for the topic. A message that arrives during the request may be dropped.",
        parameters: [queueName],
        answers: [.empty("the messages were dropped"), unknownQueue, topicDeleted, invalidQueue])

    static let seekQueue = Operation(
        "seekQueue", .queues, "Moves a queue to a position, from which every record is delivered afresh.",
        details:
            "A position outside a partition's records becomes their nearer end, and the response has the positions that were taken. A client with grants also needs `read` for the queue's topic.",
        parameters: [queueName], body: .seek().example(#"{"to":"earliest"}"#),
        answers: [
            .json(.object([.required("topic", .text), .required("positions", .list(.position))])), unknownQueue,
            topicDeleted, invalidQueue,
        ])

    static let receiveMessages = Operation(
        "receiveMessages", .queues, "Takes messages. Each is delivered again unless it is settled before its deadline.",
        details:
            "The response is sent as soon as there is a message, and takes no further one after \(QueueLimits.batchBytesMax >> 20) MiB of records. A wait ends early, with no messages, when the gateway shuts down or the client closes its side of the connection. The messages of a lost response come back at their deadline.",
        parameters: [queueName],
        body: Schema.closed(
            demand + [
                .optional(
                    "ack_wait_sec", .ackWait,
                    "Seconds until the messages are delivered again: at least 0.1, or 0 if the queue owns its topic. Default: the queue's setting."
                ),
                .optional("ack", receipts, "Receipts to acknowledge first, which saves a request and a write."),
            ]
        ).example(#"{"max":10,"wait_ms":1000}"#), idempotencyKey: .ignored,
        answers: [
            .json(
                .object([
                    .required("messages", .list(.message)), .optional("stale", .list(.text), "The result of `ack`."),
                ])),
            unknownQueue, topicDeleted, invalidQueue, invalidReceipt,
        ])

    static let receiveByPriority = Operation(
        "receiveByPriority", .queues, "Takes messages from the first of several queues that has any.",
        body: Schema.closed(
            [.required("queues", .list(.queueName, 1...QueueLimits.prioritiesMax), "The most urgent queue first.")]
                + demand + [ackWait]
        ).example(#"{"queues":["urgent","normal"],"wait_ms":1000}"#), idempotencyKey: .ignored,
        answers: [.json(.object([.required("messages", .list(.message))])), unknownQueue, topicDeleted])

    static let ackMessages = settlement(
        "ackMessages", "Settles messages as done. They are never delivered again once the response is sent.")

    static let nackMessages = settlement(
        "nackMessages", "Returns messages to the queue. A message on its last attempt becomes a dead letter.",
        [
            .optional(
                "delay_sec", .seconds(msRange: QueueLimits.delayMs),
                "Seconds until they are delivered again. Default: the queue's backoff."),
            .optional("reason", reason, "A dead letter keeps the first 1,024 bytes."),
        ])

    static let extendMessages = settlement(
        "extendMessages", "Moves the deadline of messages, at most to the queue's `max_run_sec`.", [ackWait])

    static let releaseMessages = settlement(
        "releaseMessages",
        "Returns messages that the worker has not begun. They are ready at once, and the attempt does not count.")

    static let rejectMessages = settlement(
        "rejectMessages", "Sends messages to the dead-letter topic now.",
        [.required("reason", reason, "The dead letter keeps the first 1,024 bytes.")],
        example: #"{"receipts":[],"reason":"the address is missing"}"#)

    /// The receipt makes a settlement safe to repeat, so a stored response would only add two writes.
    private static func settlement(
        _ id: String, _ summary: String, _ members: [Schema.Member] = [], example: String = #"{"receipts":[]}"#
    ) -> Operation {
        Operation(
            id, .queues, summary, details: "The request can be repeated safely, also after `outcome_unknown`.",
            parameters: [queueName],
            body: Schema.closed([.required("receipts", receipts)] + members).example(
                example),
            idempotencyKey: .ignored,
            answers: [
                .json(
                    .object([
                        .required(
                            "stale", .list(.text),
                            "Receipts that had no effect, because their message is no longer with this worker.")
                    ])), unknownQueue, topicDeleted, invalidQueue,
                invalidReceipt,
            ])
    }
}
