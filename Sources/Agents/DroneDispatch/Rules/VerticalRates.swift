/// How fast a vehicle climbs and descends, in metres per second.
package struct VerticalRates: Sendable, Hashable {
    /// The rates that a vehicle may register.
    package static let rangeMps = 0.1...20.0
    /// Autopilots slow down below this height, in metres.
    static let landingM = 10.0

    package let climb: Double
    package let descent: Double
    /// The rate of the last ten metres of a descent.
    package let landing: Double

    package init(climb: Double, descent: Double, landing: Double) {
        self.climb = climb
        self.descent = descent
        self.landing = landing
    }

    func secondsToLand(fromM heightM: Double) -> Double {
        heightM / descent + min(heightM, Self.landingM) * (1 / landing - 1 / descent)
    }
}

extension FleetSettings {
    /// The rates of a drone that has registered none.
    var rates: VerticalRates { VerticalRates(climb: climbSpeedMps, descent: descentSpeedMps, landing: descentSpeedMps) }

    /// Completes the rates that a vehicle registers; nil if it registers none.
    package func rates(climb: Double?, descent: Double?, landing: Double?) -> VerticalRates? {
        guard climb != nil || descent != nil || landing != nil else { return nil }
        let descent = descent ?? descentSpeedMps
        return VerticalRates(climb: climb ?? climbSpeedMps, descent: descent, landing: landing ?? descent)
    }
}
