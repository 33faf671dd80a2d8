import DroneDispatchRules
import Gateway

extension Operation.Group {
    static let deliveries = Operation.Group(
        name: "Deliveries", note: "Orders to fly a parcel from one point of the city to another.")
    static let drones = Operation.Group(
        name: "Drones",
        note: "The fleet's drones, and the API through which real vehicles register, report and receive missions.")
    static let fleet = Operation.Group(name: "Fleet", note: "The city, the fleet's statistics and its history.")
}

extension Schema {
    static let position = object([
        .required("lat", number(-90...90), "Degrees north (WGS 84)."),
        .required("lon", number(-180...180), "Degrees east."),
    ]).named("Position")

    static let percent = number(0...100)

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

    static let drone = object([
        .required("id", text), .required("type", words(DroneClass.self)), .required("status", words(DroneStatus.self)),
        .required("battery", percent), .required("position", position),
        .optional("altitude", number, "Metres above ground."),
        .optional("heading", number, "Degrees clockwise from north."),
        .optional("speed", number, "Metres per second."), .optional("delivery_id", text.orNull),
        .optional("at_charge", flag), .optional("queued", flag, "The drone is queuing at a charge point."),
        .optional("fault", words(DroneFault.self), "Why the drone is out of service."), .optional("updated_at", moment),
        .optional("vehicle", flag, "True for a real vehicle, as opposed to a simulated drone."),
    ]).named("Drone")

    static let mission = object([
        .optional("delivery_id", text, "Absent for a flight to a charge point."),
        .required("stage", words(MissionStage.allCases.map(\.rawValue) + ["to_charge"])), .required("accepted", flag),
        .optional("weight", number, "Kilograms."),
        .required(
            "stops",
            list(
                object([
                    .required("action", words(["pick_up", "drop_off", "charge"])), .required("position", position),
                ])),
            "The remaining stops, in order."),
        .required("route", list(position), "Waypoints that avoid the no-fly areas."),
        .required("no_fly", list(list(list(number))), "The no-fly areas, as `[longitude, latitude]` corners."),
        .optional("accept_by", moment, "The mission is reassigned unless it is accepted by this time."),
    ]).named("Mission")

    static let city: Schema = {
        let area = object([
            .required("id", text), .required("name", text),
            .required("polygon", list(list(number)), "`[longitude, latitude]` corners."),
        ]).named("Area")
        return object([
            .required(
                "bounds",
                object([
                    .required("min_lat", number), .required("min_lon", number), .required("max_lat", number),
                    .required("max_lon", number),
                ])), .required("zones", list(area)),
            .required(
                "charge_points",
                list(object([.required("id", text), .required("position", position), .optional("places", count)]))),
            .required("no_fly", list(area)),
        ]).named("City")
    }()

    static let quantiles = object([
        .required("p50", count.orNull), .required("p95", count.orNull), .required("p99", count.orNull),
        .required("count", count),
    ]).named("Quantiles")

    /// A drone as history has it.
    static let pastPlace: [Member] = [
        .required("status", words(DroneStatus.self)), .required("position", position), .required("heading", number),
        .required("battery", percent),
    ]
}
