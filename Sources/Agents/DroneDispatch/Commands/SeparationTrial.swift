package import DroneDispatchRules
import Wire

/// One seeded day with closures and late drones, which can be flown with and without separation.
package struct SeparationTrial {
    private var city: City
    private let drones: [Drone]
    private let orders: [RecordedOrder]
    private var traffic = DispatchDay.Traffic()

    /// Draws the day.
    /// - Parameters:
    ///   - pads: charge points are added at random places until the city has this many.
    ///   - lateShare: the share of the drones that fly 10 to 30 % slower than planned, and take off up to a minute late.
    package init(
        city base: City, drones count: Int, orders: Int, perMinute: Double, pads: Int, closures: Int, lateShare: Double,
        seed: UInt64
    ) {
        var generator = SplitMix64(seed: ~seed)
        let source = OrderSource(city: base, weights: .marketplace, maxWeightKg: 1)
        city = base
        while city.chargePoints.count < pads {
            city.chargePoints.append(
                ChargePoint(id: "added-\(city.chargePoints.count)", position: source.place(using: &generator)))
        }
        var plan = FleetPlan(drones: count)
        plan.seed = generator.next()
        drones = plan.make(city: city, nowMs: 0)
        self.orders = OrderPattern.scattered.orders(
            orders, perMinute: perMinute, over: city, settings: FleetSettings(), seed: seed)
        for number in 0..<closures {
            let startMs = Int64.random(in: 0...(self.orders.last?.timeMs ?? 0), using: &generator)
            let shape = AreaShape.circle(
                center: source.place(using: &generator), radiusM: .random(in: 200...600, using: &generator))
            let validity = Validity(periods: [.init(startMs: startMs, endMs: startMs + 600_000)])
            traffic.closures.append(
                NoFlyArea(id: "\(number)", name: "closure", shapes: [shape], validity: validity, isClosure: true))
        }
        for index in 0..<Int(Double(count) * lateShare) {
            traffic.laggards[index] = (
                Double.random(in: 0.7...0.9, using: &generator), Int64.random(in: 0...60_000, using: &generator)
            )
        }
    }

    /// Flies the day, and also counts the drones that raised the alert `congested`.
    package func fly(separated: Bool, mutation: TrafficMutation? = nil) -> (
        outcome: DispatchDay.Outcome, audit: TrackAudit, congested: Int
    ) {
        var settings = FleetSettings()
        settings.separates = separated
        var traffic = traffic
        traffic.mutation = mutation
        var (audit, congested) = (TrackAudit(), Set<String>())
        let outcome = DispatchDay(city: city, settings: settings, drones: drones, orders: orders).run(
            .leastCost, hours: 4, traffic: traffic
        ) { _, drones in
            audit.add(drones.map { ($0.position.latitude, $0.position.longitude, $0.altitudeM) })
            for drone in drones where drone.has(.congested) { congested.insert(drone.id) }
        }
        return (outcome, audit, congested.count)
    }
}
