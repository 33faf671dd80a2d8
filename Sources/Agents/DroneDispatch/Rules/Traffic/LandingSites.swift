/// The drones that stand at landing sites or are cleared to them, at one moment.
struct LandingSites {
    /// Two landings this near to each other, in metres, use the same site.
    private static let siteM = 10.0

    private let drones: [Drone]
    private let city: City
    private let plane: Plane
    private var standing = PointGrid<Int>(reachM: Itinerary.arrivalM)
    private var inbound: [GeoPoint: Set<String>] = [:]

    init(_ drones: [Drone], city: City, plane: Plane) {
        (self.drones, self.city, self.plane) = (drones, city, plane)
        for index in drones.indices where !drones[index].isAirborne && drones[index].fault != .silent {
            standing.insert(index, at: plane.vector(drones[index].position))
        }
    }

    mutating func expect(_ droneID: String, at target: GeoPoint) { inbound[target, default: []].insert(droneID) }

    /// The indices of the other drones that stand on a pick-up or a drop-off. A charge point has places beside its pad.
    func occupants(of site: GeoPoint, except drone: Drone) -> [Int] {
        let found = others(than: drone, withinM: Self.siteM, of: site)
        return found.isEmpty || city.chargePoints.contains { $0.position.distance(to: site) <= Self.siteM } ? [] : found
    }

    /// The indices of the other drones that take places at a charge point. A simulated drone takes one only to charge.
    func occupants(of point: ChargePoint, except drone: Drone) -> [Int] {
        others(than: drone, withinM: Itinerary.arrivalM, of: point.position).filter {
            let other = drones[$0]
            return other.isVehicle
                ? other.isAtCharge || other.position.distance(to: point.position) <= Self.siteM
                : other.isAtCharge && other.isSentToCharge
        }
    }

    /// A charge point that does not state its places has room for all.
    func hasRoom(at point: ChargePoint, for drone: Drone) -> Bool {
        guard let places = point.places else { return true }
        let users = inbound[point.position, default: []].union(
            occupants(of: point, except: drone).map { drones[$0].id })
        return users.subtracting([drone.id]).count < places
    }

    /// Sends a drone to the nearest charge point other than `full` that has room, if it gets there with its reserve.
    func diversion(of drone: Drone, from full: ChargePoint?, by energy: EnergyModel) -> DroneOrder? {
        city.openChargePoints.filter { $0 != full && hasRoom(at: $0, for: drone) }
            .min { drone.position.distance(to: $0.position) < drone.position.distance(to: $1.position) }
            .flatMap { point in
                guard energy.distanceInReach(of: drone, to: point.position, over: city) != nil else { return nil }
                return DroneOrder(
                    droneID: drone.id, status: drone.isSentToCharge ? drone.status : .charging, chargePointID: point.id)
            }
    }

    private func others(than drone: Drone, withinM: Double, of place: GeoPoint) -> [Int] {
        standing.elements(near: plane.vector(place)) {
            drones[$0].position.distance(to: place) <= withinM && drones[$0].id != drone.id
        }
    }
}
