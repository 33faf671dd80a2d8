import HTTPTypes
import JSON
import StormoClient
import Wire

extension Operation.Group {
    static let topics = Operation.Group(
        name: "Topics", note: "Partitioned, replicated logs and their consumer groups.")
}

extension Schema {
    private static let settings: [Member] = [
        .optional("partitions", .whole(1...WireLimits.partitionsMax), "Can only be increased."),
        .optional("replication_factor", .whole(1...WireLimits.ringMembersMax)),
        .optional(
            "min_in_sync", .whole(0...WireLimits.ringMembersMax),
            "Replicas that must have a record before it is acknowledged; 0 for a majority."),
        .optional("retention_ms", .count, "Older records are deleted, finished or not; 0 for no limit."),
        .optional(
            "keeps_unfinished", .flag,
            "True until a retention is chosen: a record goes once it is seven days old and every queue and group has finished it. "
                + "Sent back beside a `retention_ms` of seven days, it keeps or restores that default."),
        .optional("retention_bytes", .count, "The oldest records are deleted beyond this size; 0 for no limit."),
        .optional("cleanup", .words(TopicRoutes.CleanupWord.self), "`compact` keeps the last record of each key."),
    ]

    static let topicSettings = closed(settings)

    fileprivate static let topic = object([
        .required("name", .text), .required("id", .text), .required("configuration", .object(settings)),
        .required("bytes", .count.orNull),
        .required(
            "partitions",
            .list(
                .object([
                    .required("partition", .count), .required("primary", .text.orNull), .required("epoch", .count),
                    .required("replicas", .list(.text)), .required("in_sync", .list(.text)),
                    .required(
                        "first_offset", .count.orNull,
                        "Null while the partition has no active primary, or if that responds late."),
                    .optional(
                        "unknown", .flag, "In a read of one topic: true if the primary is alive but responded late."),
                    .required("next_offset", .count.orNull), .required("bytes", .count.orNull),
                ]))),
    ]).named("Topic")

    private static let headers = map(.either([.text, .list(.text)]))

    /// The members of a record that was read, which a queue's message has too.
    static let recordMembers: [Member] =
        [
            .required("partition", .count), .required("offset", .count), .required("timestamp", .moment),
        ] + recordContent

    static let recordContent: [Member] = [
        .required("key", .text.orNull), .optional("key_base64", .base64), .required("value", .any),
        .optional("value_base64", .base64), .required("headers", headers),
        .optional("headers_base64", headers),
    ]

    fileprivate static let record = object(recordMembers).named("Record")

    private static let value = Member.required(
        "value", .any, "Any JSON. In a compacted topic, null deletes the record's key.")
    private static let binaryValue = Member.required("value_base64", .base64, "A value that is not JSON.")
    private static let key = Member.optional("key", .text, "Records with the same key stay in order.")
    private static let binaryKey = Member.optional("key_base64", .base64, "A key that is not UTF-8.")

    /// A new record with further members. Each alternative needs a name, or openapi-python-client leaves it out.
    static func newRecord(prefix: String, with others: [Member]) -> Schema {
        either([
            newRecord(key, value, others).named("\(prefix)Record"),
            newRecord(key, binaryValue, others).named("\(prefix)BinaryRecord"),
            newRecord(binaryKey, value, others).named("\(prefix)RecordOfBinaryKey"),
            newRecord(binaryKey, binaryValue, others).named("\(prefix)BinaryRecordOfBinaryKey"),
        ])
    }

    fileprivate static let newRecord: Schema = newRecord(prefix: "New", with: delayMembers)

    private static func newRecord(_ key: Member, _ value: Member, _ others: [Member]) -> Schema {
        closed(
            others + [
                key, value, .optional("headers", .map(.text)),
                .optional("timestamp", .time, "The record's time. Default: now."),
            ])
    }

    static let position = object([.required("partition", .count), .required("offset", .count)]).named(
        "RecordPosition")
}

// Calls of TopicRoutes and RecordRoutes.
extension Operation {
    static let topicName = Parameter.path(
        "topic", .text(1...WireLimits.nameBytesMax, pattern: "^[.]*[A-Za-z0-9_-][A-Za-z0-9._-]*$"),
        "Letters, digits, `.`, `_` and `-`; not dots alone.")
    static let unknownTopic = Answer.problem(.notFound, "topic_not_found", "the topic does not exist")
    static let invalidTopic = Answer.problem(
        .unprocessableContent, "invalid_topic", "the topic name is invalid")
    private static let partition = Schema.whole(0...WireLimits.partitionsMax - 1)

    static func listTopics(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listTopics", .topics, "Lists topics by name.", parameters: [.limit(limits), .cursor],
            answers: [.json(.page(of: .topic))])
    }

    static let readTopic = Operation(
        "readTopic", .topics, "Returns a topic's settings, and the replicas and offsets of its partitions.",
        parameters: [topicName], answers: [.json(.topic), unknownTopic, invalidTopic])

    static let putTopic = Operation(
        "putTopic", .topics, "Creates or updates a topic. Omitted settings keep their values.",
        parameters: [topicName], body: .topicSettings.example(#"{"partitions":3,"replication_factor":3}"#),
        idempotencyKey: .setsState,
        answers: [
            .json(.topic, "the topic was updated or already had these settings"),
            .json(.topic, "the topic was created", status: .created, headers: ["Location"]), invalidTopic,
        ])

    static let deleteTopic = Operation(
        "deleteTopic", .topics,
        "Deletes a topic and its records. Its delayed records and schedules wait for a new topic of this name.",
        parameters: [topicName],
        answers: [.empty("it was deleted or did not exist"), invalidTopic])

    static let publishRecords = Operation(
        "publishRecords", .topics, "Publishes records. They are on disk when the response is sent.",
        details:
            "After a partial failure, the error `outcome_unknown` has one entry per record in `offsets`: its position, null if it was not stored, or `unknown`. The body of a read is accepted as it is. Up to \(RecordDocument.delayedMax) of the records can be delayed.",
        parameters: [topicName, .firstAttempt, .retry, .recall],
        body: .closed([
            .required("records", .list(.newRecord, 1...100_000)),
            .optional("next_offset", .count, "Ignored; allowed so that the body of a read can be published."),
        ]).example(
            #"{"records":[{"key":"sensor-7","value":{"celsius":21.5}}]}"#), idempotencyKey: .isRepeatable,
        answers: [
            .json(.object([.required("offsets", .list(.either([.position, .scheduledID])))])), unknownTopic,
            invalidTopic, .resultNotRemembered,
        ])

    static func readRecords(_ limits: GatewayLimits) -> Operation {
        Operation(
            "readRecords", .topics, "Reads records from a partition.",
            parameters: [
                topicName, .query("partition", partition, isRequired: true),
                .query("offset", .count, "The first offset to read. Default: the oldest record."),
                .query(
                    "time", .time, "Starts at the first record appended at or after this time, instead of at `offset`."),
                .limit(limits),
                .query("wait_ms", .whole(0...Int(Fetch.waitMsMax)), "How long to wait if no record is available yet."),
            ],
            answers: [
                .json(.object([.required("records", .list(.record)), .required("next_offset", .count)])),
                .problem(.gone, "offset_gone", "the records were deleted; the error includes `first_offset`"),
                unknownTopic, invalidTopic,
            ])
    }

    static let followTopic = Operation(
        "followTopic", .topics, "Streams the records of all partitions.",
        details:
            "`reset` means that the stream cannot resume from the given position, for example because the topic was recreated; all records follow. A malformed position also causes `reset`, and the stream then starts at `from`.",
        parameters: [
            topicName, .query("from", .words(["latest", "earliest"]), "Where to start. Default: `latest`."),
            .query(
                "key", .text(1...RecordFilter.bytesMax),
                "Only the records with exactly this key. While none comes, `position` events advance the stream's position."
            ),
        ] + Parameter.lastEventID,
        answers: [.events([("record", .record), ("reset", .map(.any))]), unknownTopic, invalidTopic])
}

// Calls of GroupRoutes.
extension Operation {
    private static let groupName = Parameter.path("group", .text(1...WireLimits.nameBytesMax))
        .checked { try GroupRoutes.name($0) }
    private static let unknownGroup = Answer.problem(.notFound, "group_not_found", "the group does not exist")

    static func listGroups(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listGroups", .topics, "Lists consumer groups by name.", parameters: [.limit(limits), .cursor],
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
        "readGroup", .topics, "Returns a consumer group's members, their partitions and their lag.",
        parameters: [groupName],
        answers: [
            .json(
                .object([
                    .required("name", .text), .required("members", .list(.text)),
                    .required("lag", .count.orNull, "Unread records."), .required("lag_seconds", .number.orNull),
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
        "seekGroup", .topics, "Sets a consumer group's position, and creates the group if necessary.",
        parameters: [groupName],
        body: .seek([.required("topic", .text(1...WireLimits.nameBytesMax))]).example(
            #"{"topic":"orders","to":"earliest"}"#),
        answers: [
            .json(.object([.required("topic", .text), .required("positions", .list(.position))])),
            .problem(.notFound, "topic_not_found", "the topic does not exist"),
        ])

    static let deleteGroup = Operation(
        "deleteGroup", .topics, "Deletes a consumer group and its positions.",
        parameters: [groupName, .query("force", .flag, "Deletes the group even if it has active members.")],
        answers: [
            .empty("it was deleted or did not exist"),
            .problem(.conflict, "group_in_use", "the group has active members"),
        ])
}

extension Schema {
    /// A body that names a position in one partition or in all, after the members `first`.
    static func seek(_ first: [Member] = []) -> Schema {
        closed(
            first + [
                .optional("partition", .whole(0...WireLimits.partitionsMax - 1), "Default: all partitions."),
                .optional("to", .words(TopicEnd.self), "Send exactly one of `to`, `offset` and `time`."),
                .optional("offset", .count), .optional("time", .time),
            ]
        ).relating {
            ["to", "offset", "time"].count(where: $0.has) == 1
                ? []
                : [FieldError(field: "to", detail: "expected exactly one of to (earliest or latest), offset and time")]
        }
    }
}
