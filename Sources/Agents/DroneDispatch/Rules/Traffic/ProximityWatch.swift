/// Raises an alert for drones in the air that are too close to each other, whatever their clearances say.
package enum ProximityWatch {
    /// Two drones are too close within both of these distances, in metres.
    private static let (horizontalM, verticalM) = (30.0, 10.0)
    /// An older position says nothing about the present, and a younger alert stays open.
    private static let memoryMs: Int64 = 10_000
    /// A position is projected along its heading for at most this long, to compare it with a later one.
    private static let projectionMaxMs: Int64 = 2_000

    /// Simulated drones count only if they are separated in real time: a faster simulator's positions are too far apart.
    package static func decide(_ drones: [Drone], settings: FleetSettings, city: City, nowMs: Int64) -> [TrafficControl
        .Decision]
    {
        let plane = Plane(over: city.bounds)
        func isWatched(_ drone: Drone) -> Bool {
            drone.isAirborne && nowMs - drone.updatedAtMs < memoryMs
                && (drone.isVehicle || (settings.separates && settings.timeScale(of: drone) <= 1))
        }
        func place(_ drone: Drone, atMs: Int64) -> Vector {
            let seconds = Double(min(projectionMaxMs, max(0, atMs - drone.updatedAtMs))) / 1_000
            return plane.vector(drone.position) + Vector(angle: (90 - drone.heading).radians) * (drone.speed * seconds)
        }
        func metres(_ one: Drone, _ other: Drone) -> Double {
            (place(one, atMs: other.updatedAtMs) - place(other, atMs: one.updatedAtMs)).length
        }
        var grid = PointGrid<Int>(reachM: 4 * horizontalM)
        var partners: [Int: Int] = [:]
        for index in drones.indices
        where isWatched(drones[index]) {
            let drone = drones[index]
            let close = grid.elements(near: plane.vector(drone.position)) {
                abs(drones[$0].altitudeM - drone.altitudeM) < verticalM && metres(drone, drones[$0]) < horizontalM
            }
            for other in close { (partners[index], partners[other]) = (other, index) }
            grid.insert(index, at: plane.vector(drone.position))
        }
        return drones.indices.compactMap { index in
            let open = drones[index].alerts.first { $0.kind == .tooClose }
            guard let other = partners[index].map({ drones[$0] }) else {
                return open.flatMap { nowMs - $0.sinceMs >= memoryMs ? (index, .dismiss(.tooClose)) : nil }
            }
            guard open == nil else { return nil }
            let drone = drones[index]
            let detail =
                "\(other.id) is \(Int(metres(drone, other))) m away, with \(Int(abs(other.altitudeM - drone.altitudeM))) m between their heights."
            var alert = DroneAlert(.tooClose, of: drone, detail, atMs: nowMs)
            alert.subject = other.id
            return (index, .raise(alert))
        }
    }
}
