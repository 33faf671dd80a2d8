/// Finds the height and the time at which one flight lands soonest without meeting another.
struct SlotSearch {
    /// Returns the reserved passages to which a passage of this flight gives way, if it is flown with one of the delays.
    typealias Obstacles = (Passage, _ delaysMs: ClosedRange<Double>) -> [Passage]

    struct Slot {
        var target: GeoPoint
        /// Empty if only the descent is left.
        var route: [GeoPoint]
        var altitudeM: Double
        var departureMs: Double
        var descentMs: Double
        var passages: [Passage]
        /// 0 without conflicts. A conflict weighs more the deeper and the sooner it is.
        var risk = 0.0
        var costMs = 0.0
    }

    let path: FlightPath
    /// The time at which the drone is at its position.
    let startMs: Double
    let obstacles: Obstacles

    private var drone: Drone { path.drone }
    private var city: City { path.city }
    private var limits: TrafficLimits { path.limits }
    private var presentLevel: Double { city.airspace.rules.level(nearest: drone.clearance?.altitudeM ?? path.heightM) }

    /// A simulated drone in the air gets the slot with the least risk. Any other drone gets a free slot or none.
    /// - Parameter descentMinMs: the landing site is occupied until then.
    func best(to target: GeoPoint, descentMinMs: Double = 0) -> Slot? {
        if drone.isOver(target, path.settings) || drone.landingSite != nil { return landing(at: target) }
        let present = presentLevel
        var best: Slot?
        for (level, route) in routes(to: target) where level == present || hasEnergy(for: route, at: level) {
            let changeMs =
                drone.clearance != nil && level != present && (drone.isAirborne || drone.isVehicle)
                ? limits.heightChangeCostMs : 0
            let bound = best.flatMap { $0.risk == 0 ? $0.costMs - changeMs : nil } ?? .infinity
            let direct = immediateSlot(along: route, at: level)
            guard direct.costMs < bound else { continue }
            let slots =
                drone.isAirborne
                ? (drone.isVehicle ? freeSlotsInAir(like: direct) : riskedSlots(like: direct))
                : takeOffs(like: direct, descentMinMs: descentMinMs, cheaperThan: bound)
            for var slot in slots {
                slot.costMs += changeMs
                if best.map({ (slot.risk, slot.costMs) < ($0.risk, $0.costMs) }) ?? true { best = slot }
            }
        }
        return best
    }

    /// The flights that begin at once, one for each level, whatever they meet.
    func immediateSlots(to target: GeoPoint) -> [Slot] {
        if drone.isOver(target, path.settings) { return [landing(at: target)] }
        return routes(to: target).map { immediateSlot(along: $0.route, at: $0.level) }
    }

    func landing(at target: GeoPoint) -> Slot {
        let end = path.plane.vector(drone.position.stepped(towards: target, metres: Passage.lengthMaxM))
        var descent = path.descent(at: end, from: path.heightM, startMs: startMs)
        descent[0].track.a = path.here
        return Slot(
            target: target, route: [], altitudeM: drone.clearance?.altitudeM ?? path.settings.cruiseAltitudeM,
            departureMs: startMs, descentMs: startMs, passages: descent + [path.turnaround(after: descent)])
    }

    private func routes(to target: GeoPoint) -> [(level: Double, route: [GeoPoint])] {
        guard drone.position.distance(to: target) <= TrafficLimits.routeMaxM else { return [] }
        let present = presentLevel
        var planned: (layer: Int, route: [GeoPoint]?)?
        return city.airspace.rules.levelsM.filter { mayReach($0, from: present) }.compactMap { level in
            let layer = city.layer(atM: level)
            if planned?.layer != layer {
                planned = (layer, city.airspace(atM: level).route(from: drone.position, to: target))
            }
            return planned?.route.map { (level, $0) }
        }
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
            || path.spareSeconds(after: route, at: level, keeping: drone.isVehicle && drone.isAirborne ? 1 / 3 : 2 / 3)
                > 0
    }

    private func immediateSlot(along route: [GeoPoint], at level: Double) -> Slot {
        let (climb, cruise, descent) = path.flight(from: drone.position, along: route, at: level, startMs: startMs)
        let turnaround = path.turnaround(after: descent)
        // Time in the air counts twice, because it also has to be charged.
        return Slot(
            target: route.last ?? drone.position, route: route, altitudeM: level, departureMs: startMs,
            descentMs: descent[0].startMs, passages: [climb] + cruise + descent + [turnaround],
            costMs: 2 * (turnaround.startMs - startMs))
    }

    private func delayed(_ direct: Slot, byMs delay: Double) -> Slot {
        var slot = direct
        slot.passages = direct.passages.map { $0.delayed(byMs: delay) }
        (slot.departureMs, slot.descentMs) = (startMs + delay, direct.descentMs + delay)
        slot.costMs += drone.isAirborne ? 2 * delay : delay
        return slot
    }

    private func takeOffs(like direct: Slot, descentMinMs: Double, cheaperThan boundMs: Double) -> [Slot] {
        let ends = [direct.passages[0]] + direct.passages.suffix(2)
        let mostMs = min(limits.horizonMs, boundMs - direct.costMs)
        // In a dense city most searches fail at a pad, and need not examine the cruise.
        guard let soonestMs = freeDelayMs(of: ends, from: max(0, descentMinMs - direct.descentMs), to: mostMs),
            let delay = freeDelayMs(of: direct.passages, from: soonestMs, to: mostMs)
        else { return [] }
        return [delayed(direct, byMs: delay)]
    }

    /// A vehicle hovers before it changes its height, because a mission without a route cannot express that change.
    private func freeSlotsInAir(like direct: Slot) -> [Slot] {
        let mostMs = max(0, min(2 * limits.vacateMs, hoverMaxMs(before: direct)))
        guard let delay = freeDelayMs(of: direct.passages.dropLast(), from: 0, to: mostMs) else { return [] }
        guard delay > 0 else { return [direct] }
        var slot = delayed(direct, byMs: delay)
        slot.passages.insert(path.hover(atM: path.heightM, startMs: startMs, forMs: delay), at: 0)
        return obstacles(slot.passages[0], 0...0).isEmpty ? [slot] : []
    }

    private func riskedSlots(like direct: Slot) -> [Slot] {
        let (climb, mostMs) = (direct.passages[0], hoverMaxMs(before: direct))
        let hoverMs = freeDelayMs(of: direct.passages.dropFirst().dropLast(), from: 0, to: mostMs) ?? mostMs
        return (hoverMs > 0 ? [0, hoverMs] : [0]).map { delay in
            let hover = path.hover(atM: direct.altitudeM, startMs: climb.endMs, forMs: delay)
            var slot = delayed(direct, byMs: delay)
            slot.passages.replaceSubrange(0...0, with: [climb, hover])
            // A simulator's step can begin before its last write, and would hover until a departure at that time.
            slot.departureMs = delay > 0 ? hover.endMs : startMs - TrafficLimits.writeDelayMs
            slot.risk = risk(of: slot.passages)
            return slot
        }
    }

    /// No drone plans to linger in an area.
    private func hoverMaxMs(before slot: Slot) -> Double {
        if city.airspace(atM: slot.altitudeM).exit(from: drone.position) != nil { return 0 }
        return min(
            limits.horizonMs, limits.ms(path.spareSeconds(after: slot.route, at: slot.altitudeM, keeping: 1 / 3)))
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
}

extension Drone {
    func isOver(_ place: GeoPoint, _ settings: FleetSettings) -> Bool {
        position.distance(to: place) <= (isVehicle ? Self.overheadM : settings.arrivalToleranceM)
    }
}
