import ApplicationKit
import DroneDispatchRules
import Gateway
import HTTPTypes

// Calls of DroneRoutes and VehicleRoutes.
extension Operation {
    static let noDrone = Answer.problem(.notFound, "drone_not_found", "the drone does not exist")
    private static let noVehicle = Answer.problem(.conflict, "not_a_vehicle", "the drone is simulated")
    private static let vehicleName = Parameter.path(
        "id", .text(1...64, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]*$"), "Letters, digits, `-`, `_` and `.`.")

    static func listDrones(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listDrones", .drones, "Lists drones by id.",
            parameters: [
                .query("status", .words(DroneStatus.self)), .query("type", .words(DroneClass.self)), .limit(limits),
                .cursor,
            ],
            answers: [
                .json(
                    .page(of: .drone, [.required("count", .count, "Items on this page."), UnreadableDocuments.member]))
            ])
    }

    static let readDrone = Operation(
        "readDrone", .drones, "Reads a drone.", answers: [.json(.drone), noDrone, damaged])

    static let changeDrone = Operation(
        "changeDrone", .drones, "Overrides a drone's state, for operators and tests.",
        details:
            "Changing the status of a `busy` drone ends its mission. The delivery is reassigned, or fails if the parcel is on board.",
        body: .closed([
            .optional("status", .words(DroneStatus.self), "Any status except `busy`."), .optional("battery", .percent),
            .optional("position", .position), OriginalFleet.positionMember,
            .optional("grounded", .flag, "Keeps the drone out of service until it is set to false."),
        ]).example(#"{"grounded":true}"#), answers: [.json(.drone), noDrone, damaged])

    static func commandDrone(_ command: DroneCommand) -> Operation {
        Operation(
            "\(command.rawValue)Drone", .drones, command.summary(for: "a drone"), details: command.details,
            idempotencyKey: .isRepeatable, answers: [.json(.drone), noDrone, damaged])
    }

    static func commandFleet(_ command: DroneCommand) -> Operation {
        let outcome = Schema.object([.required("drones", .count), .required("changed", .count)])
        return Operation(
            "\(command.rawValue)Fleet", .fleet, command.summary(for: "every drone"), details: command.details,
            idempotencyKey: .isRepeatable, answers: [.json(outcome), damaged])
    }

    static func joinFleet(_ rules: FleetSettings) -> Operation {
        Operation(
            "joinFleet", .drones, "Registers a vehicle, or updates its registration.",
            parameters: [vehicleName, .ifNoneMatch],
            body: .closed([
                .required("type", .words(DroneClass.self)), .required("position", .position), Schema.batteryLevel,
                .optional(
                    "payload_kg", .number(above: 0, upTo: rules.heaviestPayloadKg), "Maximum payload, kilograms."),
                .optional("speed", .number(above: 0, upTo: 100), "Cruise speed, metres per second."),
                .optional("climb_speed", .number(VerticalRates.rangeMps), "Metres per second. Default: 2.5."),
                .optional("descent_speed", .number(VerticalRates.rangeMps), "Metres per second. Default: 2."),
                .optional(
                    "landing_speed", .number(VerticalRates.rangeMps), "The same below 10 m. Default: `descent_speed`."),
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
        body: .either([.report, .list(.report, 1...VehicleRoutes.reportsMax)]).example(
            #"{"position":{"lat":41.9,"lon":12.5},"battery":91.5,"heading":270}"#), idempotencyKey: .isRepeatable,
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
        parameters: [.path("id", .text(1...255)).checked(by: VehicleRoutes.id)],
        body: .closed([
            .required("delivery_id", .text(1...255)), .required("event", .words(MissionEvent.self)),
            .optional("reason", .text(1...255), "Why the vehicle refuses the mission."),
        ]).example(#"{"delivery_id":"0198c1","event":"picked_up"}"#), idempotencyKey: .isRepeatable,
        answers: [
            .json(.mission.orNull), noDrone, noVehicle, damaged,
            .problem(.conflict, "mission_gone", "the delivery is no longer assigned to this vehicle"),
        ])
}

extension DroneCommand {
    fileprivate func summary(for subject: String) -> String {
        switch self {
        case .ground: "Takes \(subject) out of service at once."
        case .land: "Lands \(subject) where it is, and takes it out of service."
        case .recall: "Brings \(subject) to the nearest charge point and keeps it there."
        case .resume: "Puts \(subject) back in service."
        case .acknowledge: "Clears the alerts of \(subject) that wait for an operator."
        }
    }

    fileprivate var details: String {
        switch self {
        case .ground:
            "A cruising drone lands at the nearest charge point. Its delivery is reassigned, or fails if the parcel is on board."
        case .land: "Nothing checks the ground below. The delivery is reassigned, or fails if the parcel is on board."
        case .recall: "A parcel on board is delivered first. Any other delivery is reassigned."
        case .resume: "This ends a grounding, a recall, and the suspension of a vehicle that ignored its offers."
        case .acknowledge: "These alerts have `needs_acknowledgement`."
        }
    }
}

extension Schema {
    fileprivate static let batteryLevel = Member.optional(
        "battery", either([percent, number(-1 ... -1)]).expecting("0 to 100, or -1"),
        "Percent. -1, null or no member means unknown.")

    static let report = closed([
        .required("position", position, "At most 20 km outside the city's bounds."), batteryLevel,
        .optional("heading", number(above: -360, upTo: 360), "Degrees clockwise from north."),
        .optional("speed", number(above: -1, upTo: 200), "Metres per second; negative values count as 0."),
        .optional("altitude", number(above: -1_000, upTo: 10_000), "Metres above ground; negative values count as 0."),
        .optional("at_charge", flag, "Default: true within 50 m of the charge point to which the vehicle was sent."),
        .optional("timestamp", time, "The time of the measurement. Default: now."),
        .optional(
            "state", words(VehicleState.self), "Default: `normal`. Any other state raises the alert of its name."),
        .optional("state_detail", text(1...255), "The autopilot's own words, for that alert."),
        .optional(
            "link_lost", flag,
            "The sender has lost its link to the vehicle. This raises the alert `silent`; the other values are ignored."
        ),
    ]).named("Report")

    static let drone = object(
        [
            .required("id", text), .required("type", words(DroneClass.self)),
            .required("status", words(DroneStatus.self)),
            .required("battery", percent, "An estimate if `battery_unknown` is set; 0 if the level was never known."),
            .optional("battery_unknown", flag, "The vehicle's last report had no battery level."),
            .required("position", position), OriginalFleet.positionMember,
            .optional("altitude", number, "Metres above ground."),
            .optional("heading", number, "Degrees clockwise from north."),
            .optional("speed", number, "Metres per second."), .optional("delivery_id", text.orNull),
            .optional("at_charge", flag), .optional("queued", flag, "The drone is queuing at a charge point."),
            .optional(
                "fault", words(DroneFault.allCases.filter { $0 != .suspended }.map(\.rawValue)),
                "Why the drone is out of service."),
            .optional("grounded", flag, "An operator has grounded or recalled the drone."),
            .optional("suspended", flag, "One of its alerts keeps the drone out of service."),
            .optional("alerts", list(fleetAlert), "Its open alerts."),
            .optional("route", list(position), "The route that a vehicle was given for its present leg."),
            .optional(
                "clearance",
                object([
                    .required("to", position), .required("altitude", number), .required("depart_at", moment),
                    .required("depart_by", moment),
                    .optional("diversion", flag, "The vehicle's next stop is not free, so it lands and waits at `to`."),
                ]), "The height and the time that are reserved for its present or next flight."),
            .optional(
                "leg",
                object([
                    .required("path", list(position)), .required("altitude", number), .required("heard_at", moment),
                    .optional("home", position, "The place of the take-off."),
                ]),
                "The flight that a vehicle had at its last report. Other drones keep clear of it while the vehicle is silent."
            ),
            .optional(
                "rates",
                object([.required("climb", number), .required("descent", number), .required("landing", number)]),
                "The vertical speeds that a vehicle has registered."),
            .optional("updated_at", moment),
            .optional("vehicle", flag, "True for a real vehicle, as opposed to a simulated drone."),
        ] + OriginalFleet.droneMembers
    ).named("Drone")

    static let mission = object([
        .optional("delivery_id", text, "Absent for a flight to a charge point."),
        .required("stage", words(MissionStage.allCases.map(\.rawValue) + ["to_charge"])), .required("accepted", flag),
        .optional("weight", number, "Kilograms."),
        .required(
            "stops",
            list(
                object([
                    .required("action", words(Itinerary.Action.self)), .required("position", position),
                ])),
            "The remaining stops, in order."),
        .required(
            "route", list(position), "Waypoints that avoid the no-fly areas. Empty while the vehicle has to wait."),
        .required("altitude", number, "The height above ground for the flight to the next stop, in metres."),
        .required(
            "no_fly", list(list(list(number))),
            "Polygons of `[longitude, latitude]` corners that cover the no-fly areas. In a large airspace, only those near the route."
        ),
        .required("airspace", text, "Changes whenever the no-fly areas in force do."),
        .optional("depart_at", moment, "When a vehicle that waits for other traffic is expected to get its route."),
        .optional("land_now", flag, "The vehicle has to descend where it is, without climbing first."),
        .optional("accept_by", moment, "The mission is reassigned unless it is accepted by this time."),
    ]).named("Mission")
}
