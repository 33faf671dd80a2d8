import DroneDispatchRules

/// Runs the ``DispatchPolicy`` on the dispatcher's view, and starts the actions that it decides on.
struct DeliveryScheduler: Sendable {
    private let limits: DispatcherLimits
    private var policy: DispatchPolicy
    private var explainer: WaitExplainer
    private var refusals = Refusals()
    private var relievers: Relievers

    /// Drones that have become idle since the last round, while deliveries were waiting.
    private var freed: Set<String> = []
    /// Whether deliveries were left waiting by the last round.
    private var hasBacklog = false

    init(settings: FleetSettings, city: City, limits: DispatcherLimits) {
        self.limits = limits
        var round = RoundLimits()
        (round.consideredMax, round.searchesMax) = (limits.consideredPerRound, limits.searchesPerRound)
        round.speedFactor = limits.speedFactor
        policy = DispatchPolicy(settings: settings, city: city, limits: round)
        explainer = WaitExplainer(settings: settings, limits: limits)
        relievers = Relievers(countMax: limits.relieversMax)
    }

    // MARK: Observing

    mutating func change(city: City) { policy.change(city: city) }

    /// Records a drone's new document; `old` is its status before, nil for a drone that has joined.
    mutating func observe(_ drone: Drone, old: DroneStatus?) {
        policy.observe(drone.id, old: old, new: drone.status)
        guard drone.status == .idle, old != .idle else { return }
        relievers.add(drone.id)
        if hasBacklog { freed.insert(drone.id) }
    }

    /// Brings the backlog in line with what the view holds of a delivery.
    mutating func observe(deliveryID id: String, in view: FleetView) {
        if let delivery = view.delivery(id)?.value, delivery.status == .pending { return policy.add(delivery) }
        policy.remove(id)
        refusals.forget(id)
    }

    // MARK: Deciding

    /// Assigns a new delivery without waiting for the next round, unless it wants a drone that the backlog has not been offered yet.
    mutating func assignAtOnce(_ delivery: Versioned<Delivery>, in view: inout FleetView, nowMs: Int64) {
        let selection = policy.selectNew(delivery.value.id, nowMs: nowMs)
        _ = assign(selection, in: &view, nowMs: nowMs, yieldsToBacklog: hasBacklog)
    }

    mutating func runRound(_ view: inout FleetView, nowMs: Int64) {
        _ = assignBacklog(policy.select(nowMs: nowMs), in: &view, nowMs: nowMs)
    }

    /// Runs a round, and then explains, charges, wakes, retires, moves and reassigns.
    mutating func keepHouse(_ view: inout FleetView, nowMs: Int64) {
        let selection = policy.select(nowMs: nowMs)
        let round = assignBacklog(selection, in: &view, nowMs: nowMs)
        if selection.isComplete { explainer.explain(after: round, backlog: policy.backlog, in: &view, nowMs: nowMs) }
        var drones = view.drones
        for (_, offer) in round.assigned { drones[offer.departure.index].status = .busy }
        for order in policy.fleetOrders(drones, after: round, nowMs: nowMs) {
            if let place = view.place(of: order.droneID) { view.start(.order(view.stored(at: place), order)) }
        }
        if !hasBacklog { relieve(&view, nowMs: nowMs) }
    }

    private mutating func assignBacklog(
        _ selection: Backlog.Selection, in view: inout FleetView, nowMs: Int64
    ) -> DispatchPolicy.Round {
        let round = assign(selection, in: &view, nowMs: nowMs, yieldsToBacklog: false)
        hasBacklog = !round.unserved.isEmpty || !round.deferred.isEmpty || !selection.isComplete
        freed = []
        return round
    }

    private mutating func assign(
        _ selection: Backlog.Selection, in view: inout FleetView, nowMs: Int64, yieldsToBacklog: Bool
    ) -> DispatchPolicy.Round {
        var waiting: [WaitingDelivery] = []
        for var order in selection.considered {
            guard let delivery = view.unheldDelivery(order.id)?.value else { continue }
            order.refusedBy = refusals.current(of: delivery, nowMs: nowMs, lastingMs: limits.refusedForMs)
            waiting.append(order)
        }
        var isFreed = [Bool](repeating: false, count: view.drones.count)
        for place in freed.compactMap(view.place) { isFreed[place] = true }
        let changed = view.takeChangedPlaces()
        // The least delay makes a delivery that wants the drone wait for the next round.
        var round = policy.match(waiting, among: view.drones, changed: changed, nowMs: nowMs) { place, status in
            if view.isHeld(at: place) { return isFreed[place] || status == .busy ? 1 : nil }
            return yieldsToBacklog && (isFreed[place] || status != .idle) ? 1 : 0
        }
        for (id, offer) in round.assigned {
            guard let delivery = view.delivery(id) else { continue }
            view.start(
                .assign(delivery, to: view.stored(at: offer.departure.index), etaMs: etaMs(offer.estimate, nowMs)))
        }
        for (id, reason) in selection.impossible {
            if let delivery = view.unheldDelivery(id) { view.start(.fail(delivery, reason: reason)) }
            round.unserved.removeAll { $0.id == id }
        }
        return round
    }

    /// Lets drones that have just become free take over deliveries that others are still far from.
    private mutating func relieve(_ view: inout FleetView, nowMs: Int64) {
        let free = relievers.ids.compactMap(view.place).sorted().filter {
            !view.isHeld(at: $0) && view.drones[$0].status == .idle && policy.isFree(view.drones[$0])
        }
        var hidden = view.droneIDsInActions
        defer { relievers.recordLook(by: Set(free.map { view.drones[$0].id }), hidden: hidden) }
        guard !free.isEmpty else { return }
        let flights = view.drones.indices.compactMap { place in
            approachedDelivery(at: place, in: view).map { (index: place, refusedBy: $0.value.refusedBy) }
        }
        for (old, new, estimate) in policy.reliefs(by: free, of: flights, among: view.drones) {
            guard let delivery = approachedDelivery(at: old, in: view) else { continue }
            // The takeover may be put off or fail, so the reliever stays until it is busy.
            hidden.insert(view.drones[new].id)
            view.start(
                .reassign(delivery, from: view.stored(at: old), to: view.stored(at: new), etaMs: etaMs(estimate, nowMs))
            )
        }
    }

    /// The delivery to whose pick-up a drone flies, unless an action on either is running.
    private func approachedDelivery(at place: Int, in view: FleetView) -> Versioned<Delivery>? {
        guard let mission = view.drones[place].mission, mission.stage == .toOrigin, !view.isHeld(at: place),
            let delivery = view.unheldDelivery(mission.deliveryID), delivery.value.status == .assigned,
            delivery.value.droneID == view.drones[place].id,
            delivery.value.readyMs <= view.drones[place].updatedAtMs || mission.earliestMs == nil
        else { return nil }
        return delivery
    }

    private func etaMs(_ estimate: MissionEstimate, _ nowMs: Int64) -> Int64 {
        nowMs + Int64(estimate.dropOffMs / max(limits.speedFactor, 1e-6))
    }
}
