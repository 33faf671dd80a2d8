import EnergyGuardRules
import Gateway
import HTTPTypes

extension Schema {
    fileprivate static func thresholds(_ rules: EnergySettings) -> Schema {
        func value(_ limit: Limit) -> Schema {
            let range = limit.range(within: rules.reading)
            return limit.isUpper ? number(above: 0, upTo: range.upperBound) : number(range)
        }
        let minutes = closed(Limit.allCases.map { .optional($0.rawValue, number(0...FloorThresholds.minutesMax)) })
            .named("LimitDurations")
        let phase = closed(Limit.ofPhases.map { .optional($0.rawValue, value($0)) }).named("PhaseLimits")
        func floor(requiring required: [Limit]) -> Schema {
            let limits: [Member] = Limit.allCases.map { limit in
                let bound = limit.isUpper ? "Maximum" : "Minimum"
                let note = "\(bound), in \(limit.metric.unit)\(limit == .dkwh ? " between two readings" : "")."
                return (required.contains(limit) ? Member.required : Member.optional)(
                    limit.rawValue, value(limit), note)
            }
            return closed(
                limits + [
                    .optional(
                        "for_minutes", minutes,
                        "How long a value must stay beyond a limit to raise an alert. Default: 0."),
                    .optional(
                        "phases", closed(PhaseName.allCases.map { .optional($0.rawValue, phase) }),
                        "Limits of single phases. Without one, the floor's current and voltage limits apply to the phase."
                    ),
                ])
        }
        return closed([
            .required("default", floor(requiring: Limit.required), "The thresholds of every floor."),
            .optional("per_floor", map(floor(requiring: [])), "Overrides, by floor number."),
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
        .optional(
            "phases", list(words(PhaseName.self)), "The phases beyond their limit. `value` is the worst of them."),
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

// Calls of ThresholdRoutes.
extension Operation {
    static func readThresholds(_ rules: EnergySettings) -> Operation {
        Operation(
            "readThresholds", .alerts, "Returns the alert thresholds.", parameters: [.ifChanged, .ifMatch],
            answers: [
                .json(.thresholds(rules), headers: ["ETag"]),
                .empty("the version is unchanged", status: .notModified, headers: ["ETag"]), .otherVersion,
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
            body: .closed(
                [.optional("floor", .floor(rules), "Another name of `piano`. Send only one of them.")]
                    + Schema.silence(rules)
            ).example(
                #"{"floor":3,"until":"2026-12-31T18:00:00Z","comment":"the meter is being replaced"}"#),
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
