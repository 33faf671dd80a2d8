package import DroneDispatchRules

/// The route between two places, or the reason why there is none.
package struct RouteDocument: Encodable, Sendable, Hashable {
    /// The waypoints from the start to the end; empty if there is no route.
    package var route: [PositionDocument] = []
    /// Metres along the route.
    package var length: Double?
    /// The word that a delivery between these places would have as its `reason`.
    package var reason: String?
    /// The reason as a sentence.
    package var detail: String?
    /// When the area that is in the way opens, if that is known.
    package var until: Moment?

    /// Plans the route between two places, or records what blocks it.
    package init(in city: City, from: GeoPoint, to: GeoPoint) {
        let blockage = city.blockage(from: from, to: to)
        if blockage == nil, let waypoints = city.airspace.route(from: from, to: to) {
            route = ([from] + waypoints).map(PositionDocument.init)
            length = from.length(along: waypoints).rounded(decimals: 1)
            return
        }
        reason = blockage?.reason ?? "no_way"
        until = blockage?.untilMs.map { Moment($0) }
        if let area = blockage?.area {
            let place =
                area.contains(from) ? "the start lies in" : area.contains(to) ? "the end lies in" : "it is blocked by"
            detail = "\(place) the \(area.isClosure ? "closed" : "no-fly") area \(area.name)"
        } else if !city.bounds.contains(from) || !city.bounds.contains(to) {
            detail = "the \(city.bounds.contains(from) ? "end" : "start") lies outside the city's bounds"
        } else {
            let kind = blockage?.isTemporary == true ? "temporary" : "no-fly"
            detail = "\(kind) areas and their margins separate the start from the end"
        }
    }
}
