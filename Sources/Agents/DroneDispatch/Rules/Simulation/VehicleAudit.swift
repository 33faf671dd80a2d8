/// Judges the true positions of simulated vehicles. It knows nothing of clearances or reservations.
package struct VehicleAudit {
    /// A promise of the dispatcher.
    package enum Rule: String, Sendable {
        case separation, landing, battery, delivery
    }

    /// A broken promise.
    package struct Violation: Sendable, Equatable {
        package let rule: Rule
        package let second: Int
        package let detail: String
    }

    /// The moments that decide whether the fleet could have prevented an event, in seconds.
    private struct History {
        var failed = Int.min
        var lastOverruled = -1_000
        var lastCruised = 0
        var wasFlying = false
    }

    /// The time that the fleet gets to notice that a vehicle has failed or recovered. It includes a change of dispatcher.
    private static let noticeSeconds = 15

    package private(set) var violations: [Violation] = []
    /// Losses of separation between two vehicles that both took no orders.
    package private(set) var strayEncounters = 0
    /// Landings of a vehicle that took no orders on one that had arrived before the fleet could know.
    package private(set) var strayLandings = 0
    /// The sum over all vehicles.
    package private(set) var flightSeconds = 0
    private var tracks = TrackAudit()
    private var histories: [History] = []
    private var second = 0

    mutating func record(_ rule: Rule, _ detail: String) {
        violations.append(Violation(rule: rule, second: second, detail: detail))
    }

    /// Takes the vehicles after each second.
    mutating func add(_ vehicles: [ModelVehicle], chargePoints: [ChargePoint]) {
        second += 1
        while histories.count < vehicles.count { histories.append(History()) }
        for (index, vehicle) in vehicles.enumerated() {
            if vehicle.reflex != nil {
                if takesOrders(index) { histories[index].failed = second }
                histories[index].lastOverruled = second
            }
            if vehicle.isCruising, vehicle.reflex == nil { histories[index].lastCruised = second }
            if vehicle.heightM > 0 { flightSeconds += 1 }
            if vehicle.isFlying, vehicle.battery <= 0, takesOrders(index) {
                record(.battery, "v\(index) is empty in the air")
            }
            if histories[index].wasFlying, !vehicle.isFlying { checkLanding(of: index, vehicles, chargePoints) }
            histories[index].wasFlying = vehicle.isFlying
        }
        tracks.add(vehicles.map { ($0.position.latitude, $0.position.longitude, $0.isFlying ? $0.heightM : 0) })
        for pair in tracks.newLosses where pair.allSatisfy({ vehicles[$0].isFlying }) {
            guard pair.contains(where: takesOrders) else {
                strayEncounters += 1
                continue
            }
            record(.separation, "v\(pair[0]) and v\(pair[1]) are too close")
        }
    }

    private func takesOrders(_ index: Int) -> Bool { second - histories[index].lastOverruled > Self.noticeSeconds }

    private mutating func checkLanding(of index: Int, _ vehicles: [ModelVehicle], _ chargePoints: [ChargePoint]) {
        let site = vehicles[index].position
        let places = chargePoints.first { $0.position.distance(to: site) <= 10 }.map { $0.places ?? .max } ?? 1
        let below = vehicles.indices.filter {
            $0 != index && !vehicles[$0].isFlying && vehicles[$0].position.distance(to: site) < 8
        }
        guard below.count >= places else { return }
        let wasSentThere = below.contains {
            takesOrders($0) && histories[$0].lastCruised > histories[index].failed + Self.noticeSeconds
        }
        guard takesOrders(index) || wasSentThere else {
            strayLandings += 1
            return
        }
        record(.landing, "v\(index) lands on v\(below[0])" + (places > 1 ? " at a full charge point" : ""))
    }
}
