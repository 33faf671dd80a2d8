import ApplicationKit
package import DroneDispatchRules
import JSON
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
        try await read(FleetNames.drone(id))
    }

    /// All drones in the order of their ids; documents that cannot be read are skipped with a warning.
    /// - Parameter isPaced: takes its time, see ``FleetStoreSettings/scanShare``.
    package func drones(isPaced: Bool = false) async throws(FleetStoreError) -> [Versioned<Drone>] {
        var found: [Versioned<Drone>] = []
        try await forEach(Drone.self, isPaced: isPaced) { drone in
            found.append(drone)
            return found.count < settings.dronesMax
        }
        return found
    }

    // MARK: Changing

    /// Replaces a drone under the version that was read; the bytes that are stored come along, for its event.
    package func replaceDrone(
        _ old: Versioned<Drone>, with next: Drone
    ) async throws(FleetStoreError) -> (outcome: Replacement<Drone>, document: [UInt8]) {
        var next = next
        if next.fault != old.value.fault { next.updateFaultAlert(previous: old.value.fault, nowMs: nowMs()) }
        let document = next.storedBytes()
        let outcome = try await write(next, as: document, if: .version(old.version))
        if case .applied = outcome { await publishAlerts(of: next.id, from: old.value.alerts, to: next.alerts) }
        return (outcome, document)
    }

    /// Changes a drone by compare-and-set and publishes that; when somebody else was first, `change` is asked again about what is there.
    /// - Parameters:
    ///   - keepsTime: leaves `updatedAtMs`, from which a vehicle's silence counts.
    ///   - change: the next state, or nil to leave it.
    /// - Returns: the drone as it is afterwards, and whether this call has changed it.
    package func updateDrone(
        _ start: Versioned<Drone>, keepsTime: Bool = false, _ change: (Drone) throws(FleetStoreError) -> Drone?
    ) async throws(FleetStoreError) -> (drone: Versioned<Drone>, isChanged: Bool) {
        let (key, assumed) = start.assumed
        let ((old, next, document), written) = try await documents.change(assuming: [key: assumed]) {
            attempt throws(FleetStoreError) -> (Versioned<Drone>, Drone, [UInt8]) in
            do {
                let old = try await start.current(in: &attempt)
                guard var next = try change(old.value) else { return (old, old.value, []) }
                let document = try stage(&next, over: old.value, keepsTime: keepsTime, in: &attempt)
                return (old, next, document)
            } catch { throw Self.storeError(error) }
        }
        guard let written else { return (old, false) }
        guard let stored = try await versioned(next, by: written) else { throw .notFound("\(key)") }
        await publishAlerts(of: next.id, from: old.value.alerts, to: next.alerts)
        await publishDrone(stored, document: document)
        return (stored, true)
    }

    /// Updates a changed drone's time and fault alert, adds its write to an attempt, and returns its document.
    @discardableResult
    func stage(_ next: inout Drone, over old: Drone, keepsTime: Bool = false, in attempt: inout DocumentChange) throws
        -> [UInt8]
    {
        let now = nowMs()
        if !keepsTime { next.updatedAtMs = now }
        next.updateFaultAlert(previous: old.fault, nowMs: now)
        let document = next.storedBytes()
        try attempt.set(document, formatVersion: Drone.formatVersion, at: next.key)
        return document
    }

    /// Stores a drone that does not exist yet; refused when it does.
    package func registerDrone(_ drone: Drone) async throws(FleetStoreError) -> Replacement<Drone> {
        try await write(drone, as: drone.storedBytes(), if: .absent)
    }

    /// Changes a drone by an operator's hand, whatever it is doing, and reports it.
    ///
    /// A drone taken out of `busy` loses its mission; the dispatcher repairs its delivery.
    /// - Throws: `notFound`, or `invalid` with every bad field.
    package func patchDrone(_ id: String, _ patch: DronePatch) async throws(FleetStoreError) -> Versioned<Drone> {
        var problems: [FieldError] = []
        if let battery = patch.battery, !(0...100).contains(battery) {
            problems.append(FieldError(field: "battery", detail: "expected 0 to 100, found \(battery)"))
        }
        if let position = patch.position, !position.isValid {
            problems.append(FieldError(field: "position", detail: "expected lat in -90…90 and lon in -180…180"))
        }
        guard let start = try await drone(id) else { throw .notFound(FleetNames.drone(id).description) }
        let city = try await cityOfFlights()
        return try await updateDrone(start) { drone throws(FleetStoreError) in
            var problems = problems
            if patch.status == .busy, drone.status != .busy {
                problems.append(FieldError(field: "status", detail: "a drone gets busy by a delivery only"))
            }
            if patch.status == .retiring, drone.mission?.stage == .toDestination {
                problems.append(
                    FieldError(field: "status", detail: "it has a parcel on board: let it deliver that first"))
            }
            guard problems.isEmpty else { throw .invalid(problems) }
            return patched(drone, patch, city)
        }.drone
    }

    private func patched(_ drone: Drone, _ patch: DronePatch, _ city: City) -> Drone {
        var next = drone
        if let status = patch.status, status != .busy {
            next = next.obeying(.resume, nowMs: nowMs()).freed()
            next.status = status
            next.fault = nil
        }
        if let isGrounded = patch.isGrounded {
            next = next.obeying(isGrounded ? .ground : .resume, nowMs: nowMs(), cruiseAltitudeM: rules.cruiseAltitudeM)
            if isGrounded { next = next.stopped(by: .grounded) }
        }
        if let battery = patch.battery { next.setBattery(battery) }
        if let position = patch.position {
            next.position = position
            next.altitudeM = 0
            next.speed = 0
            next.leg = nil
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
