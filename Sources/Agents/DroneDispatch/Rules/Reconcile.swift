/// What repairs a drone and a delivery that disagree.
package enum Repair: Sendable, Hashable {
    /// The drone flies nothing that is its own: take its mission away.
    case freeDrone
    /// The drone cannot go on: take its mission away, and the drone out of service.
    case stopDrone(DroneFault)
    /// The vehicle does not want the mission: take it away, and let the delivery wait for another.
    case takeAsRefused
    /// The vehicle has not sent a report that was due: raise the alerts that this causes.
    case raiseAlerts
    /// The delivery counts on a drone that does not carry it, and was not picked up: let it wait for another.
    case releaseDelivery(reason: String)
    /// The delivery was picked up by a drone that no longer carries it: it failed, `reason` says why.
    case failDelivery(reason: String)
}

/// Finds the drones that cannot finish their missions, and the deliveries that have lost their drones.
///
/// Whether a drone goes on with its mission is decided by looking at the drone alone, and a delivery follows its drone: two
/// rules about one thing could undo each other for ever. Each change is a CAS on the document that was read *first*, so that a
/// dispatcher that is still alive and has gone on makes the CAS fail instead of being undone.
package struct Reconcile: Sendable {
    /// The time between a mission and the document that gives it, at most, in ms.
    private static let writtenWithinMs: Int64 = 1_000

    /// How long a doubtful stop waits for the vehicle's next report, in ms.
    private static let confirmWithinMs: Int64 = 2_000

    private let settings: FleetSettings
    private let watchedSinceMs: Int64

    /// The rules of a fleet. Before `watchedSinceMs`, reports may have had nowhere to go.
    package init(_ settings: FleetSettings, watchedSinceMs: Int64 = .min) {
        (self.settings, self.watchedSinceMs) = (settings, watchedSinceMs)
    }

    /// Whether a timeout is over, and the drone has had the time to report since the watch began.
    private func hasPassed(_ timeoutMs: Int64, since sinceMs: Int64, nowMs: Int64) -> Bool {
        nowMs - sinceMs >= timeoutMs && nowMs - min(timeoutMs, settings.silentAfterMs) >= watchedSinceMs
    }

    /// What a drone needs, given the delivery its mission names, read after the drone; nil when both agree.
    package func drone(_ drone: Drone, delivery: Delivery?, nowMs: Int64) -> Repair? {
        guard let mission = drone.mission else {
            // Who does not report must not get an order either.
            if isSilent(drone, nowMs: nowMs) { return .stopDrone(.silent) }
            return drone.status == .busy ? .freeDrone : overdueAlerts(of: drone, nowMs: nowMs)
        }
        guard drone.status == .busy, let delivery, delivery.id == mission.deliveryID, !delivery.status.isClosed else {
            return .freeDrone
        }
        guard delivery.droneID == drone.id else { return .freeDrone }
        if mission.stage != .arrived {
            if drone.isStranded { return .stopDrone(.batteryEmpty) }
            let patienceMs = mission.stage == .toOrigin ? settings.silentAfterMs : settings.lostAfterMs
            if hasPassed(patienceMs, since: drone.updatedAtMs, nowMs: nowMs) { return .stopDrone(.silent) }
            if !mission.isAccepted, hasPassed(settings.acceptWithinMs, since: mission.givenAtMs, nowMs: nowMs) {
                // Who has not even reported since gets no other mission either until it does.
                let isSilent = drone.updatedAtMs - mission.givenAtMs < Self.writtenWithinMs
                return isSilent ? .stopDrone(.silent) : .takeAsRefused
            }
        }
        return overdueAlerts(of: drone, nowMs: nowMs)
    }

    private func overdueAlerts(of drone: Drone, nowMs: Int64) -> Repair? {
        raisingOverdueAlerts(of: drone, nowMs: nowMs) == nil ? nil : .raiseAlerts
    }

    /// The vehicle with the alerts that the lack of a report causes; nil if there is no new one.
    package func raisingOverdueAlerts(of drone: Drone, nowMs: Int64) -> Drone? {
        guard drone.isVehicle else { return nil }
        var next = drone
        if let stop = drone.doubtfulStop, hasPassed(Self.confirmWithinMs, since: stop.alert.sinceMs, nowMs: nowMs) {
            next.raiseDoubtfulStop()
        } else if isSilentWithParcel(drone, nowMs: nowMs), !drone.has(.silent),
            let alert = DroneAlert(.silent, of: drone, atMs: nowMs)
        {
            next.raise(alert)
        } else {
            return nil
        }
        return next
    }

    /// The vehicle without the offer that it has ignored. Too many of those in a row suspend it.
    package func withdrawingOffer(from drone: Drone, nowMs: Int64) -> Drone {
        var next = drone.freed()
        next.ignoredOffers += 1
        guard next.ignoredOffers >= settings.ignoredOffersMax else { return next }
        next.raise(
            .notAccepting, "The vehicle ignored \(next.ignoredOffers) offers in a row, so it gets no more.", atMs: nowMs
        )
        next.ignoredOffers = 0
        return next.checked()
    }

    /// Whether a vehicle without a mission that is in service should have reported since. Drones of the simulator say nothing while they
    /// stand.
    package func isSilent(_ drone: Drone, nowMs: Int64) -> Bool {
        drone.isVehicle && drone.status != .inactive && drone.mission == nil
            && hasPassed(settings.silentAfterMs, since: drone.updatedAtMs, nowMs: nowMs)
    }

    /// A drone's open alerts. They include those that no process has stored, for example because no dispatcher runs.
    package func alerts(of drone: Drone, nowMs: Int64) -> [DroneAlert] {
        var drone = drone
        let fault = isSilentWithParcel(drone, nowMs: nowMs) ? .silent : drone.fault
        if let alert = DroneAlert(fault, of: drone, atMs: drone.updatedAtMs) { drone.raise(alert) }
        return drone.alerts
    }

    /// Such a drone is given up much later only.
    private func isSilentWithParcel(_ drone: Drone, nowMs: Int64) -> Bool {
        drone.status == .busy && drone.mission?.stage == .toDestination
            && hasPassed(settings.silentAfterMs, since: drone.updatedAtMs, nowMs: nowMs)
    }

    /// What an open delivery needs, given the drone it names, read after the delivery; nil when both agree.
    package func delivery(_ delivery: Delivery, drone: Drone?) -> Repair? {
        guard delivery.status == .assigned || delivery.status == .inFlight else { return nil }
        if let drone, drone.id == delivery.droneID, drone.status == .busy, drone.deliveryID == delivery.id {
            return nil
        }
        let reason = drone?.fault?.rawValue ?? "drone_lost"
        return delivery.status == .inFlight ? .failDelivery(reason: reason) : .releaseDelivery(reason: reason)
    }
}
