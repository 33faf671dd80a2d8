/// A problem of one drone that an operator should see. It stays in the drone's document until it is cleared, so the
/// compare-and-set on that document raises it once, however many gateways take the drone's reports.
package struct DroneAlert: Sendable, Hashable {
    /// The kind of problem.
    package enum Kind: String, Sendable, Hashable, CaseIterable {
        case noFly = "no_fly"
        case offRoute = "off_route"
        case farPickUp = "far_pick_up"
        case farDropOff = "far_drop_off"
        case silent
        case lowEnergy = "low_energy"
        case batteryUnknown = "battery_unknown"
        case notAccepting = "not_accepting"
        case parcelOnBoard = "parcel_on_board"
        case batteryEmpty = "battery_empty"
        case outOfReach = "out_of_reach"
        case tooClose = "too_close"
        case wrongHeight = "wrong_height"
        case outOfBounds = "out_of_bounds"
        case stalled, congested, failsafe
        case pilotControl = "pilot_control"
        case armingRefused = "arming_refused"

        /// Lists show lower ranks first: breaches, then other problems of drones, then waits.
        package var rank: Int {
            switch self {
            case .tooClose, .noFly, .wrongHeight, .outOfBounds: 0
            case .congested: 2
            default: 1
            }
        }

        /// Whether no report can show that the problem is over, so that an operator has to clear the alert.
        package var needsAcknowledgement: Bool {
            [.farPickUp, .farDropOff, .notAccepting, .parcelOnBoard].contains(self)
        }

        /// Whether the drone gets no offers while the alert is open.
        var suspends: Bool {
            [.batteryUnknown, .notAccepting, .parcelOnBoard, .failsafe, .pilotControl].contains(self)
        }
    }

    /// The open alerts of one drone, at most. A further one clears the oldest that does not suspend the drone.
    static let openMax = 16

    package var kind: Kind
    /// When it was raised, in milliseconds since 1970.
    package var sinceMs: Int64
    /// The facts at that time, as a sentence.
    package var detail: String
    /// The drone's position at that time.
    package var position: GeoPoint
    /// The drone's delivery at that time.
    package var deliveryID: String?
    /// The id of the area that was entered, or of the drone that came too close.
    package var subject: String?

    package init(_ kind: Kind, sinceMs: Int64, detail: String, position: GeoPoint, deliveryID: String?) {
        self.kind = kind
        self.sinceMs = sinceMs
        self.detail = detail
        self.position = position
        self.deliveryID = deliveryID
    }

    /// Makes an alert about a drone as it is now.
    init(_ kind: Kind, of drone: Drone, _ detail: String, atMs: Int64) {
        self.init(kind, sinceMs: atMs, detail: detail, position: drone.position, deliveryID: drone.deliveryID)
    }

    /// Makes the alert for a fault; nil if the fault is an operator's decision or follows from another alert.
    init?(_ fault: DroneFault?, of drone: Drone, atMs: Int64) {
        switch fault {
        case .batteryEmpty: self.init(.batteryEmpty, of: drone, "The battery is empty. Fetch the drone.", atMs: atMs)
        case .outOfReach:
            self.init(
                .outOfReach, of: drone, "The battery does not last to a charge point. Fetch the drone.", atMs: atMs)
        case .inNoFlyArea: self.init(.noFly, of: drone, "The drone stands in a no-fly area.", atMs: atMs)
        case .silent: self.init(.silent, of: drone, "The drone has stopped reporting.", atMs: atMs)
        case .grounded, .suspended, nil: return nil
        }
    }
}

/// A pick-up or drop-off that a vehicle reported far from its last position. That position may be a moment old, so the
/// alert waits for the next report.
package struct DoubtfulStop: Sendable, Hashable {
    /// The position at which the vehicle should be.
    package var place: GeoPoint
    /// The alert to raise if the vehicle is not there.
    package var alert: DroneAlert

    package init(place: GeoPoint, alert: DroneAlert) {
        self.place = place
        self.alert = alert
    }
}

extension Drone {
    /// Whether an alert of this kind is open.
    package func has(_ kind: DroneAlert.Kind) -> Bool { alerts.contains { $0.kind == kind } }

    /// Opens an alert unless the same one is open. An alert that needs acknowledgement counts once for each delivery.
    mutating func raise(_ alert: DroneAlert) {
        let isOpen = alerts.contains {
            $0.kind == alert.kind && ($0.subject == alert.subject || $0.subject == nil || alert.subject == nil)
                && (!alert.kind.needsAcknowledgement || $0.deliveryID == alert.deliveryID)
        }
        guard !isOpen else { return }
        if alerts.count >= DroneAlert.openMax { alerts.remove(at: alerts.firstIndex { !$0.kind.suspends } ?? 0) }
        var alert = alert
        // The kind and the time name an alert.
        while alerts.contains(where: { $0.kind == alert.kind && $0.sinceMs == alert.sinceMs }) { alert.sinceMs += 1 }
        alerts.append(alert)
    }

    mutating func raise(_ kind: DroneAlert.Kind, _ detail: String, atMs: Int64) {
        raise(DroneAlert(kind, of: self, detail, atMs: atMs))
    }

    mutating func clear(_ kind: DroneAlert.Kind) { alerts.removeAll { $0.kind == kind } }

    /// Clears the alert of the previous fault and raises that of the present one. The store does this with every write.
    package mutating func updateFaultAlert(previous: DroneFault?, nowMs: Int64) {
        guard fault != previous else { return }
        if let ended = DroneAlert(previous, of: self, atMs: nowMs) { clear(ended.kind) }
        if let begun = DroneAlert(fault, of: self, atMs: nowMs) { raise(begun) }
    }
}
