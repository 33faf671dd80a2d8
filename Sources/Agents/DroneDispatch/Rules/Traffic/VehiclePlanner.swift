/// Decides whether one vehicle flies to its stop, flies to another place, or waits.
///
/// Waits form no cycle: a vehicle that waits on the ground gives up a place that another one needs, and a hover ends after
/// ``TrafficLimits/vacateMs``. Both leave for a free place, so neither depends on the vehicle that it has waited for.
struct VehiclePlanner {
    enum Plan {
        case proceed(SlotSearch.Slot)
        /// It flies to a charge point or back to its take-off, and waits there.
        case divert(SlotSearch.Slot)
        /// It leaves the way of another vehicle, and is planned again at once.
        case evade(SlotSearch.Slot)
        /// Its battery lasts to no free site, so it lands on ground that nothing has checked.
        case landNearby(SlotSearch.Slot)
        case wait
    }

    /// The free charge points to which a way is searched.
    private static let refugesMax = 4
    /// The distance of the places around the vehicle towards which it may evade, or at which it may land, in metres.
    private static let sidestepM = 120.0

    let index: Int
    /// The vehicle's next stop; nil if no route leads there.
    let goal: GeoPoint?
    let sites: LandingSites
    let search: SlotSearch
    /// How long it has been standing or hovering for this flight.
    let waitedMs: Double
    let mutation: TrafficMutation?
    /// See ``Exposure/neighbours``.
    let neighbours: () -> [Passage]

    private var drone: Drone { search.path.drone }
    private var limits: TrafficLimits { search.path.limits }

    func plan() -> Plan {
        if let site = drone.landingSite { return .proceed(search.landing(at: site)) }
        let access = goal.map { sites.access(to: $0, for: index) } ?? .taken
        return drone.isAirborne ? planInAir(access) : planTakeOff(access)
    }

    private func planTakeOff(_ access: LandingSites.Access) -> Plan {
        let direct = slotToGoal(access)
        if let direct, access == .free { return .proceed(direct) }
        let patienceMs = direct != nil || access == .busy ? 2 * limits.vacateMs : limits.slackMs
        let isInTheWay = (waitedMs >= patienceMs || drone.isDiverted) && !sites.followers(of: index).isEmpty
        if (isInTheWay && mutation != .keepsNeededPlace) || (direct == nil && sites.isThreatened(index)),
            let slot = firstSlot(to: refuges, keeping: 1 / 2)
        {
            return .divert(slot)
        }
        return direct.map(Plan.proceed) ?? .wait
    }

    private func planInAir(_ access: LandingSites.Access) -> Plan {
        let direct = slotToGoal(access)
        // Turning back from a diversion takes more than going on, so that the vehicle does not waver.
        if let direct, lasts(for: direct, keeping: drone.isDiverted ? 1 / 2 : leastShare) { return .proceed(direct) }
        let exposure = exposure
        let hovering = exposure.measure([
            search.path.hover(atM: search.path.heightM, startMs: search.startMs, forMs: limits.vacateMs)
        ])
        if hovering == 0, direct == nil, mayHover(for: access) { return .wait }
        if let slot = firstSlot(to: refuges, keeping: leastShare) { return .divert(slot) }
        let exit = goal == nil ? search.path.city.airspace.exit(from: drone.position) : nil
        if exit != nil || !lasts(along: [], keeping: 1 / 2), let slot = firstSlot(to: clearings, keeping: nil) {
            return .landNearby(slot)
        }
        if let direct { return .proceed(direct) }
        return hovering == 0 ? .wait : evasion(below: hovering, by: exposure).map(Plan.evade) ?? .wait
    }

    private func mayHover(for access: LandingSites.Access) -> Bool {
        if mutation == .countsOnEveryOccupantLeaving { return true }
        switch access {
        case .taken, .blocked: return false
        case .free, .queued, .busy:
            return waitedMs < limits.vacateMs && !drone.isDiverted
                && lasts(along: Array(refuges.prefix(1)), keeping: 2 / 3)
                && search.path.city.airspace.exit(from: drone.position) == nil
        }
    }

    // MARK: Places

    /// The free places that are known to be fit for a landing, best first.
    private var refuges: [GeoPoint] {
        var places = sites.freePoints(for: index, near: drone.position).prefix(Self.refugesMax).map(\.position)
        if let home = drone.leg?.home, isFree(home) { places.append(home) }
        places.removeAll { !drone.isAirborne && drone.position.distance(to: $0) <= Itinerary.arrivalM }
        return places.filter { drone.clearance(to: $0) != nil } + places.filter { drone.clearance(to: $0) == nil }
    }

    /// The free places below and around the vehicle, outside the no-fly areas.
    private var clearings: [GeoPoint] {
        let centre = search.path.city.airspace.exit(from: drone.position) ?? drone.position
        let around = stride(from: 0.0, to: 360, by: 45).map { centre.moved(byM: Self.sidestepM, bearing: $0) }
        let chosen = drone.clearance.flatMap {
            $0.target.distance(to: centre) < 1.5 * Self.sidestepM ? [$0.target] : nil
        }
        return ((chosen ?? []) + [centre] + around).filter(isFree)
    }

    private func isFree(_ place: GeoPoint) -> Bool {
        search.path.city.blockage(at: place) == nil && sites.access(to: place, for: index) == .free
    }

    // MARK: Slots

    private var exposure: Exposure {
        Exposure(limits: limits, startMs: search.startMs, neighbours: neighbours(), obstacles: search.obstacles)
    }

    private func slotToGoal(_ access: LandingSites.Access) -> SlotSearch.Slot? {
        guard let goal else { return nil }
        switch access {
        case .free: return slot(to: goal)
        case .queued(let afterMs): return drone.isDiverted ? nil : slot(to: goal, descentMinMs: afterMs)
        case .busy, .taken, .blocked: return nil
        }
    }

    /// A descent goes before the flights that can still stop.
    private func slot(to place: GeoPoint, descentMinMs: Double = 0) -> SlotSearch.Slot? {
        guard drone.isOver(place, search.path.settings) else {
            return search.best(to: place, descentMinMs: descentMinMs)
        }
        let landing = search.landing(at: place)
        return exposure.measure(landing.passages) == 0 ? landing : nil
    }

    private func firstSlot(to places: [GeoPoint], keeping share: Double?) -> SlotSearch.Slot? {
        for place in places {
            if let slot = slot(to: place), share.map({ lasts(for: slot, keeping: $0) }) ?? true { return slot }
        }
        return nil
    }

    /// The flight with the least exposure, if that is less than a hover's. Known sites are preferred to open ground.
    private func evasion(below hovering: Double, by exposure: Exposure) -> SlotSearch.Slot? {
        var places = refuges.map { (place: $0, price: 0.0) }
        places += clearings.map { ($0, drone.isOver($0, search.path.settings) ? Exposure.collision / 100 : 1) }
        if let goal, isFree(goal) {
            places.insert((goal, 0), at: 0)
        } else if let goal, drone.isOver(goal, search.path.settings), sites.occupants(of: goal, except: index).isEmpty {
            places.append((goal, Exposure.collision / 100))
        }
        var best: (exposure: Double, slot: SlotSearch.Slot?) = (hovering, nil)
        for (place, price) in places where price < best.exposure {
            for slot in search.immediateSlots(to: place) {
                let isPresent = drone.clearance(to: place)?.altitudeM == slot.altitudeM
                let measured = (price + exposure.measure(slot.passages)) * (isPresent ? 0.8 : 1)
                if measured < best.exposure { best = (measured, slot) }
            }
        }
        return best.slot
    }

    // MARK: Energy

    /// The share of the reserve with which a place still counts as within reach. A nearly empty vehicle may make a short hop.
    private var leastShare: Double { min(1 / 5, drone.battery / 3 / max(1, search.path.settings.reservePercent)) }

    private func lasts(for slot: SlotSearch.Slot, keeping share: Double) -> Bool {
        slot.route.isEmpty || lasts(along: slot.route, atM: slot.altitudeM, keeping: share)
    }

    /// Whether a share of the reserve is left after a route. An estimated level forces no landing.
    private func lasts(along route: [GeoPoint], atM level: Double? = nil, keeping share: Double) -> Bool {
        drone.isBatteryUnknown
            || search.path.spareSeconds(after: route, at: level ?? search.path.settings.cruiseAltitudeM, keeping: share)
                > 0
    }
}
