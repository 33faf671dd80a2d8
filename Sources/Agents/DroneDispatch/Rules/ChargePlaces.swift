/// Which charge point a drone is sent to: the nearest open one with a free place that it reaches. Counts those that stand there and
/// those that are on their way.
struct ChargePlaces {
    /// Each drone on its way to a pad makes it count as this much farther, in metres, for a drone that would have to wait its turn.
    private static let turnM = 700.0

    private let city: City
    private let energy: EnergyModel
    private let points: [ChargePoint]
    /// Free places of each point; below 0 so many wait there.
    private var free: [Int]
    /// The drones on their way to each point.
    private var inbound: [Int]

    /// The places of a moment.
    init(_ drones: [Drone], city: City, settings: FleetSettings) {
        self.city = city
        energy = EnergyModel(settings)
        points = city.openChargePoints
        free = points.map { settings.chargingPlaces(at: $0, in: city, fleet: drones.count) }
        inbound = points.map { _ in 0 }
        for drone in drones where drone.status == .charging || drone.status == .retiring {
            if let point = city.likelyChargePoint(of: drone) { take(at: point.id, isInbound: drone.isTraffic) }
        }
    }

    /// Whether a place is free anywhere.
    var hasFree: Bool { free.contains { $0 > 0 } }

    /// The points that have a free place.
    var withFreePlace: [ChargePoint] { points.indices.filter { free[$0] > 0 }.map { points[$0] } }

    /// Takes a place at a charge point, or one in its queue.
    mutating func take(at id: String, isInbound: Bool = true) {
        guard let index = points.firstIndex(where: { $0.id == id }) else { return }
        free[index] -= 1
        if isInbound { inbound[index] += 1 }
    }

    /// Takes a place for a drone: at the nearest point with a free one, else where the queue is shortest. Nil when it reaches no
    /// point but the nearest, where it goes by itself.
    /// - Parameter bonusM: metres by which a point counts as nearer than it is.
    mutating func take(for drone: Drone, bonusM: (ChargePoint) -> Double) -> ChargePoint? {
        guard let index = best(for: drone, among: Array(points.indices), bonusM: bonusM) else {
            if let point = city.likelyChargePoint(of: drone) { take(at: point.id) }
            return nil
        }
        take(at: points[index].id)
        return points[index]
    }

    /// Takes a free place for a drone that queues elsewhere; nil when it reaches none.
    mutating func change(_ drone: Drone) -> ChargePoint? {
        let others = points.indices.filter { free[$0] > 0 && points[$0].id != drone.chargePointID }
        guard let index = best(for: drone, among: others, bonusM: { _ in 0 }) else { return nil }
        take(at: points[index].id)
        if let old = points.firstIndex(where: { $0.id == drone.chargePointID }) { free[old] += 1 }
        return points[index]
    }

    private func best(for drone: Drone, among indices: [Int], bonusM: (ChargePoint) -> Double) -> Int? {
        let bounds = indices.map { index in
            let straightM = drone.position.distance(to: points[index].position)
            let bonusM = bonusM(points[index]) - (drone.needsClearance ? Double(inbound[index]) * Self.turnM : 0)
            return (queue: max(0, 1 - free[index]), metres: straightM - bonusM, index: index, bonusM: bonusM)
        }
        var best = (queue: Int.max, metres: Double.infinity, index: Int?.none)
        // A route is planned only while the straight line could still win.
        for bound in bounds.sorted(by: <) where (bound.queue, bound.metres) < (best.queue, best.metres) {
            guard
                let metres = energy.distanceInReach(
                    of: drone, to: points[bound.index].position, over: city),
                (bound.queue, metres - bound.bonusM) < (best.queue, best.metres)
            else { continue }
            best = (bound.queue, metres - bound.bonusM, bound.index)
        }
        return best.index
    }
}

extension EnergyModel {
    /// The length of the route to a place; nil if there is none, or the drone would land there without its reserve.
    func distanceInReach(of drone: Drone, to place: GeoPoint, over city: City) -> Double? {
        let stretch = city.wind.stretch(
            from: drone.position, to: place, airspeed: settings.profile(of: drone).cruiseSpeedMps)
        func isInReach(_ metres: Double) -> Bool {
            reaches(metres * stretch, drone, reservePercent: settings.reservePercent)
        }
        guard isInReach(drone.position.distance(to: place)) else { return nil }
        return city.airspace.distance(from: drone.position, to: place).flatMap { isInReach($0) ? $0 : nil }
    }
}

extension City {
    /// Where a drone charges, estimated without planning a route: where it was sent, where it stands, or the nearest point by air.
    func likelyChargePoint(of drone: Drone) -> ChargePoint? {
        let wanted = drone.sentToID ?? drone.chargePointID
        return openChargePoints.first { $0.id == wanted }
            ?? openChargePoints.min {
                drone.position.distance(to: $0.position) < drone.position.distance(to: $1.position)
            }
    }
}
