/// How well the drones without a mission cover the pick-ups of recent orders, which stand in for the orders to come.
///
/// A pick-up's expected approach is a weighted mean of the flights of its nearest few drones, because the nearest one may be taken
/// by then. This follows the maximum expected coverage model (Daskin, Transportation Science 17, 1983).
struct Coverage: Sendable {
    private static let depth = 4
    /// The chance that a drone is taken by the time that an order comes.
    private static let takenShare = 0.6
    /// The approach of a drone that does not exist. It bounds what one remote pick-up can weigh.
    private static let uncoveredMs = 600_000.0

    private let plane: CityPlane
    private let recent: [DeliveryDemand]
    /// The chance that the first, second… nearest drone is the one that flies.
    private let chances: [Double]
    /// For each pick-up, the `depth + 1` shortest approaches in ascending order.
    private var approachesMs: [Double] = []
    /// By drone id: how much longer the mean approach gets without that drone. Drones that are not listed are not missed.
    private(set) var lossMs: [String: Double] = [:]
    /// How many drones cover the pick-ups.
    let suppliers: Int

    /// Measures how `departures`, which refer to `drones`, cover `recent`.
    init(_ departures: [Departure], of drones: [Drone], recent: [DeliveryDemand], city: City) {
        plane = CityPlane(city.bounds)
        self.recent = recent
        suppliers = departures.count
        chances = sequence(first: 1 - Self.takenShare) { $0 * Self.takenShare }.prefix(Self.depth).map {
            $0 / Double(recent.count)
        }
        var losses = drones.map { _ in 0.0 }
        var nearest: [(ms: Double, index: Int)] = []
        for demand in recent {
            nearest.replaceSubrange(
                nearest.indices, with: repeatElement((ms: Self.uncoveredMs, index: -1), count: Self.depth + 1))
            for departure in departures {
                let ms = approachMs(departure.profile, from: departure.position, to: demand)
                guard ms < nearest[Self.depth].ms else { continue }
                var rank = Self.depth
                while rank > 0, nearest[rank - 1].ms > ms { (nearest[rank], rank) = (nearest[rank - 1], rank - 1) }
                nearest[rank] = (ms, departure.index)
            }
            // Without a drone, each one behind it moves up by one rank.
            var loss = 0.0
            for rank in (0..<Self.depth).reversed() where nearest[rank].index >= 0 {
                loss += chances[rank] * (nearest[rank + 1].ms - nearest[rank].ms)
                losses[nearest[rank].index] += loss
            }
            approachesMs += nearest.lazy.map(\.ms)
        }
        for index in drones.indices where losses[index] > 0 { lossMs[drones[index].id] = losses[index] }
    }

    /// How much shorter the mean approach gets with one more drone at a place.
    func gainMs(of profile: ClassProfile, at place: GeoPoint) -> Double {
        var gain = 0.0
        for (sample, demand) in recent.enumerated() {
            var ms = approachMs(profile, from: place, to: demand)
            for rank in 0..<Self.depth {
                let held = approachesMs[sample * (Self.depth + 1) + rank]
                guard ms < held else { continue }
                gain += chances[rank] * (held - ms)
                ms = held
            }
        }
        return gain
    }

    private func approachMs(_ profile: ClassProfile, from place: GeoPoint, to demand: DeliveryDemand) -> Double {
        guard demand.weightKg <= profile.payloadLimitKg else { return .infinity }
        return plane.squaredDistance(place, demand.origin).squareRoot() * 1_000 / profile.cruiseSpeedMps
    }
}
