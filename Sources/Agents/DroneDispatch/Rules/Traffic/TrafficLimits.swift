/// The bounds of ``TrafficControl`` for one drone. Durations are in real milliseconds, so a fast simulator shortens most of them.
struct TrafficLimits: Sendable {
    /// The least time between two searches for one flight, and the least delay that counts as a deviation.
    static let reactionMs = 500.0
    /// A simulator writes a take-off within this time.
    static let writeDelayMs = 2_000.0

    /// A faster simulator flies a whole climb or descent before the dispatcher can react, so its drones get no clearances.
    static let timeScaleMax = 10.0
    /// No longer route is reserved, in metres. It bounds the work of a search.
    static let routeMaxM = 300_000.0

    /// The reserved passages that a call may examine for each search that it is allowed. Where searches need more, fewer
    /// flights are cleared, and orders are assigned as quickly as before.
    static let comparisonsPerSearch = 5_000

    private let timeScale: Double
    private let isVehicle: Bool

    init(of drone: Drone, _ settings: FleetSettings) {
        (timeScale, isVehicle) = (settings.timeScale(of: drone), drone.isVehicle)
    }

    /// Converts seconds of flight.
    func ms(_ seconds: Double) -> Double { seconds * 1_000 / timeScale }

    /// How far ahead a departure is reserved.
    var horizonMs: Double { ms(600) }
    /// The pause after a search that found no slot. It grows with the wait, because thousands of drones may wait for one pad.
    func retryMs(afterWaitingMs waitedMs: Double) -> Double {
        max(Self.reactionMs, ms(5), min(ms(isVehicle ? 15 : 120), waitedMs / 4))
    }
    /// A longer wait for a departure raises an alert.
    var congestedMs: Double { max(5_000, ms(300)) }
    /// The gain for which a drone is given another height than it has been told.
    var heightChangeCostMs: Double { ms(60) }
    /// The time that a vehicle is given to leave a site at which another one wants to land.
    var vacateMs: Double { ms(90) }

    /// How early or late a drone may be within its reservation.
    var slackMs: Double { ms(isVehicle ? 15 : 3) }

    /// The deviation at which a flight is reserved anew, before it has used up its slack.
    var toleranceMs: Double { max(Self.reactionMs, slackMs / 2) }
}

extension FleetSettings {
    /// Whether a drone has to wait for clearances.
    package func separates(_ drone: Drone) -> Bool { separates && !drone.outrunsClearances }

    func timeScale(of drone: Drone) -> Double { drone.timeScale ?? flightSpeed }
}

extension Drone {
    fileprivate var outrunsClearances: Bool { timeScale ?? 1 > TrafficLimits.timeScaleMax }

    /// Tells the dispatcher how fast the simulator runs. A clearance that was timed for another speed is void.
    package mutating func setTimeScale(_ scale: Double) {
        guard needsClearance || timeScale != nil, timeScale != scale else { return }
        timeScale = scale
        if outrunsClearances { needsClearance = false }
        if outrunsClearances || !isAirborne { clearance = nil }
    }
}
