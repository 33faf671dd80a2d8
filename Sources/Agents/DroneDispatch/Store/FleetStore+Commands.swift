import ApplicationKit
package import DroneDispatchRules
import StormoClient
import Wire

/// The result of a command to several drones.
package struct CommandOutcome: Encodable, Sendable, Hashable {
    /// The drones that got the command.
    package var drones = 0
    /// Those of them that it changed.
    package var changed = 0
    /// The ids that name no drone.
    package var missing: [String] = []
}

/// The last command to the whole fleet, other than an acknowledgement.
private struct FleetStop: Codable, StoredDocument {
    var version = 1
    var command: String
}

extension FleetStore {
    /// Whether the whole fleet has been stopped and not resumed. A damaged document counts as a stop.
    func isStopped() async throws(FleetStoreError) -> Bool {
        guard let stored = try await get(FleetNames.stop) else { return false }
        return (try? FleetStop.decode(stored.value, at: FleetNames.stop))?.command != DroneCommand.resume.rawValue
    }

    /// Nil if there was none, or its document is damaged.
    func lastFleetCommand() async throws(FleetStoreError) -> DroneCommand? {
        guard let stored = try await get(FleetNames.stop) else { return nil }
        return (try? FleetStop.decode(stored.value, at: FleetNames.stop)).flatMap { DroneCommand(rawValue: $0.command) }
    }

    /// Stores a command to the whole fleet for the drones that join later.
    func remember(_ command: DroneCommand) async throws(FleetStoreError) {
        if command != .acknowledge { try await put(FleetNames.stop, FleetStop(command: command.rawValue)) }
    }

    /// The drones that get a command at the same time.
    private static var commandsAtOnce: Int { 256 }

    /// Gives one drone a command, and returns the drone as it is afterwards.
    package func command(_ command: DroneCommand, to id: String) async throws(FleetStoreError) -> Versioned<Drone> {
        guard let start = try await drone(id) else { throw .notFound(FleetNames.drone(id).description) }
        return try await send(command, to: start).drone
    }

    /// Gives several drones a command, or all for nil. A failure is thrown only after every other drone has had it.
    package func command(_ command: DroneCommand, to ids: [String]?) async throws(FleetStoreError) -> CommandOutcome {
        var outcome = CommandOutcome()
        if ids == nil { try await remember(command) }
        var targets = ids == nil ? try await drones() : []
        for id in ids ?? [] {
            if let found = try await drone(id) { targets.append(found) } else { outcome.missing.append(id) }
        }
        var failure: FleetStoreError?
        for first in stride(from: 0, to: targets.count, by: Self.commandsAtOnce) {
            for result in await send(command, to: targets[first...].prefix(Self.commandsAtOnce)) {
                switch result {
                case .success(let isChanged):
                    outcome.drones += 1
                    if isChanged { outcome.changed += 1 }
                // It has left the fleet meanwhile.
                case .failure(.notFound): break
                case .failure(let error): failure = error
                }
            }
        }
        if let failure { throw failure }
        return outcome
    }

    /// Returns for each drone, in any order, whether the command changed it.
    private func send(
        _ command: DroneCommand, to drones: ArraySlice<Versioned<Drone>>
    ) async -> [Result<Bool, FleetStoreError>] {
        await withTaskGroup(of: Result<Bool, FleetStoreError>.self) { group in
            for drone in drones {
                group.addTask {
                    do throws(FleetStoreError) {
                        return .success(try await self.send(command, to: drone).isChanged)
                    } catch {
                        return .failure(error)
                    }
                }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
    }

    private func send(
        _ command: DroneCommand, to start: Versioned<Drone>, attemptsLeft: Int = 3
    ) async throws(FleetStoreError) -> (drone: Versioned<Drone>, isChanged: Bool) {
        // A delivery that has arrived must say so before its drone loses the mission.
        if let mission = start.value.mission, mission.stage == .arrived {
            _ = try await advanceDelivery(mission.deliveryID, by: start.value)
        }
        let isRecalledInSimulator = command == .recall && !start.value.isVehicle
        let loadedID = isRecalledInSimulator ? await releaseUnlessLoaded(start.value) : nil
        var isStale = false
        let result = try await updateDrone(start) { drone in
            // The steps above must be repeated for a mission that they have not seen.
            isStale =
                attemptsLeft > 0 && drone.mission != start.value.mission
                && (isRecalledInSimulator || drone.mission?.stage == .arrived)
            guard !isStale else { return nil }
            var next = drone
            if drone.deliveryID == loadedID, drone.mission?.stage == .toOrigin { next.mission?.stage = .toDestination }
            next = next.obeying(command, nowMs: nowMs(), cruiseAltitudeM: rules.cruiseAltitudeM)
            return next == drone ? nil : next
        }
        if isStale { return try await send(command, to: result.drone, attemptsLeft: attemptsLeft - 1) }
        return result
    }

    /// Takes a delivery from a simulated drone, or returns its id if the parcel is on board. A simulator writes a pick-up to the
    /// delivery first, so the drone cannot tell.
    private func releaseUnlessLoaded(_ drone: Drone) async -> String? {
        guard let id = drone.deliveryID, let found = try? await delivery(id) else { return nil }
        let settled = try? await updateDelivery(found) { delivery throws(DeliveryRefusal) in
            guard delivery.status == .assigned, delivery.droneID == drone.id else { return nil }
            return try delivery.applying(.release(reason: DroneFault.grounded.rawValue), nowMs: nowMs())
        }
        return settled?.value.isCarried(by: drone.id) == true ? id : nil
    }
}
