import DroneDispatchRules
import Gateway
import HTTPTypes

// Calls of DeliveryRoutes.
extension Operation {
    private static let noDelivery = Answer.problem(.notFound, "delivery_not_found", "the delivery does not exist")

    static func placeOrder(_ rules: FleetSettings) -> Operation {
        Operation(
            "placeOrder", .deliveries, "Orders a delivery.",
            details: "The origin and the destination must be inside the city and outside its no-fly areas.",
            body: .closed([
                .required("origin", .position, "Where the parcel is picked up."), .required("destination", .position),
                .required("weight", .number(above: 0, upTo: rules.heaviestPayloadKg), "Kilograms."),
            ]).example(
                #"{"origin":{"lat":41.9028,"lon":12.4964},"destination":{"lat":41.8902,"lon":12.4922},"weight":0.8}"#),
            idempotencyKey: .isHandled,
            answers: [
                .json(.delivery, "the delivery was created", status: .created, headers: ["Location"]),
                .json(.delivery, "the delivery that this `Idempotency-Key` created earlier", headers: ["Location"]),
            ])
    }

    static func listDeliveries(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listDeliveries", .deliveries, "Lists deliveries, newest first.",
            parameters: [.query("status", .words(DeliveryStatus.self)), .limit(limits), .cursor],
            answers: [.json(.page(of: .delivery, [.required("count", .count, "Items on this page.")]))])
    }

    static let readDelivery = Operation(
        "readDelivery", .deliveries, "Reads a delivery.", answers: [.json(.delivery), noDelivery, damaged])

    static let cancelDelivery = Operation(
        "cancelDelivery", .deliveries, "Cancels a delivery that has not been picked up.", idempotencyKey: .isRepeatable,
        answers: [
            .json(.delivery, "the delivery is cancelled, by this request or an earlier one"), noDelivery, damaged,
            .problem(.conflict, "conflict", "the delivery can no longer be cancelled"),
        ])
}

extension Schema {
    static let delivery = object([
        .required("id", text, "Ids sort by order time."), .required("status", words(DeliveryStatus.self)),
        .required("origin", position), .required("destination", position), .required("weight", number, "Kilograms."),
        .required("timestamp", moment, "When the order was placed."),
        .required("zone", text.orNull, "The zone of the origin."),
        .required("drone_id", text.orNull), .required("assigned_at", moment.orNull),
        .required("picked_up_at", moment.orNull), .required("delivered_at", moment.orNull),
        .required("eta", moment.orNull, "When the drop-off is expected."),
        .optional("reason", text, "Why the delivery is waiting, was cancelled or failed."),
        .optional("refused_by", list(text)),
        .optional("revision", count, "Increases with every change."),
    ]).named("Delivery")
}
