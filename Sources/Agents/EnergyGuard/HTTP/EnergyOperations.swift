import EnergyGuardRules
import Gateway
import HTTPTypes

extension Operation.Group {
    private static let naming = "Names of fields are those of the source system: `piano` is the floor."

    static let meters = Operation.Group(
        name: "Meters",
        note: "Readings of a building's meters, one for each floor, and what is known of them. \(naming)")
    static let alerts = Operation.Group(
        name: "Alerts", note: "What is beyond its limit or unusual, and whom it concerns. \(naming)")
}

extension Schema {
    fileprivate static func floor(_ rules: EnergySettings) -> Schema { whole(rules.reading.floors) }

    fileprivate static func reading(_ rules: EnergySettings) -> Schema {
        let limits = rules.reading
        return object([
            .required("piano", floor(rules), "The floor."),
            .required("sensore1_kwh", number(limits.register), "The register, kilowatt-hours; below 0 an error code."),
            .required(
                "sensore2_kw", number(limits.kw), "Power, kilowatts; negative while it feeds into the grid."),
            .required("sensore3_corrente", number(limits.amp), "Current, amperes."),
            .required("sensore3_tensione", number(limits.volt), "Voltage, volts."),
            .required("timestamp", moment, "Not before 2000, and not in the future."),
        ]).named("Reading")
    }

    fileprivate static func thresholds(_ rules: EnergySettings) -> Schema {
        let limits = rules.reading
        let members: [(String, Schema, String)] = [
            ("kw", number(above: 0, upTo: limits.kw.upperBound), "Kilowatts, at most."),
            ("amp", number(above: 0, upTo: limits.amp.upperBound), "Amperes, at most."),
            ("volt_min", number(limits.volt), "Volts, at least."),
            ("volt_max", number(above: 0, upTo: limits.volt.upperBound), "Volts, at most."),
            ("dkwh", number(above: 0, upTo: limits.kwh.upperBound), "Kilowatt-hours between two readings, at most."),
        ]
        return closed([
            .required("default", closed(members.map { .required($0.0, $0.1, $0.2) }), "Limits of every floor."),
            .optional(
                "per_floor", map(closed(members.map { .optional($0.0, $0.1) })),
                "Other limits of single floors, by their numbers."),
        ]).named("Thresholds")
    }

    fileprivate static let alert = object([
        .required("id", text), .required("piano", count, "The floor."), .required("type", words(AlertType.self)),
        .required("metric", text), .required("value", number), .optional("threshold", number),
        .optional("expected", object([.required("low", number), .required("high", number)])),
        .optional("score", number, "How unusual it is."), .required("severity", words(AlertSeverity.self)),
        .required("timestamp", moment), .required("read", flag), .optional("acknowledged_by", text),
        .optional("state", words(AlertDocument.State.self)), .optional("resolved_at", moment),
        .optional("readings", list(object([.required("timestamp", moment), .required("value", number)]))),
        .optional("anomaly", words(AnomalyKind.self), "In what way it is unusual."), .optional("silenced", flag),
    ]).named("Alert")

    fileprivate static func silence(_ rules: EnergySettings) -> [Member] {
        [
            .optional("piano", floor(rules), "One floor; all when it is not given."),
            .optional("type", words(AlertType.self), "One type of alert; all when it is not given."),
            .required("until", moment), .required("comment", text(1...rules.silence.commentBytesMax), "Why."),
        ]
    }
}

// Calls of ReadingRoutes and ThresholdRoutes.
extension Operation {
    private static func floor(_ rules: EnergySettings) -> Parameter { .path("n", .floor(rules), "The floor.") }
    private static let noFloor = Answer.problem(.notFound, "floor_not_found", "there is no such floor")
    private static let span: [Parameter] = [
        .query("from", .time, "The first moment."), .query("to", .time, "The last moment."),
        .query("since", .time, "The same as `from`."), .query("until", .time, "The same as `to`."),
    ]

    static func takeReadings(_ rules: EnergySettings, most: Int) -> Operation {
        let reading = Schema.reading(rules)
        return Operation(
            "takeReadings", .meters, "Takes readings in, all of them or none; they are on disk when it is answered.",
            parameters: [
                .query(
                    "invalid", .words(ReadingDocument.Invalid.self),
                    "With `skip`, readings that are not valid do not keep the others out: the answer counts and names them."
                )
            ],
            body: .either([reading, .list(reading, 0...most)]).example(
                #"{"piano":1,"sensore1_kwh":1000.315,"sensore2_kw":6.2,"sensore3_corrente":16.8,"sensore3_tensione":231.5,"timestamp":"2026-03-02T08:30:00Z"}"#
            ), idempotencyKey: .isRepeatable,
            answers: [
                .json(
                    .object([
                        .required("accepted", .count), .optional("skipped", .count, "Those that are not valid."),
                        .optional("errors", .badFields, "What is wrong with them."),
                    ]), status: .accepted)
            ])
    }

    static func listFloors(_ rules: EnergySettings, _ limits: GatewayLimits) -> Operation {
        Operation(
            "listFloors", .meters, "Lists floors by number, with their last readings.",
            parameters: [
                .limit(limits), .cursor, .query("find", .text, "A number, or a part of a name."),
                .query(
                    "floors", .text(matching: "^[0-9]{1,7}(,[0-9]{1,7}){0,\(ListedFloor.namedMax - 1)}$"),
                    "Only these floors, as in `1,2,7`."),
            ],
            answers: [
                .json(
                    .page(
                        of: .object([
                            .required("piano", .floor(rules)), .optional("name", .text), .optional("hidden", .flag),
                            .optional("history", .flag, "False when only its newest reading is kept."),
                            .required("latest", .reading(rules).orNull),
                        ]), [.required("count", .count, "Those of this page.")]))
            ])
    }

    static func readReadings(_ rules: EnergySettings, _ limits: GatewayLimits) -> Operation {
        Operation(
            "readReadings", .meters, "Reads what a floor's meter has reported, the newest first.",
            details:
                "A floor that has not reported has an empty list, and one whose history is not kept its newest reading only.",
            parameters: [floor(rules), .limit(limits)] + span,
            answers: [.json(.counted(.reading(rules))), noFloor])
    }

    static func readBaseline(_ rules: EnergySettings) -> Operation {
        Operation(
            "readBaseline", .meters, "Says what is usual on a floor in each half hour of the week.",
            parameters: [floor(rules)],
            answers: [
                .json(
                    .object([
                        .required("piano", .count), .required("timezone", .text),
                        .required(
                            "buckets",
                            .list(
                                .object([
                                    .required("weekday", .count, "From Monday, which is 0."),
                                    .required("slot", .count, "Half hours since midnight."),
                                    .required(
                                        "metrics",
                                        .map(
                                            .object([
                                                .required("mean", .number), .required("sd", .number),
                                                .required("count", .count),
                                            ]))),
                                ]))),
                    ])), noFloor, .problem(.notFound, "baseline_not_found", "nothing has been learned of it yet"),
            ])
    }

    static func readConsumption(_ rules: EnergySettings) -> Operation {
        Operation(
            "readConsumption", .meters, "Says how much energy a floor has used, by the building's clock.",
            parameters: [
                floor(rules), .query("by", .words(ConsumptionPeriod.self), "`day` when it is not given."),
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
                                    .required("kwh", .number.orNull, "Null when it is not known."),
                                    .required(
                                        "complete", .flag, "Whether the meter reported at its beginning and at its end."
                                    ),
                                ]))),
                    ])), .text("text/csv", "with `Accept: text/csv`"), noFloor,
            ])
    }

    static func changeFloor(_ rules: EnergySettings) -> Operation {
        Operation(
            "changeFloor", .meters, "Names a floor, hides it or shows it again.", parameters: [floor(rules)],
            body: .closed([
                .optional("name", .text(1...FloorDocument.nameBytesMax).orNull, "Null takes the name away."),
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
            "removeFloor", .meters, "Forgets a floor whose meter is gone.", parameters: [floor(rules)],
            answers: [.empty("it is gone"), noFloor])
    }

    static func readThresholds(_ rules: EnergySettings) -> Operation {
        Operation(
            "readThresholds", .alerts, "Reads the limits beyond which alerts are raised.", parameters: [.ifChanged],
            answers: [
                .json(.thresholds(rules), headers: ["ETag"]),
                .empty("the reader has this version", status: .notModified, headers: ["ETag"]),
            ])
    }

    static func setThresholds(_ rules: EnergySettings) -> Operation {
        Operation(
            "setThresholds", .alerts, "Sets the limits; they are in force for the next reading.",
            parameters: [.ifMatch, .ifNoneMatch],
            body: .thresholds(rules).example(
                #"{"default":{"kw":10,"amp":40,"volt_min":207,"volt_max":253,"dkwh":1},"per_floor":{"2":{"kw":15}}}"#),
            answers: [
                .json(.thresholds(rules), headers: ["ETag"]),
                .problem(.preconditionFailed, "precondition_failed", "somebody has changed them"),
            ])
    }
}

// Calls of AlertRoutes, NotificationRoutes and SilenceRoutes.
extension Operation {
    private static let noNotification = Answer.problem(
        .notFound, "notification_not_found", "there is no such notification")

    static let followAlerts = Operation(
        "followAlerts", .alerts, "Sends alerts when they begin, get worse and end.", parameters: Parameter.lastEventID,
        answers: [.events([("anomaly", .alert), ("reset", .map(.any))])])

    static let broadcast = Operation(
        "broadcast", .alerts, "Takes in an alert of another system.",
        details: "It has the members of an alert and `_token`, the token that is configured for it.",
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
            "listNotifications", .alerts, "Lists alerts, the newest first.",
            parameters: [
                .limit(limits), .query("since_ts", .time, "Those since then; in Unix seconds too."),
                .query("unread", .flag), .query("piano", .floor(rules), "The floor."),
                .query("type", .words(AlertType.self)), .query("exclude_type", .words(AlertType.self)),
                .query("state", .words(AlertDocument.State.self)),
            ], answers: [.json(.counted(.alert))])
    }

    static let readNotification = Operation(
        "readNotification", .alerts, "Reads an alert.", answers: [.json(.alert), noNotification])

    static let countUnread = Operation(
        "countUnread", .alerts, "Counts the alerts that nobody has read.",
        answers: [.json(.object([.required("unread", .count)]))])

    static func markRead(_ limits: GatewayLimits) -> Operation {
        Operation(
            "markRead", .alerts, "Marks alerts as read; unknown ones are skipped.",
            body: .closed([.required("ids", .list(.text, 0...limits.pageMax))]).example(
                #"{"ids":["1:1772440200:kw_over"]}"#), idempotencyKey: .isRepeatable,
            answers: [.json(.object([.required("updated", .count, "Those that were unread.")]))])
    }

    static let acknowledge = Operation(
        "acknowledge", .alerts, "Says that somebody takes care of an alert: it reminds nobody any more.",
        idempotencyKey: .isRepeatable,
        answers: [.json(.alert), noNotification])

    static func listSilences(_ rules: EnergySettings) -> Operation {
        Operation(
            "listSilences", .alerts, "Lists what nobody wants to hear of.",
            answers: [.json(.counted(.object([.required("id", .text)] + Schema.silence(rules)).named("Silence")))])
    }

    static func addSilence(_ rules: EnergySettings) -> Operation {
        Operation(
            "addSilence", .alerts, "Lets alerts be stored and not be reported for some time.",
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
        answers: [.empty("it is over"), .problem(.notFound, "silence_not_found", "there is no such silence")])
}
