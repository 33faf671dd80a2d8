import DroneDispatchRules
import Gateway
import HTTPTypes

// Calls of FleetRoutes and HistoryRoutes.
extension Operation {
    static let damaged = Answer.problem(.conflict, "damaged_document", "its key holds an invalid document")
    static let starting = Answer.problem(
        .serviceUnavailable, "starting", "the gateway is still loading the deliveries")

    static let fleetStatistics = Operation(
        "getFleetStatistics", .fleet, "Returns the fleet's current counts and the statistics of the last 5 minutes.",
        answers: [
            .json(
                .object([
                    .required(
                        "drones",
                        .object([
                            .required("total", .count), .required("by_status", .map(.count)),
                            .required("by_type", .map(.count)),
                        ])), .required("deliveries", .object([.required("by_status", .map(.count))])),
                    .required("backlog", .count, "Deliveries without a drone."), .required("window_ms", .count),
                    .optional("has_dispatcher", .flag, "Whether a dispatcher leads. Absent while that is unknown."),
                    .optional(
                        "airspace_problem", .text,
                        "Why no flight is cleared, while a process cannot use the stored airspace."),
                    .required("deliveries_per_minute", .number, "Over the window, or since the fleet's first order."),
                    .required("assignment_ms", .quantiles, "From the order to its assignment."),
                    .required("delivery_ms", .quantiles, "From the order to the drop-off."),
                ])), starting,
        ])

    static let serviceLevels = Operation(
        "getServiceLevels", .fleet, "Returns delivery counts and times for each minute of the last hour.",
        answers: [
            .json(
                .counted(
                    .object([
                        .required("at", .moment), .required("placed", .count), .required("assigned", .count),
                        .required("delivered", .count), .required("assignment_ms", .quantiles),
                        .required("delivery_ms", .quantiles),
                    ]))), starting,
        ])

    static let followFleet = Operation(
        "followFleet", .fleet, "Streams every change of a drone, a delivery or the city.",
        parameters: Parameter.lastEventID,
        answers: [
            .events([
                ("drone", .drone), ("delivery", .delivery), ("city", .object([.required("at", .moment)])),
                ("alert", .fleetAlert), ("reset", .map(.any)),
            ])
        ])

    static let fleetHistory = Operation(
        "getFleetHistory", .fleet, "Lists the fleet's snapshots of the last hour, or returns one of them.",
        parameters: [
            .query("at", .time, "Returns the snapshot for this time, with every drone."),
            .query("known_city", .text, "A `city_tag`. The response omits `city` if it has this tag."),
        ],
        answers: [
            .json(
                .object([
                    .optional("at", .moment), .optional("count", .count), .optional("deliveries", .map(.count)),
                    .optional("drones", .map(.count)), .optional("city", .city, "The city at that time, simplified."),
                    .optional("city_tag", .text),
                    .required("items", .list(.map(.any))),
                ])), .problem(.notFound, "moment_not_found", "the history has no snapshot for this time"),
        ])

    static let trail = Operation(
        "getTrail", .drones, "Returns a drone's past positions, oldest first.",
        parameters: [
            .query("minutes", .whole(1...60), "How far back to look. Default: 60."),
            .query("limit", .whole(1...10_000), "Returns at most this many of the latest positions."),
        ], answers: [.json(.counted(.object([.required("at", .moment)] + Schema.pastPlace))), noDrone])
}
