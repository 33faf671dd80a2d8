import Glibc

/// The memory that the checks of a vehicle's reports need. It is stored with the vehicle, so any gateway can take the next report.
package struct FlightLog: Sendable, Hashable, Codable {
    /// The last report in which the vehicle had got nearer to its stop.
    struct Progress: Sendable, Hashable, Codable {
        var remainingM: Double
        var altitudeM: Double
        var atMs: Int64
    }

    var cruise: ObservedCruise?
    var progress: Progress?
    /// The last of the reports that arrived after a newer one.
    var backlog: Fix?

    package init() {}
}

/// A reported position.
struct Fix: Sendable, Hashable, Codable {
    private let lat: Double
    private let lon: Double
    /// 0 on the ground, and for a vehicle that reports no height.
    let altitudeM: Double
    let atMs: Int64

    init(_ position: GeoPoint, altitudeM: Double, atMs: Int64) {
        (lat, lon, self.altitudeM, self.atMs) = (position.latitude, position.longitude, altitudeM, atMs)
    }

    var position: GeoPoint { GeoPoint(latitude: lat, longitude: lon) }
}

/// How a vehicle's cruise compares with the plan. The sums fade with the distance flown.
struct ObservedCruise: Sendable, Hashable, Codable {
    private static let memoryM = 2_000.0
    /// A shorter flight is mostly acceleration and rounding.
    private static let evidenceMinM = 300.0
    /// Autopilots report whole percents.
    private static let roundingPercent = 1.0
    private static let factorMax = 6.0

    private var metres = 0.0
    /// The metres that the planned speed would have covered in the same time.
    private var plannedM = 0.0
    private var usedPercent = 0.0
    private var plannedPercent = 0.0
    private var course = 0.0

    /// Adds the flight between two reports.
    /// - Parameters:
    ///   - slowdown: the planned ground speed divided by the reported one.
    ///   - used: nil without a battery level; the power then counts as planned.
    mutating func add(from: GeoPoint, to: GeoPoint, slowdown: Double, used: Double?, planned: Double) {
        let (step, slowdown) = (from.distance(to: to), min(Self.factorMax, slowdown))
        let used = used ?? planned * slowdown
        // A sudden drop corrects the level, and says nothing about the consumption.
        guard step > 0, used <= planned * Self.factorMax + 2 * Self.roundingPercent else { return }
        let kept = exp(-step / Self.memoryM)
        (metres, plannedM) = (metres * kept + step, plannedM * kept + step * slowdown)
        (usedPercent, plannedPercent) = (usedPercent * kept + used, plannedPercent * kept + planned)
        course = from.bearing(to: to)
    }

    /// The factor by which the cruise takes longer than planned.
    var slowdown: Double { metres < Self.evidenceMinM ? 1 : plannedM / metres }

    /// The factor by which a cruise on a bearing takes more energy than planned; at least 1.
    ///
    /// The share that the low ground speed explains is taken for a headwind, and does not apply to the way back.
    func energyFactor(bearing: Double) -> Double {
        guard metres >= Self.evidenceMinM, plannedPercent > 0 else { return 1 }
        let whole = min(
            Self.factorMax,
            max(1, (usedPercent - Self.roundingPercent) / plannedPercent, min(slowdown, usedPercent / plannedPercent)))
        let wind = min(whole, max(1, slowdown))
        return whole / wind * (1 + (wind - 1) * (1 + cos((bearing - course).radians)) / 2)
    }
}
