/// Finds the height and the time at which one flight lands soonest without meeting another.
struct SlotSearch {
    struct Slot {
        var altitudeM: Double
        var departureMs: Double
        var descentMs: Double
        var passages: [Passage]
        /// 0 without conflicts. A conflict weighs more the deeper and the sooner it is.
        var risk = 0.0
        var costMs = 0.0
    }

    let drone: Drone
    let target: GeoPoint
    let settings: FleetSettings
    let city: City
    let plane: Plane
    /// The time at which the drone is at its position.
    let startMs: Double
    /// The landing site is occupied until then.
    let descentMinMs: Double
    /// Returns the reserved passages to which a passage of this flight gives way, if it is flown with one of the delays.
    let obstacles: (Passage, _ delaysMs: ClosedRange<Double>) -> [Passage]

    private var limits: TrafficLimits { TrafficLimits(of: drone, settings) }
    private var heightM: Double { drone.isAirborne ? drone.altitudeM : 0 }
    private var here: Vector { plane.vector(drone.position) }

    /// A drone on the ground gets a free slot or none. One in the air gets the slot with the least risk.
    func best() -> Slot? {
        if drone.isOver(target, settings) || drone.landingSite != nil { return landing() }
        guard drone.position.distance(to: target) <= TrafficLimits.routeMaxM else { return nil }
        let present = city.airspace.rules.level(nearest: drone.clearance?.altitudeM ?? heightM)
        var best: Slot?
        var planned: (layer: Int, route: [GeoPoint]?)?
        for level in city.airspace.rules.levelsM where mayReach(level, from: present) {
            let layer = city.layer(atM: level)
            if planned?.layer != layer {
                planned = (layer, city.airspace(atM: level).route(from: drone.position, to: target))
            }
            guard let route = planned?.route, level == present || hasEnergy(for: route, at: level) else { continue }
            let changeMs =
                drone.clearance != nil && level != present && (drone.isAirborne || drone.isVehicle)
                ? limits.heightChangeCostMs : 0
            let bound = best.flatMap { $0.risk == 0 ? $0.costMs - changeMs : nil } ?? .infinity
            for var slot in slots(along: route, at: level, cheaperThan: bound) {
                slot.costMs += changeMs
                if best.map({ (slot.risk, slot.costMs) < ($0.risk, $0.costMs) }) ?? true { best = slot }
            }
        }
        return best
    }

    /// A drone changes its height where it is, so no area may begin or end above that place.
    private func mayReach(_ level: Double, from present: Double) -> Bool {
        guard drone.isAirborne else { return !city.airspace(atM: level).isForbidden(drone.position) }
        return level == present
            || city.airspace(atM: max(level, present)).areas(at: drone.position).allSatisfy {
                $0.band == AltitudeBand()
            }
    }

    /// The assignment has paid for the lowest level. A higher one may take up to a third of the reserve.
    private func hasEnergy(for route: [GeoPoint], at level: Double) -> Bool {
        level == city.airspace.rules.cruiseAltitudeM
            || spareSeconds(after: route, at: level, keeping: settings.reservePercent * 2 / 3) > 0
    }

    private func spareSeconds(after route: [GeoPoint], at level: Double, keeping percent: Double) -> Double {
        var raised = settings
        raised.cruiseAltitudeM = level
        let (energy, profile) = (EnergyModel(raised), settings.profile(of: drone))
        let metres =
            drone.position.length(along: route)
            * city.wind.stretch(from: drone.position, to: target, airspeed: profile.cruiseSpeedMps)
        let left =
            drone.battery - percent
            - energy.percent(drone, metres: metres, payloadKg: drone.carriedKg, altitudeM: heightM)
        return energy.wattHours(profile, percent: left) * 3_600
            / max(1, energy.power(profile, .cruise, payloadKg: drone.carriedKg))
    }

    private func slots(along route: [GeoPoint], at level: Double, cheaperThan boundMs: Double) -> [Slot] {
        var climb = vertical(at: here, from: heightM, to: level, startMs: startMs)
        if !drone.isAirborne { climb.kind = .takeOff }
        let cruise = cruise(along: route, at: level, startMs: climb.endMs)
        let descent = vertical(at: plane.vector(target), from: level, to: 0, startMs: cruise.last?.endMs ?? climb.endMs)
        // Time in the air counts twice, because it also has to be charged.
        let costMs = 2 * (descent.endMs - startMs)
        guard costMs < boundMs else { return [] }
        let rest = cruise + [descent]
        let leastMs = max(0, descentMinMs - descent.startMs)
        func slot(after first: [Passage], departureMs: Double, delayMs: Double) -> Slot {
            Slot(
                altitudeM: level, departureMs: departureMs, descentMs: descent.startMs + delayMs,
                passages: first + (rest + [turnaround(after: descent)]).map { $0.delayed(byMs: delayMs) },
                costMs: costMs + delayMs)
        }
        guard drone.isAirborne else {
            let (ends, mostMs) = (
                [climb, descent, turnaround(after: descent)], min(limits.horizonMs, boundMs - costMs)
            )
            // In a dense city most searches fail at a pad, and need not examine the cruise.
            guard let soonestMs = freeDelayMs(of: ends, from: leastMs, to: mostMs),
                let delay = freeDelayMs(of: ends + cruise, from: soonestMs, to: mostMs)
            else { return [] }
            return [slot(after: [climb.delayed(byMs: delay)], departureMs: startMs + delay, delayMs: delay)]
        }
        let mostMs = hoverMaxMs(before: route, at: level)
        let hoverMs = freeDelayMs(of: rest, from: leastMs, to: mostMs) ?? mostMs
        return (hoverMs > 0 ? [0, hoverMs] : [0]).map { delay in
            var hover = vertical(at: here, from: level, to: level, startMs: climb.endMs)
            hover.endMs += delay
            // A simulator's step can begin before its last write, and would hover until a departure at that time.
            let departureMs = delay > 0 ? hover.endMs : startMs - (drone.isVehicle ? 0 : TrafficLimits.writeDelayMs)
            var slot = slot(after: [climb, hover], departureMs: departureMs, delayMs: delay)
            slot.risk = risk(of: slot.passages) + max(0, leastMs - delay) / limits.horizonMs
            slot.costMs += delay
            return slot
        }
    }

    /// No drone lingers in an area, and a vehicle's mission cannot express a change of height without a route.
    private func hoverMaxMs(before route: [GeoPoint], at level: Double) -> Double {
        if city.airspace(atM: level).exit(from: drone.position) != nil { return 0 }

        if drone.isVehicle, abs(level - heightM) > AirspaceRules.levelStepM / 2 { return 0 }
        return min(
            limits.horizonMs, limits.ms(spareSeconds(after: route, at: level, keeping: settings.reservePercent / 3)))
    }

    private func landing() -> Slot {
        var descent = vertical(at: here, from: heightM, to: 0, startMs: startMs)
        descent.track.b = plane.vector(drone.position.stepped(towards: target, metres: Passage.lengthMaxM))
        return Slot(
            altitudeM: drone.clearance?.altitudeM ?? settings.cruiseAltitudeM, departureMs: startMs, descentMs: startMs,
            passages: [descent, turnaround(after: descent)])
    }

    // MARK: Conflicts

    private func freeDelayMs(of passages: [Passage], from leastMs: Double, to mostMs: Double) -> Double? {
        guard leastMs <= mostMs else { return nil }
        let taken = passages.flatMap { passage in obstacles(passage, leastMs...mostMs).map(passage.delaysMs) }
        // The hundredth of a millisecond absorbs the rounding of Unix times.
        let delay = taken.sorted { $0.lowerBound < $1.lowerBound }.reduce(leastMs) {
            $1.contains($0) ? $1.upperBound + 0.01 : $0
        }
        return delay <= mostMs ? delay : nil
    }

    private func risk(of passages: [Passage]) -> Double {
        var risk = 0.0
        for passage in passages where passage.kind != .turnaround {
            for other in obstacles(passage, 0...0) where other.endMs + other.slackMs > startMs {
                let delays = passage.delaysMs(meeting: other)
                let leadMs = max(passage.startMs, other.startMs) - startMs + passage.slackMs
                let urgency = min(-delays.lowerBound, delays.upperBound) / leadMs
                risk += urgency * urgency
            }
        }
        return risk
    }

    // MARK: Passages

    private func vertical(at place: Vector, from: Double, to: Double, startMs: Double) -> Passage {
        let seconds = abs(to - from) / (to > from ? settings.climbSpeedMps : settings.descentSpeedMps)
        return Passage(
            track: Capsule(at: place), heightsM: (from, to), startMs: startMs, endMs: startMs + limits.ms(seconds),
            slackMs: limits.slackMs)
    }

    private func turnaround(after descent: Passage) -> Passage {
        var passage = vertical(
            at: descent.track.b, from: 0, to: settings.cruiseAltitudeM + AirspaceRules.levelStepM,
            startMs: descent.endMs)
        (passage.kind, passage.heightsM) = (.turnaround, (0, 0))
        passage.endMs += 2 * passage.slackMs
        return passage
    }

    /// A drone that is slower than planned now is expected to stay so.
    private func cruise(along route: [GeoPoint], at level: Double, startMs: Double) -> [Passage] {
        let airspeed = settings.profile(of: drone).cruiseSpeedMps
        let expected = city.wind.groundSpeed(from: drone.position, to: route.first ?? target, airspeed: airspeed)
        let pace = drone.isAirborne && drone.speed >= expected / 4 ? min(2, drone.speed / expected) : 1
        var (passages, timeMs) = ([Passage](), startMs)
        let slackMs = limits.slackMs
        for (from, to) in zip([drone.position] + route, route) {
            let metres = from.distance(to: to)
            let count = max(1, (metres / Passage.lengthMaxM).rounded(.up))
            let stepMs = limits.ms(
                metres / count / pace / city.wind.groundSpeed(from: from, to: to, airspeed: airspeed))
            let step = (plane.vector(to) - plane.vector(from)) * (1 / count)
            for index in 0..<Int(count) {
                let start = plane.vector(from) + step * Double(index)
                passages.append(
                    Passage(
                        track: Capsule(a: start, b: start + step), heightsM: (level, level), startMs: timeMs,
                        endMs: timeMs + stepMs, slackMs: slackMs))
                timeMs += stepMs
            }
        }
        return passages
    }
}

extension Drone {
    func isOver(_ place: GeoPoint, _ settings: FleetSettings) -> Bool {
        position.distance(to: place) <= (isVehicle ? Self.overheadM : settings.arrivalToleranceM)
    }
}
