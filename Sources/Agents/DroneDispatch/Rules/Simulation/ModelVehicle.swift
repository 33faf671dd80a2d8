/// The true state of a simulated vehicle. It knows the fleet only through the responses to its reports.
package struct ModelVehicle: Sendable {
    /// What an autopilot does by itself.
    package enum Reflex: Sendable, CaseIterable {
        case hovers, fliesOn, returns
    }

    /// The percent of the battery that a second in the air takes, and that a second at a charge point brings.
    private static let (drainPercent, chargePercent) = (0.035, 0.5)
    /// An autopilot that hovers by itself lands at this level.
    private static let criticalPercent = 12.0
    /// The seconds for which it hovers before it returns.
    private static let returnSeconds = 8

    package var position: GeoPoint
    package var battery = 100.0
    package var rates = VerticalRates(climb: 2.5, descent: 2, landing: 2)
    /// Whether it tells the fleet its rates.
    package var registersRates = true
    /// Its true cruise speed. The fleet expects 16 m/s.
    package var speedMps = 16.0
    /// The time for which it stays on the ground after a pick-up or a drop-off.
    package var groundSeconds = 0
    /// Above ground.
    package private(set) var heightM = 0.0
    /// Nil while it follows its missions.
    private(set) var reflex: Reflex?
    /// The waypoints to its next landing.
    private(set) var route: [GeoPoint] = []
    private(set) var isCruising = false
    private var levelM = 0.0
    private var home: GeoPoint
    private var pauseSeconds = 0

    /// A vehicle on the ground.
    package init(at position: GeoPoint) { (self.position, home) = (position, position) }

    /// From this height on, the fleet keeps it apart from others.
    var isFlying: Bool { heightM >= 3 }

    var report: VehicleReport {
        var report = VehicleReport(position: position, battery: battery)
        (report.altitudeM, report.speed) = (heightM, isCruising ? speedMps : 0)
        report.state = reflex == nil ? .normal : .failsafe
        return report
    }

    func isAt(_ place: GeoPoint) -> Bool { position.distance(to: place) <= 15 }

    mutating func follow(_ route: [GeoPoint], atM levelM: Double) { (self.route, self.levelM) = (route, levelM) }

    mutating func handleParcel() { (pauseSeconds, route) = (groundSeconds, []) }

    mutating func charge() { battery = min(100, battery + Self.chargePercent) }

    /// Hands the vehicle to its autopilot, or back to the fleet. A landing is not given up for a return.
    mutating func setReflex(_ reflex: Reflex?) {
        self.reflex = reflex
        guard let reflex else {
            pauseSeconds = 0
            return
        }
        if reflex == .hovers || heightM == 0 {
            route = []
            return
        }
        guard reflex == .returns, route.last.map(isAt) != true else { return }
        (route, levelM, pauseSeconds) = ([home], max(heightM, 60), Self.returnSeconds)
    }

    /// Lets one second pass.
    mutating func step() {
        isCruising = false
        if heightM > 0 { battery = max(0, battery - Self.drainPercent) } else { home = position }
        guard pauseSeconds == 0 else {
            pauseSeconds -= 1
            return
        }
        guard let end = route.last else {
            if !isFlying || (reflex != nil && battery < Self.criticalPercent) { descend(toM: 0) }
            return
        }
        if isAt(end) {
            if heightM > 0 { position = end }
            return descend(toM: 0)
        }
        if heightM < levelM {
            heightM = min(levelM, heightM + rates.climb)
            return
        }
        if heightM > levelM { return descend(toM: levelM) }
        isCruising = true
        var leftM = speedMps
        while route.count > 1, case let metres = position.distance(to: route[0]), metres <= leftM {
            (position, leftM) = (route.removeFirst(), leftM - metres)
        }
        position = position.stepped(towards: route[0], metres: leftM)
    }

    private mutating func descend(toM floorM: Double) {
        heightM = max(floorM, heightM - (heightM > 10 ? rates.descent : rates.landing))
        if heightM == 0 { route = [] }
    }
}
