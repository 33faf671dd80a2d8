import HTTPTypes
import StormoClient
import Wire

extension Operation.Group {
    static let schedules = Operation.Group(name: "Schedules", note: "Records that are published later or repeatedly.")
}

extension Schema {
    /// The members that delay a new record.
    static let delayMembers: [Member] = [
        .optional("delay_sec", seconds(msRange: 0...ScheduleLimits.delayMsMax), "Appends the record after this time."),
        .optional("deliver_at", .time, "In place of `delay_sec`. A time in the past means now."),
        .optional(
            "id", .text(1...ScheduleLimits.idBytesMax), "Of a delayed record: replaces the waiting one with this id."),
    ]

    private static let idAndTime: [Member] = [.required("id", .text), .required("deliver_at", .moment)]

    static let scheduledID = object(idAndTime).named("ScheduledID")

    fileprivate static let scheduledRecord = object(idAndTime + [.required("timestamp", .moment)] + recordContent)
        .named("ScheduledRecord")

    fileprivate static let schedule = object([
        .required("name", .text), .required("topic", .text), .required("cron", .text), .required("time_zone", .text),
        .required("missed", .words(CronSchedule.Missed.self)), .required("record", .object(recordContent)),
        .required("next", .list(.moment), "The next five times that have not fired."),
    ]).named("Schedule")
}

// The operations of ScheduleRoutes.
extension Operation {
    private static let scheduleName = Parameter.path("name", topicName.schema)

    static func listScheduled(_ limits: GatewayLimits) -> Operation {
        let deleted = Schema.Member.optional(
            "topic_deleted", .flag, "Set if the records wait for a topic that was deleted.")
        return Operation(
            "listScheduled", .schedules, "Lists a topic's waiting records by time.",
            parameters: [topicName, .limit(limits), .cursor],
            answers: [.json(.page(of: .scheduledRecord, [deleted])), unknownTopic, invalidTopic])
    }

    static let cancelScheduled = Operation(
        "cancelScheduled", .schedules, "Cancels a waiting record.",
        parameters: [topicName, .path("id", .text(1...ScheduleLimits.idBytesMax))],
        answers: [
            .empty("the record is never appended"),
            .problem(.notFound, "record_not_found", "the record was appended or cancelled, or never existed"),
            invalidTopic,
        ])

    static func listSchedules(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listSchedules", .schedules, "Lists schedules by name.", parameters: [.limit(limits), .cursor],
            answers: [.json(.page(of: .schedule))])
    }

    static let readSchedule = Operation(
        "readSchedule", .schedules, "Returns a schedule and its next times.", parameters: [scheduleName],
        answers: [.json(.schedule), .problem(.notFound, "schedule_not_found", "the schedule does not exist")])

    static let putSchedule = Operation(
        "putSchedule", .schedules, "Creates or replaces a schedule, which publishes a record at each of its times.",
        details:
            "The time becomes the record's timestamp and its header `scheduled-for`. A client with grants also needs `publish` on the topic.",
        parameters: [scheduleName],
        body: .closed([
            .required("topic", topicName.schema),
            .required("cron", .text(1...WireLimits.nameBytesMax), "Minute, hour, day of month, month and day of week."),
            .optional("time_zone", .text(1...WireLimits.nameBytesMax), "A name such as `Europe/Rome`. Default: `UTC`."),
            .required(
                "record", .closed(Schema.recordContent.map { .optional($0.name, $0.schema) }),
                "Needs `value` or `value_base64`."),
            .optional(
                "missed", .words(CronSchedule.Missed.self),
                "Which times fire after an outage. Default: `one`, the latest."),
            .optional("name", .text, "Ignored, like `next`, so that the body of a read can be sent back."),
            .optional("next", .list(.text)),
        ]).example(#"{"topic":"orders","cron":"30 2 * * *","record":{"value":"report"}}"#), idempotencyKey: .setsState,
        answers: [
            .json(.schedule, "the schedule was replaced"),
            .json(.schedule, "the schedule was created", status: .created, headers: ["Location"]), unknownTopic,
        ])

    static let deleteSchedule = Operation(
        "deleteSchedule", .schedules, "Deletes a schedule. The records that it has published stay.",
        parameters: [scheduleName], answers: [.empty("it was deleted or did not exist")])
}
