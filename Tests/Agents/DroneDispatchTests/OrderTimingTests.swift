import DroneDispatchRules
import Testing

struct OrderTimingTests {
    private let drone = Drone(id: "d", type: .medium, status: .idle, battery: 100, position: WatchedVehicle.place(0, 0))

    private func order(_ id: String, from: Double, to: Double, atMs: Int64 = 0, terms: DeliveryTerms = DeliveryTerms())
        -> Delivery
    {
        Delivery(
            id: id, origin: WatchedVehicle.place(from, 0), destination: WatchedVehicle.place(to, 0), weightKg: 1,
            timestampMs: atMs, zone: nil, terms: terms)
    }

    private func assigned(_ orders: Delivery..., areas: [NoFlyArea] = [], nowMs: Int64) -> [String] {
        var policy = DispatchPolicy(
            settings: FleetSettings(), city: WatchedVehicle().city.with(areas: areas, atMs: nowMs))
        for order in orders { policy.add(order) }
        let waiting = policy.select(nowMs: nowMs).considered
        return policy.match(waiting, among: [drone], nowMs: nowMs).assigned.map(\.id)
    }

    @Test func `a drone leaves for a tight window just in time`() {
        // The way to the pick-up takes 304 s.
        let tight = order("a", from: 4_000, to: 4_500, terms: DeliveryTerms(earliestMs: 600_000, latestMs: 800_000))
        #expect(assigned(tight, nowMs: 200_000).isEmpty)
        #expect(assigned(tight, nowMs: 290_000) == ["a"])
    }

    @Test(arguments: [360_000, 700_000, 3_000_000]) func `a parcel is fetched only if its destination stays open`(
        startMs: Int
    ) {
        var parade = WatchedVehicle.circle(1_000, 0, radiusM: 300)
        parade.validity = Validity(periods: [.init(startMs: Int64(startMs), endMs: 9_000_000)])
        #expect(
            assigned(order("a", from: 4_000, to: 1_000), areas: [parade], nowMs: 0).isEmpty == (startMs < 3_000_000))
    }

    @Test func `a far order is overtaken for thirty minutes at most`() {
        let far = order("a", from: -5_000, to: 3_000)
        #expect(assigned(far, order("b", from: 10, to: 300, atMs: 1_790_000), nowMs: 1_800_000) == ["b"])
        #expect(assigned(far, order("b", from: 10, to: 300, atMs: 1_800_000), nowMs: 1_800_000) == ["a"])
    }
}
