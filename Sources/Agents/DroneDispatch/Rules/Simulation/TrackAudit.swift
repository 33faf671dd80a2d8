import Glibc

/// Measures how close drones came, from their sampled positions alone. It imports nothing of the planner, not even its geometry.
package struct TrackAudit {
    /// A drone's position in degrees, and its height in metres.
    package typealias Sample = (latitude: Double, longitude: Double, heightM: Double)

    private static let (horizontalM, verticalM) = (30.0, 10.0)
    /// Pairs that are farther apart at a sample, in metres, are not examined.
    private static let reachM = 200.0
    private static let metresPerDegree = 111_195.0

    /// How often two drones in the air came within 30 m horizontally and 10 m vertically.
    package private(set) var losses = 0
    /// The least horizontal distance of two drones in the air within 10 m vertically; nil if none came within reach.
    package private(set) var closestM: Double?
    /// The most drones that were in the air at once.
    package private(set) var airborneMax = 0
    /// The indices of the pairs that have come too close with the last sample.
    private(set) var newLosses: [[Int]] = []
    private var previous: [Sample] = []
    private var tooClose: Set<[Int]> = []

    package init() {}

    /// Takes the next positions of all drones, always in the same order. Between two samples a drone moves evenly.
    package mutating func add(_ samples: [Sample]) {
        defer { previous = samples }
        guard previous.count == samples.count else { return }
        let flying = samples.indices.filter { samples[$0].heightM > 0 || previous[$0].heightM > 0 }.sorted {
            samples[$0].latitude < samples[$1].latitude
        }
        airborneMax = max(airborneMax, flying.count)
        var pairs: Set<[Int]> = []
        for (rank, one) in flying.enumerated() {
            for other in flying[(rank + 1)...] {
                let end = Self.offset(samples[one], samples[other])
                if end.north > Self.reachM { break }
                guard abs(end.east) <= Self.reachM,
                    let metres = Self.approachM(from: Self.offset(previous[one], previous[other]), to: end)
                else { continue }
                closestM = min(closestM ?? metres, metres)
                if metres < Self.horizontalM { pairs.insert([one, other].sorted()) }
            }
        }
        newLosses = pairs.subtracting(tooClose).sorted { $0.lexicographicallyPrecedes($1) }
        losses += newLosses.count
        tooClose = pairs
    }

    private typealias Offset = (east: Double, north: Double, up: Double)

    private static func offset(_ a: Sample, _ b: Sample) -> Offset {
        let shrink: Double = cos(a.latitude * Double.pi / 180)
        return (
            (b.longitude - a.longitude) * metresPerDegree * shrink, (b.latitude - a.latitude) * metresPerDegree,
            b.heightM - a.heightM
        )
    }

    /// The least horizontal distance during the part of a step in which the heights are too close; nil if they never are.
    private static func approachM(from start: Offset, to end: Offset) -> Double? {
        let (east, north, up) = (end.east - start.east, end.north - start.north, end.up - start.up)
        guard min(start.up, end.up) < verticalM, max(start.up, end.up) > -verticalM else { return nil }
        let edges: [Double] = up == 0 ? [0, 1] : [-verticalM, verticalM].map { ($0 - start.up) / up }.sorted()
        let closing: Double = start.east * east + start.north * north
        let nearest: Double = -closing / max(1e-9, east * east + north * north)
        let share = min(1, edges[1], max(0, edges[0], nearest))
        return hypot(start.east + east * share, start.north + north * share)
    }
}
