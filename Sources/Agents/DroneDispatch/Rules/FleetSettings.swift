/// Every number the fleet's rules use, with its unit and the reason for its default.
package struct FleetSettings: Sendable, Hashable {
    // MARK: Classes

    /// The smallest drones: six parcels in ten weigh no more than they carry.
    package var light = ClassProfile.light
    /// The middle size.
    package var medium = ClassProfile.medium
    /// The largest; a parcel it cannot carry is refused.
    package var heavy = ClassProfile.heavy

    // MARK: Flight

    /// Air density in kg/m³: sea level at 20 °C. The flights that gave the power fit were flown at about 1.15.
    package var airDensityKgPerM3 = 1.2
    /// Height of the cruise above ground in metres: over roofs, under the 120 m that open-category rules allow.
    package var cruiseAltitudeM = 60.0
    /// The greatest height above ground that a flight is given, in metres.
    package var ceilingM = 120.0
    /// Whether the dispatcher keeps drones apart.
    package var separates = true
    /// Metres that routes keep from every no-fly area: several times the error of satellite positioning.
    package var marginM = 30.0
    /// A no-fly area is avoided for this long before it becomes active, in ms: a drone flies 3 km or more in that time.
    package var areaLeadMs: Int64 = 300_000
    /// Elevation of the city's highest ground above sea level, in metres; nil if it is not known.
    package var highestGroundM: Double?
    /// How much faster than real time simulated drones fly. Time windows are checked with it.
    package var flightSpeed = 1.0
    /// Climb rate in m/s, as in the published trip model of the power fit.
    package var climbSpeedMps = 2.5
    /// Descent rate in m/s, as in the published trip model of the power fit.
    package var descentSpeedMps = 2.0
    /// A drone nearer to its target than this, in metres, is there: below what satellite positioning can distinguish.
    package var arrivalToleranceM = 0.5
    /// Take-off power: fit of 120 measured flights.
    package var takeOffPower = PowerFit(b1: 80.67, b0: 3.55)
    /// Cruise power: fit of 120 measured flights.
    package var cruisePower = PowerFit(b1: 69.03, b0: 9.11)
    /// Landing power: fit of 120 measured flights.
    package var landingPower = PowerFit(b1: 71.62, b0: -32.54)
    /// Rotor area in m² of the drone that was measured (four 13-inch propellers): the fit is scaled from here.
    package var fittedRotorAreaM2 = 0.3425

    // MARK: Battery

    /// Percent that a planned mission must leave when the drone lands at the charge point: wind and ageing eat it.
    package var reservePercent = 15.0
    /// Idle drones below this percent go charging: under it most missions across the city no longer fit.
    package var lowBatteryPercent = 35.0
    /// Charging ends at this percent.
    package var chargedPercent = 100.0
    /// Below this an idle drone charges while there is nothing better to do: midway between the two others.
    package var topUpPercent: Double { (lowBatteryPercent + chargedPercent) / 2 }
    /// From this on a charging drone is free for a delivery that waits. Earlier ones would have to charge more often, and deliveries would take
    /// longer in all (`stormo bench dispatch`).
    package var readyPercent: Double { 0.9 * chargedPercent }

    /// Charge points that do not say how many places they have share out as many as this part of the fleet: a drone charges
    /// longer than it flies.
    package var chargingShare = 0.7
    /// And each has so many at least.
    package var chargingPlacesMin = 3

    // MARK: Missions

    /// How the dispatcher chooses drones and moves them.
    package var policy = PolicySettings()
    /// A delivery changes to another drone before its pick-up when that brings the drop-off forward by so much, in ms.
    package var reassignGainMs = 30_000.0
    /// A drone under way that has not reported for so long, in ms, is silent: what it has not picked up goes to another.
    package var silentAfterMs: Int64 = 30_000
    /// A silent drone with a parcel is given up after this time, in ms.
    package var lostAfterMs: Int64 = 600_000
    /// A vehicle that has not accepted a mission within this time, in ms, has refused it.
    package var acceptWithinMs: Int64 = 20_000
    /// A vehicle that ignores this many offers in a row gets no more: each of them delays a delivery.
    package var ignoredOffersMax = 3
    /// A vehicle this many metres from its route, or from a stop that it reports, raises an alert: far more than wind causes.
    package var offRouteM = 150.0
    /// A vehicle that gets no nearer to its stop for this long, in ms, raises an alert: longer than loading and arming take.
    package var stalledAfterMs: Int64 = 50_000

    // MARK: Fleet size

    /// A delivery that has waited this long, in ms, without a drone wakes an inactive one: two dispatcher rounds.
    package var wakeAfterMs: Int64 = 500
    /// An idle drone that nothing has needed for this long, in ms, is surplus: ten minutes outlast a lull.
    package var quietBeforeRetiringMs: Int64 = 600_000
    /// Idle drones of each class that stay awake however quiet it is, so that the next order finds one at once.
    package var minimumAwakePerClass = 2
    /// Most drones retired in one round, so that a fleet shrinks gently.
    package var retiredPerRound = 10

    package init() {}

    /// The statistics of a class.
    package func profile(of type: DroneClass) -> ClassProfile {
        switch type {
        case .light: light
        case .medium: medium
        case .heavy: heavy
        }
    }

    /// The statistics of a drone: those of its class, but for what it says of itself.
    package func profile(of drone: Drone) -> ClassProfile {
        var profile = profile(of: drone.type)
        if let limit = drone.payloadLimitKg { profile.payloadLimitKg = limit }
        // The floor keeps every time of flight within the range of integers.
        if let speed = drone.cruiseSpeedMps { profile.cruiseSpeedMps = max(0.01, speed) }
        profile.rates = drone.rates
        return profile
    }

    /// Drones that charge at the same time at a point of a city with a fleet of so many.
    package func chargingPlaces(at point: ChargePoint, in city: City, fleet: Int) -> Int {
        let share = Double(fleet) * chargingShare / Double(max(1, city.chargePoints.count))
        return point.places ?? max(chargingPlacesMin, Int(share.rounded(.up)))
    }

    /// The heaviest parcel that any class carries, kilograms.
    package var heaviestPayloadKg: Double {
        max(light.payloadLimitKg, medium.payloadLimitKg, heavy.payloadLimitKg)
    }

    /// The first setting that makes no sense, as a sentence to show; nil when all is well.
    package func problem() -> String? {
        for type in DroneClass.allCases {
            let profile = profile(of: type)
            let numbers = [
                ("payload limit", profile.payloadLimitKg), ("empty mass", profile.emptyMassKg),
                ("rotor area", profile.rotorAreaM2), ("cruise speed", profile.cruiseSpeedMps),
                ("battery", profile.batteryWh), ("charging power", profile.chargePowerW),
            ]
            for (name, value) in numbers where !(value.isFinite && value > 0) {
                return "\(name) of the \(type.rawValue) class is \(value): give a number above zero"
            }
        }
        let rates = [
            ("air density", airDensityKgPerM3), ("climb speed", climbSpeedMps), ("descent speed", descentSpeedMps),
            ("fitted rotor area", fittedRotorAreaM2),
        ]
        for (name, value) in rates where !(value.isFinite && value > 0) {
            return "\(name) is \(value): give a number above zero"
        }
        if !(0..<100).contains(reservePercent) { return "reserve is \(reservePercent) %: give 0 up to below 100" }
        if !(0...100).contains(lowBatteryPercent) { return "low battery mark is \(lowBatteryPercent) %: give 0…100" }
        if !(lowBatteryPercent...100).contains(chargedPercent) {
            return "charging ends at \(chargedPercent) %: give a percent from the low battery mark to 100"
        }
        if !(cruiseAltitudeM.isFinite && cruiseAltitudeM >= 0) {
            return "cruise altitude is \(cruiseAltitudeM) m: give zero or more"
        }
        return nil
    }
}
