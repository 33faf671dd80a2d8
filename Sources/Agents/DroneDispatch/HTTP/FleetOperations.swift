import DroneDispatchRules
import Gateway
import HTTPTypes

// Calls of DeliveryRoutes.
extension Operation {
    private static let noDelivery = Answer.problem(.notFound, "delivery_not_found", "there is no such delivery")
    private static let damaged = Answer.problem(
        .conflict, "damaged_document", "somebody has written something else under its key")

    static func placeOrder(_ rules: FleetSettings) -> Operation {
        Operation(
            "placeOrder", .deliveries, "Orders a delivery.",
            details: "Both places must lie within the city and outside of its no-fly areas.",
            body: .closed([
                .required("origin", .position, "Where the parcel is picked up."), .required("destination", .position),
                .required("weight", .number(above: 0, upTo: rules.heaviestPayloadKg), "Kilograms."),
            ]).example(
                #"{"origin":{"lat":41.9028,"lon":12.4964},"destination":{"lat":41.8902,"lon":12.4922},"weight":0.8}"#),
            idempotencyKey: .isHandled,
            answers: [
                .json(.delivery, "it was ordered", status: .created, headers: ["Location"]),
                .json(.delivery, "this `Idempotency-Key` has ordered it before", headers: ["Location"]),
            ])
    }

    static func listDeliveries(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listDeliveries", .deliveries, "Lists deliveries, the newest first.",
            parameters: [.query("status", .words(DeliveryStatus.self)), .limit(limits), .cursor],
            answers: [.json(.page(of: .delivery, [.required("count", .count, "Those of this page.")]))])
    }

    static let readDelivery = Operation(
        "readDelivery", .deliveries, "Reads a delivery.", answers: [.json(.delivery), noDelivery, damaged])

    static let cancelDelivery = Operation(
        "cancelDelivery", .deliveries, "Cancels a delivery that has not been picked up.", idempotencyKey: .isRepeatable,
        answers: [
            .json(.delivery, "it is cancelled, by this call or an earlier one"), noDelivery, damaged,
            .problem(.conflict, "conflict", "it is past cancelling"),
        ])
}

// Calls of DroneRoutes and VehicleRoutes.
extension Operation {
    private static let noDrone = Answer.problem(.notFound, "drone_not_found", "there is no such drone")
    private static let noVehicle = Answer.problem(.conflict, "not_a_vehicle", "the simulator flies this drone")
    private static let vehicleName = Parameter.path(
        "id", .text(1...64, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]*$"), "Letters, digits, `-`, `_` and `.`.")

    static func listDrones(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listDrones", .drones, "Lists drones by id.",
            parameters: [
                .query("status", .words(DroneStatus.self)), .query("type", .words(DroneClass.self)), .limit(limits),
                .cursor,
            ], answers: [.json(.page(of: .drone, [.required("count", .count, "Those of this page.")]))])
    }

    static let readDrone = Operation(
        "readDrone", .drones, "Reads a drone.", answers: [.json(.drone), noDrone, damaged])

    static let changeDrone = Operation(
        "changeDrone", .drones, "Changes a drone by hand, for tests and operations.",
        details:
            "A drone that is taken out of `busy` loses its mission, and its delivery gets another one; it fails when the parcel is on board.",
        body: .closed([
            .optional("status", .words(DroneStatus.self), "Any but `busy`."), .optional("battery", .percent),
            .optional("position", .position),
            .optional("grounded", .flag, "Out of service until somebody puts it back."),
        ]).example(#"{"grounded":true}"#), answers: [.json(.drone), noDrone, damaged])

    static func joinFleet(_ rules: FleetSettings) -> Operation {
        Operation(
            "joinFleet", .drones, "Lets a vehicle join the fleet, or changes what is known of it.",
            parameters: [vehicleName, .ifNoneMatch],
            body: .closed([
                .required("type", .words(DroneClass.self)), .required("position", .position),
                .required("battery", .percent),
                .optional("payload_kg", .number(above: 0, upTo: rules.heaviestPayloadKg), "What it carries at most."),
                .optional("speed", .number(above: 0, upTo: 100), "Metres per second at cruise."),
            ]).example(#"{"type":"light","position":{"lat":41.9,"lon":12.5},"battery":98}"#),
            answers: [
                .json(.drone, "it was known", headers: ["Location"]),
                .json(.drone, "it has joined", status: .created, headers: ["Location"]),
                .problem(.preconditionFailed, "precondition_failed", "the name is taken"),
                .problem(.conflict, "on_mission", "its class cannot change while it has a mission"), noVehicle,
            ])
    }

    static let leaveFleet = Operation(
        "leaveFleet", .drones, "Takes a vehicle out of the fleet.",
        answers: [
            .empty("it has left"), noDrone, noVehicle, damaged,
            .problem(.conflict, "on_mission", "it has a mission"),
        ])

    static let report = Operation(
        "report", .drones, "Takes in where a vehicle is and how full its battery.",
        details: "Reports of a time without connection can be sent later, all in one array.",
        body: {
            let report = Schema.closed([
                .required("position", .position, "At most 20 km outside the city's bounds."),
                .required("battery", .percent),
                .optional("heading", .number(-359...360), "Degrees clockwise from north."),
                .optional("speed", .number(0...200), "Metres per second."),
                .optional("altitude", .number(-999...10_000), "Metres above ground; below 0 it counts as 0."),
                .optional("at_charge", .flag, "Without it, a vehicle sent to a charge point is there within 50 m."),
                .optional("timestamp", .time, "When that was; now when it is not given."),
            ]).named("Report")
            return .either([report, .list(report, 1...VehicleRoutes.reportsMax)]).example(
                #"{"position":{"lat":41.9,"lon":12.5},"battery":91.5,"heading":270}"#)
        }(), idempotencyKey: .isRepeatable,
        answers: [
            .json(.mission.orNull, "its mission as it stands; null when it has none", status: .accepted), noDrone,
            noVehicle,
        ])

    static let readMission = Operation(
        "readMission", .drones, "Reads a vehicle's mission.",
        parameters: [
            .query("wait_ms", .whole(0...VehicleRoutes.waitMsMax), "How long to wait for one when there is none.")
        ], answers: [.json(.mission), .empty("there is none"), noDrone, damaged])

    static let followMissions = Operation(
        "followMissions", .drones, "Sends a vehicle its missions as they come.",
        parameters: Parameter.lastEventID,
        answers: [.events([("mission", .mission.orNull), ("reset", .map(.any))]), noDrone])

    static let advanceMission = Operation(
        "advanceMission", .drones, "Takes in how far a vehicle is with its mission.",
        details: "Saying the same twice changes nothing.",
        body: .closed([
            .required("delivery_id", .text(1...255)), .required("event", .words(MissionEvent.self)),
            .optional("reason", .text(1...255), "Why it is refused."),
        ]).example(#"{"delivery_id":"0198c1","event":"picked_up"}"#), idempotencyKey: .isRepeatable,
        answers: [
            .json(.mission.orNull), noDrone, noVehicle, damaged,
            .problem(.conflict, "mission_gone", "it is another vehicle's by now"),
        ])
}

// Calls of FleetRoutes and HistoryRoutes.
extension Operation {
    private static let starting = Answer.problem(
        .serviceUnavailable, "starting", "the gateway still reads the deliveries")

    static let readCity = Operation(
        "readCity", .fleet, "The city: its bounds, zones, charge points, and where nobody flies.",
        answers: [.json(.city)])

    static let baseMap = Operation(
        "readBaseMap", .fleet, "What the map shows under the fleet, as GeoJSON.",
        answers: [.json(.map(.any)), .empty("it is elsewhere", status: .temporaryRedirect, headers: ["Location"])])

    static let fleetStatistics = Operation(
        "getFleetStatistics", .fleet, "How the fleet does at this moment and did in the last 5 minutes.",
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
                    .required("assignment_ms", .quantiles, "From the order to its drone."),
                    .required("delivery_ms", .quantiles, "From the order to the drop-off."),
                ])), starting,
        ])

    static let serviceLevels = Operation(
        "getServiceLevels", .fleet, "The last hour, minute by minute.",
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
        "getFleetAlerts", .fleet, "What somebody should look at: late deliveries, lost drones.",
        answers: [
            .json(
                .counted(
                    .object([
                        .required("kind", .text), .required("delivery_id", .text.orNull),
                        .required("drone_id", .text.orNull), .required("since", .moment), .optional("reason", .text),
                    ]))), starting,
        ])

    static let followFleet = Operation(
        "followFleet", .fleet, "Sends every change of drones and deliveries.", parameters: Parameter.lastEventID,
        answers: [.events([("drone", .drone), ("delivery", .delivery), ("reset", .map(.any))])])

    static let fleetHistory = Operation(
        "getFleetHistory", .fleet, "The past hour: its moments with their counts, or the fleet at one of them.",
        parameters: [.query("at", .time, "The moment.")],
        answers: [
            .json(
                .object([
                    .optional("at", .moment), .optional("count", .count), .optional("deliveries", .map(.count)),
                    .optional("drones", .map(.count)), .optional("city", .city, "As it was at the moment."),
                    .required("items", .list(.map(.any))),
                ])), .problem(.notFound, "moment_not_found", "nothing is known of it"),
        ])

    static let trail = Operation(
        "getTrail", .drones, "Where a drone was, the oldest place first.",
        parameters: [
            .query("minutes", .whole(1...60), "How far back; 60 when it is not given."),
            .query("limit", .whole(1...10_000), "The latest places only, so many."),
        ], answers: [.json(.counted(.object([.required("at", .moment)] + Schema.pastPlace))), noDrone])
}
