import DroneDispatchRules

/// Keeps deliveries in step with their drones, and finds the documents that disagree with each other or with the city.
struct FleetUpkeep: Sendable {
    private let reconcile: Reconcile
    private let markGraceMs: Int64

    init(settings: FleetSettings, limits: DispatcherLimits) {
        reconcile = Reconcile(settings)
        markGraceMs = limits.markGraceMs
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

    func checkDeliveries(_ view: inout FleetView, city: City, token: String?, nowMs: Int64) {
        for id in view.openDeliveryIDs {
            guard let delivery = view.unheldDelivery(id) else { continue }
            if let mark = delivery.value.marks.first, nowMs - mark.atMs >= markGraceMs {
                view.start(.publish(delivery))
                continue
            }
            follow(id, in: &view, token: token, nowMs: nowMs)
            if let reason = Self.obstacle(to: delivery.value, in: city) {
                view.start(.fail(delivery, reason: reason))
            } else if reconcile.delivery(delivery.value, drone: delivery.value.droneID.flatMap { view.drone($0) })
                != nil
            {
                view.start(.verifyDelivery(id, droneID: delivery.value.droneID))
            }
        }
    }

    /// Why a delivery under way cannot be finished since the city has changed.
    private static func obstacle(to delivery: Delivery, in city: City) -> String? {
        switch delivery.status {
        case .assigned: city.obstacle(at: delivery.origin) ?? city.obstacle(at: delivery.destination)
        case .inFlight: city.obstacle(at: delivery.destination)
        case .pending, .delivered, .cancelled, .failed: nil
        }
    }

    func checkDrones(_ view: inout FleetView, nowMs: Int64) {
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
