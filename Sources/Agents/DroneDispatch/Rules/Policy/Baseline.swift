/// The two greedy rules that the dispatcher's policy is compared with. Both choose by the soonest pick-up.
struct Baseline {
    private let assignment: Assignment
    private let servesOldestFirst: Bool
    private var lengths: RouteLengths

    init(settings: FleetSettings, city: City, servesOldestFirst: Bool) {
        assignment = Assignment(settings: settings, city: city)
        self.servesOldestFirst = servesOldestFirst
        lengths = RouteLengths(city.airspace)
    }

    /// Takes the feasible pairs of an order and a free drone, best first, and skips those whose order or drone is taken.
    /// - Parameter waiting: oldest first.
    mutating func match(_ waiting: [WaitingDelivery], among drones: [Drone], isFree: (Drone) -> Bool)
        -> DispatchPolicy.Round
    {
        var round = DispatchPolicy.Round()
        guard !waiting.isEmpty else { return round }
        lengths.beginRound(searches: .max)
        var pairs: [(row: Int, offer: Offer)] = []
        for index in drones.indices where isFree(drones[index]) {
            let departure = Departure(drones[index], index: index, settings: assignment.settings)
            for row in waiting.indices { if let offer = offer(departure, waiting[row]) { pairs.append((row, offer)) } }
        }
        pairs.sort { (servesOldestFirst ? $0.row : 0, $0.offer.cost) < (servesOldestFirst ? $1.row : 0, $1.offer.cost) }
        var (rows, taken) = (Set<Int>(), Set<Int>())
        for (row, offer) in pairs where !rows.contains(row) && taken.insert(offer.departure.index).inserted {
            rows.insert(row)
            round.assigned.append((waiting[row].id, offer))
        }
        round.unserved = waiting.indices.filter { !rows.contains($0) }.map { waiting[$0] }
        return round
    }

    private mutating func offer(_ departure: Departure, _ order: WaitingDelivery) -> Offer? {
        let (origin, weightKg) = (order.demand.origin, order.demand.weightKg)
        guard weightKg <= departure.profile.payloadLimitKg, let trip = order.trip else { return nil }
        lengths.plan(from: departure.position, to: origin)
        let emptyM = lengths.lowerBound(from: departure.position, to: origin)
        return (try? assignment.estimate(departure, weightKg: weightKg, trip, emptyM: emptyM).get()).map {
            Offer(departure: departure, estimate: $0, cost: $0.pickUpMs)
        }
    }
}
