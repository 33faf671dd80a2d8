import HTTPTypes
import StormoClient
import Wire

extension Operation.Group {
    static let topics = Operation.Group(
        name: "Topics", note: "Replicated logs in partitions, with groups of readers that share them.")
}

extension Schema {
    private static let settings: [Member] = [
        .optional("partitions", .whole(1...WireLimits.partitionsMax), "They can become more, not fewer."),
        .optional("replication_factor", .whole(1...WireLimits.ringMembersMax)),
        .optional(
            "min_in_sync", .whole(0...WireLimits.ringMembersMax),
            "Replicas that must have a record before it is acknowledged; 0 for a majority."),
        .optional("retention_ms", .count, "Records older than this go; 0 keeps them."),
        .optional("retention_bytes", .count, "The oldest records go beyond this size; 0 keeps them."),
        .optional("cleanup", .words(["delete", "compact"]), "`compact` keeps the last record of each key."),
    ]

    fileprivate static let topicSettings = closed(settings)

    fileprivate static let topic = object([
        .required("name", .text), .required("id", .text), .required("configuration", .object(settings)),
        .required("bytes", .count),
        .required(
            "partitions",
            .list(
                .object([
                    .required("partition", .count), .required("primary", .text.orNull), .required("epoch", .count),
                    .required("replicas", .list(.text)), .required("in_sync", .list(.text)),
                    .required("first_offset", .count.orNull, "Null while the partition has no active primary."),
                    .required("next_offset", .count.orNull), .required("bytes", .count.orNull),
                ]))),
    ]).named("Topic")

    private static let headers = map(.either([.text, .list(.text)]))

    fileprivate static let record = object([
        .required("partition", .count), .required("offset", .count), .required("timestamp", .moment),
        .required("key", .text.orNull), .optional("key_base64", .base64), .required("value", .any),
        .optional("value_base64", .base64), .required("headers", headers),
        .optional("headers_base64", headers),
    ]).named("Record")

    private static let value = Member.required(
        "value", .any, "Any JSON; null beside a key deletes it from a compacted topic.")
    private static let binaryValue = Member.required("value_base64", .base64, "Bytes that are no JSON.")
    private static let key = Member.optional("key", .text, "Records of one key stay in order.")
    private static let binaryKey = Member.optional("key_base64", .base64, "A key that is no text.")

    fileprivate static let newRecord = either([
        newRecord(key, value).named("NewRecord"), newRecord(key, binaryValue).named("NewBinaryRecord"),
        newRecord(binaryKey, value).named("NewRecordOfBinaryKey"),
        newRecord(binaryKey, binaryValue).named("NewBinaryRecordOfBinaryKey"),
    ])

    private static func newRecord(_ key: Member, _ value: Member) -> Schema {
        closed([
            key, value, .optional("headers", .map(.text)),
            .optional("timestamp", .time, "When it was made; now when it is not given."),
        ])
    }

    fileprivate static let position = object([.required("partition", .count), .required("offset", .count)]).named(
        "RecordPosition")
}

// Calls of TopicRoutes and RecordRoutes.
extension Operation {
    private static let topic = Parameter.path(
        "topic", .text(1...WireLimits.nameBytesMax, pattern: "^[.]*[A-Za-z0-9_-][A-Za-z0-9._-]*$"),
        "Letters, digits, `.`, `_` and `-`; not dots alone.")
    private static let unknownTopic = Answer.problem(.notFound, "topic_not_found", "there is no such topic")
    private static let invalidTopic = Answer.problem(
        .unprocessableContent, "invalid_topic", "no topic can have this name")
    private static let partition = Schema.whole(0...WireLimits.partitionsMax - 1)

    static func listTopics(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listTopics", .topics, "Lists topics by name.", parameters: [.limit(limits), .cursor],
            answers: [.json(.page(of: .topic))])
    }

    static let readTopic = Operation(
        "readTopic", .topics, "Describes a topic: its partitions, where they are, and what is in them.",
        parameters: [topic], answers: [.json(.topic), unknownTopic, invalidTopic])

    static let putTopic = Operation(
        "putTopic", .topics, "Makes a topic, or changes one; what is not given stays as it is.",
        parameters: [topic], body: .topicSettings.example(#"{"partitions":3,"replication_factor":3}"#),
        answers: [
            .json(.topic, "it was changed, or is like this already"),
            .json(.topic, "it was made", status: .created, headers: ["Location"]), invalidTopic,
        ])

    static let deleteTopic = Operation(
        "deleteTopic", .topics, "Deletes a topic with all that is in it.", parameters: [topic],
        answers: [.empty("it is gone, or was not there"), invalidTopic])

    static let publishRecords = Operation(
        "publishRecords", .topics, "Appends records; they are on disk when it is answered.",
        details:
            "When some are in and others are not, the problem `outcome_unknown` has `offsets` with one entry for each record: its place, null when it is not in, `unknown` when nobody knows. What a read gives can be published again as it is.",
        parameters: [topic],
        body: .closed([
            .required("records", .list(.newRecord, 1...100_000)),
            .optional("next_offset", .count, "As a read gives it: it counts for nothing."),
        ]).example(
            #"{"records":[{"key":"sensor-7","value":{"celsius":21.5}}]}"#), idempotencyKey: .isRepeatable,
        answers: [
            .json(.object([.required("offsets", .list(.position))])), unknownTopic, invalidTopic,
        ])

    static func readRecords(_ limits: GatewayLimits) -> Operation {
        Operation(
            "readRecords", .topics, "Reads records of a partition.",
            parameters: [
                topic, .query("partition", partition, isRequired: true),
                .query("offset", .count, "Where to begin; at the first record when neither it nor `time` is given."),
                .query("time", .time, "Begins with the first record from then on. Stands in place of `offset`."),
                .limit(limits),
                .query("wait_ms", .whole(0...Int(Fetch.waitMsMax)), "How long to wait when there are none yet."),
            ],
            answers: [
                .json(.object([.required("records", .list(.record)), .required("next_offset", .count)])),
                .problem(.gone, "offset_gone", "the records are no longer there: the problem has `first_offset`"),
                unknownTopic, invalidTopic,
            ])
    }

    static let followTopic = Operation(
        "followTopic", .topics, "Sends all records of a topic as they come.",
        details:
            "`reset` says that the stream cannot go on from the position given, as when the topic was deleted and made again: all records follow. For what is no position at all it comes too, and the stream begins where `from` says.",
        parameters: [
            topic, .query("from", .words(["latest", "earliest"]), "Where to begin; `latest` when it is not given."),
        ] + Parameter.lastEventID,
        answers: [.events([("record", .record), ("reset", .map(.any))]), unknownTopic, invalidTopic])
}

// Calls of GroupRoutes.
extension Operation {
    private static let groupName = Parameter.path("group", .text(1...WireLimits.nameBytesMax))
    private static let unknownGroup = Answer.problem(.notFound, "group_not_found", "there is no such group")

    static func listGroups(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listGroups", .topics, "Lists groups of readers by name.", parameters: [.limit(limits), .cursor],
            answers: [
                .json(
                    .page(
                        of: .object([
                            .required("name", .text), .required("topics", .list(.text)),
                            .required("members", .list(.text)),
                        ])))
            ])
    }

    static let readGroup = Operation(
        "readGroup", .topics, "Says who reads what in a group, and how far behind it is.", parameters: [groupName],
        answers: [
            .json(
                .object([
                    .required("name", .text), .required("members", .list(.text)),
                    .required("lag", .count.orNull, "Records."), .required("lag_seconds", .number.orNull),
                    .required("lost", .count.orNull, "Unread records that retention has deleted."),
                    .required(
                        "partitions",
                        .list(
                            .object([
                                .required("topic", .text), .required("partition", .count),
                                .required("member", .text.orNull), .required("lease_ends_at", .moment.orNull),
                                .required("committed_offset", .count.orNull), .required("next_offset", .count.orNull),
                                .required("lag", .count.orNull), .required("lag_seconds", .number.orNull),
                                .required("lost", .count.orNull),
                            ]))),
                ])), unknownGroup,
        ])

    static let seekGroup = Operation(
        "seekGroup", .topics, "Sets where a group goes on reading, or begins when there is none yet.",
        parameters: [groupName],
        body: .either(
            [
                Schema.Member.required("to", .words(["earliest", "latest"])), .required("offset", .count),
                .required("time", .time),
            ].map {
                .closed([
                    .required("topic", .text(1...WireLimits.nameBytesMax)),
                    .optional("partition", partition, "All when it is not given."),
                    $0,
                ])
            }
        ).example(#"{"topic":"orders","to":"earliest"}"#),
        answers: [
            .json(.object([.required("topic", .text), .required("positions", .list(.position))])),
            .problem(.notFound, "topic_not_found", "there is no such topic"),
        ])

    static let deleteGroup = Operation(
        "deleteGroup", .topics, "Forgets a group with its positions.",
        parameters: [groupName, .query("force", .flag, "Also while members read.")],
        answers: [
            .empty("it is gone, or was not there"), .problem(.conflict, "group_in_use", "members are active"),
        ])
}
