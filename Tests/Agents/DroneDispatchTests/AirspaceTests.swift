import DroneDispatchRules
import Testing
import Wire

struct AirspaceTests {
    private func polygon(_ corners: [(Double, Double)]) -> GeoPolygon {
        GeoPolygon(corners.map { GeoPoint(latitude: $0.0, longitude: $0.1) })
    }

    private func airspace(around polygons: [GeoPolygon]) -> Airspace {
        let areas = polygons.map { NoFlyArea(id: "x", name: "X", shapes: [.polygon($0, holes: [])]) }
        return Airspace(areas, within: City.rome.bounds)
    }

    /// A block, and a hook that is open to the north.
    private var airspace: Airspace {
        airspace(around: [
            polygon([(41.90, 12.40), (41.90, 12.42), (41.92, 12.42), (41.92, 12.40)]),
            polygon([
                (41.90, 12.45), (41.90, 12.50), (41.95, 12.50), (41.95, 12.49), (41.91, 12.49), (41.91, 12.46),
                (41.95, 12.46), (41.95, 12.45),
            ]),
        ])
    }

    /// Sampled finely, so that the test does not lean on the crossing of lines.
    private func touches(_ airspace: Airspace, _ from: GeoPoint, _ route: [GeoPoint]) -> Bool {
        var last = from
        for place in route {
            for step in 0...500 {
                let share = Double(step) / 500
                let point = GeoPoint(
                    latitude: last.latitude + (place.latitude - last.latitude) * share,
                    longitude: last.longitude + (place.longitude - last.longitude) * share)
                if airspace.isForbidden(point) { return true }
            }
            last = place
        }
        return false
    }

    @Test func aFreeWayIsStraight() {
        let (from, to) = (GeoPoint(latitude: 41.88, longitude: 12.38), GeoPoint(latitude: 41.89, longitude: 12.52))
        #expect(airspace.route(from: from, to: to) == [to])
        #expect(airspace.distance(from: from, to: to) == from.distance(to: to))
    }

    @Test func routesLeadAroundAreasAndAreShort() throws {
        var generator = SplitMix64(seed: 8)
        let airspace = airspace
        func point() -> GeoPoint {
            while true {
                let point = GeoPoint(
                    latitude: .random(in: 41.87...41.97, using: &generator),
                    longitude: .random(in: 12.37...12.53, using: &generator))
                if !airspace.isForbidden(point) { return point }
            }
        }
        for _ in 0..<300 {
            let (from, to) = (point(), point())
            let route = try #require(airspace.route(from: from, to: to))
            #expect(route.last == to && !touches(airspace, from, route), "\(from) to \(to): \(route)")
            let length = try #require(airspace.distance(from: from, to: to))
            // Around the largest area and back again, at most.
            #expect(length >= from.distance(to: to) - 0.001 && length < from.distance(to: to) + 22_000)
            let back = try #require(airspace.distance(from: to, to: from))
            #expect(abs(length - back) < 1)
        }
    }

    @Test func whoIsInAnAreaLeavesItTheShortestWay() throws {
        let inside = GeoPoint(latitude: 41.901, longitude: 12.41)
        let north = GeoPoint(latitude: 41.96, longitude: 12.41)
        let route = try #require(airspace.route(from: inside, to: north))
        #expect(route[0].latitude < 41.90 && !airspace.isForbidden(route[0]))
        #expect(inside.distance(to: route[0]) < 200)
        #expect(!touches(airspace, route[0], Array(route.dropFirst())))
    }

    @Test func noWayLeadsIntoAnArea() {
        let inside = GeoPoint(latitude: 41.91, longitude: 12.41)
        #expect(airspace.route(from: GeoPoint(latitude: 41.88, longitude: 12.41), to: inside) == nil)
    }

    @Test func aDroneFliesAroundAndItsEnergyCountsTheWay() throws {
        let area = Zone(
            id: "x", name: "X", polygon: polygon([(41.89, 12.47), (41.89, 12.48), (41.93, 12.48), (41.93, 12.47)]))
        let city = City(
            bounds: City.rome.bounds, zones: City.rome.zones,
            chargePoints: [.init(id: "c", position: .init(latitude: 41.91, longitude: 12.46))],
            areas: [NoFlyArea(area)])
        let (from, to) = (GeoPoint(latitude: 41.91, longitude: 12.465), GeoPoint(latitude: 41.91, longitude: 12.485))
        var drone = Drone(id: "a", type: .heavy, status: .idle, battery: 100, position: from)
        let demand = DeliveryDemand(origin: to, destination: from, weightKg: 1)
        let rule = Assignment(settings: FleetSettings(), city: city)
        let estimate = try rule.estimate(drone, demand).get()
        drone = drone.assigned(Mission(deliveryID: "D", origin: to, destination: from, weightKg: 1), token: nil)
        let motion = DroneMotion(settings: FleetSettings(), city: city)
        var elapsedMs = 0.0
        while drone.mission?.stage == .toOrigin {
            drone = motion.step(drone, milliseconds: 1_000).drone
            elapsedMs += 1_000
            #expect(!city.airspace.isForbidden(drone.position), "\(drone.position)")
            try #require(elapsedMs < 3_600_000)
        }
        // On the way it sees where it can cut a corner.
        #expect(elapsedMs <= estimate.pickUpMs + 1_000 && elapsedMs > 0.95 * estimate.pickUpMs)
    }

    /// Two halves, each with a charge point, and an area between them from one edge of the city to the other.
    private var dividedCity: City {
        City(
            bounds: GeoBounds(minLatitude: 41.85, minLongitude: 12.40, maxLatitude: 41.95, maxLongitude: 12.50),
            zones: [],
            chargePoints: [
                .init(id: "west", position: .init(latitude: 41.90, longitude: 12.41)),
                .init(id: "east", position: .init(latitude: 41.90, longitude: 12.46)),
            ],
            areas: [
                NoFlyArea(
                    id: "x", name: "X",
                    shapes: [
                        .polygon(polygon([(41.85, 12.44), (41.85, 12.45), (41.95, 12.45), (41.95, 12.44)]), holes: [])
                    ])
            ])
    }

    @Test func routesStayInTheCity() {
        let city = dividedCity
        let (west, east) = (GeoPoint(latitude: 41.90, longitude: 12.435), GeoPoint(latitude: 41.90, longitude: 12.455))
        #expect(city.problem == nil)
        #expect(city.airspace.route(from: west, to: east) == nil)
        // The other one is nearer, and behind the area.
        #expect(city.nearestChargePoint(to: west)?.chargePoint.id == "west")
        let rule = Assignment(settings: FleetSettings(), city: city)
        #expect(rule.impossibility(of: DeliveryDemand(origin: west, destination: east, weightKg: 1)) == "no_way")
        let near = GeoPoint(latitude: 41.91, longitude: 12.43)
        #expect(rule.impossibility(of: DeliveryDemand(origin: west, destination: near, weightKg: 1)) == nil)
    }

    /// What a drone does: it flies to the first place of its route, and asks again from there, with the digits that its document has.
    @Test func whoFollowsARouteArrives() throws {
        let west = GeoPolygon([
            GeoPoint(latitude: 41.94, longitude: 12.43), GeoPoint(latitude: 41.94, longitude: 12.45),
            GeoPoint(latitude: 41.95, longitude: 12.45), GeoPoint(latitude: 41.95, longitude: 12.43),
        ])
        let east = GeoPolygon(
            west.corners.map { GeoPoint(latitude: $0.latitude - 0.003, longitude: $0.longitude + 0.03) })
        let airspace = airspace(around: [west, east])
        var generator = SplitMix64(seed: 7)
        func place() -> GeoPoint {
            GeoPoint(
                latitude: .random(in: 41.92...41.97, using: &generator),
                longitude: .random(in: 12.41...12.50, using: &generator))
        }
        func rounded(_ degrees: Double) -> Double { (degrees * 1e7).rounded() / 1e7 }
        for _ in 0..<2_000 {
            var (at, to) = (place(), place())
            guard !airspace.isForbidden(at), !airspace.isForbidden(to) else { continue }
            var legs = 0
            while at != to, legs < 12 {
                let next = try #require(airspace.route(from: at, to: to)?.first)
                at = next == to ? to : GeoPoint(latitude: rounded(next.latitude), longitude: rounded(next.longitude))
                legs += 1
            }
            #expect(at == to, "it hangs at \(at) on its way to \(to)")
        }
    }
}
