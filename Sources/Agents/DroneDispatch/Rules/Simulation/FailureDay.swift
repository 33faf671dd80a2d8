/// A random hour of orders and failures in a small, crowded town. Every failure ends, and then every order has to arrive.
package struct FailureDay: Sendable {
    /// The kinds of failure that a day can have.
    package enum Failure: String, Sendable, CaseIterable {
        case silence, failsafe, grounding, battery, withdrawal, closure, restart
        /// A vehicle flies and descends more slowly than it has registered.
        case slowness
    }

    private static let seconds = 3_600
    /// After the last event, a fleet that delivers nothing for this long is stuck.
    private static let stuckSeconds = 2_400
    private static let centre = GeoPoint(latitude: 45.07, longitude: 7.68)

    private var city: City
    private var events: [(second: Int, event: VehicleWorld.Event)] = []
    private let radiusM: Double
    private let vehicles: Int

    /// Draws the day. Its town and its orders do not depend on `failures`.
    package init(failures: [Failure] = Failure.allCases, using random: inout some RandomNumberGenerator) {
        (radiusM, vehicles) = (.random(in: 400...2_000, using: &random), .random(in: 3...10, using: &random))
        city = City(
            bounds: GeoBounds(at: Self.centre).widened(byM: 3_000), zones: [], chargePoints: [], areas: [], atMs: 0)
        var sites: [GeoPoint] = []
        let count = vehicles + Int.random(in: 4...24, using: &random)
        while sites.count < count {
            let site = place(using: &random)
            if sites.allSatisfy({ $0.distance(to: site) > 25 }) { sites.append(site) }
        }
        for site in sites.suffix(.random(in: 2...4, using: &random))
        where city.chargePoints.allSatisfy({ $0.position.distance(to: site) > 100 }) {
            // The first point has room for the whole fleet, so that every order can be delivered.
            let places: Int? =
                city.chargePoints.isEmpty
                ? (Bool.random(using: &random) ? nil : vehicles) : Int.random(in: 1...2, using: &random)
            city.chargePoints.append(ChargePoint(id: "c\(city.chargePoints.count)", position: site, places: places))
        }
        for site in sites.prefix(vehicles) {
            addVehicle(at: site, mayBeSlow: failures.contains(.slowness), using: &random)
        }
        addOrders(between: sites, using: &random)
        for failure in failures {
            for _ in 0..<Int.random(in: 0...vehicles / 2 + 1, using: &random) { add(failure, using: &random) }
        }
        events.sort { $0.second < $1.second }
    }

    /// Flies until all orders have arrived, or until the first violation.
    /// - Parameter observe: gets the world after each second.
    package func fly(mutation: TrafficMutation? = nil, observe: ((VehicleWorld) -> Void)? = nil) -> VehicleWorld {
        var (world, coming) = (VehicleWorld(city: city, mutation: mutation), events[...])
        var progress = (second: 0, open: 0)
        while world.audit.violations.isEmpty, !coming.isEmpty || world.openOrders > 0 {
            while coming.first?.second == world.second { world.apply(coming.removeFirst().event) }
            world.step()
            observe?(world)
            if !coming.isEmpty || world.openOrders != progress.open { progress = (world.second, world.openOrders) }
            if world.second - progress.second > Self.stuckSeconds { world.expectAllDelivered() }
        }
        return world
    }

    /// One line for each vehicle: its true state, in metres east, north and up, and its document.
    package static func trace(_ world: VehicleWorld) -> [String] {
        let plane = Plane(over: GeoBounds(at: centre))
        func text(_ place: GeoPoint?) -> String { place.map(plane.vector).map { "\(Int($0.x)),\(Int($0.y))" } ?? "-" }
        return zip(world.vehicles, world.drones).map { vehicle, drone in
            var words = [
                "\(world.second)", drone.id, text(vehicle.position), "\(Int(vehicle.heightM))m",
                "\(Int(vehicle.battery))%",
            ]
            words += [
                "to", text(vehicle.route.last), drone.status.rawValue,
                drone.sentToID ?? text(drone.mission?.nextLanding),
            ]
            if let clearance = drone.clearance {
                words += [clearance.isDiversion ? "diverted" : "cleared", text(clearance.target)]
                words += ["\(Int(clearance.altitudeM))m", "at \(clearance.departureMs.lowerBound / 1_000)"]
            }
            if let reflex = vehicle.reflex { words.append("\(reflex)") }
            return (words + drone.alerts.map(\.kind.rawValue)).joined(separator: " ")
        }
    }

    private func place(using random: inout some RandomNumberGenerator) -> GeoPoint {
        Self.centre.moved(
            byM: radiusM * Double.random(in: 0...1, using: &random).squareRoot(),
            bearing: .random(in: 0..<360, using: &random))
    }

    private mutating func addVehicle(at site: GeoPoint, mayBeSlow: Bool, using random: inout some RandomNumberGenerator)
    {
        var vehicle = ModelVehicle(at: site)
        vehicle.battery = .random(in: 40...100, using: &random)
        vehicle.groundSeconds = .random(in: 0...30, using: &random)
        let kind = Int.random(in: 0..<6, using: &random)
        if kind < 3 { vehicle.rates = VerticalRates(climb: kind == 1 ? 1.5 : 2.5, descent: 1.5, landing: 0.5) }
        if kind == 0, mayBeSlow { (vehicle.registersRates, vehicle.speedMps) = (false, 13) }
        events.append((0, .join(vehicle)))
    }

    /// A third of the orders begin at one shop.
    private mutating func addOrders(between sites: [GeoPoint], using random: inout some RandomNumberGenerator) {
        for _ in 0..<vehicles * Int.random(in: 2...7, using: &random) {
            var ends = sites.shuffled(using: &random)
            if Int.random(in: 0..<3, using: &random) == 0, ends[1] != sites[0] { ends[0] = sites[0] }
            events.append((moment(using: &random), .order(from: ends[0], to: ends[1], vehicle: nil)))
        }
    }

    /// A tenth of all events crowd into the first minute.
    private func moment(using random: inout some RandomNumberGenerator) -> Int {
        .random(in: 1...(Int.random(in: 0..<10, using: &random) == 0 ? 60 : Self.seconds), using: &random)
    }

    private mutating func add(_ failure: Failure, using random: inout some RandomNumberGenerator) {
        let (start, index) = (moment(using: &random), Int.random(in: 0..<vehicles, using: &random))
        let length = Int.random(in: 3...([30, 200, 900].randomElement(using: &random) ?? 30), using: &random)
        let reflex = ModelVehicle.Reflex.allCases.randomElement(using: &random) ?? .hovers
        switch failure {
        case .silence:
            events.append((start, .silence(index, reflex)))
            if length > 600 { events.append((start + length, .replace(index, at: place(using: &random)))) }
            events.append((start + length, .recover(index)))
        case .failsafe: events += [(start, .failsafe(index, reflex)), (start + length, .recover(index))]
        case .grounding: events += [(start, .ground(index)), (start + 2 * length, .recover(index))]
        case .battery: events.append((start, .loseCharge(index, toPercent: .random(in: 13...30, using: &random))))
        case .withdrawal: events.append((start, .withdraw(index)))
        case .closure:
            events.append(
                (
                    start,
                    .close(
                        place(using: &random), radiusM: .random(in: 50...300, using: &random), seconds: Int64(length))
                ))
        case .restart: events.append((start, .restartDispatcher(seconds: .random(in: 0...7, using: &random))))
        case .slowness: break
        }
    }
}
