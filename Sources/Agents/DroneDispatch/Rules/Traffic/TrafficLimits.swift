/// The bounds of ``TrafficControl``. Durations are in real milliseconds, so a fast simulator shortens most of them.
struct TrafficLimits: Sendable {
    /// The least time between two searches for one flight, and the least delay that counts as a deviation.
    static let reactionMs = 500.0
    /// A simulator writes a take-off within this time.
    static let writeDelayMs = 2_000.0

    private let flightSpeed: Double

    init(_ settings: FleetSettings) { flightSpeed = settings.flightSpeed }

    /// Converts seconds of flight.
    func ms(_ seconds: Double) -> Double { seconds * 1_000 / flightSpeed }

    /// How far ahead a departure is reserved.
    var horizonMs: Double { ms(600) }
    /// The pause after a search that found no slot.
    var retryMs: Double { max(Self.reactionMs, ms(5)) }
    /// A longer wait for a departure raises an alert.
    var congestedMs: Double { max(5_000, ms(300)) }
    /// The gain for which a drone is given another height than it has been told.
    var heightChangeCostMs: Double { ms(60) }
    /// The time that a vehicle is given to leave a site at which another one wants to land.
    var vacateMs: Double { ms(90) }

    /// How early or late a drone may be within its reservation.
    func slackMs(of drone: Drone) -> Double { ms(drone.isVehicle ? 15 : 4) }

    /// The deviation at which a flight is reserved anew, before it has used up its slack.
    func toleranceMs(of drone: Drone) -> Double { max(Self.reactionMs, slackMs(of: drone) / 2) }
}
