/// Matches waiting deliveries with drones: as many as possible get one, and the sum of the costs is the least there is.
///
/// Ways to pick-ups count as straight lines until they are chosen. Only then are they planned, and the choice is made again if a
/// detour has changed a cost. Straight lines are lower bounds, so the result is the optimum of the true costs.
package struct Matching {
    /// Drones that each delivery is matched with at first; more follow only where they could change the outcome.
    private static let offersAtFirst = 4
    /// The cost of a drone that would miss a delivery's latest time.
    private static let lateMs = 3_600_000.0

    private let assignment: Assignment
    private let policy: PolicySettings
    private let drones: [Drone]
    private let candidates: Candidates
    private let price: (Departure, _ weightKg: Double) -> Double

    /// Prepares the choice among `departures`, which refer to `drones`.
    /// - Parameter price: what later orders lose if this drone takes a parcel of this weight; never negative.
    package init(
        _ departures: [Departure], of drones: [Drone], by assignment: Assignment,
        price: @escaping (Departure, _ weightKg: Double) -> Double = { _, _ in 0 }
    ) {
        self.assignment = assignment
        policy = assignment.settings.policy
        self.drones = drones
        candidates = Candidates(departures, over: assignment.city)
        self.price = price
    }

    /// Returns the chosen offer for each delivery, or nil. A chosen way is still a straight line if `lengths` ran out of searches.
    package func solve(_ waiting: [WaitingDelivery], lengths: inout RouteLengths) -> [Offer?] {
        guard !waiting.isEmpty, !candidates.departures.isEmpty else { return waiting.map { _ in nil } }
        let trips = waiting.map(assignment.trip(of:))
        let bases = zip(waiting, trips).map { order, trip in trip.map { baseCost(of: order, $0) } ?? 0 }
        // With more deliveries than drones every drone matters to each of them.
        let all = candidates.departures.count
        var counts = waiting.map { _ in waiting.count > all ? all : Self.offersAtFirst }
        var offers = waiting.map { _ in [Offer]() }
        var stale = Array(waiting.indices)
        while true {
            for row in stale {
                offers[row] = trips[row].map { cheapest(counts[row], for: waiting[row], $0, lengths) } ?? []
            }
            let (choices, limits) = Self.solve(offers, bases: bases)
            // A drone that was left out costs no less than the last offer, so it matters only to a row that pays more than that.
            stale = waiting.indices.filter { row in
                counts[row] < all && offers[row].count == counts[row]
                    && offers[row][counts[row] - 1].cost + bases[row] < limits[row]
            }
            for row in stale { counts[row] *= 4 }
            if !stale.isEmpty { continue }
            stale = waiting.indices.filter { row in
                choices[row].map { lengths.plan(from: $0.departure.position, to: waiting[row].demand.origin) } ?? false
            }
            if stale.isEmpty { return choices }
        }
    }

    private static func solve(_ offers: [[Offer]], bases: [Double]) -> (choices: [Offer?], limits: [Double]) {
        var columns: [Int: Int] = [:]
        let places = offers.map { row in
            row.map { offer in
                if let column = columns[offer.departure.index] { return column }
                columns[offer.departure.index] = columns.count
                return columns.count - 1
            }
        }
        var costs = CostMatrix(rows: offers.count, columns: columns.count)
        for row in offers.indices {
            for (offer, column) in zip(offers[row], places[row]) { costs[row, column] = bases[row] + offer.cost }
        }
        let (found, limits) = LinearAssignment.solution(costs)
        let choices = offers.indices.map { row in found[row].flatMap(places[row].firstIndex).map { offers[row][$0] } }
        return (choices, limits)
    }

    // MARK: Costs

    /// The part of a delivery's cost that is the same for all drones. It decides which deliveries wait when drones are short.
    private func baseCost(of order: WaitingDelivery, _ trip: Trip) -> Double {
        (policy.loadedWeight * trip.loadedM + trip.homeM) / candidates.fastestMps * 1_000
            - policy.precedenceMs(of: order)
    }

    private func cheapest(_ most: Int, for order: WaitingDelivery, _ trip: Trip, _ lengths: RouteLengths) -> [Offer] {
        let (origin, weightKg) = (order.demand.origin, order.demand.weightKg)
        let urgency = policy.urgency(of: order)
        let shortestMs = trip.loadedM / candidates.fastestMps * 1_000
        return candidates.cheapest(most, for: origin, costPerMs: urgency + policy.flightWeight) { departure in
            guard weightKg <= departure.profile.payloadLimitKg, order.mayDefer || departure.delayMs == 0,
                order.refusedBy.isEmpty || !order.refusedBy.contains(drones[departure.index].id),
                case .success(let estimate) = assignment.estimate(
                    departure, weightKg: weightKg, trip,
                    emptyM: lengths.lowerBound(from: departure.position, to: origin))
            else { return nil }
            let flightMs = estimate.dropOffMs - shortestMs
            let arrivalMs = max(departure.delayMs, order.startsInMs - estimate.pickUpMs) + estimate.dropOffMs
            guard !order.closedMs.contains(where: { $0.contains(arrivalMs) }) else { return nil }
            let isLate = arrivalMs > order.dueInMs ?? .infinity
            let cost =
                urgency * (departure.delayMs + flightMs) + policy.flightWeight * flightMs + price(departure, weightKg)
            return Offer(departure: departure, estimate: estimate, cost: cost + (isLate ? Self.lateMs : 0))
        }
    }
}
