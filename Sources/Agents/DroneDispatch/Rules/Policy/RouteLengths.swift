/// The lengths of the ways to pick-ups, as far as they have been planned. Until then the straight line stands in as a lower bound.
///
/// Idle drones and waiting orders do not move, so one search serves many rounds.
package struct RouteLengths: Sendable {
    private struct Leg: Hashable {
        let from: GeoPoint
        let to: GeoPoint
    }

    /// The table starts over when it holds this many detours.
    private static let detoursMax = 20_000

    private let airspace: Airspace
    /// Infinity where there is no route. Clear straight lines are not stored.
    private var detours: [Leg: Double] = [:]
    /// How many more routes may be searched.
    package var searchesLeft = Int.max

    /// Starts with nothing planned.
    package init(_ airspace: Airspace) { self.airspace = airspace }

    /// The planned length, or else the straight one, in metres.
    func lowerBound(from: GeoPoint, to: GeoPoint) -> Double {
        detours[Leg(from: from, to: to)] ?? from.distance(to: to)
    }

    /// Whether ``lowerBound(from:to:)`` is the true length.
    func isExact(from: GeoPoint, to: GeoPoint) -> Bool {
        detours[Leg(from: from, to: to)] != nil || airspace.isClear(from, to)
    }

    /// Searches the route if it is unknown and a search is left. Returns whether it searched.
    @discardableResult
    mutating func plan(from: GeoPoint, to: GeoPoint) -> Bool {
        guard searchesLeft > 0, !isExact(from: from, to: to) else { return false }
        searchesLeft -= 1
        detours[Leg(from: from, to: to)] = airspace.distance(from: from, to: to) ?? .infinity
        return true
    }

    /// Allows the searches of a new round.
    mutating func beginRound(searches: Int) {
        searchesLeft = searches
        if detours.count >= Self.detoursMax { detours = [:] }
    }
}
