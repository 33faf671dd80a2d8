/// Where, when and with how much energy a drone can begin its next mission.
package struct Departure: Sendable, Hashable {
    /// The drone's index in the fleet.
    package var index = 0
    var profile: ClassProfile
    var position: GeoPoint
    var battery: Double
    var altitudeM = 0.0
    /// The time until the drone is free; 0 if it is free now.
    package var delayMs = 0.0
}

extension Departure {
    /// The departure of a drone that is free now.
    package init(_ drone: Drone, index: Int = 0, settings: FleetSettings) {
        self.init(
            index: index, profile: settings.profile(of: drone), position: drone.position, battery: drone.battery,
            altitudeM: drone.altitudeM)
    }
}

/// A drone that could fly a delivery.
package struct Offer: Sendable, Hashable {
    package var departure: Departure
    /// Its times count from the departure.
    package var estimate: MissionEstimate
    /// In milliseconds; comparable among the offers for one delivery.
    package var cost: Double
}

/// Metres east and north of a city's centre. Distances on this plane need no trigonometry, and are good to about one percent.
struct CityPlane: Sendable {
    private let center: GeoPoint
    private let metresPerLongitude: Double

    init(_ bounds: GeoBounds) {
        center = bounds.center
        metresPerLongitude = Earth.metresPerDegree * bounds.longitudeShrink
    }

    func squaredDistance(_ a: GeoPoint, _ b: GeoPoint) -> Double {
        let east = (a.longitude - b.longitude) * metresPerLongitude
        let north = (a.latitude - b.latitude) * Earth.metresPerDegree
        return east * east + north * north
    }
}

/// Departures among which the cheapest for a pick-up are found without evaluating those that are too far away.
struct Candidates {
    private(set) var departures: [Departure]
    private let plane: CityPlane
    /// The cruise speed of the fastest candidate.
    let fastestMps: Double

    init(_ departures: [Departure], over city: City) {
        self.departures = departures
        plane = CityPlane(city.bounds)
        fastestMps = departures.reduce(0) { max($0, $1.profile.cruiseSpeedMps) }
    }

    mutating func remove(index: Int) { departures.removeAll { $0.index == index } }

    /// The cheapest offers, cheapest first. Of two equal ones the earlier candidate wins.
    /// - Parameters:
    ///   - costPerMs: no offer may cost less than this for each millisecond of its flight to `origin`.
    ///   - offer: returns nil for a drone that is unfit.
    func cheapest(_ most: Int, for origin: GeoPoint, costPerMs: Double, offer: (Departure) -> Offer?) -> [Offer] {
        var found: [Offer] = []
        var farthestSquared = Double.infinity
        for index in departures.indices
        where plane.squaredDistance(departures[index].position, origin) <= farthestSquared {
            guard let offer = offer(departures[index]) else { continue }
            let rank = (found.lastIndex { $0.cost <= offer.cost } ?? -1) + 1
            guard rank < most else { continue }
            if found.count == most { found.removeLast() }
            found.insert(offer, at: rank)
            guard found.count == most else { continue }
            // One percent more covers the plane's error.
            let metres = found[most - 1].cost / costPerMs * fastestMps / 1_000 * 1.01
            farthestSquared = metres * metres
        }
        return found
    }
}
