import ApplicationKit
package import DroneDispatchRules
import JSON
import StormoClient
import Wire

/// How a vehicle gets on with its mission.
package enum MissionEvent: String, Sendable, Hashable, CaseIterable {
    /// It takes the mission.
    case accepted
    /// It has the parcel.
    case pickedUp = "picked_up"
    /// It has dropped it off.
    case delivered
    /// It does not fly the mission, or not any further.
    case refused
}

/// The interface of real vehicles: they join, report, get missions and say how far they are. What it does to the fleet's documents
/// is what the simulator does for its drones.
extension FleetStore {
    /// Lets a vehicle join the fleet, or changes what is known of it.
    /// - Returns: the vehicle and whether it is new.
    /// - Throws: `notAVehicle` when the simulator flies a drone of this name; `onMission` when its class or what it
    ///   carries would change while it has a mission.
    package func putVehicle(_ drone: Drone) async throws(FleetStoreError) -> (vehicle: Versioned<Drone>, isNew: Bool) {
        let watch = try await watch()
        var vehicle = watch.registering(drone, over: nil, nowMs: nowMs())
        if try await isStopped() { vehicle = vehicle.obeying(.ground, nowMs: nowMs()) }
        vehicle.updatedAtMs = nowMs()
        switch try await registerDrone(vehicle) {
        case .applied(let stored):
            await publishDrone(stored, document: stored.value.storedBytes())
            await publishAlerts(of: drone.id, from: [], to: vehicle.alerts)
            // A stop between the first look and the write may have listed the fleet without this vehicle.
            if !vehicle.isGrounded, try await isStopped() { return (try await command(.ground, to: drone.id), true) }
            return (stored, true)
        case .refused(.some(let found)):
            let stored = try await updateDrone(found) { present throws(FleetStoreError) in
                // A mistyped name does not take a drone from the simulator.
                guard present.isVehicle else { throw .notAVehicle(drone.id) }
                // Its mission was chosen for what it is.
                if present.mission != nil, present.type != drone.type || present.payloadLimitKg != drone.payloadLimitKg
                {
                    throw .onMission(drone.id)
                }
                return watch.registering(drone, over: present, nowMs: nowMs())
            }.drone
            return (stored, false)
        case .refused(nil): throw .contended(FleetNames.drone(drone.id).description)
        }
    }

    /// Takes a vehicle out of the fleet for good.
    /// - Throws: `notFound`, `notAVehicle`, or `onMission`.
    package func removeVehicle(_ id: String) async throws(FleetStoreError) {
        let present = try await vehicle(id)
        guard present.value.mission == nil else {
            throw .onMission(id)
        }
        let key = present.value.key
        let answer: WriteAnswer
        do { answer = try await cluster.delete(key, if: .version(present.version)) } catch { throw .cluster(error) }
        guard answer.applied else { throw .contended(key.description) }
        await publishAlerts(of: id, from: present.value.alerts, to: [])
    }

    /// Takes in what a vehicle reports. Reports that are older than the last one, as after a lost connection, go to the fleet's
    /// history, and are checked for breaches.
    /// - Throws: `notFound`; `notAVehicle` for a drone that a simulator flies.
    package func report(_ id: String, _ reports: [VehicleReport]) async throws(FleetStoreError) -> Versioned<Drone> {
        var vehicle = try await vehicle(id)
        let watch = try await watch()
        let measured = reports.filter { !$0.isLinkLost }
        if !measured.isEmpty { vehicle = try await apply(measured, to: vehicle, by: watch) }
        guard reports.last?.isLinkLost == true else { return vehicle }
        return try await changeSilent(vehicle) { watch.losingLink($0, nowMs: nowMs()) }
    }

    private func apply(
        _ reports: [VehicleReport], to start: Versioned<Drone>, by watch: VehicleWatch
    ) async throws(FleetStoreError) -> Versioned<Drone> {
        let now = nowMs()
        var ordered = reports
        for index in ordered.indices { ordered[index].atMs = min(ordered[index].atMs ?? now, now) }
        ordered.sort { $0.atMs ?? now < $1.atMs ?? now }
        let new = watch.current(among: ordered, of: start.value, nowMs: now)
        // With others before it the last one belongs to the same part of the way.
        if ordered.count > 1 || new.isEmpty { try await recordTrail(ordered, of: start.value) }
        var mission: Mission?
        let stored = try await updateDrone(start) { drone in
            mission = drone.mission
            return watch.applying(new, outdated: Array(ordered.dropLast(new.count)), to: drone, nowMs: now)
        }.drone
        // The vehicle is written by itself, so that its recall never waits for a transaction.
        if let mission, stored.value.mission == nil, let delivery = try await delivery(mission.deliveryID) {
            let reason = mission.stage == .toOrigin ? nil : stored.value.fault?.rawValue
            _ = try await update(delivery, with: []) { delivery, _ in
                try giveUp(&delivery, mission, of: stored.value.id, reason: reason ?? "low_energy", isRefusal: false)
            }
        }
        return stored
    }

    /// Writes reports to the fleet's history. One without a battery level gets the last known one.
    private func recordTrail(_ reports: [VehicleReport], of drone: Drone) async throws(FleetStoreError) {
        var battery = drone.battery
        let places = reports.map { report in
            battery = report.battery ?? battery
            return LateReports.Place(
                atMs: report.atMs ?? nowMs(), position: PositionDocument(report.position), battery: battery)
        }
        try await record([.late(LateReports(droneID: drone.id, places: places))])
    }

    /// Changes a vehicle that has not reported, and publishes that. Its silence goes on counting.
    func changeSilent(
        _ start: Versioned<Drone>, _ change: (Drone) -> Drone?
    ) async throws(FleetStoreError) -> Versioned<Drone> {
        try await updateDrone(start, keepsTime: true) { drone in
            change(drone).flatMap { $0 == drone ? nil : $0 }
        }.drone
    }

    /// Takes in how far a vehicle is with its mission; what was said before is answered alike.
    /// - Throws: `notFound`, or `missionGone` when the vehicle has another mission by now, or none.
    package func advance(
        _ id: String, deliveryID: String, _ event: MissionEvent, reason: String?
    ) async throws(FleetStoreError) -> Versioned<Drone> {
        let start = try await vehicle(id)
        if start.value.deliveryID != deliveryID, try await isKnown(event, of: id, deliveryID) { return start }
        let watch = try await watch()
        func mission(of drone: Drone) throws(FleetStoreError) -> Mission {
            guard let mission = drone.mission, mission.deliveryID == deliveryID else { throw .missionGone(deliveryID) }
            return mission
        }
        if event == .accepted {
            return try await updateDrone(start) { drone throws(FleetStoreError) in
                let next = watch.advancing(drone, to: try mission(of: drone).stage, nowMs: nowMs())
                return next == drone ? nil : next
            }.drone
        }
        guard let delivery = try await delivery(mission(of: start.value).deliveryID) else {
            throw .missionGone(deliveryID)
        }
        let stored = try await update(delivery, with: [start]) { delivery, drones in
            let mission = try mission(of: drones[0])
            switch (event, mission.stage) {
            case (.refused, _):
                drones[0] = drones[0].freed()
                drones[0].ignoredOffers = 0
                try giveUp(&delivery, mission, of: id, reason: reason ?? "refused", isRefusal: true)
            case (.delivered, .toOrigin):
                throw FleetStoreError.invalid([FieldError(field: "event", detail: "report picked_up before delivered")])
            case (.pickedUp, _) where !delivery.isCarried(by: id): drones[0] = drones[0].freed()
            case (.pickedUp, .toOrigin): drones[0] = watch.advancing(drones[0], to: .toDestination, nowMs: nowMs())
            default:
                drones[0] = watch.advancing(
                    drones[0], to: event == .delivered ? .arrived : mission.stage, nowMs: nowMs())
            }
            delivery = delivery.advanced(by: drones[0], nowMs: nowMs(), token: nil) ?? delivery
        }
        if event == .pickedUp, !stored.delivery.value.isCarried(by: id) { throw .missionGone(deliveryID) }
        return stored.drones[0]
    }

    /// Whether a delivery that the vehicle has no more says the same already: the answer to the first report was lost.
    private func isKnown(
        _ event: MissionEvent, of id: String, _ deliveryID: String
    ) async throws(FleetStoreError) -> Bool {
        guard DeliveryID.timeMs(of: deliveryID) != nil, let delivery = try await delivery(deliveryID)?.value else {
            return false
        }
        switch event {
        case .refused:
            return delivery.refusedBy.contains(id) || (delivery.droneID == id && delivery.status == .failed)
        case .accepted, .pickedUp, .delivered: return delivery.isCarried(by: id) && delivery.status.isClosed
        }
    }

    /// Releases the delivery of a mission that a vehicle no longer has, or fails it if the parcel is on board.
    private func giveUp(
        _ delivery: inout Delivery, _ mission: Mission, of droneID: String, reason: String, isRefusal: Bool
    ) throws {
        guard delivery.droneID == droneID, !delivery.status.isClosed else { return }
        let isLoaded = delivery.status == .inFlight || mission.stage != .toOrigin
        delivery = try delivery.applying(
            isLoaded ? .fail(reason: reason) : .release(reason: reason, refusedBy: isRefusal ? droneID : nil),
            nowMs: nowMs())
    }

    private func watch() async throws(FleetStoreError) -> VehicleWatch {
        VehicleWatch(settings: rules, city: try await cityOfFlights())
    }

    private func vehicle(_ id: String) async throws(FleetStoreError) -> Versioned<Drone> {
        guard let drone = try await drone(id) else { throw .notFound(FleetNames.drone(id).description) }
        guard drone.value.isVehicle else { throw .notAVehicle(id) }
        return drone
    }
}
