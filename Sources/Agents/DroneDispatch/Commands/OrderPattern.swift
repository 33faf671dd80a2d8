import DroneDispatchRules
import Wire

/// The demand of a benchmark's day.
enum OrderPattern: Sendable {
    /// Pick-ups and drop-offs anywhere in the city's zones.
    case scattered
    /// Four of five pick-ups are at five shops, which the seed places. The first shop is the busiest.
    case shops
    /// A random sample of these orders, with their times stretched to the wanted rate. The day's peaks remain.
    case recorded([RecordedOrder])

    /// Draws that may be impossible for each order that is wanted, before the city is given up.
    private static let triesPerOrder = 100

    /// Draws up to `count` orders that can be flown, sorted by their times. The same seed draws the same orders.
    func orders(
        _ count: Int, perMinute: Double, over city: City, settings: FleetSettings, seed: UInt64
    ) -> [RecordedOrder] {
        var generator = SplitMix64(seed: seed)
        let assignment = Assignment(settings: settings, city: city)
        func isOpen(_ order: RecordedOrder) -> Bool {
            if case .open = assignment.prospect(of: order.demand) { true } else { false }
        }
        if case .recorded(let orders) = self {
            return Self.stretched(
                Self.first(count, of: orders.shuffled(using: &generator), where: isOpen), perMinute: perMinute)
        }
        let source = OrderSource(city: city, weights: .marketplace, maxWeightKg: settings.heaviestPayloadKg)
        var shops: [GeoPoint] = []
        if case .shops = self {
            shops = [4, 3, 2, 2, 1].flatMap { repeatElement(source.place(using: &generator), count: $0) }
        }
        var arrivals = OrderArrivals(.poisson(perMinute: perMinute))
        var elapsedMs = 0.0
        let draws = (0..<count * Self.triesPerOrder).lazy.map { _ in
            elapsedMs += arrivals.nextGapMs(using: &generator)
            var demand = source.next(using: &generator)
            if !shops.isEmpty, Int.random(in: 0..<5, using: &generator) > 0 {
                demand.origin = shops[Int.random(in: shops.indices, using: &generator)]
            }
            return RecordedOrder(timeMs: Int64(elapsedMs), demand: demand)
        }
        return Self.first(count, of: draws, where: isOpen)
    }

    /// Evaluates each element once, which a lazy filter does not promise.
    private static func first(
        _ count: Int, of orders: some Sequence<RecordedOrder>, where isWanted: (RecordedOrder) -> Bool
    ) -> [RecordedOrder] {
        var found: [RecordedOrder] = []
        for order in orders where isWanted(order) {
            found.append(order)
            if found.count == count { break }
        }
        return found
    }

    private static func stretched(_ orders: [RecordedOrder], perMinute: Double) -> [RecordedOrder] {
        var sorted = orders.sorted { $0.timeMs < $1.timeMs }
        guard let firstMs = sorted.first?.timeMs, let lastMs = sorted.last?.timeMs else { return [] }
        let factor = Double(sorted.count) * 60_000 / perMinute / Double(max(1, lastMs - firstMs))
        for index in sorted.indices { sorted[index].timeMs = Int64(Double(sorted[index].timeMs - firstMs) * factor) }
        return sorted
    }
}
