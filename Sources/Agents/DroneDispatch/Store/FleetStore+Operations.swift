import DroneDispatchRules
import StormoClient
import Wire

/// What operators do to the whole fleet at once.
extension FleetStore {
    /// Most ids in `deliveries_index`.
    package static var indexedDeliveriesMax: Int { 1_000 }

    /// Writes the newest deliveries' ids into `deliveries_index`.
    package func writeDeliveriesIndex(_ ids: [String]) async throws(FleetStoreError) {
        try await put(FleetNames.deliveriesIndex, IDIndex(ids: ids))
    }

    /// Sets all drones inactive, where they are and on the ground, and simulated ones fully charged. Those that the city has left stand at
    /// its charge points.
    /// - Returns: how many drones there are.
    @discardableResult
    package func resetFleet() async throws(FleetStoreError) -> Int {
        try await remember(.resume)
        let drones = try await drones()
        let city = try await zones()
        for (index, drone) in drones.enumerated() {
            // Nothing is known of a vehicle that does not report: only its next report puts it back.
            if drone.value.isVehicle, drone.value.fault == .silent { continue }
            // What a real vehicle's battery holds is not ours to say.
            let battery = drone.value.isVehicle ? nil : 100.0
            let isLeft = !drone.value.isVehicle && !city.bounds.contains(drone.value.position)
            let place = isLeft ? city.chargePoints[index % city.chargePoints.count].position : drone.value.position
            let patch = DronePatch(status: .inactive, battery: battery, position: place)
            _ = try await patchDrone(drone.value.id, patch)
        }
        return drones.count
    }

    /// Closes all open deliveries (what is in flight fails, the others are cancelled) and frees their drones.
    /// - Returns: how many were closed.
    @discardableResult
    package func closeOpenDeliveries() async throws(FleetStoreError) -> Int {
        var open: [Versioned<Delivery>] = []
        try await forEachOpenDelivery { open.append($0) }
        for delivery in open {
            let now = nowMs()
            let closed = try await updateDelivery(delivery) { delivery throws(DeliveryRefusal) in
                switch delivery.status {
                case .pending, .assigned: try delivery.applying(.cancel(reason: "closed_by_operator"), nowMs: now)
                case .inFlight: try delivery.applying(.fail(reason: "closed_by_operator"), nowMs: now)
                case .delivered, .cancelled, .failed: nil
                }
            }
            // A dispatcher would free the drone too; none need be running.
            guard let droneID = closed.value.droneID, let drone = try await drone(droneID),
                drone.value.deliveryID == closed.value.id, drone.value.status == .busy
            else { continue }
            _ = try await patchDrone(droneID, DronePatch(status: .idle))
        }
        return open.count
    }
}
