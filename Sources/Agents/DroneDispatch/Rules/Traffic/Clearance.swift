/// The dispatcher's permission for one flight from a drone's position to its next landing. Times are Unix milliseconds.
package struct Clearance: Sendable, Hashable {
    package var target: GeoPoint
    /// The height of the cruise above ground.
    package var altitudeM: Double
    /// The drone stays where it is until the start. A drone that is still on the ground at the end needs a new clearance.
    package var departureMs: ClosedRange<Int64>
    /// When the height was last changed in flight; nil if it is that of the take-off.
    package var heightChangedMs: Int64?
    /// Whether the target replaces a vehicle's next stop, which is not free. The vehicle lands and waits there.
    package var isDiversion: Bool

    package init(
        target: GeoPoint, altitudeM: Double, departureMs: ClosedRange<Int64>, heightChangedMs: Int64? = nil,
        isDiversion: Bool = false
    ) {
        self.target = target
        self.altitudeM = altitudeM
        self.departureMs = departureMs
        self.heightChangedMs = heightChangedMs
        self.isDiversion = isDiversion
    }
}

/// A change that ``TrafficControl`` makes to a drone.
package enum TrafficInstruction: Sendable, Hashable {
    /// Replaces the clearance. Without one, the drone does not take off.
    case clear(Clearance?)
    /// Lets the drone fly without clearances.
    case exempt
    case send(DroneOrder)
    case raise(DroneAlert)
    case dismiss(DroneAlert.Kind)

    /// Returns the changed drone, or nil if it no longer does what it did when the instruction was decided for `judged`.
    package func applied(to present: Drone, judged: Drone) -> Drone? {
        let isCurrent = Errand(present) == Errand(judged) && present.isAirborne == judged.isAirborne
        var drone = present
        switch self {
        case .clear(let clearance):
            guard isCurrent else { return nil }
            (drone.needsClearance, drone.clearance) = (true, clearance)
        case .send(let order):
            guard isCurrent else { return nil }
            drone = order.carriedOut(by: drone)
            drone.needsClearance = true
        case .exempt:
            (drone.needsClearance, drone.clearance) = (false, nil)
            drone.clear(.congested)
        case .raise(let alert): drone.raise(alert)
        case .dismiss(let kind): drone.clear(kind)
        }
        return drone
    }
}

/// The parts of a drone that decide where and when it lands next. Comparing them needs no route.
struct Errand: Sendable, Equatable {
    private let status: DroneStatus
    private let stop: GeoPoint?
    private let chargePointID: String?
    private let timeScale: Double?

    init(_ drone: Drone) {
        (status, stop, chargePointID) = (drone.status, drone.landingSite ?? drone.mission?.nextLanding, drone.sentToID)
        timeScale = drone.timeScale
    }
}

extension Drone {
    /// A vehicle this near to its stop, in metres, has only the landing left.
    static let overheadM = 15.0

    /// The clearance, if it leads to this place. Stored positions are rounded.
    package func clearance(to place: GeoPoint) -> Clearance? {
        clearance.flatMap { $0.target.distance(to: place) < 1 ? $0 : nil }
    }

    var isDiverted: Bool { clearance?.isDiversion == true && hasErrand }

    /// Whether it flies, may be taking off, or has a place to fly to.
    var isTraffic: Bool { isAirborne || leg != nil || hasErrand }

    /// Whether it has a place to fly to.
    var hasErrand: Bool {
        if mission?.nextLanding != nil || landingSite != nil { return true }
        return isSentToCharge && (!isAtCharge || (sentToID != nil && sentToID != chargePointID))
    }
}
