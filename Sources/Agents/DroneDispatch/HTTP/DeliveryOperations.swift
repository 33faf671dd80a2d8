import ApplicationKit
import DroneDispatchRules
import Gateway
import HTTPTypes

// Calls of DeliveryRoutes.
extension Operation {
    private static let noDelivery = Answer.problem(.notFound, "delivery_not_found", "the delivery does not exist")
    private static let deliveryFilters: [Parameter] = [
        .query("status", .words(DeliveryStatus.self)),
        .query("reference", .text, "Only deliveries with this reference, regardless of case."),
    ]

    static func placeOrder(_ rules: FleetSettings) -> Operation {
        Operation(
            "placeOrder", .deliveries, "Orders a delivery.",
            details: "The origin and the destination must be inside the city and outside its permanent no-fly areas. "
                + "An order that a temporary area blocks waits. A time window that no drone could meet is refused.",
            parameters: [
                .header(
                    "Idempotency-Key", .text(1...255),
                    "An identical request sent by any user within 24 hours returns the current state of what it created, with `Idempotency-Replayed`."
                )
            ],
            body: .closed([
                .required("origin", .position, "Where the parcel is picked up."), .required("destination", .position),
                .required("weight", .number(above: 0, upTo: rules.heaviestPayloadKg), "Kilograms."),
                .optional(
                    "reference", Schema.text(1...OrderEntrance.referenceBytesMax).orNull,
                    "Your own name for the order. It may repeat."),
                .optional("priority", Schema.words(DeliveryPriority.self).orNull, "Default: `normal`."),
                .optional("earliest", Schema.time.orNull, "The parcel is not picked up before this time."),
                .optional("latest", Schema.time.orNull, "The parcel should be dropped off by this time."),
            ]).example(
                #"{"origin":{"lat":41.9028,"lon":12.4964},"destination":{"lat":41.8902,"lon":12.4922},"weight":0.8}"#),
            idempotencyKey: .isKeptInCommit,
            answers: [
                .json(.delivery, "the delivery was created", status: .created, headers: ["Location"]),
                .json(.delivery, "the delivery that this `Idempotency-Key` created earlier", headers: ["Location"]),
            ])
    }

    static func listDeliveries(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listDeliveries", .deliveries, "Lists deliveries, newest first.",
            parameters: deliveryFilters + [.limit(limits), .cursor],
            answers: [
                .json(
                    .page(
                        of: .delivery, [.required("count", .count, "Items on this page."), UnreadableDocuments.member]))
            ])
    }

    static let exportDeliveries = Operation(
        "exportDeliveries", .deliveries, "Exports deliveries as CSV, newest first.", parameters: deliveryFilters,
        answers: [.text("text/csv", "one line per delivery, with the columns of an order file")])

    static let trackDelivery = Operation(
        "trackDelivery", .deliveries, "Reads what a delivery's tracking link shows.",
        parameters: [.path("token", .text(1...255), "The last part of the delivery's `tracking_path`.")],
        answers: [.json(.tracking), noDelivery])

    static let readDelivery = Operation(
        "readDelivery", .deliveries, "Reads a delivery.", answers: [.json(.delivery), noDelivery, damaged])

    static let correctDelivery = Operation(
        "correctDelivery", .deliveries, "Changes the places, the window or the priority of an open delivery.",
        details: "`origin` and `earliest` can change until the pick-up. Null removes an end of the window.",
        body: .closed([
            .optional("origin", .position), .optional("destination", .position),
            .optional("priority", .words(DeliveryPriority.self)),
            .optional("earliest", Schema.time.orNull), .optional("latest", Schema.time.orNull),
        ]).example(#"{"priority":"high"}"#),
        answers: [
            .json(.delivery), noDelivery, damaged, .problem(.conflict, "conflict", "it is too late for this change"),
        ])

    static let returnDelivery = Operation(
        "returnDelivery", .deliveries, "Has a parcel on board flown back to its origin.",
        details: "The delivery ends there as `cancelled`, with the reason `returned_to_sender`.",
        idempotencyKey: .isRepeatable,
        answers: [.json(.delivery), noDelivery, damaged, .problem(.conflict, "conflict", "the parcel is not on board")])

    static let cancelDelivery = Operation(
        "cancelDelivery", .deliveries, "Cancels a delivery that has not been picked up.", idempotencyKey: .isRepeatable,
        answers: [
            .json(.delivery, "the delivery is cancelled, by this request or an earlier one"), noDelivery, damaged,
            .problem(.conflict, "conflict", "the delivery can no longer be cancelled"),
        ])
}

extension Schema {
    static let delivery = object(
        [
            .required("id", text, "Ids sort by order time."), .required("status", words(DeliveryStatus.self)),
            .required("origin", position), .required("destination", position),
            .required("weight", number, "Kilograms."),
            .required("timestamp", moment, "When the order was placed."),
            .required("zone", text.orNull, "The zone of the origin."),
            .required("drone_id", text.orNull), .required("assigned_at", moment.orNull),
            .required("picked_up_at", moment.orNull), .required("delivered_at", moment.orNull),
            .required("eta", moment.orNull, "When the drop-off is expected."),
            .optional("reason", text, "Why the delivery is waiting, was cancelled or failed."),
            .optional("refused_by", list(text)),
            .optional("revision", count, "Increases with every change, except that of `eta` alone."),
            .optional("returning", flag, "True if the parcel was sent back to its origin."),
            .optional("reference", text), .optional("priority", words(DeliveryPriority.self)),
            .optional("earliest", moment), .optional("latest", moment),
            .optional("late", flag, "True if `latest` passed before the drop-off."),
            .optional("tracking_path", text, "The path of a page that shows this delivery without an account."),
        ] + OriginalFleet.deliveryMembers
    ).named("Delivery")

    fileprivate static let tracking = object([
        .required("status", words(DeliveryStatus.self)), .required("reference", text.orNull),
        .required("origin", position), .required("destination", position), .required("timestamp", moment),
        .required("earliest", moment.orNull), .required("latest", moment.orNull), .required("late", flag),
        .required("assigned_at", moment.orNull), .required("picked_up_at", moment.orNull),
        .required("delivered_at", moment.orNull), .required("eta", moment.orNull),
        .optional("position", position, "Where the parcel is, while it is on board."),
    ]).named("Tracking")
}
