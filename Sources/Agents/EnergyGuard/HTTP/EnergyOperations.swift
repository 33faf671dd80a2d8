import EnergyGuardRules
import Gateway
import HTTPTypes

extension Operation.Group {
    private static let naming = "Some field names are Italian: `piano` is the floor."

    static let meters = Operation.Group(
        name: "Meters",
        note: "The readings, baselines and consumption of a building, with one meter per floor. \(naming)")
    static let alerts = Operation.Group(
        name: "Alerts", note: "Alerts about exceeded thresholds and unusual patterns, and their silences. \(naming)")
}

extension Schema {
    fileprivate static func floor(_ rules: EnergySettings) -> Schema { whole(rules.reading.floors) }

    fileprivate static func reading(_ rules: EnergySettings) -> Schema {
        let limits = rules.reading
        return object([
            .required("piano", floor(rules), "The floor."),
            .required(
                "sensore1_kwh", number(limits.register),
                "The meter's register, kilowatt-hours. A negative value is an error code."),
            .required(
                "sensore2_kw", number(limits.kw), "Power, kilowatts; negative when the floor feeds into the grid."),
            .required("sensore3_corrente", number(limits.amp), "Current, amperes."),
            .required("sensore3_tensione", number(limits.volt), "Voltage, volts."),
            .required("timestamp", moment, "Not before 2000, and not in the future."),
        ]).named("Reading")
    }

    fileprivate static func thresholds(_ rules: EnergySettings) -> Schema {
        let limits = rules.reading
        let members: [(String, Schema, String)] = [
            ("kw", number(above: 0, upTo: limits.kw.upperBound), "Maximum power, kilowatts."),
            ("amp", number(above: 0, upTo: limits.amp.upperBound), "Maximum current, amperes."),
            ("volt_min", number(limits.volt), "Minimum voltage, volts."),
            ("volt_max", number(above: 0, upTo: limits.volt.upperBound), "Maximum voltage, volts."),
            (
                "dkwh", number(above: 0, upTo: limits.kwh.upperBound),
                "Maximum energy between two readings, kilowatt-hours."
            ),
        ]
        return closed([
            .required("default", closed(members.map { .required($0.0, $0.1, $0.2) }), "The thresholds of every floor."),
            .optional(
                "per_floor", map(closed(members.map { .optional($0.0, $0.1) })),
                "Overrides, by floor number."),
        ]).named("Thresholds")
    }

    fileprivate static let alert = object([
        .required("id", text), .required("piano", count, "The floor."), .required("type", words(AlertType.self)),
        .required("metric", text), .required("value", number), .optional("threshold", number),
        .optional("expected", object([.required("low", number), .required("high", number)])),
        .optional("score", number, "How unusual the value is."), .required("severity", words(AlertSeverity.self)),
        .required("timestamp", moment), .required("read", flag), .optional("acknowledged_by", text),
        .optional("state", words(AlertDocument.State.self)), .optional("resolved_at", moment),
        .optional("readings", list(object([.required("timestamp", moment), .required("value", number)]))),
        .optional("anomaly", words(AnomalyKind.self), "The kind of anomaly."), .optional("silenced", flag),
    ]).named("Alert")

    fileprivate static func silence(_ rules: EnergySettings) -> [Member] {
        [
            .optional("piano", floor(rules), "The floor. Default: all floors."),
            .optional("type", words(AlertType.self), "The alert type. Default: all types."),
            .required("until", moment),
            .required("comment", text(1...rules.silence.commentBytesMax), "The reason for the silence."),
        ]
    }
}

// Calls of ReadingRoutes and ThresholdRoutes.
extension Operation {
    private static func floor(_ rules: EnergySettings) -> Parameter { .path("n", .floor(rules), "The floor.") }
    private static let noFloor = Answer.problem(.notFound, "floor_not_found", "the floor does not exist")
    private static let span: [Parameter] = [
        .query("from", .time, "The start of the time range."), .query("to", .time, "The end of the time range."),
        .query("since", .time, "An alias of `from`."), .query("until", .time, "An alias of `to`."),
    ]

    static func takeReadings(_ rules: EnergySettings, most: Int) -> Operation {
        let reading = Schema.reading(rules)
        return Operation(
            "takeReadings", .meters, "Stores readings. They are on disk when the response is sent.",
            parameters: [
                .query(
                    "invalid", .words(ReadingDocument.Invalid.self),
                    "By default one invalid reading rejects the whole request. With `skip`, the valid readings are stored and the response lists the errors."
                )
            ],
            body: .either([reading, .list(reading, 0...most)]).example(
                #"{"piano":1,"sensore1_kwh":1000.315,"sensore2_kw":6.2,"sensore3_corrente":16.8,"sensore3_tensione":231.5,"timestamp":"2026-03-02T08:30:00Z"}"#
            ), idempotencyKey: .isRepeatable,
            answers: [
                .json(
                    .object([
                        .required("accepted", .count), .optional("skipped", .count, "The number of invalid readings."),
                        .optional("errors", .badFields, "Their invalid fields."),
                    ]), status: .accepted)
            ])
    }

    static func listFloors(_ rules: EnergySettings, _ limits: GatewayLimits) -> Operation {
        Operation(
            "listFloors", .meters, "Lists floors by number, with their latest readings.",
            parameters: [
                .limit(limits), .cursor, .query("find", .text, "A floor number, or part of a floor's name."),
                .query(
                    "floors", .text(matching: "^[0-9]{1,7}(,[0-9]{1,7}){0,\(ListedFloor.namedMax - 1)}$"),
                    "Only these floors, as in `1,2,7`."),
            ],
            answers: [
                .json(
                    .page(
                        of: .object([
                            .required("piano", .floor(rules)), .optional("name", .text), .optional("hidden", .flag),
                            .optional("history", .flag, "False if only the floor's latest reading is kept."),
                            .required("latest", .reading(rules).orNull),
                        ]), [.required("count", .count, "Items on this page.")]))
            ])
    }

    static func readReadings(_ rules: EnergySettings, _ limits: GatewayLimits) -> Operation {
        Operation(
            "readReadings", .meters, "Returns a floor's readings, newest first.",
            details:
                "The list is empty for a floor that has not reported. A floor whose history is not kept returns only its latest reading.",
            parameters: [floor(rules), .limit(limits)] + span,
            answers: [.json(.counted(.reading(rules))), noFloor])
    }

    static func readBaseline(_ rules: EnergySettings) -> Operation {
        Operation(
            "readBaseline", .meters, "Returns a floor's learned baseline for each half hour of the week.",
            parameters: [floor(rules)],
            answers: [
                .json(
                    .object([
                        .required("piano", .count), .required("timezone", .text),
                        .required(
                            "buckets",
                            .list(
                                .object([
                                    .required("weekday", .count, "0 is Monday."),
                                    .required("slot", .count, "Half hours since midnight."),
                                    .required(
                                        "metrics",
                                        .map(
                                            .object([
                                                .required("mean", .number), .required("sd", .number),
                                                .required("count", .count),
                                            ]))),
                                ]))),
                    ])), noFloor, .problem(.notFound, "baseline_not_found", "the floor has no baseline yet"),
            ])
    }

    static func readConsumption(_ rules: EnergySettings) -> Operation {
        Operation(
            "readConsumption", .meters, "Returns a floor's energy consumption per period, in the building's time zone.",
            parameters: [
                floor(rules), .query("by", .words(ConsumptionPeriod.self), "The period. Default: `day`."),
            ] + span + [.header("Accept", .words(["application/json", "text/csv"]))],
            answers: [
                .json(
                    .object([
                        .required("time_zone", .text),
                        .required(
                            "items",
                            .list(
                                .object([
                                    .required("from", .moment), .required("to", .moment),
                                    .required("kwh", .number.orNull, "Null if unknown."),
                                    .required(
                                        "complete", .flag, "Whether the meter reported at both ends of the period."
                                    ),
                                ]))),
                    ])), .text("text/csv", "with `Accept: text/csv`"), noFloor,
            ])
    }

    static func changeFloor(_ rules: EnergySettings) -> Operation {
        Operation(
            "changeFloor", .meters, "Names, hides or unhides a floor.", parameters: [floor(rules)],
            body: .closed([
                .optional("name", .text(1...FloorDocument.nameBytesMax).orNull, "Null removes the name."),
                .optional("hidden", .flag),
            ]).example(#"{"name":"Kitchen"}"#),
            answers: [
                .json(
                    .object([
                        .required("piano", .count), .required("name", .text.orNull), .required("hidden", .flag),
                    ])), noFloor,
            ])
    }

    static func removeFloor(_ rules: EnergySettings) -> Operation {
        Operation(
            "removeFloor", .meters, "Deletes a floor whose meter was removed.", parameters: [floor(rules)],
            answers: [.empty("the floor was deleted"), noFloor])
    }

    static func readThresholds(_ rules: EnergySettings) -> Operation {
        Operation(
            "readThresholds", .alerts, "Returns the alert thresholds.", parameters: [.ifChanged],
            answers: [
                .json(.thresholds(rules), headers: ["ETag"]),
                .empty("the version is unchanged", status: .notModified, headers: ["ETag"]),
            ])
    }

    static func setThresholds(_ rules: EnergySettings) -> Operation {
        Operation(
            "setThresholds", .alerts, "Replaces the alert thresholds. They apply from the next reading.",
            parameters: [.ifMatch, .ifNoneMatch],
            body: .thresholds(rules).example(
                #"{"default":{"kw":10,"amp":40,"volt_min":207,"volt_max":253,"dkwh":1},"per_floor":{"2":{"kw":15}}}"#),
            answers: [
                .json(.thresholds(rules), headers: ["ETag"]),
                .problem(.preconditionFailed, "precondition_failed", "the thresholds have another version"),
            ])
    }
}

// Calls of AlertRoutes, NotificationRoutes and SilenceRoutes.
extension Operation {
    private static let noNotification = Answer.problem(
        .notFound, "notification_not_found", "the alert does not exist")

    static let followAlerts = Operation(
        "followAlerts", .alerts, "Streams alerts as they begin, escalate and end.", parameters: Parameter.lastEventID,
        answers: [.events([("anomaly", .alert), ("reset", .map(.any))])])

    static let broadcast = Operation(
        "broadcast", .alerts, "Accepts an alert from another system.",
        details: "The body is an alert plus `_token`, the broadcast token from the gateway's configuration.",
        body: .object([
            .required("_token", .text), .required("piano", .count), .required("type", .words(AlertType.self)),
            .required("value", .number), .required("timestamp", .moment),
            .optional("severity", .words(AlertSeverity.self)),
        ]),
        answers: [
            .json(
                .object([
                    .required("id", .text), .required("published", .count), .required("suppressed", .count),
                    .required("repeated", .count),
                ]), status: .accepted)
        ])

    static func listNotifications(_ rules: EnergySettings, _ limits: GatewayLimits) -> Operation {
        Operation(
            "listNotifications", .alerts, "Lists alerts, newest first.",
            parameters: [
                .limit(limits), .query("since_ts", .time, "Only alerts since this time."),
                .query("unread", .flag), .query("piano", .floor(rules), "The floor."),
                .query("type", .words(AlertType.self)), .query("exclude_type", .words(AlertType.self)),
                .query("state", .words(AlertDocument.State.self)),
            ], answers: [.json(.counted(.alert))])
    }

    static let readNotification = Operation(
        "readNotification", .alerts, "Reads an alert.", answers: [.json(.alert), noNotification])

    static let countUnread = Operation(
        "countUnread", .alerts, "Counts the unread alerts.",
        answers: [.json(.object([.required("unread", .count)]))])

    static func markRead(_ limits: GatewayLimits) -> Operation {
        Operation(
            "markRead", .alerts, "Marks alerts as read. Unknown ids are ignored.",
            body: .closed([.required("ids", .list(.text, 0...limits.pageMax))]).example(
                #"{"ids":["1:1772440200:kw_over"]}"#), idempotencyKey: .isRepeatable,
            answers: [.json(.object([.required("updated", .count, "How many of them were unread.")]))])
    }

    static let acknowledge = Operation(
        "acknowledge", .alerts, "Acknowledges an alert, which stops its reminders.",
        idempotencyKey: .isRepeatable,
        answers: [.json(.alert), noNotification])

    static func listSilences(_ rules: EnergySettings) -> Operation {
        Operation(
            "listSilences", .alerts, "Lists silences.",
            answers: [.json(.counted(.object([.required("id", .text)] + Schema.silence(rules)).named("Silence")))])
    }

    static func addSilence(_ rules: EnergySettings) -> Operation {
        Operation(
            "addSilence", .alerts, "Silences matching alerts until a given time. They are stored but not notified.",
            body: .closed(Schema.silence(rules)).example(
                #"{"piano":3,"until":"2026-12-31T18:00:00Z","comment":"the meter is being replaced"}"#),
            idempotencyKey: .keepsAnswer,
            answers: [
                .json(
                    .object([.required("id", .text)] + Schema.silence(rules)).named("Silence"), status: .created,
                    headers: ["Location"])
            ])
    }

    static let removeSilence = Operation(
        "removeSilence", .alerts, "Ends a silence.",
        answers: [
            .empty("the silence has ended"), .problem(.notFound, "silence_not_found", "the silence does not exist"),
        ])
}
