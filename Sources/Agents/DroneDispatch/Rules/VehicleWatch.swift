/// Whether a vehicle follows its missions, and if not, why.
package enum VehicleState: String, Sendable, Hashable, CaseIterable {
    case normal, failsafe
    case pilotControl = "pilot_control"
    case armingRefused = "arming_refused"

    fileprivate var alert: (kind: DroneAlert.Kind, text: String)? {
        switch self {
        case .normal: nil
        case .failsafe: (.failsafe, "A failsafe controls the vehicle")
        case .pilotControl: (.pilotControl, "A pilot controls the vehicle")
        case .armingRefused: (.armingRefused, "The vehicle does not start its flight")
        }
    }
}

/// The state that a real vehicle reports.
package struct VehicleReport: Sendable, Hashable {
    package var position: GeoPoint
    /// Percent; nil if the vehicle does not know it.
    package var battery: Double?
    /// Degrees clockwise from north. Nil takes the direction of the last movement.
    package var heading: Double?
    /// Metres per second over ground.
    package var speed: Double?
    /// Metres above ground; above 0 in flight.
    package var altitudeM: Double?
    /// Whether it stands at a charge point; nil lets its position decide.
    package var isAtCharge: Bool?
    /// The time of the measurement, in milliseconds since 1970; nil is now.
    package var atMs: Int64?
    /// Whether the sender has lost its link to the vehicle. The other values are then out of date.
    package var isLinkLost = false
    package var state = VehicleState.normal
    /// The autopilot's own words about its state.
    package var stateDetail: String?

    package init(position: GeoPoint, battery: Double?) {
        self.position = position
        self.battery = battery
    }
}

/// Applies a real vehicle's messages to its state, and raises and clears its alerts.
package struct VehicleWatch: Sendable {
    /// A vehicle that has sent only outdated reports for this long has set its clock back.
    private static let clockStepMs: Int64 = 5_000

    private let settings: FleetSettings
    private let city: City
    private let position: PositionWatch
    private let energy: EnergyWatch
    private let breach: BreachWatch

    /// Makes the rules for the city that is in force.
    package init(settings: FleetSettings, city: City) {
        self.settings = settings
        self.city = city
        position = PositionWatch(settings: settings, city: city)
        energy = EnergyWatch(settings: settings, city: city)
        breach = BreachWatch(settings: settings, city: city)
    }

    /// The vehicle after it has registered. A flight under way keeps its height, its route and its charge point.
    /// - Parameters:
    ///   - joining: a drone with the registered values.
    ///   - present: the stored vehicle; nil for a new one.
    package func registering(_ joining: Drone, over present: Drone?, nowMs: Int64) -> Drone {
        var drone = present ?? joining
        if drone.position.distance(to: joining.position) > Itinerary.arrivalM { drone = drone.awayFromCharge() }
        (drone.type, drone.position, drone.isVehicle) = (joining.type, joining.position, true)
        (drone.payloadLimitKg, drone.cruiseSpeedMps) = (joining.payloadLimitKg, joining.cruiseSpeedMps)
        drone.rates = joining.rates
        (drone.reportedMs, drone.behindSinceMs) = (nil, nil)
        let level = drone.isBatteryOnlyFalling ? min(drone.battery, joining.battery) : joining.battery
        setBattery(of: &drone, to: joining.isBatteryUnknown ? nil : level, nowMs: nowMs)
        drone.clear(.notAccepting)
        // Only its next report tells whether a vehicle that fell silent in the air is still flying.
        if drone.fault == .outOfReach || (drone.fault == .silent && !drone.isAirborne) { drone.fault = nil }
        return drone.checked()
    }

    /// The reports that describe the present: those that are not older than the last one, by the vehicle's own clock.
    package func current(among reports: [VehicleReport], of drone: Drone, nowMs: Int64) -> [VehicleReport] {
        if let sinceMs = drone.behindSinceMs, nowMs - sinceMs >= Self.clockStepMs { return reports }
        return reports.filter { $0.atMs ?? nowMs >= drone.reportedMs ?? .min }
    }

    /// The vehicle after its reports. It loses its mission if its battery no longer lasts for it.
    /// - Parameters:
    ///   - reports: the current ones, oldest first. Even none are a sign of life.
    ///   - outdated: the others, oldest first. They are only checked for breaches.
    package func applying(_ reports: [VehicleReport], outdated: [VehicleReport] = [], to present: Drone, nowMs: Int64)
        -> Drone
    {
        var drone = present
        // A vehicle that had nobody to report to may rightly have waited.
        if nowMs - present.updatedAtMs >= settings.silentAfterMs { drone.log.progress = nil }
        var track: [Fix] = []
        for report in reports {
            measure(&drone, report, nowMs: nowMs)
            track.append(Fix(drone.position, altitudeM: drone.altitudeM, atMs: report.atMs ?? nowMs))
        }
        var breaches = checkBacklog(outdated, of: &drone, nowMs: nowMs)
        drone.behindSinceMs = reports.isEmpty ? drone.behindSinceMs ?? nowMs : nil
        drone.clear(.silent)
        if drone.fault == .silent {
            drone.returnToService()
            if drone.isAtCharge { drone.status = .charging }
        }
        if drone.isSentToCharge, city.hasReachedItsChargePoint(drone),
            drone.status == .retiring || (energy.isCharged(drone) && !drone.isBatteryUnknown)
        {
            drone.status = drone.status == .retiring ? .inactive : .idle
            drone.sentToID = nil
        }
        guard let report = reports.last else { return drone.checked() }
        setState(of: &drone, by: report, nowMs: nowMs)
        energy.check(&drone, isLanded: report.altitudeM != nil && !drone.isAirborne, nowMs: nowMs)
        drone = drone.checked()
        position.confirmStop(&drone)
        let leg = LegWatch(city: city).record(&drone, after: present, nowMs: nowMs)
        position.checkRoute(&drone, leg: leg.route, nowMs: nowMs)
        let previous = present.reportedMs.map { Fix(present.position, altitudeM: present.altitudeM, atMs: $0) }
        breaches += breach.breaches(along: track, after: previous, of: drone, nowMs: nowMs)
        if drone.route == present.route,
            let alert = breach.wrongHeight(along: track, of: drone, plannedM: leg.altitudeM, nowMs: nowMs)
        {
            breaches.append(alert)
        }
        breach.clearEnded(&drone, present: breaches, nowMs: nowMs)
        for alert in breaches { drone.raise(alert) }
        return drone
    }

    /// Raises and returns the breaches in outdated reports, which may continue those of an earlier request.
    private func checkBacklog(_ reports: [VehicleReport], of drone: inout Drone, nowMs: Int64) -> [DroneAlert] {
        let track = reports.map { Fix($0.position, altitudeM: $0.altitudeM ?? 0, atMs: $0.atMs ?? nowMs) }
        guard let first = track.first else { return [] }
        let previous = drone.log.backlog.flatMap { abs(first.atMs - $0.atMs) <= settings.silentAfterMs ? $0 : nil }
        let breaches = breach.breaches(along: track, after: previous, of: drone, nowMs: nowMs)
        for alert in breaches { drone.raise(alert) }
        drone.log.backlog = track.last
        return breaches
    }

    private func setState(of drone: inout Drone, by report: VehicleReport, nowMs: Int64) {
        for other in VehicleState.allCases where other != report.state {
            if let kind = other.alert?.kind { drone.clear(kind) }
        }
        guard let (kind, text) = report.state.alert else { return }
        drone.raise(kind, text + (report.stateDetail.map { ": \($0)" } ?? "."), atMs: nowMs)
    }

    /// The vehicle after its bridge has lost the link to it. A mission goes on until the vehicle's silence ends it.
    package func losingLink(_ present: Drone, nowMs: Int64) -> Drone {
        var drone = present
        drone.raise(.silent, "The radio link to the vehicle is lost.", atMs: nowMs)
        return drone.status == .idle ? drone.stopped(by: .silent) : drone
    }

    /// The vehicle after it has accepted its mission and reached a stage of it.
    package func advancing(_ present: Drone, to stage: MissionStage, nowMs: Int64) -> Drone {
        guard let mission = present.mission, !mission.isAccepted || mission.stage != stage else { return present }
        var drone = present
        drone.mission?.isAccepted = true
        drone.mission?.stage = stage
        drone.ignoredOffers = 0
        if stage != mission.stage {
            let isPickUp = stage == .toDestination
            position.checkStop(
                &drone, isPickUp ? .farPickUp : .farDropOff, at: isPickUp ? mission.origin : mission.destination,
                nowMs: nowMs)
        }
        // A vehicle that reports the event before its position is given the next leg by that report.
        drone.route = []
        if drone.doubtfulStop == nil {
            position.checkRoute(&drone, leg: Itinerary(of: drone, in: city, nowMs: nowMs).firstLeg(), nowMs: nowMs)
        }
        return drone
    }

    private func measure(_ drone: inout Drone, _ report: VehicleReport, nowMs: Int64) {
        let before = drone
        drone.position = report.position
        drone.reportedMs = report.atMs
        let hasMoved = before.position.distance(to: drone.position) > 1
        drone.heading = report.heading ?? (hasMoved ? before.position.bearing(to: drone.position) : drone.heading)
        if let altitude = report.altitudeM { drone.altitudeM = altitude }
        drone.speed = report.speed ?? (report.altitudeM == 0 ? 0 : drone.speed)
        let (wasAtCharge, sinceMs) = (drone.isAtCharge, drone.atChargeSinceMs)
        drone = drone.awayFromCharge()
        drone.isAtCharge = report.isAtCharge ?? standsAtChargePoint(drone, stoodThere: wasAtCharge)
        if drone.isAtCharge { drone.atChargeSinceMs = sinceMs ?? nowMs }
        energy.measure(&drone, after: before, reported: report.battery)
        setBattery(of: &drone, to: report.battery == nil ? nil : drone.battery, nowMs: nowMs)
    }

    /// An estimate bridges a short gap. Without a level to start from, or for longer, the vehicle gets no offers.
    private func setBattery(of drone: inout Drone, to percent: Double?, nowMs: Int64) {
        if let percent { return drone.setBattery(percent) }
        let sinceMs = drone.batteryUnknownSinceMs ?? nowMs
        drone.batteryUnknownSinceMs = sinceMs
        guard drone.battery <= 0 || nowMs - sinceMs >= settings.silentAfterMs else { return }
        drone.raise(.batteryUnknown, "The vehicle reports no battery level, so it gets no offers.", atMs: nowMs)
    }

    /// Whether a vehicle that does not say so stands at a charge point: it was sent to one, or stood there before.
    private func standsAtChargePoint(_ drone: Drone, stoodThere: Bool) -> Bool {
        guard stoodThere || drone.isSentToCharge || drone.chargesBeforeDropOff, !drone.isAirborne,
            let point = city.chargePoint(for: drone)
        else { return false }
        return point.position.distance(to: drone.position) <= Itinerary.arrivalM
    }
}
