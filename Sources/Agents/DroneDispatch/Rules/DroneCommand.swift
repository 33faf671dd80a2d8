/// An operator's command to a drone. Repeating one changes nothing.
package enum DroneCommand: String, Sendable, Hashable, CaseIterable {
    /// Gives up the delivery at once. A cruising drone lands at the nearest charge point; any other lands or stays where it is.
    case ground
    /// Like ``ground``, but a cruising drone also lands where it is.
    case land
    /// Delivers a parcel that is on board, and then flies to the nearest charge point, also from the ground.
    case recall
    /// Ends the effect of ``ground`` and ``recall``, and lets a vehicle that ignored its offers have offers again.
    case resume
    /// Clears the alerts that need acknowledgement.
    case acknowledge
}

extension Drone {
    /// The drone after a command. If it loses its mission, the dispatcher reassigns or fails the delivery.
    package func obeying(
        _ command: DroneCommand, nowMs: Int64, cruiseAltitudeM: Double = AirspaceRules().cruiseAltitudeM
    ) -> Drone {
        var drone = self
        switch command {
        case .ground, .land:
            if isVehicle, mission?.stage == .toDestination {
                drone.raise(.parcelOnBoard, "The vehicle was grounded with a parcel on board. Unload it.", atMs: nowMs)
            }
            drone = drone.freed()
            drone.withdraw(toChargePoint: isAirborne)
            if isAirborne, command == .land || isTakingOffOrLanding(cruiseAltitudeM) {
                drone.landingSite = landingSite ?? position
            }
        case .recall:
            if mission?.stage == .toOrigin { drone = drone.freed() }
            drone.withdraw(toChargePoint: !isAtCharge)
        case .resume:
            (drone.isGrounded, drone.landingSite) = (false, nil)
            drone.clear(.notAccepting)
            if fault == .grounded { drone.returnToService() }
        case .acknowledge:
            drone.alerts.removeAll { $0.kind.needsAcknowledgement }
        }
        return drone.checked()
    }

    /// A vehicle that reports no height counts as cruising.
    private func isTakingOffOrLanding(_ cruiseAltitudeM: Double) -> Bool {
        let cruiseM = min(cruiseAltitudeM, clearance?.altitudeM ?? .infinity)
        return altitudeM > 0 && altitudeM < (speed < 2 ? cruiseM - AirspaceRules.verticalMarginM : cruiseM / 2)
    }

    /// Grounds the drone. One with a mission finishes it, and one that cannot fly keeps its fault.
    private mutating func withdraw(toChargePoint mustFly: Bool) {
        isGrounded = true
        guard mission == nil, fault == nil || fault == .grounded || fault == .suspended else { return }
        sentToID = nil
        status = mustFly || (isAtCharge && isSentToCharge) ? .retiring : .inactive
    }
}
