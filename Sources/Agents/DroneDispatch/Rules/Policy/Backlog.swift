/// The deliveries that have no drone, and which of them a round considers.
package struct Backlog: Sendable {
    private struct Entry {
        var order: WaitingDelivery
        var readyMs: Int64
        var earliestMs: Int64?
        var latestMs: Int64?
        /// The loaded leg in a straight line, by the fastest class.
        var shortestMs: Double
        /// Nil until it has been planned over the present city.
        var prospect: Prospect?
        /// When it first waited for a drone that was not free yet.
        var deferredSinceMs: Int64?

        /// How long before its earliest time a drone may leave for it, in real time.
        var leadMs: Int64 = 0
        /// The coming periods in which its destination is closed.
        var closedMs: [Range<Int64>] = []
        /// Whether the destination closes before even the fastest drone could arrive.
        var closesFirst = false

        func isDue(_ nowMs: Int64) -> Bool { nowMs + leadMs >= earliestMs ?? .min }
    }

    /// The deliveries that a round works on.
    package struct Selection: Sendable {
        /// The deliveries to match, in the order of their precedence.
        package var considered: [WaitingDelivery] = []
        /// The deliveries that fail unless they get a drone now.
        package var impossible: [(id: String, reason: String)] = []
        /// False if the round's searches ran out before the selection was full.
        package var isComplete = true
    }

    /// Each weight class may add this many deliveries to a full round, so that heavy parcels do not hide light ones.
    private static let consideredPerClass = 16
    /// The deliveries ahead of their windows that a round considers beside the others.
    private static let earlyMax = 64

    private let settings: FleetSettings
    private let limits: RoundLimits
    private var assignment: Assignment
    /// Sorted by id, which is the order of creation.
    private var entries: [Entry] = []

    init(settings: FleetSettings, city: City, limits: RoundLimits) {
        self.settings = settings
        self.limits = limits
        assignment = Assignment(settings: settings, city: city)
    }

    mutating func change(city: City) {
        assignment = Assignment(settings: settings, city: city)
        for index in entries.indices { entries[index].prospect = nil }
    }

    /// Adds a pending delivery. Returns false if it is here already; a corrected one replaces its entry.
    mutating func insert(_ delivery: Delivery) -> Bool {
        let (index, isFound) = search(delivery.id)
        var order = WaitingDelivery(DeliveryDemand(delivery))
        (order.id, order.priority) = (delivery.id, delivery.terms.priority)
        var entry = Entry(
            order: order, readyMs: delivery.readyMs, earliestMs: delivery.terms.earliestMs,
            latestMs: delivery.terms.latestMs,
            shortestMs: EnergyModel(settings).shortestFlightMs(delivery.origin.distance(to: delivery.destination)))
        if let earliestMs = entry.earliestMs, let latestMs = entry.latestMs,
            Double(latestMs - earliestMs) * limits.speedFactor - entry.shortestMs < settings.policy.pressingMs
        {
            entry.leadMs = Int64(settings.policy.pressingMs / limits.speedFactor)
        }
        if !isFound {
            entries.insert(entry, at: index)
        } else if (entries[index].order, entries[index].earliestMs, entries[index].latestMs) != (
            order, entry.earliestMs, entry.latestMs
        ) {
            entries[index] = entry
        }
        return !isFound
    }

    mutating func remove(_ id: String) {
        if case (let index, true) = search(id) { entries.remove(at: index) }
    }

    /// Whether a delivery was found to be blocked by temporary areas.
    package func isClosed(_ id: String) -> Bool {
        if case (let index, true) = search(id) {
            entries[index].prospect == .closed || entries[index].closesFirst
        } else {
            false
        }
    }

    /// Records that a delivery waits for a drone that is not free yet.
    mutating func markDeferred(_ id: String, nowMs: Int64) {
        if case (let index, true) = search(id), entries[index].deferredSinceMs == nil {
            entries[index].deferredSinceMs = nowMs
        }
    }

    /// Selects the due deliveries with the highest precedence, and plans those of their trips that are new.
    ///
    /// The selection ends where the round's searches run out, so that no delivery overtakes one that is not planned yet.
    mutating func select(nowMs: Int64) -> Selection {
        let ranked = entries.indices.filter { entries[$0].isDue(nowMs) && entries[$0].prospect != .closed }
            .map { (rank: -settings.policy.precedenceMs(of: order(at: $0, nowMs: nowMs)), index: $0) }.sorted(by: <)
        var selection = select(ranked.map(\.1), nowMs: nowMs)
        let seniorities = selection.considered.map(settings.policy.seniorityMs)
        let oldestMs = seniorities.max() ?? 0
        for (index, ms) in seniorities.enumerated() {
            selection.considered[index].cohort = ((oldestMs - ms) / settings.policy.overtakingMs).rounded(.down)
        }
        return selection
    }

    /// Selects one delivery unless it has been planned before. One that is impossible is reported even before it is due.
    mutating func selectNew(_ id: String, nowMs: Int64) -> Selection {
        guard case (let index, true) = search(id), entries[index].prospect == nil else { return Selection() }
        return select([index], nowMs: nowMs)
    }

    private mutating func select(_ indices: [Int], nowMs: Int64) -> Selection {
        var selection = Selection()
        var searchesLeft = limits.searchesMax
        var perClass = [0, 0, 0]
        var early = 0
        for index in indices {
            let demand = entries[index].order.demand
            let weightClass = settings.weightClass(of: demand.weightKg)
            let isEarly = nowMs < entries[index].earliestMs ?? .min
            let hasRoom =
                selection.considered.count - early < limits.consideredMax
                || perClass[weightClass] < Self.consideredPerClass
            guard isEarly ? early < Self.earlyMax : hasRoom else { continue }
            if entries[index].prospect == nil {
                selection.isComplete = searchesLeft > 0
                guard selection.isComplete else { break }
                if !assignment.city.airspace.isClear(demand.origin, demand.destination) { searchesLeft -= 1 }
                entries[index].prospect = assignment.prospect(of: demand)
                entries[index].closedMs = assignment.city.closedPeriodsMs(at: demand.destination, fromMs: nowMs)
            }
            var order = order(at: index, nowMs: nowMs)
            if case .open(let trip) = entries[index].prospect { order.trip = trip }
            if case .impossible(let reason, let trip) = entries[index].prospect {
                selection.impossible.append((order.id, reason))
                (order.trip, order.mayDefer) = (trip, false)
            }
            let soonestMs = order.startsInMs + entries[index].shortestMs
            entries[index].closesFirst = order.closedMs.contains { $0.contains(soonestMs) }
            guard order.trip != nil, !entries[index].closesFirst, entries[index].isDue(nowMs) else { continue }
            selection.considered.append(order)
            if isEarly { early += 1 } else { perClass[weightClass] += 1 }
        }
        return selection
    }

    private func order(at index: Int, nowMs: Int64) -> WaitingDelivery {
        func flightMs(from: Int64, to: Int64) -> Double { Double(to - from) * limits.speedFactor }
        var order = entries[index].order
        order.waitedMs = Int64(min(1e15, max(0, flightMs(from: entries[index].readyMs, to: nowMs))))
        order.startsInMs = entries[index].earliestMs.map { max(0, flightMs(from: nowMs, to: $0)) } ?? 0
        order.closedMs = entries[index].closedMs.map {
            flightMs(from: nowMs, to: $0.lowerBound)..<flightMs(from: nowMs, to: $0.upperBound)
        }
        order.dueInMs = entries[index].latestMs.map { flightMs(from: nowMs, to: $0) }
        order.spareMs = order.dueInMs.map { $0 - entries[index].shortestMs }
        // A drone that is always about to be free, such as a vehicle that never reports its drop-off, must not hold an order.
        order.mayDefer =
            flightMs(from: entries[index].deferredSinceMs ?? nowMs, to: nowMs) <= 2 * settings.policy.lookAheadMs
        return order
    }

    /// The index at which an id is, or would be inserted.
    private func search(_ id: String) -> (index: Int, isFound: Bool) {
        var range = entries.indices
        while !range.isEmpty {
            let middle = range.lowerBound + range.count / 2
            range = entries[middle].order.id < id ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return (range.lowerBound, range.lowerBound < entries.count && entries[range.lowerBound].order.id == id)
    }
}

extension FleetSettings {
    /// 0 for a parcel that light drones carry, 1 for one that needs a medium drone, and 2 for any heavier one.
    func weightClass(of weightKg: Double) -> Int {
        weightKg <= light.payloadLimitKg ? 0 : weightKg <= medium.payloadLimitKg ? 1 : 2
    }
}

extension EnergyModel {
    /// The time that the fastest class takes for a leg, from take-off to landing.
    func shortestFlightMs(_ metres: Double) -> Double {
        DroneClass.allCases.reduce(.infinity) { min($0, durationMs(settings.profile(of: $1), distanceM: metres)) }
    }
}
