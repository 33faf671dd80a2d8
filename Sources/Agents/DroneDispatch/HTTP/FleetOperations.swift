import DroneDispatchRules
import Gateway
import HTTPTypes

// Calls of DeliveryRoutes.
extension Operation {
    private static let noDelivery = Answer.problem(.notFound, "delivery_not_found", "the delivery does not exist")
    private static let damaged = Answer.problem(
        .conflict, "damaged_document", "its key holds an invalid document")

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

// Calls of DroneRoutes and VehicleRoutes.
extension Operation {
    private static let noDrone = Answer.problem(.notFound, "drone_not_found", "the drone does not exist")
    private static let noVehicle = Answer.problem(.conflict, "not_a_vehicle", "the drone is simulated")
    private static let vehicleName = Parameter.path(
        "id", .text(1...64, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]*$"), "Letters, digits, `-`, `_` and `.`.")

    static func listDrones(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listDrones", .drones, "Lists drones by id.",
            parameters: [
                .query("status", .words(DroneStatus.self)), .query("type", .words(DroneClass.self)), .limit(limits),
                .cursor,
            ], answers: [.json(.page(of: .drone, [.required("count", .count, "Items on this page.")]))])
    }

    static let readDrone = Operation(
        "readDrone", .drones, "Reads a drone.", answers: [.json(.drone), noDrone, damaged])

    static let changeDrone = Operation(
        "changeDrone", .drones, "Overrides a drone's state, for operators and tests.",
        details:
            "Changing the status of a `busy` drone ends its mission. The delivery is reassigned, or fails if the parcel is on board.",
        body: .closed([
            .optional("status", .words(DroneStatus.self), "Any status except `busy`."), .optional("battery", .percent),
            .optional("position", .position),
            .optional("grounded", .flag, "Keeps the drone out of service until it is set to false."),
        ]).example(#"{"grounded":true}"#), answers: [.json(.drone), noDrone, damaged])

    static func joinFleet(_ rules: FleetSettings) -> Operation {
        Operation(
            "joinFleet", .drones, "Registers a vehicle, or updates its registration.",
            parameters: [vehicleName, .ifNoneMatch],
            body: .closed([
                .required("type", .words(DroneClass.self)), .required("position", .position),
                .required("battery", .percent),
                .optional(
                    "payload_kg", .number(above: 0, upTo: rules.heaviestPayloadKg), "Maximum payload, kilograms."),
                .optional("speed", .number(above: 0, upTo: 100), "Cruise speed, metres per second."),
            ]).example(#"{"type":"light","position":{"lat":41.9,"lon":12.5},"battery":98}"#),
            answers: [
                .json(.drone, "the vehicle was updated", headers: ["Location"]),
                .json(.drone, "the vehicle was registered", status: .created, headers: ["Location"]),
                .problem(.preconditionFailed, "precondition_failed", "the id is already in use"),
                .problem(.conflict, "on_mission", "the type cannot change during a mission"), noVehicle,
            ])
    }

    static let leaveFleet = Operation(
        "leaveFleet", .drones, "Removes a vehicle from the fleet.",
        answers: [
            .empty("the vehicle was removed"), noDrone, noVehicle, damaged,
            .problem(.conflict, "on_mission", "the vehicle is on a mission"),
        ])

    static let report = Operation(
        "report", .drones, "Records a vehicle's position and battery level.",
        details: "After a lost connection, send the buffered reports as one array.",
        body: {
            let report = Schema.closed([
                .required("position", .position, "At most 20 km outside the city's bounds."),
                .required("battery", .percent),
                .optional("heading", .number(-359...360), "Degrees clockwise from north."),
                .optional("speed", .number(0...200), "Metres per second."),
                .optional("altitude", .number(-999...10_000), "Metres above ground; negative values count as 0."),
                .optional(
                    "at_charge", .flag, "Default: true within 50 m of the charge point to which the vehicle was sent."),
                .optional("timestamp", .time, "The time of the measurement. Default: now."),
            ]).named("Report")
            return .either([report, .list(report, 1...VehicleRoutes.reportsMax)]).example(
                #"{"position":{"lat":41.9,"lon":12.5},"battery":91.5,"heading":270}"#)
        }(), idempotencyKey: .isRepeatable,
        answers: [
            .json(.mission.orNull, "the vehicle's current mission, or null", status: .accepted), noDrone,
            noVehicle,
        ])

    static let readMission = Operation(
        "readMission", .drones, "Reads a vehicle's mission.",
        parameters: [
            .query("wait_ms", .whole(0...VehicleRoutes.waitMsMax), "How long to wait if the vehicle has no mission.")
        ], answers: [.json(.mission), .empty("the vehicle has no mission"), noDrone, damaged])

    static let followMissions = Operation(
        "followMissions", .drones, "Streams a vehicle's missions.",
        parameters: Parameter.lastEventID,
        answers: [.events([("mission", .mission.orNull), ("reset", .map(.any))]), noDrone])

    static let advanceMission = Operation(
        "advanceMission", .drones, "Records a vehicle's progress on its mission.",
        details: "Repeating an event changes nothing.",
        body: .closed([
            .required("delivery_id", .text(1...255)), .required("event", .words(MissionEvent.self)),
            .optional("reason", .text(1...255), "Why the vehicle refuses the mission."),
        ]).example(#"{"delivery_id":"0198c1","event":"picked_up"}"#), idempotencyKey: .isRepeatable,
        answers: [
            .json(.mission.orNull), noDrone, noVehicle, damaged,
            .problem(.conflict, "mission_gone", "the delivery is no longer assigned to this vehicle"),
        ])
}

// Calls of FleetRoutes and HistoryRoutes.
extension Operation {
    private static let starting = Answer.problem(
        .serviceUnavailable, "starting", "the gateway is still loading the deliveries")

    static let readCity = Operation(
        "readCity", .fleet, "Returns the city's bounds, zones, charge points and no-fly areas.",
        answers: [.json(.city)])

    static let baseMap = Operation(
        "readBaseMap", .fleet, "Returns the map's background as GeoJSON.",
        answers: [
            .json(.map(.any)),
            .empty("a redirect to the built-in map", status: .temporaryRedirect, headers: ["Location"]),
        ])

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
                    .required("deliveries_per_minute", .number),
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

    static let fleetAlerts = Operation(
        "getFleetAlerts", .fleet, "Lists the fleet's problems, such as late deliveries and lost drones.",
        answers: [
            .json(
                .counted(
                    .object([
                        .required("kind", .text), .required("delivery_id", .text.orNull),
                        .required("drone_id", .text.orNull), .required("since", .moment), .optional("reason", .text),
                    ]))), starting,
        ])

    static let followFleet = Operation(
        "followFleet", .fleet, "Streams every change of a drone or a delivery.", parameters: Parameter.lastEventID,
        answers: [.events([("drone", .drone), ("delivery", .delivery), ("reset", .map(.any))])])

    static let fleetHistory = Operation(
        "getFleetHistory", .fleet, "Lists the fleet's snapshots of the last hour, or returns one of them.",
        parameters: [.query("at", .time, "Returns the snapshot for this time, with every drone.")],
        answers: [
            .json(
                .object([
                    .optional("at", .moment), .optional("count", .count), .optional("deliveries", .map(.count)),
                    .optional("drones", .map(.count)), .optional("city", .city, "The city at that time."),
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
