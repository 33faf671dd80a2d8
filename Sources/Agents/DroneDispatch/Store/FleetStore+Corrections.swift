import ApplicationKit
package import DroneDispatchRules
import JSON
import Wire

/// Changing an order after it was placed. Its drone's mission changes in the same transaction.
extension FleetStore {
    /// How often a change begins again because the delivery has gone to another drone meanwhile.
    private static var redirectAttemptsMax: Int { 4 }

    /// Corrects an open order. A new pick-up takes the order from its drone, so that it is assigned again.
    /// - Throws: `notFound`, `invalid` with every bad field, or `refused` if it is too late for the change.
    package func correctDelivery(_ id: String, _ correction: DeliveryCorrection) async throws(FleetStoreError)
        -> Versioned<Delivery>
    {
        let city = try await zones()
        var correction = correction
        correction.origin = correction.origin.map { PositionDocument($0).point }
        correction.destination = correction.destination.map { PositionDocument($0).point }
        return try await redirect(id) { delivery in
            let rest = correction.reduced(for: delivery)
            guard rest != DeliveryCorrection() else { return delivery }
            var next = try delivery.applying(.correct(rest), nowMs: nowMs())
            let problems = OrderEntrance(city: city, rules: rules, nowMs: nowMs()).problems(of: rest, leadingTo: next)
            guard problems.isEmpty else { throw FleetStoreError.invalid(problems) }
            next.zone = city.zone(at: next.origin)?.id
            guard next.status == .assigned, rest.concernsPickUp else { return next }
            return try next.applying(.release(reason: "corrected"), nowMs: nowMs())
        }
    }

    /// Has a parcel on board flown back to its origin. Asking again changes nothing.
    package func returnDelivery(_ id: String) async throws(FleetStoreError) -> Versioned<Delivery> {
        try await redirect(id) { delivery in
            try delivery.isReturning ? delivery : delivery.applying(.sendBack, nowMs: nowMs())
        }
    }

    private func redirect(_ id: String, _ change: (Delivery) throws -> Delivery) async throws(FleetStoreError)
        -> Versioned<Delivery>
    {
        let key = FleetNames.delivery(id).description
        for _ in 0..<Self.redirectAttemptsMax {
            guard let start = try await delivery(id) else { throw .notFound(key) }
            var carriers: [Versioned<Drone>] = []
            if let droneID = start.value.droneID, let found = try await drone(droneID) { carriers = [found] }
            var isCurrent = true
            let stored = try await update(start, with: carriers) { delivery, drones in
                isCurrent = delivery.droneID == start.value.droneID
                guard isCurrent else { return }
                // A simulated drone lands a moment before its delivery says so.
                let advanced = drones.first.flatMap { delivery.advanced(by: $0, nowMs: nowMs(), token: nil) }
                delivery = try change(advanced ?? delivery)
                guard drones.first?.deliveryID == id else { return }
                if delivery.status == .pending {
                    drones[0] = drones[0].freed()
                } else {
                    drones[0].mission?.destination = delivery.dropOff
                }
            }
            if isCurrent { return stored.delivery }
        }
        throw .contended(key)
    }
}
