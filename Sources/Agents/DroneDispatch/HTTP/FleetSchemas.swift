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

extension BodyValue {
    /// The value of `Schema.position`.
    var position: GeoPoint { GeoPoint(latitude: self["lat"].number, longitude: self["lon"].number) }
}
