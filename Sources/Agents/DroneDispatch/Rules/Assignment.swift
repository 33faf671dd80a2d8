/// What a delivery asks of a drone.
package struct DeliveryDemand: Sendable, Hashable {
    /// Where the parcel is picked up.
    package var origin: GeoPoint
    /// Where it is dropped off.
    package var destination: GeoPoint
    /// The parcel's weight, kilograms.
    package var weightKg: Double

    /// Makes a demand from its parts.
    package init(origin: GeoPoint, destination: GeoPoint, weightKg: Double) {
        self.origin = origin
        self.destination = destination
        self.weightKg = weightKg
    }

    /// The demand of a delivery.
    package init(_ delivery: Delivery) {
        self.init(origin: delivery.origin, destination: delivery.destination, weightKg: delivery.weightKg)
    }
}

/// The legs of a delivery that are the same for every drone, in metres around the no-fly areas.
package struct Trip: Sendable, Hashable {
    var loadedM: Double
    /// From the drop-off to the nearest charge point.
    var homeM: Double
    /// The ends of the legs, by which the wind is priced; nil prices still air.
    var ends: Ends?

    struct Ends: Sendable, Hashable {
        let origin: GeoPoint
        let destination: GeoPoint
        let home: GeoPoint
    }
}

/// Whether a delivery can be flown over the city as it is now.
package enum Prospect: Sendable, Hashable {
    case open(Trip)
    /// Only temporary areas are in its way, so it waits.
    case closed
    /// It fails with this `reason`, unless there is a trip and a drone happens to stand near enough to fly it.
    case impossible(reason: String, Trip?)
}

/// A delivery that waits for a drone. Its durations are in flight time.
package struct WaitingDelivery: Sendable, Hashable {
    package var id = ""
    package var demand: DeliveryDemand
    /// The time since it became due, in milliseconds.
    package var waitedMs: Int64
    /// Drones that refused it.
    package var refusedBy: [String]
    package var priority = DeliveryPriority.normal
    /// The time left until its latest drop-off, in milliseconds.
    package var dueInMs: Double?
    /// What would be left of that time after the fastest straight flight with the parcel.
    var spareMs: Double?
    /// Whether it may wait for a drone that is not free yet.
    var mayDefer = true
    /// The time left until its earliest pick-up.
    var startsInMs = 0.0
    /// The times from now at which its destination is closed.
    var closedMs: [Range<Double>] = []
    /// The whole number of ``PolicySettings/overtakingMs`` by which it is younger than the oldest waiting order.
    var cohort = 0.0
    /// Nil if the trip has not been planned yet.
    var trip: Trip?

    /// Makes a delivery of normal priority without a latest time.
    package init(_ demand: DeliveryDemand, waitedMs: Int64 = 0, refusedBy: [String] = []) {
        self.demand = demand
        self.waitedMs = waitedMs
        self.refusedBy = refusedBy
    }
}

/// Why a drone cannot take a delivery.
package enum Unfit: Error, Sendable, Hashable {
    /// The parcel weighs more than the drone carries.
    case tooHeavy
    /// The mission needs more than the battery holds; a full battery would do.
    case needsCharge
    /// Not even a full battery would do from where the drone is.
    case tooFar
    /// The city has no charge point to end the mission at.
    case noChargePoint
    /// The delivery begins or ends where no drone may fly, or behind such an area.
    case noWay
}

/// What a mission would take of a drone.
package struct MissionEstimate: Sendable, Hashable {
    /// From now to the landing at the pick-up, milliseconds.
    package var pickUpMs: Double
    /// From now to the landing at the drop-off, milliseconds.
    package var dropOffMs: Double
    /// Percent of the battery, up to the charge point nearest the drop-off, without the reserve.
    package var percent: Double
}

/// Which drone can carry which delivery, and what the mission would take. ``Matching`` chooses among them.
package struct Assignment: Sendable {
    package let settings: FleetSettings
    package let city: City
    private let energy: EnergyModel

    /// Makes the rule for a fleet over a city.
    package init(settings: FleetSettings, city: City) {
        self.settings = settings
        energy = EnergyModel(settings)
        self.city = city
    }

    // MARK: Feasibility

    func trip(_ demand: DeliveryDemand) -> Result<Trip, Unfit> {
        guard city.blockage(at: demand.origin) == nil, city.blockage(at: demand.destination) == nil,
            let loadedM = city.airspace.distance(from: demand.origin, to: demand.destination)
        else { return .failure(.noWay) }
        guard let charge = city.nearestChargePoint(to: demand.destination)?.chargePoint else {
            return .failure(.noChargePoint)
        }
        guard let homeM = city.airspace.distance(from: demand.destination, to: charge.position) else {
            return .failure(.noWay)
        }
        return .success(
            Trip(
                loadedM: loadedM, homeM: homeM,
                ends: .init(origin: demand.origin, destination: demand.destination, home: charge.position)))
    }

    /// The trip of a waiting delivery, planned here only if it has none yet.
    func trip(of order: WaitingDelivery) -> Trip? { order.trip ?? (try? trip(order.demand).get()) }

    /// What the mission would take of this drone from where it is, or why it cannot fly it.
    ///
    /// Energy counts the empty leg to the origin, the loaded one to the destination and the empty one on to the nearest
    /// charge point, each around the no-fly areas; after all three the reserve must be left.
    package func estimate(_ drone: Drone, _ demand: DeliveryDemand) -> Result<MissionEstimate, Unfit> {
        trip(demand).flatMap { trip in
            guard let emptyM = city.airspace.distance(from: drone.position, to: demand.origin) else {
                return .failure(.noWay)
            }
            return estimate(Departure(drone, settings: settings), weightKg: demand.weightKg, trip, emptyM: emptyM)
        }
    }

    /// The same without planning any route. Times count from the departure.
    func estimate(
        _ departure: Departure, weightKg: Double, _ trip: Trip, emptyM: Double
    ) -> Result<MissionEstimate, Unfit> {
        let profile = departure.profile
        guard weightKg <= profile.payloadLimitKg else { return .failure(.tooHeavy) }
        var (emptyM, trip) = (emptyM, trip)
        if city.wind.speedMps > 0, let ends = trip.ends {
            emptyM *= city.wind.stretch(from: departure.position, to: ends.origin, airspeed: profile.cruiseSpeedMps)
            trip.loadedM *= city.wind.stretch(from: ends.origin, to: ends.destination, airspeed: profile.cruiseSpeedMps)
            trip.homeM *= city.wind.stretch(from: ends.destination, to: ends.home, airspeed: profile.cruiseSpeedMps)
        }
        let empty = energy.leg(profile, distanceM: emptyM, payloadKg: 0, altitudeM: departure.altitudeM)
        let loaded = energy.leg(profile, distanceM: trip.loadedM, payloadKg: weightKg)
        let home = energy.leg(profile, distanceM: trip.homeM, payloadKg: 0)
        let percent = energy.percent(profile, wattHours: empty.energyWh + loaded.energyWh + home.energyWh)
        guard percent + settings.reservePercent <= settings.chargedPercent else { return .failure(.tooFar) }
        guard percent + settings.reservePercent <= departure.battery else { return .failure(.needsCharge) }
        return .success(
            MissionEstimate(
                pickUpMs: empty.durationMs, dropOffMs: empty.durationMs + loaded.durationMs, percent: percent))
    }

    /// Plans a delivery's trip, and tells a temporary obstacle from a permanent one.
    package func prospect(of demand: DeliveryDemand) -> Prospect {
        let now = prospectUnderAreasInForce(demand)
        guard case .impossible(_, let trip) = now, city.hasTemporaryAreas else { return now }
        let later = Assignment(settings: settings, city: city.permanent).prospectUnderAreasInForce(demand)
        guard case .impossible(let reason, _) = later else { return .closed }
        return .impossible(reason: reason, trip)
    }

    /// Why no drone of any class could ever carry it, as a stable word for the delivery's `reason`; nil when one could.
    package func impossibility(of demand: DeliveryDemand) -> String? {
        if case .impossible(let reason, _) = prospect(of: demand) { reason } else { nil }
    }

    /// The yardstick is a fully charged drone of each class at the charge point nearest to the origin.
    private func prospectUnderAreasInForce(_ demand: DeliveryDemand) -> Prospect {
        let trip = try? trip(demand).get()
        if demand.weightKg > settings.heaviestPayloadKg { return .impossible(reason: "too_heavy", trip) }
        if let blockage = city.blockage(at: demand.origin) ?? city.blockage(at: demand.destination) {
            return .impossible(reason: blockage.reason, nil)
        }
        guard let start = city.nearestChargePoint(to: demand.origin) else {
            return .impossible(reason: "no_charge_point", nil)
        }
        guard let trip else { return .impossible(reason: "no_way", nil) }
        // An order waits for the wind to drop, and does not fail for it.
        let calm = Trip(loadedM: trip.loadedM, homeM: trip.homeM)
        let isInRange = DroneClass.allCases.contains { type in
            let charged = Departure(
                profile: settings.profile(of: type), position: start.chargePoint.position,
                battery: settings.chargedPercent)
            return (try? estimate(charged, weightKg: demand.weightKg, calm, emptyM: start.distanceM).get()) != nil
        }
        return isInRange ? .open(trip) : .impossible(reason: "out_of_range", trip)
    }

    // MARK: Missions under way

    /// Milliseconds until a drone's mission lands at its drop-off; nil without a mission, 0 once it has arrived.
    package func remainingMs(of drone: Drone) -> Double? {
        guard let mission = drone.mission else { return nil }
        switch mission.stage {
        case .arrived: return 0
        case .toDestination: return durationMs(of: drone, to: mission.destination)
        case .toOrigin:
            let loadedM =
                city.airspace.distance(from: mission.origin, to: mission.destination)
                ?? mission.origin.distance(to: mission.destination)
            let profile = settings.profile(of: drone)
            let stretch = city.wind.stretch(
                from: mission.origin, to: mission.destination, airspeed: profile.cruiseSpeedMps)
            return durationMs(of: drone, to: mission.origin) + energy.durationMs(profile, distanceM: loadedM * stretch)
        }
    }

    /// The real time at which a drone's mission will land at its drop-off, with the waits that are known.
    package func etaMs(of drone: Drone, nowMs: Int64) -> Int64? {
        guard let mission = drone.mission, let remainingMs = remainingMs(of: drone) else { return nil }
        var startMs = max(
            nowMs, drone.clearance?.departureMs.lowerBound ?? nowMs,
            city.blockage(at: mission.destination)?.untilMs ?? nowMs)
        if mission.stage == .toOrigin, let earliestMs = mission.earliestMs {
            startMs = max(
                startMs, earliestMs - Int64(durationMs(of: drone, to: mission.origin) / settings.timeScale(of: drone)))
        }
        return startMs + Int64(remainingMs / settings.timeScale(of: drone))
    }

    private func durationMs(of drone: Drone, to place: GeoPoint) -> Double {
        let profile = settings.profile(of: drone)
        let metres =
            drone.isOver(place, settings)
            ? 0 : city.airspace.distance(from: drone.position, to: place) ?? drone.position.distance(to: place)
        let stretch =
            city.wind.stretch(from: drone.position, to: place, airspeed: profile.cruiseSpeedMps)
            * (drone.log.cruise?.slowdown ?? 1)
        return energy.durationMs(profile, distanceM: metres * stretch, altitudeM: drone.altitudeM)
    }
}
