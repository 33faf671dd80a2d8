/// Something that happened to a drone during a step.
package enum DroneEvent: Sendable, Hashable {
    /// It landed at the pick-up; the loaded leg begins.
    case reachedOrigin
    /// It landed at the drop-off.
    case reachedDestination
    /// It landed at this charge point.
    case reachedCharge(chargePointID: String)
    /// Its battery is charged; a charging drone is idle now, a retiring one inactive.
    case charged
    /// Its battery ran out in flight: it is down where it was and moves no more.
    ///
    /// No planned mission comes to this; an operator who sets a battery by hand can bring it about.
    case emptied
    /// It stands where its battery takes it to no charge point, and does not take off: charge points have gone meanwhile, or an
    /// operator has put it there.
    case outOfReach
}

/// How drones move: a pure function of the drone, the city and the time that has passed.
package struct DroneMotion: Sendable {
    private let settings: FleetSettings
    private let energy: EnergyModel
    private let planner: FlightPlanner
    private let wind: Wind

    /// A step never loops longer than this: climb, the turns of a route, descend and charge, for each of two mission legs.
    private static let segmentsPerStep = 512

    /// Below this share of a watt-hour a battery counts as empty: it absorbs rounding, not energy.
    private static let roundingWh = 1e-6

    /// Makes the motion of a fleet over a city.
    package init(settings: FleetSettings, city: City) {
        self.settings = settings
        energy = EnergyModel(settings)
        planner = FlightPlanner(settings: settings, city: city)
        wind = city.wind
    }

    /// The drone after `milliseconds` more, and what happened meanwhile, in order.
    ///
    /// A drone goes on from one leg to the next within a step, so one long step and many short ones end alike.
    /// `updatedAtMs` is left for the writer to set.
    /// - Parameters:
    ///   - mayCharge: whether there is a place for it at its charge point; without one it queues there.
    ///   - mayPickUp: whether it gets its parcel at the pick-up; without one it waits there.
    package func step(
        _ drone: Drone, milliseconds: Int64, mayCharge: Bool = true, mayPickUp: Bool = true
    ) -> (drone: Drone, events: [DroneEvent]) {
        var plan: FlightPlan?
        return step(drone, following: &plan, milliseconds: milliseconds, mayCharge: mayCharge, mayPickUp: mayPickUp)
    }

    /// The same with the plan that the previous step left, which saves a search for the route.
    /// - Parameter endMs: the real time at the end of the step, for clearances and earliest pick-ups.
    package func step(
        _ drone: Drone, following plan: inout FlightPlan?, milliseconds: Int64, mayCharge: Bool, mayPickUp: Bool,
        endMs: Int64 = 0
    ) -> (drone: Drone, events: [DroneEvent]) {
        var flight = Flight(
            drone: drone, plan: plan, secondsLeft: max(0, Double(milliseconds) / 1000), mayCharge: mayCharge,
            mayPickUp: mayPickUp, endMs: endMs)
        for _ in 0..<Self.segmentsPerStep {
            let progress = advance(&flight)
            if flight.drone.altitudeM <= 0 { flight.plan = nil }
            if progress == .done { break }
        }
        plan = flight.plan
        return (flight.drone, flight.events)
    }

    /// A drone in the middle of a step.
    private struct Flight {
        var drone: Drone
        /// Nil on the ground: every take-off is planned anew.
        var plan: FlightPlan?
        var secondsLeft: Double
        let mayCharge: Bool
        let mayPickUp: Bool
        let endMs: Int64
        var events: [DroneEvent] = []
    }

    private enum Progress {
        case goesOn
        case done
    }

    /// Carries out the next segment: one phase of a leg, or the arrival at its end.
    private func advance(_ flight: inout Flight) -> Progress {
        var plan = flight.plan ?? planner.plan(for: flight.drone)
        let position = flight.drone.position
        while plan.waypoints.count > 1, plan.waypoints[0] == position { plan.waypoints.removeFirst() }
        flight.plan = plan
        if let next = plan.waypoints.first,
            plan.waypoints.count > 1 || position.distance(to: next) > settings.arrivalToleranceM
        {
            if let progress = awaitTakeOff(&flight, to: plan.waypoints.last ?? next) { return progress }
            return fly(&flight, to: next, distance: position.distance(to: next))
        }
        if flight.drone.altitudeM > 0 {
            let progress = descend(&flight)
            if flight.drone.altitudeM <= 0 { flight.drone.clearance = nil }
            // Without an order to charge there is nothing left to do, but it stands there.
            if flight.drone.altitudeM <= 0, case .chargePoint(let id) = plan.goal { land(&flight, atCharge: id) }
            return progress
        }
        flight.drone.speed = 0
        switch plan.goal {
        case .stop: return arriveAtStop(&flight)
        case .chargePoint(let id): return arrive(&flight, atCharge: id)
        case .stranded: flight.events.append(.outOfReach)
        case .ground: break
        }
        return .done
    }

    private func land(_ flight: inout Flight, atCharge chargePointID: String) {
        guard !flight.drone.isAtCharge else { return }
        flight.drone.isAtCharge = true
        flight.drone.chargePointID = chargePointID
        flight.drone.sentToID = nil
        flight.events.append(.reachedCharge(chargePointID: chargePointID))
    }

    /// The seconds of flight from the present moment of the step until a real time; negative once that has passed.
    private func seconds(until timeMs: Int64, _ flight: Flight) -> Double {
        flight.secondsLeft + Double(timeMs - flight.endMs) * settings.flightSpeed / 1_000
    }

    /// Spends the time until the clearance begins. Returns nil if the drone may fly within this step.
    private func awaitTakeOff(_ flight: inout Flight, to target: GeoPoint) -> Progress? {
        guard flight.drone.needsClearance, flight.drone.altitudeM <= 0 else { return nil }
        guard let window = flight.drone.clearance(to: target)?.departureMs, window.lowerBound < flight.endMs,
            seconds(until: window.upperBound, flight) >= 0
        else { return .done }
        flight.secondsLeft -= max(0, seconds(until: window.lowerBound, flight))
        return nil
    }

    private func fly(_ flight: inout Flight, to target: GeoPoint, distance: Double) -> Progress {
        flight.drone.leaveCharge()
        let level = flight.plan?.altitudeM ?? settings.cruiseAltitudeM
        let rise = level - flight.drone.altitudeM
        if rise != 0 {
            flight.drone.speed = 0
            let rate = rise > 0 ? settings.climbSpeedMps : -settings.descentSpeedMps
            return spend(&flight, phase: rise > 0 ? .climb : .descent, seconds: rise / rate) {
                drone, seconds, isWhole in
                drone.altitudeM = isWhole ? level : drone.altitudeM + seconds * rate
            }
        }
        if let hover = flight.drone.clearance.map({ seconds(until: $0.departureMs.lowerBound, flight) }), hover > 1e-3 {
            flight.drone.speed = 0
            return spend(&flight, phase: .cruise, seconds: hover) { _, _, _ in }
        }
        let speed = wind.groundSpeed(
            from: flight.drone.position, to: target, airspeed: settings.profile(of: flight.drone).cruiseSpeedMps)
        flight.drone.heading = flight.drone.position.bearing(to: target)
        flight.drone.speed = speed
        return spend(&flight, phase: .cruise, seconds: distance / speed) { drone, seconds, isWhole in
            drone.position =
                isWhole ? target : drone.position.stepped(towards: target, metres: seconds * speed, length: distance)
        }
    }

    private func descend(_ flight: inout Flight) -> Progress {
        flight.drone.speed = 0
        let seconds = flight.drone.altitudeM / settings.descentSpeedMps
        return spend(&flight, phase: .descent, seconds: seconds) { drone, seconds, isWhole in
            drone.altitudeM = isWhole ? 0 : max(0, drone.altitudeM - seconds * settings.descentSpeedMps)
        }
    }

    /// Moves for as long as the phase, the step and the battery last, and pays for it.
    private func spend(
        _ flight: inout Flight, phase: FlightPhase, seconds needed: Double,
        move: (_ drone: inout Drone, _ seconds: Double, _ isWhole: Bool) -> Void
    ) -> Progress {
        let profile = settings.profile(of: flight.drone)
        let watts = energy.power(profile, phase, payloadKg: flight.drone.carriedKg)
        let available = energy.wattHours(profile, percent: flight.drone.battery)
        let seconds = min(needed, flight.secondsLeft)
        let cost = watts * seconds / 3600
        if cost > available + Self.roundingWh {
            let affordable = watts > 0 ? available * 3600 / watts : 0
            let wasFlying = flight.drone.altitudeM > 0 || affordable > 0
            move(&flight.drone, affordable, false)
            flight.drone.battery = 0
            flight.drone.altitudeM = 0
            flight.drone.speed = 0
            flight.secondsLeft = 0
            if wasFlying { flight.events.append(.emptied) }
            return .done
        }
        if seconds <= 0 { return .done }
        move(&flight.drone, seconds, seconds == needed)
        flight.drone.battery = max(0, energy.percent(profile, wattHours: available - cost))
        flight.secondsLeft -= seconds
        return .goesOn
    }

    private func arriveAtStop(_ flight: inout Flight) -> Progress {
        flight.drone.leaveCharge()
        switch flight.drone.mission?.stage {
        case .toOrigin:
            let wait = flight.drone.mission?.earliestMs.map { seconds(until: $0, flight) } ?? 0
            guard flight.mayPickUp, wait <= flight.secondsLeft else { return .done }
            flight.secondsLeft -= max(0, wait)
            flight.drone.mission?.stage = .toDestination
            flight.events.append(.reachedOrigin)
            return .goesOn
        case .toDestination:
            flight.drone.mission?.stage = .arrived
            flight.events.append(.reachedDestination)
            return .goesOn
        case .arrived, nil:
            return .done
        }
    }

    private func arrive(_ flight: inout Flight, atCharge chargePointID: String) -> Progress {
        land(&flight, atCharge: chargePointID)
        guard flight.drone.isUnderWay || flight.drone.isQueued else { return .done }
        flight.drone.isQueued = !flight.mayCharge && flight.drone.battery < settings.chargedPercent
        return flight.drone.isQueued ? .done : charge(&flight)
    }

    private func charge(_ flight: inout Flight) -> Progress {
        let profile = settings.profile(of: flight.drone)
        let missing = settings.chargedPercent - flight.drone.battery
        let seconds = max(0, energy.wattHours(profile, percent: missing) * 3600 / profile.chargePowerW)
        if seconds > flight.secondsLeft {
            let gained = flight.secondsLeft * profile.chargePowerW / 3600
            flight.drone.battery += energy.percent(profile, wattHours: gained)
            flight.secondsLeft = 0
            return .done
        }
        flight.drone.battery = max(flight.drone.battery, settings.chargedPercent)
        // A drone that has interrupted its mission keeps it.
        guard flight.drone.status != .busy else { return .done }
        flight.drone.status = flight.drone.status == .retiring ? .inactive : .idle
        flight.secondsLeft -= seconds
        flight.events.append(.charged)
        return .goesOn
    }
}

extension Drone {
    /// It stands at no charge point any more.
    mutating func leaveCharge() {
        isAtCharge = false
        chargePointID = nil
        atChargeSinceMs = nil
        isQueued = false
    }
}
