import DroneDispatchRules

/// Assigns waiting deliveries, explains why the others wait, and sends drones to charge.
struct DeliveryScheduler: Sendable {
    private let limits: DispatcherLimits
    private let settings: FleetSettings
    private var city: City
    private var assignment: Assignment
    private var size: FleetSize

    /// Drones that have become free since the last housekeeping: they may be nearer to a delivery than the one that has it.
    private var relievers: [String] = []
    /// Drones that have become free since the last round, while deliveries were waiting.
    private var freed: Set<String> = []
    /// Whether deliveries wait that found no drone in the last round.
    private var hasBacklog = false
    private var refusals = Refusals()
    /// When the reason of each waiting delivery was last written.
    private var explainedMs: [String: Int64] = [:]

    init(settings: FleetSettings, city: City, limits: DispatcherLimits) {
        self.limits = limits
        self.settings = settings
        self.city = city
        assignment = Assignment(settings: settings, city: city)
        size = FleetSize(settings: settings, city: city)
    }

    mutating func change(city: City) {
        self.city = city
        assignment = Assignment(settings: settings, city: city)
        size = FleetSize(settings: settings, city: city)
    }

    /// Records a drone's new document; `old` is its status before, nil for a drone that has joined.
    mutating func observe(_ drone: Drone, old: DroneStatus?) {
        guard drone.status == .idle, old != .idle else { return }
        if relievers.count < limits.relieversMax { relievers.append(drone.id) }
        if hasBacklog { freed.insert(drone.id) }
    }

    /// Records a delivery's new document.
    mutating func observe(_ delivery: Delivery) {
        if delivery.status != .pending { forget(delivery.id) }
    }

    /// Drops what is remembered of a delivery that waits no more.
    mutating func forget(_ deliveryID: String) { refusals.forget(deliveryID) }

    /// Assigns a delivery without waiting for the next round. Drones that the backlog has not been offered yet are left for that round.
    mutating func assignAtOnce(_ delivery: Versioned<Delivery>, in view: inout FleetView, nowMs: Int64) {
        _ = assign([delivery], sparingFreed: true, nowMs, &view)
    }

    mutating func runRound(_ view: inout FleetView, nowMs: Int64) { _ = assignWaiting(nowMs, &view) }

    /// Runs a round, and then explains, charges, wakes, retires and reassigns.
    mutating func keepHouse(_ view: inout FleetView, nowMs: Int64) {
        let waiting = assignWaiting(nowMs, &view)
        explain(waiting, nowMs, &view)
        orderFleet(waiting, nowMs, &view)
        if waiting.isEmpty { relieve(nowMs, &view) }
    }

    private func mayTakeOff(_ drone: Drone) -> Bool {
        drone.status == .idle && !city.airspace.isForbidden(drone.position)
    }

    /// Gives pending deliveries the drones with which all of them cost least; what no drone can ever carry fails. Those that found
    /// none come back.
    /// - Parameter sparingFreed: leaves out the drones that have become free since the last round.
    private mutating func assign(
        _ pending: [Versioned<Delivery>], sparingFreed: Bool, _ nowMs: Int64, _ view: inout FleetView
    ) -> [Waiting] {
        let free = view.drones.indices.filter {
            mayTakeOff(view.drones[$0]) && !view.isHeld(at: $0) && !(sparingFreed && freed.contains(view.drones[$0].id))
        }
        let wishes = pending.map { delivery in
            let refusedBy = refusals.current(of: delivery.value, nowMs: nowMs, lastingMs: limits.refusedForMs)
            return Waiting(delivery, refusedBy: refusedBy, nowMs: nowMs, speedFactor: limits.speedFactor)
        }
        let choices = assignment.match(wishes.map(\.wish), among: view.drones, free: free)
        var left: [Waiting] = []
        for (wish, choice) in zip(wishes, choices) {
            if let choice {
                let eta = etaMs(choice.estimate.dropOffMs, nowMs)
                if view.start(.assign(wish.delivery, to: view.stored(at: choice.index), etaMs: eta)) { continue }
            } else if let reason = assignment.impossibility(of: wish.wish.demand) {
                if view.start(.fail(wish.delivery, reason: reason)) { continue }
            }
            left.append(wish)
        }
        return left
    }

    /// A delivery without a drone.
    private struct Waiting {
        let delivery: Versioned<Delivery>
        let wish: WaitingDelivery
        /// How long it has waited, ms.
        let waitedMs: Int64

        init(_ delivery: Versioned<Delivery>, refusedBy: [String], nowMs: Int64, speedFactor: Double) {
            self.delivery = delivery
            waitedMs = nowMs - delivery.value.timestampMs
            // What it gains by waiting counts against flights, which a fast simulator makes shorter.
            wish = WaitingDelivery(
                DeliveryDemand(delivery.value), waitedMs: Int64(Double(waitedMs) * speedFactor),
                refusedBy: refusedBy)
        }
    }

    private func etaMs(_ flightMs: Double, _ nowMs: Int64) -> Int64 {
        nowMs + Int64(flightMs / max(limits.speedFactor, 1e-6))
    }

    /// Assigns the oldest waiting deliveries; those that found no drone come back, longest wait first.
    private mutating func assignWaiting(_ nowMs: Int64, _ view: inout FleetView) -> [Waiting] {
        var pending: [Versioned<Delivery>] = []
        for id in view.pendingIDs where pending.count < limits.consideredPerRound {
            if let delivery = view.unheldDelivery(id) { pending.append(delivery) }
        }
        freed = []
        let left = pending.isEmpty ? [] : assign(pending, sparingFreed: false, nowMs, &view)
        hasBacklog = !left.isEmpty
        return left
    }

    /// Why a delivery waits that no drone carries which works.
    private static let noDrone = "no_suitable_drone"

    /// Lets deliveries that wait for longer say why. In a busy fleet the reason changes from one second to the next: a delivery keeps what
    /// it says for a while, so that an event comes for a real change only.
    private mutating func explain(_ waiting: [Waiting], _ nowMs: Int64, _ view: inout FleetView) {
        let late = waiting.filter { $0.waitedMs >= limits.explainAfterMs }
        var saidMs: [String: Int64] = [:]
        for delivery in late { saidMs[delivery.delivery.value.id] = explainedMs[delivery.delivery.value.id] }
        defer { explainedMs = saidMs }
        guard !late.isEmpty else { return }
        // The heaviest parcels that drones carry which fly, which charge, and which are free, but too empty for the way.
        var (busy, charging, idle, any) = (0.0, 0.0, 0.0, 0.0)
        for place in view.drones.indices where view.drones[place].fault == nil {
            let drone = view.drones[place]
            let limit = settings.profile(of: drone).payloadLimitKg
            any = max(any, limit)
            switch drone.status {
            case .busy: busy = max(busy, limit)
            case .idle: idle = max(idle, limit)
            case .charging, .retiring: charging = max(charging, limit)
            case .inactive: break
            }
        }
        var explained = 0
        for delivery in late where explained < limits.explainedAtOnce {
            let weightKg = delivery.wish.demand.weightKg
            // Who has refused it has said why.
            if !delivery.wish.refusedBy.isEmpty, weightKg <= any,
                !view.drones.contains(where: {
                    $0.fault == nil && weightKg <= settings.profile(of: $0).payloadLimitKg
                        && !delivery.wish.refusedBy.contains($0.id)
                })
            {
                continue
            }
            let reason =
                weightKg > any
                ? Self.noDrone
                : weightKg <= idle
                    ? "drones_charging"
                    : weightKg <= busy ? "drones_busy" : weightKg <= charging ? "drones_charging" : "drones_inactive"
            let value = delivery.delivery.value
            // That there is a drone for it after all, or none any more, is said at once.
            let isNews = value.reason == nil || value.reason == Self.noDrone || reason == Self.noDrone
            guard value.reason != reason, value.marks.isEmpty,
                isNews || nowMs - (saidMs[value.id] ?? .min / 2) >= limits.explainEveryMs
            else { continue }
            if view.start(.explain(delivery.delivery, reason: reason)) {
                explained += 1
                saidMs[value.id] = nowMs
            }
        }
    }

    /// Lets drones that have just become free take over deliveries that others are still far from.
    private mutating func relieve(_ nowMs: Int64, _ view: inout FleetView) {
        let free = relievers.compactMap { view.place(of: $0) }.filter {
            mayTakeOff(view.drones[$0]) && !view.isHeld(at: $0)
        }
        // Who is being written just now is looked at next time.
        relievers.removeAll { id in view.place(of: id).map { !view.isHeld(at: $0) } ?? true }
        guard !free.isEmpty else { return }
        var flights: [(delivery: Versioned<Delivery>, place: Int)] = []
        var approaches: [Assignment.Approach] = []
        for id in view.openDeliveryIDs {
            guard let delivery = view.unheldDelivery(id), delivery.value.status == .assigned,
                let place = delivery.value.droneID.flatMap({ view.place(of: $0) }), !view.isHeld(at: place),
                let pickUpMs = assignment.pickUpMs(of: view.drones[place]), pickUpMs > settings.reassignGainMs
            else { continue }
            flights.append((delivery, place))
            approaches.append(
                .init(DeliveryDemand(delivery.value), pickUpMs: pickUpMs, refusedBy: delivery.value.refusedBy))
        }
        for relief in assignment.relief(of: approaches, among: view.drones, free: free) {
            let (delivery, old) = flights[relief.approach]
            let eta = etaMs(relief.estimate.dropOffMs, nowMs)
            view.start(.reassign(delivery, from: view.stored(at: old), to: view.stored(at: relief.drone), etaMs: eta))
        }
    }

    private mutating func orderFleet(
        _ waiting: [Waiting], _ nowMs: Int64, _ view: inout FleetView
    ) {
        let wishes = waiting.map {
            WaitingDelivery($0.wish.demand, waitedMs: $0.waitedMs, refusedBy: $0.wish.refusedBy)
        }
        var orders = size.charging(view.drones, waiting: wishes)
        orders += size.toppingUp(view.drones, except: orders)
        orders += size.waking(view.drones, waiting: wishes)
        if waiting.isEmpty { orders += size.retiring(view.drones, nowMs: nowMs) }
        for order in size.placed(orders, among: view.drones) {
            if let place = view.place(of: order.droneID) { view.start(.order(view.stored(at: place), order)) }
        }
    }
}
