import ApplicationKit
import EnergyGuardRules
import Gateway
import HTTPTypes

extension Schema {
    static func thresholds(_ rules: EnergySettings) -> Schema {
        ThresholdsDocument.schema(rules.reading, adding: OriginalEnergy.limitMembers)
    }

    fileprivate static let alert = object(
        [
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
            .optional("waste", WasteDocument.schema),
        ] + OriginalEnergy.alertMembers
    ).named("Alert")

    fileprivate static func silence(_ rules: EnergySettings) -> Schema {
        object([.required("id", text)] + SilenceDocument.members(rules)).named("Silence")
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
        details: "The body is an alert plus `_token`, the broadcast token from the gateway's configuration. "
            + "The original detector's body with `eventi` is accepted too.",
        body: .object([.required("_token", .text)] + AlertDocument.reportMembers),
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
            ],
            answers: [
                .json(
                    .object([
                        .required("count", .count), .required("items", .list(.alert)),
                        .optional("total", .count, "Another name of `count`."), UnreadableDocuments.member,
                    ]))
            ])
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
            answers: [
                .json(
                    .object([
                        .required("updated", .count, "How many of them were unread."),
                        .optional("unread", .count, "The unread alerts that remain."),
                    ]))
            ])
    }

    static let acknowledge = Operation(
        "acknowledge", .alerts, "Acknowledges an alert, which stops its reminders.",
        idempotencyKey: .isRepeatable,
        answers: [.json(.alert), noNotification])

    static func listSilences(_ rules: EnergySettings) -> Operation {
        Operation(
            "listSilences", .alerts, "Lists silences.",
            answers: [.json(.counted(.silence(rules)))])
    }

    static func addSilence(_ rules: EnergySettings) -> Operation {
        Operation(
            "addSilence", .alerts, "Silences matching alerts until a given time. They are stored but not notified.",
            body: SilenceDocument.request(rules, nowMs: EnergyTime.nowMs).example(
                #"{"floor":3,"until":"2026-12-31T18:00:00Z","comment":"the meter is being replaced"}"#),
            idempotencyKey: .keepsAnswer,
            answers: [.json(.silence(rules), status: .created, headers: ["Location"])])
    }

    static let removeSilence = Operation(
        "removeSilence", .alerts, "Ends a silence.",
        answers: [
            .empty("the silence has ended"), .problem(.notFound, "silence_not_found", "the silence does not exist"),
        ])
}
