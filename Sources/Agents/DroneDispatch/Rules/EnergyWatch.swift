/// Checks with each report whether a vehicle's battery still lasts for its stops, and shortens its flight if not.
struct EnergyWatch: Sendable {
    private let settings: FleetSettings
    private let city: City
    private let energy: EnergyModel

    init(settings: FleetSettings, city: City) {
        self.settings = settings
        self.city = city
        energy = EnergyModel(settings)
    }

    /// The percent that must be left at the charge point. A mission is assigned with the whole reserve, so one that uses
    /// a little more than planned goes on.
    private var marginPercent: Double { settings.reservePercent / 2 }

    /// Few vehicles report a completely full battery.
    func isCharged(_ drone: Drone) -> Bool { drone.battery >= 0.95 * settings.chargedPercent }

    /// A level that rises by more than this in the air is wrong, and not just noisy.
    private static let noisePercent = 3.0
    /// The charge points that are compared when the nearest one may not be the cheapest.
    private static let comparedPointsMax = 4

    /// Sets the battery level of a vehicle that has moved, and records its consumption. An estimate replaces a level that is
    /// missing or has jumped up in the air.
    func measure(_ drone: inout Drone, after before: Drone, reported: Double?) {
        let (from, to, profile) = (before.position, drone.position, settings.profile(of: drone))
        let speed = profile.cruiseSpeedMps / city.wind.stretch(from: from, to: to, airspeed: profile.cruiseSpeedMps)
        let hours = from.distance(to: to) / speed / 3_600
        let planned = energy.percent(
            profile, wattHours: hours * energy.power(profile, .cruise, payloadKg: drone.carriedKg))
        var level = reported
        if let reported, before.isBatteryOnlyFalling, drone.isAirborne {
            level = reported > before.battery + Self.noisePercent ? nil : min(reported, before.battery)
        }
        drone.battery =
            level
            ?? max(0, before.battery - planned * (before.log.cruise?.energyFactor(bearing: from.bearing(to: to)) ?? 1))
        if !drone.isAirborne {
            // A vehicle that has turned back keeps what it has seen, or it would leave again without charging.
            if !drone.chargesBeforeDropOff || isCharged(drone) { drone.log.cruise = nil }
        } else if before.isAirborne, !drone.chargesBeforeDropOff,
            from.distance(to: to) > max(0.5, 2 * abs(drone.altitudeM - before.altitudeM))
        {
            var cruise = drone.log.cruise ?? ObservedCruise()
            cruise.add(
                from: from, to: to, slowdown: drone.speed > 0 ? speed / drone.speed : 1,
                used: before.isBatteryUnknown ? nil : level.map { before.battery - $0 }, planned: planned)
            drone.log.cruise = cruise
        }
    }

    /// - Parameter isLanded: whether the report says that the vehicle is on the ground.
    func check(_ drone: inout Drone, isLanded: Bool, nowMs: Int64) {
        guard drone.battery > 0 || !drone.isBatteryUnknown, drone.landingSite == nil else { return }
        switch drone.mission {
        case let mission? where mission.stage == .toOrigin: checkApproach(&drone, mission, nowMs)
        case let mission? where mission.stage == .toDestination: checkLoadedFlight(&drone, mission, nowMs)
        case .some: break
        case nil: checkWayToChargePoint(&drone, nowMs)
        }
        if isLanded, !drone.isAtCharge, drone.has(.lowEnergy),
            let stop = Itinerary(of: drone, in: city).stops.first,
            let needed = percent(of: drone, to: stop.position),
            // A vehicle that took off with less would be told to land again.
            drone.battery < needed + min(needed * 0.6, settings.reservePercent / 3)
        {
            drone = drone.stopped(by: .outOfReach)
        }
    }

    /// Before the pick-up, a vehicle that is short of energy gives the delivery up.
    private func checkApproach(_ drone: inout Drone, _ mission: Mission, _ nowMs: Int64) {
        guard let empty = percent(of: drone, to: mission.origin),
            let loadedM = city.airspace.distance(from: mission.origin, to: mission.destination)
        else { return }
        let needed =
            empty
            + energy.percent(
                drone, metres: loadedM * stretch(drone, mission.origin, mission.destination),
                payloadKg: mission.weightKg) + homePercent(drone, mission)
        guard drone.battery < needed + marginPercent else { return drone.clear(.lowEnergy) }
        raise(&drone, needed: needed, nowMs)
        drone = drone.freed()
        guard !drone.isStranded else { return }
        drone.status = .charging
        drone.sentToID = cheapestChargePoint(for: drone)?.id
    }

    /// With a parcel, it lands at the destination or at a charge point, whichever takes less. A diversion lasts until the landing.
    private func checkLoadedFlight(_ drone: inout Drone, _ mission: Mission, _ nowMs: Int64) {
        guard !(drone.chargesBeforeDropOff && drone.isAirborne),
            let loaded = percent(of: drone, to: mission.destination)
        else { return }
        let needed = loaded + homePercent(drone, mission)
        let sparePercent = drone.has(.lowEnergy) && !isCharged(drone) ? settings.reservePercent : marginPercent
        guard drone.battery < needed + sparePercent else {
            drone.sentToID = nil
            return drone.clear(.lowEnergy)
        }
        guard !drone.chargesBeforeDropOff else { return }
        raise(&drone, needed: needed, nowMs)
        let point = cheapestChargePoint(for: drone)
        let toPoint = point.flatMap { percent(of: drone, to: $0.position) }
        drone.sentToID = toPoint ?? .infinity < loaded ? point?.id : nil
    }

    /// Without a mission, it changes to the nearest charge point.
    private func checkWayToChargePoint(_ drone: inout Drone, _ nowMs: Int64) {
        let isUnderWay = drone.isSentToCharge && !city.hasReachedItsChargePoint(drone)
        if !isUnderWay { drone.clear(.lowEnergy) }
        guard isUnderWay || drone.fault == .outOfReach, let point = city.chargePoint(for: drone),
            let needed = percent(of: drone, to: point.position)
        else { return }
        let isShort = drone.battery < needed + marginPercent
        if isUnderWay, isShort {
            raise(&drone, needed: needed, nowMs)
            drone.sentToID = cheapestChargePoint(for: drone)?.id
        } else if !isUnderWay, !isShort {
            // The battery was changed where the vehicle stands.
            drone.returnToService()
        }
    }

    private func raise(_ drone: inout Drone, needed: Double, _ nowMs: Int64) {
        let (left, needed) = (Int(drone.battery), Int((needed + marginPercent).rounded(.up)))
        let level = drone.isBatteryUnknown ? "level is unknown and estimated at" : "holds"
        drone.raise(
            .lowEnergy, "The battery \(level) \(left) %, and the planned flight needs \(needed) %.", atMs: nowMs)
    }

    /// The percent for the flight from the vehicle's position to a landing; nil without a route.
    private func percent(of drone: Drone, to place: GeoPoint) -> Double? {
        // A vehicle that descends beside its stop will not climb to the cruise again.
        let isThere = drone.position.distance(to: place) <= Itinerary.arrivalM
        guard let metres = isThere ? 0 : city.airspace.distance(from: drone.position, to: place) else { return nil }
        return energy.percent(
            drone, metres: metres * stretch(drone, drone.position, place), payloadKg: drone.carriedKg,
            altitudeM: drone.altitudeM)
    }

    /// The percent for the flight from the drop-off to the nearest charge point.
    private func homePercent(_ drone: Drone, _ mission: Mission) -> Double {
        guard let (home, metres) = city.nearestChargePoint(to: mission.destination) else { return 0 }
        return energy.percent(drone, metres: metres * stretch(drone, mission.destination, home.position))
    }

    /// The factor by which the set wind and the observed consumption raise the price of a cruise.
    private func stretch(_ drone: Drone, _ from: GeoPoint, _ to: GeoPoint) -> Double {
        city.wind.stretch(from: from, to: to, airspeed: settings.profile(of: drone).cruiseSpeedMps)
            * (drone.log.cruise?.energyFactor(bearing: from.bearing(to: to)) ?? 1)
    }

    private func cheapestChargePoint(for drone: Drone) -> ChargePoint? {
        guard let nearest = city.nearestChargePoint(to: drone.position)?.chargePoint else { return nil }
        guard stretch(drone, drone.position, nearest.position) > 1 else { return nearest }
        let near = city.openChargePoints.sorted {
            drone.position.distance(to: $0.position) < drone.position.distance(to: $1.position)
        }
        return ([nearest] + near.prefix(Self.comparedPointsMax)).map {
            ($0, percent(of: drone, to: $0.position) ?? .infinity)
        }.min { $0.1 < $1.1 }?.0
    }
}

extension Drone {
    /// Whether the vehicle is known to be flying on a measured level. One that fell silent may have been charged since.
    var isBatteryOnlyFalling: Bool { isAirborne && !isBatteryUnknown && !has(.silent) }

    /// Whether a vehicle with a parcel has to charge at the point ``sentToID`` before it goes on.
    var chargesBeforeDropOff: Bool { mission?.stage == .toDestination && sentToID != nil && has(.lowEnergy) }
}
