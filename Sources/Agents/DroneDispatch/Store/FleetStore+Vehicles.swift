import ApplicationKit
package import DroneDispatchRules
import StormoClient
import Wire

/// What a real vehicle says of itself.
package struct VehicleReport: Sendable, Hashable {
    /// Where it is.
    package var position: GeoPoint
    /// Percent.
    package var battery: Double
    /// Degrees clockwise from north; nil leaves the last one. The same holds for those that follow.
    package var heading: Double?
    /// Metres per second over ground.
    package var speed: Double?
    /// Metres above ground; above 0 in flight.
    package var altitudeM: Double?
    /// Whether it stands at a charge point.
    package var isAtCharge: Bool?
    /// When that was, milliseconds since 1970; nil is now.
    package var atMs: Int64?

    /// Where it is and how full its battery.
    package init(position: GeoPoint, battery: Double) {
        self.position = position
        self.battery = battery
    }
}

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
    /// A battery that has so much of a full charge is charged: few report all of it.
    private static var chargedShare: Double { 0.95 }
    /// How far from a charge point a vehicle stands there, metres.
    private static var chargePlaceM: Double { 50 }

    /// Lets a vehicle join the fleet, or changes what is known of it.
    /// - Returns: the vehicle and whether it is new.
    /// - Throws: `notAVehicle` when the simulator flies a drone of this name; `onMission` when its class or what it
    ///   carries would change while it has a mission.
    package func putVehicle(_ drone: Drone) async throws(FleetStoreError) -> (vehicle: Versioned<Drone>, isNew: Bool) {
        var vehicle = drone
        vehicle.isVehicle = true
        vehicle.updatedAtMs = nowMs()
        switch try await registerDrone(vehicle) {
        case .applied(let stored):
            await publishDrone(stored, document: StoredJSON.encode(DroneDocument(stored.value)))
            return (stored, true)
        case .refused(.some(let found)):
            let (stored, document) = try await updateDrone(found) { present throws(FleetStoreError) in
                // A mistyped name does not take a drone from the simulator.
                guard present.isVehicle else { throw .notAVehicle(drone.id) }
                // Its mission was chosen for what it is.
                if present.mission != nil,
                    present.type != vehicle.type || present.payloadLimitKg != vehicle.payloadLimitKg
                {
                    throw .onMission(drone.id)
                }
                var next = vehicle
                (next.status, next.mission, next.token) = (present.status, present.mission, present.token)
                next.fault = present.fault == .grounded ? .grounded : nil
                return next.checked()
            }
            if let document { await publishDrone(stored, document: document) }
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
        do {
            let answer = try await cluster.delete(FleetNames.drone(id), if: .version(present.version))
            guard answer.applied else { throw FleetStoreError.contended(FleetNames.drone(id).description) }
        } catch let error as ClientError {
            throw .cluster(error)
        } catch {
            throw .contended(FleetNames.drone(id).description)
        }
    }

    /// Takes in what a vehicle reports. Reports that are older than the last one, as after a lost connection, go to the fleet's
    /// history only.
    /// - Throws: `notFound`; `notAVehicle` for a drone that a simulator flies.
    package func report(_ id: String, _ reports: [VehicleReport]) async throws(FleetStoreError) -> Versioned<Drone> {
        let start = try await vehicle(id)
        let now = nowMs()
        let ordered = reports.map { (atMs: min($0.atMs ?? now, now), report: $0) }.sorted { $0.atMs < $1.atMs }
        // By the vehicle's own clock, which may be behind ours.
        let isNew = ordered.last.map { $0.atMs >= start.value.reportedMs ?? .min } ?? false
        // With others before it the last one belongs to the same part of the way.
        let late = isNew && ordered.count == 1 ? [] : ordered
        if !late.isEmpty {
            let places = late.map {
                LateReports.Place(
                    atMs: $0.atMs, position: PositionDocument($0.report.position), battery: $0.report.battery)
            }
            try await record([.late(LateReports(droneID: id, places: places))])
        }
        let last = isNew ? ordered.last : nil
        let city = try await recentZones()
        // Old reports too say that the vehicle is there.
        let (stored, document) = try await updateDrone(start) { drone in
            guard let last else { return heard(drone) }
            var next = reported(drone, last.report, over: city)
            next.reportedMs = last.atMs
            return next
        }
        if let document { await publishDrone(stored, document: document) }
        return stored
    }

    /// A vehicle that reports again is in service again.
    private func heard(_ drone: Drone) -> Drone {
        guard drone.fault == .silent else { return drone }
        var next = drone
        next.fault = nil
        next.status = drone.isAtCharge && !isCharged(drone) ? .charging : .idle
        return next.checked()
    }

    private func isCharged(_ drone: Drone) -> Bool { drone.battery >= rules.chargedPercent * Self.chargedShare }

    private func reported(_ drone: Drone, _ report: VehicleReport, over city: City) -> Drone {
        var next = heard(drone)
        next.position = report.position
        next.battery = report.battery
        if let heading = report.heading { next.heading = heading }
        if let speed = report.speed { next.speed = speed }
        if let altitude = report.altitudeM { next.altitudeM = altitude }
        next.isAtCharge = report.isAtCharge ?? isAtCharge(next, city)
        next.atChargeSinceMs = next.isAtCharge ? (drone.isAtCharge ? drone.atChargeSinceMs : nowMs()) : nil
        if next.isAtCharge {
            if next.status == .retiring { next.status = .inactive }
            if next.status == .charging, isCharged(next) { next.status = .idle }
        }
        return next.checked()
    }

    /// Whether a vehicle that does not say so stands at a charge point: it was sent to one, or stood there before.
    private func isAtCharge(_ drone: Drone, _ city: City) -> Bool {
        guard drone.isAtCharge || drone.status == .charging || drone.status == .retiring, drone.altitudeM <= 0 else {
            return false
        }
        let point = city.chargePoint(for: drone)
        return point.map { $0.position.distance(to: drone.position) <= Self.chargePlaceM } ?? false
    }

    /// Takes in how far a vehicle is with its mission; what was said before is answered alike.
    /// - Throws: `notFound`, or `missionGone` when the vehicle has another mission by now, or none.
    package func advance(
        _ id: String, deliveryID: String, _ event: MissionEvent, reason: String?
    ) async throws(FleetStoreError) -> Versioned<Drone> {
        let start = try await vehicle(id)
        if start.value.deliveryID != deliveryID, try await isKnown(event, of: id, deliveryID) { return start }
        guard event != .refused else { return try await refuse(start, deliveryID, reason: reason) }
        let (stored, document) = try await updateDrone(start) { drone throws(FleetStoreError) in
            guard var mission = drone.mission, mission.deliveryID == deliveryID else { throw .missionGone(deliveryID) }
            mission.isAccepted = true
            switch (event, mission.stage) {
            case (.pickedUp, .toOrigin): mission.stage = .toDestination
            case (.delivered, .toDestination): mission.stage = .arrived
            case (.delivered, .toOrigin): throw .invalid([.init("event", "report picked_up before delivered")])
            default: break
            }
            guard mission != drone.mission else { return nil }
            var next = drone
            next.mission = mission
            return next
        }
        if let document { await publishDrone(stored, document: document) }
        // Written after the vehicle: if somebody has taken its mission away, the pick-up is refused and the delivery unchanged.
        guard event != .accepted else { return stored }
        let isItsOwn = try await advanceDelivery(deliveryID, by: stored.value)
        guard isItsOwn || event == .delivered else {
            _ = try await takeBack(deliveryID, from: stored, evenPickedUp: true)
            throw .missionGone(deliveryID)
        }
        return stored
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
        case .accepted, .pickedUp, .delivered: return delivery.droneID == id && delivery.status == .delivered
        }
    }

    /// The drone first: then a dispatcher that reads both finds a delivery without its drone, and no drone with another's.
    private func refuse(
        _ start: Versioned<Drone>, _ deliveryID: String, reason: String?
    ) async throws(FleetStoreError) -> Versioned<Drone> {
        var hasParcel = false
        let (stored, document) = try await updateDrone(start) { drone throws(FleetStoreError) in
            guard let mission = drone.mission, mission.deliveryID == deliveryID else { throw .missionGone(deliveryID) }
            hasParcel = mission.stage != .toOrigin
            return drone.freed()
        }
        if let document { await publishDrone(stored, document: document) }
        let why = reason ?? "refused"
        if let delivery = try await delivery(deliveryID) {
            let now = nowMs()
            let changed = try await updateDelivery(delivery) { delivery throws(DeliveryRefusal) in
                guard delivery.droneID == start.value.id, !delivery.status.isClosed else { return nil }
                let isLoaded = delivery.status == .inFlight || hasParcel
                return try delivery.applying(
                    isLoaded ? .fail(reason: why) : .release(reason: why, refusedBy: start.value.id), nowMs: now)
            }
            await publishMarks(of: changed)
        }
        return stored
    }

    private func vehicle(_ id: String) async throws(FleetStoreError) -> Versioned<Drone> {
        guard let drone = try await drone(id) else { throw .notFound(FleetNames.drone(id).description) }
        guard drone.value.isVehicle else { throw .notAVehicle(id) }
        return drone
    }
}
