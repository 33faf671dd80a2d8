import Glibc

/// A wind that is the same over the whole city and at all heights.
package struct Wind: Sendable, Hashable {
    /// The speeds that may be set, in metres per second.
    package static let speedRangeMps = 0.0...60.0
    /// Keeps times finite in a wind that is faster than the drone.
    private static let groundSpeedMinMps = 0.5

    /// The mean speed, without gusts.
    package let speedMps: Double
    /// The direction from which it blows, in degrees clockwise from north.
    package let fromDegrees: Double

    /// The default is still air.
    package init(speedMps: Double = 0, fromDegrees: Double = 0) {
        self.speedMps = speedMps
        self.fromDegrees = fromDegrees
    }

    /// Solves the wind triangle for a drone that keeps its airspeed and its track.
    func groundSpeed(from: GeoPoint, to: GeoPoint, airspeed: Double) -> Double {
        guard speedMps > 0 else { return airspeed }
        let angle = (from.bearing(to: to) - fromDegrees).radians
        let (head, cross) = (speedMps * cos(angle), speedMps * sin(angle))
        guard abs(cross) < airspeed else { return Self.groundSpeedMinMps }
        return max(Self.groundSpeedMinMps, (airspeed * airspeed - cross * cross).squareRoot() - head)
    }

    /// The factor by which a plan lengthens a cruise. It is at least 1, because no plan may depend on a tailwind.
    func stretch(from: GeoPoint, to: GeoPoint, airspeed: Double) -> Double {
        max(1, airspeed / groundSpeed(from: from, to: to, airspeed: airspeed))
    }
}
