import ApplicationKit
package import DroneDispatchRules
import StormoClient
import Wire

/// A change of a drone by an operator; what is nil stays.
package struct DronePatch: Sendable, Hashable {
    /// The new status; any but `busy`, which only a delivery brings.
    package var status: DroneStatus?
    /// The new battery, 0…100.
    package var battery: Double?
    /// Where it stands now, on the ground.
    package var position: GeoPoint?
    /// Whether it stays out of service until somebody puts it back.
    package var isGrounded: Bool?

    package init(status: DroneStatus? = nil, battery: Double? = nil, position: GeoPoint? = nil) {
        self.status = status
        self.battery = battery
        self.position = position
    }
}

extension FleetStore {
    // MARK: Reading

    /// One drone; nil when there is none of that id.
    package func drone(_ id: String) async throws(FleetStoreError) -> Versioned<Drone>? {
        guard let stored = try await get(FleetNames.drone(id)) else { return nil }
        do {
            return Versioned(try Self.readDrone(id)(stored), version: stored.version)
        } catch {
            throw .damaged(error)
        }
    }

    /// All drones in the order of their ids; documents that cannot be read are skipped with a warning.
    /// - Parameter isPaced: takes its time, see ``FleetStoreSettings/scanShare``.
    package func drones(isPaced: Bool = false) async throws(FleetStoreError) -> [Versioned<Drone>] {
        var found: [Versioned<Drone>] = []
        try await forEachPage(prefix: FleetNames.dronePrefix, isPaced: isPaced) { items in
            for item in items {
                guard let stored = VersionedValue(item.cell) else { continue }
                let id = String(item.key.description.dropFirst(FleetNames.dronePrefix.count))
                do throws(DocumentError) {
                    found.append(Versioned(try Self.readDrone(id)(stored), version: stored.version))
                } catch {
                    warn(error)
                }
            }
            return found.count < settings.dronesMax
        }
        return found
    }

    /// Reads the document of a drone, which must be stored under its own id.
    static func readDrone(_ id: String) -> @Sendable (VersionedValue) throws(DocumentError) -> Drone {
        { stored throws(DocumentError) in
            let key = FleetNames.dronePrefix + id
            try StoredJSON.requireFormat(of: stored.value, at: Key(key), upTo: DroneDocument.version)
            let drone = try StoredJSON.decode(DroneDocument.self, from: stored.value, key: key).drone
            guard drone.id == id else { throw DocumentError(key: key, problem: "its id is \(drone.id)") }
            return drone
        }
    }

    // MARK: Changing

    /// Replaces a drone under the version that was read; the bytes that are stored come along, for its event.
    package func replaceDrone(
        _ old: Versioned<Drone>, with next: Drone
    ) async throws(FleetStoreError) -> (outcome: Replacement<Drone>, document: [UInt8]) {
        var next = next
        if next.fault != old.value.fault { next.updateFaultAlert(previous: old.value.fault, nowMs: nowMs()) }
        let document = StoredJSON.encode(DroneDocument(next))
        let outcome = try await replace(
            FleetNames.drone(next.id), .version(old.version), with: document, value: next,
            read: Self.readDrone(next.id))
        if case .applied = outcome { await publishAlerts(of: next.id, from: old.value.alerts, to: next.alerts) }
        return (outcome, document)
    }

    /// Changes a drone by compare-and-set; when somebody else was first, `change` is asked again about what is there.
    /// - Parameters:
    ///   - keepsTime: leaves `updatedAtMs`, from which a vehicle's silence counts.
    ///   - change: the next state, or nil to leave it.
    /// - Returns: the drone as it is afterwards, and its document when this call has changed it.
    package func updateDrone(
        _ start: Versioned<Drone>, keepsTime: Bool = false, _ change: (Drone) throws(FleetStoreError) -> Drone?
    ) async throws(FleetStoreError) -> (drone: Versioned<Drone>, document: [UInt8]?) {
        var written: (document: [UInt8], oldAlerts: [DroneAlert], alerts: [DroneAlert])?
        let id = start.value.id
        let stored = try await update(
            FleetNames.drone(id), from: start, formatVersion: DroneDocument.version, read: Self.readDrone(id)
        ) {
            drone throws(FleetStoreError) in
            written = nil
            guard var next = try change(drone) else { return nil }
            let now = nowMs()
            if !keepsTime { next.updatedAtMs = now }
            next.updateFaultAlert(previous: drone.fault, nowMs: now)
            let bytes = StoredJSON.encode(DroneDocument(next))
            written = (bytes, drone.alerts, next.alerts)
            return (next, bytes, nil)
        }
        if let written { await publishAlerts(of: id, from: written.oldAlerts, to: written.alerts) }
        return (stored, written?.document)
    }

    /// Takes a delivery's mission from a drone and publishes that. A drone that has another mission by now keeps it, and so does, unless
    /// `evenPickedUp`, one that was at the pick-up.
    /// - Returns: the drone as it is afterwards.
    func takeBack(
        _ deliveryID: String, from drone: Versioned<Drone>, evenPickedUp: Bool = false
    ) async throws(FleetStoreError) -> Versioned<Drone> {
        let (freed, document) = try await updateDrone(drone) { drone in
            guard drone.deliveryID == deliveryID else { return nil }
            return evenPickedUp || drone.mission?.stage == .toOrigin ? drone.freed() : nil
        }
        if let document { await publishDrone(freed, document: document) }
        return freed
    }

    /// Stores a drone that does not exist yet; refused when it does.
    package func registerDrone(_ drone: Drone) async throws(FleetStoreError) -> Replacement<Drone> {
        try await replace(
            FleetNames.drone(drone.id), .absent, with: StoredJSON.encode(DroneDocument(drone)), value: drone,
            read: Self.readDrone(drone.id))
    }

    /// Changes a drone by an operator's hand, whatever it is doing, and reports it.
    ///
    /// A drone taken out of `busy` loses its mission; the dispatcher repairs its delivery.
    /// - Throws: `notFound`, or `invalid` with every bad field.
    package func patchDrone(_ id: String, _ patch: DronePatch) async throws(FleetStoreError) -> Versioned<Drone> {
        var problems: [FleetStoreError.InvalidField] = []
        if let battery = patch.battery, !(0...100).contains(battery) {
            problems.append(.init("battery", "expected 0 to 100, found \(battery)"))
        }
        if let position = patch.position, !position.isValid {
            problems.append(.init("position", "expected lat in -90…90 and lon in -180…180"))
        }
        guard let start = try await drone(id) else { throw .notFound(FleetNames.drone(id).description) }
        let city = try await recentZones()
        let (stored, document) = try await updateDrone(start) { drone throws(FleetStoreError) in
            var problems = problems
            if patch.status == .busy, drone.status != .busy {
                problems.append(.init("status", "a drone gets busy by a delivery only"))
            }
            if patch.status == .retiring, drone.mission?.stage == .toDestination {
                problems.append(.init("status", "it has a parcel on board: let it deliver that first"))
            }
            guard problems.isEmpty else { throw .invalid(problems) }
            return patched(drone, patch, city)
        }
        if let document { await publishDrone(stored, document: document) }
        return stored
    }

    private func patched(_ drone: Drone, _ patch: DronePatch, _ city: City) -> Drone {
        var next = drone
        if let status = patch.status, status != .busy {
            next = next.obeying(.resume, nowMs: nowMs()).freed()
            next.status = status
            next.fault = nil
        }
        if let isGrounded = patch.isGrounded {
            next = isGrounded ? next.stopped(by: .grounded) : next.obeying(.resume, nowMs: nowMs())
        }
        if let battery = patch.battery { next.setBattery(battery) }
        if let position = patch.position {
            next.position = position
            next.altitudeM = 0
            next.speed = 0
            let point = city.nearestChargePoint(to: position).flatMap {
                $0.distanceM <= rules.arrivalToleranceM ? $0.chargePoint : nil
            }
            next.isAtCharge = point != nil
            next.chargePointID = point?.id
            next.atChargeSinceMs = point.map { _ in nowMs() }
            next.isQueued = false
        }
        return next.checked()
    }

    /// Reports a drone's new document. When the cluster does not take the event, readers learn of the change from the
    /// drone's next event or their next scan.
    package func publishDrone(_ drone: Versioned<Drone>, document: [UInt8]) async {
        let record = FleetEvent.record(
            droneID: drone.value.id, document: document, version: drone.version, publisher: publisher,
            nowMs: nowMs())
        _ = try? await cluster.publish(FleetNames.droneUpdates, [record])
    }
}
