import DroneDispatchRules

/// Keeps deliveries in step with their drones, and finds the documents that disagree with each other or with the city.
struct FleetUpkeep: Sendable {
    private(set) var reconcile: Reconcile
    private let settings: FleetSettings
    private let limits: DispatcherLimits
    /// Deliveries that may have been assigned under another airspace.
    private var unchecked: Set<String> = []
    /// When the drones were last checked.
    private var checkedMs: Int64 = 0

    init(settings: FleetSettings, limits: DispatcherLimits) {
        reconcile = Reconcile(settings)
        (self.settings, self.limits) = (settings, limits)
    }

    /// Gives every drone the time to report again, from now on.
    mutating func beginWatch(nowMs: Int64) {
        (reconcile, checkedMs) = (Reconcile(settings, watchedSinceMs: nowMs), nowMs)
    }

    /// Advances a delivery as far as its drone has come, or frees the drone of a closed one.
    func follow(_ id: String, in view: inout FleetView, token: String?, nowMs: Int64) {
        guard let delivery = view.unheldDelivery(id), let place = delivery.value.droneID.flatMap({ view.place(of: $0) })
        else { return }
        let drone = view.drones[place]
        if delivery.value.status.isClosed {
            // A closed delivery never opens again, so the drone is freed without reading it once more.
            if drone.deliveryID == id { view.start(.free(view.stored(at: place))) }
        } else if delivery.value.advanced(by: drone, nowMs: nowMs, token: token) != nil {
            view.start(.advance(delivery, by: drone))
        }
    }

    /// Takes drones out of service that stand in a no-fly area, and returns them to service when the area has gone.
    func checkGround(_ view: inout FleetView, city: City) {
        for place in view.drones.indices where view.drones[place].altitudeM <= 0 {
            let (status, fault) = (view.drones[place].status, view.drones[place].fault)
            guard status == .idle || (status == .inactive && (fault == nil || fault == .inNoFlyArea)) else { continue }
            let isForbidden = city.airspace.isForbidden(view.drones[place].position)
            if isForbidden != (fault == .inNoFlyArea) {
                view.start(.stand(view.stored(at: place), inNoFlyArea: isForbidden))
            }
        }
    }

    /// Makes the next checks plan the routes of all assigned deliveries again.
    mutating func recheckRoutes(in view: FleetView) { unchecked = Set(view.openDeliveryIDs) }

    /// Withdraws the deliveries whose pick-up or drop-off their drones can no longer reach. They wait or fail like new ones then.
    private mutating func checkRoutes(_ view: inout FleetView, city: City, nowMs: Int64) {
        guard !unchecked.isEmpty else { return }
        var (searchesLeft, left) = (limits.searchesPerRound, Set<String>())
        for id in view.openDeliveryIDs where unchecked.contains(id) {
            guard searchesLeft > 0, let delivery = view.unheldDelivery(id) else {
                left.insert(id)
                continue
            }
            guard delivery.value.status == .assigned, let place = delivery.value.droneID.flatMap({ view.place(of: $0) })
            else { continue }
            let (drone, origin, destination) = (view.drones[place], delivery.value.origin, delivery.value.destination)
            if !city.airspace.isClear(drone.position, origin) || !city.airspace.isClear(origin, destination) {
                searchesLeft -= 1
            }
            let isTrapped = drone.altitudeM <= 0 && city.airspace.isForbidden(drone.position)
            let closesFirst = city.closedPeriodsMs(at: destination, fromMs: nowMs).contains {
                $0.contains(delivery.value.etaMs ?? nowMs)
            }
            guard
                isTrapped || closesFirst || city.blockage(from: origin, to: destination) != nil
                    || city.blockage(ofWayFrom: drone.position, to: origin) != nil
            else { continue }
            left.insert(id)
            view.start(.withdraw(delivery, from: view.stored(at: place)))
        }
        unchecked = left
    }

    mutating func checkDeliveries(_ view: inout FleetView, city: City, token: String?, nowMs: Int64) {
        // A delivery that fails below is held by then.
        defer { checkRoutes(&view, city: city, nowMs: nowMs) }
        let permanent = city.permanent
        for id in view.openDeliveryIDs {
            guard let delivery = view.unheldDelivery(id) else { continue }
            follow(id, in: &view, token: token, nowMs: nowMs)
            if delivery.value.isOverdue(nowMs: nowMs) {
                view.start(.markLate(delivery))
            } else if let reason = Self.obstacle(to: delivery.value, in: permanent) {
                view.start(.fail(delivery, reason: reason))
            } else if reconcile.delivery(delivery.value, drone: delivery.value.droneID.flatMap { view.drone($0) })
                != nil
            {
                view.start(.verifyDelivery(id, droneID: delivery.value.droneID))
            }
        }
    }

    /// Why a delivery under way cannot be finished since the city has changed.
    static func obstacle(to delivery: Delivery, in city: City) -> String? {
        switch delivery.status {
        case .assigned: (city.blockage(at: delivery.origin) ?? city.blockage(at: delivery.destination))?.reason
        case .inFlight: city.blockage(at: delivery.dropOff)?.reason
        case .pending, .delivered, .cancelled, .failed: nil
        }
    }

    mutating func checkDrones(_ view: inout FleetView, nowMs: Int64) {
        // A host that has slept still holds its lease, by its own monotonic clock.
        if nowMs - checkedMs > limits.watchBreakMaxMs { beginWatch(nowMs: nowMs) }
        checkedMs = nowMs
        for place in view.drones.indices where !view.isHeld(at: place) {
            let drone = view.drones[place]
            guard drone.status == .busy || drone.mission != nil || drone.isVehicle else { continue }
            let delivery = drone.deliveryID.flatMap { view.delivery($0)?.value }
            if reconcile.drone(drone, delivery: delivery, nowMs: nowMs) != nil {
                view.start(.verifyDrone(drone.id, deliveryID: drone.deliveryID))
            }
        }
    }
}
