/// A named part of the city.
package struct Zone: Sendable, Hashable {
    /// A short stable id, unique in its city.
    package var id: String
    /// What people call it.
    package var name: String
    /// Its border.
    package var polygon: GeoPolygon

    /// Makes a zone from its parts.
    package init(id: String, name: String, polygon: GeoPolygon) {
        self.id = id
        self.name = name
        self.polygon = polygon
    }
}

/// A place where drones land and charge.
package struct ChargePoint: Sendable, Hashable {
    /// A short stable id, unique in its city.
    package var id: String
    /// Where it stands.
    package var position: GeoPoint
    /// Drones that charge there at the same time; the others queue. Nil: a share of the fleet, see
    /// ``FleetSettings/chargingPlaces(at:in:fleet:)``.
    package var places: Int?

    /// Makes a charge point from its parts.
    package init(id: String, position: GeoPoint, places: Int? = nil) {
        self.id = id
        self.position = position
        self.places = places
    }
}

/// The reason why no drone can serve a place or a way.
package struct Blockage: Sendable, Hashable {
    /// A stable word: `outside_city`, `no_fly` or `no_way` if the cause is permanent, and `area_closed` if it is temporary.
    package var reason: String
    /// The area over the place; nil if areas block the way.
    package var area: NoFlyArea?
    /// When that area opens; nil if that is not known.
    package var untilMs: Int64?

    fileprivate static let closed = "area_closed"

    /// An order waits for a temporary cause to end, and fails for a permanent one.
    package var isTemporary: Bool { reason == Self.closed }
}

/// The ground a fleet works over, and its airspace at one time.
package struct City: Sendable {
    /// Orders outside are not taken.
    package let bounds: GeoBounds
    /// The zones; a point in none of them is still served when it is inside ``bounds``.
    package var zones: [Zone]
    /// Where drones charge; at least one, or nothing can be delivered.
    package var chargePoints: [ChargePoint]
    /// All no-fly areas, whether or not they are in force.
    package let areas: [NoFlyArea]
    /// The areas that are active or will be within the lead time, including those above the cruise.
    package private(set) var inForce: [NoFlyArea] = []
    /// The routes around the areas in force.
    package private(set) var airspace: Airspace
    /// The next time at which an area comes into force, becomes temporary or ends; nil if none ever does.
    package private(set) var nextChangeMs: Int64?
    /// The routes around the permanent areas in force.
    private var permanentAirspace: Airspace
    /// The routes at each higher level at which other areas block the cruise than at the level below.
    private var upperAirspaces: [Airspace] = []
    /// The wind that an operator has set.
    package var wind = Wind()
    /// The time for which the areas in force were chosen; nil if all of them are.
    package let atMs: Int64?

    /// Makes a city from its parts.
    /// - Parameter atMs: the time that decides which areas are in force. Without it, all of them are.
    package init(
        bounds: GeoBounds, zones: [Zone], chargePoints: [ChargePoint], areas: [NoFlyArea],
        rules: AirspaceRules = AirspaceRules(), atMs: Int64? = nil
    ) {
        self.init(
            bounds: bounds, zones: zones, chargePoints: chargePoints, areas: areas, rules: rules, atMs: atMs,
            reusing: [])
    }

    private init(
        bounds: GeoBounds, zones: [Zone], chargePoints: [ChargePoint], areas: [NoFlyArea], rules: AirspaceRules,
        atMs: Int64?, reusing planned: [Airspace]
    ) {
        self.bounds = bounds
        self.zones = zones
        self.chargePoints = chargePoints
        self.areas = areas
        self.atMs = atMs
        var (inForce, permanent) = ([NoFlyArea](), [NoFlyArea]())
        for area in areas {
            let state = area.state(atMs: atMs, leadMs: rules.leadMs)
            if state.isInForce { inForce.append(area) }
            if state.isPermanent { permanent.append(area) }
            if let change = state.changesAtMs { nextChangeMs = min(change, nextChangeMs ?? change) }
        }
        self.inForce = inForce
        if Self.sizeProblem(of: areas, within: bounds) != nil {
            // `problem` refuses this city. Closing all of it is quick, and safe if the caller does not ask.
            inForce = [NoFlyArea(id: "", name: "", shapes: [.polygon(GeoPolygon(bounds.corners), holes: [])])]
            permanent = inForce
        }
        func plan(_ areas: [NoFlyArea], _ rules: AirspaceRules, reusing planned: [Airspace]) -> Airspace {
            let relevant = areas.filter { rules.effect(of: $0.band) != .none }
            return planned.first { $0.rules == rules && $0.areas == relevant }
                ?? Airspace(relevant, within: bounds, rules: rules)
        }
        permanentAirspace = plan(permanent, rules, reusing: planned)
        airspace = plan(inForce, rules, reusing: [permanentAirspace] + planned)
        var below = rules
        for level in rules.levelsM.dropFirst() {
            var raised = rules
            raised.cruiseAltitudeM = level
            if inForce.contains(where: { raised.effect(of: $0.band) != below.effect(of: $0.band) }) {
                upperAirspaces.append(plan(inForce, raised, reusing: planned))
            }
            below = raised
        }
    }

    // MARK: Heights

    /// The routes for a cruise at one of the levels.
    package func airspace(atM level: Double) -> Airspace {
        let layer = layer(atM: level)
        return layer == 0 ? airspace : upperAirspaces[layer - 1]
    }

    /// Levels with the same layer have the same routes. That of the cruise altitude is 0.
    package func layer(atM level: Double) -> Int { upperAirspaces.count { $0.rules.cruiseAltitudeM <= level } }

    // MARK: Time

    /// The city at another time. Routes are prepared again only if other areas are in force then.
    package func at(_ nowMs: Int64) -> City {
        if let atMs, atMs <= nowMs, nowMs < nextChangeMs ?? .max { return self }
        return with(atMs: nowMs)
    }

    /// The city with other areas or rules.
    package func with(areas: [NoFlyArea]? = nil, rules: AirspaceRules? = nil, atMs: Int64) -> City {
        var city = City(
            bounds: bounds, zones: zones, chargePoints: chargePoints, areas: areas ?? self.areas,
            rules: rules ?? airspace.rules, atMs: atMs, reusing: [airspace, permanentAirspace] + upperAirspaces)
        city.wind = wind
        return city
    }

    /// The next period of each area over a place in which no drone lands there, with the lead time.
    package func closedPeriodsMs(at point: GeoPoint, fromMs: Int64) -> [Range<Int64>] {
        let rules = airspace.rules
        return areas.compactMap { area in
            guard let startMs = area.validity.nextActive(fromMs: fromMs), startMs > fromMs,
                rules.effect(of: area.band) != .none, area.contains(point)
            else { return nil }
            return startMs - rules.leadMs..<(area.validity.nextInactive(fromMs: startMs, leadMs: rules.leadMs) ?? .max)
        }
    }

    /// Whether an area that matters to the fleet is in force and will open again.
    package var hasTemporaryAreas: Bool { airspace.areas.count != permanentAirspace.areas.count }

    /// The city with the routes that it has when all temporary areas are open.
    package var permanent: City {
        var city = self
        city.airspace = permanentAirspace
        city.inForce = permanentAirspace.areas
        return city
    }

    /// The borders of all areas in force, if each is a plain polygon and they have at most `cornersMax` corners together.
    package func plainBorders(cornersMax: Int) -> [GeoPolygon]? {
        var (borders, corners) = ([GeoPolygon](), 0)
        for area in airspace.areas {
            guard area.band == AltitudeBand(), area.shapes.count == 1,
                case .polygon(let border, let holes) = area.shapes[0], holes.isEmpty
            else { return nil }
            corners += border.corners.count
            guard corners <= cornersMax else { return nil }
            borders.append(border)
        }
        return borders
    }

    // MARK: Places and ways

    /// The first zone in order that holds the point; nil outside all of them.
    package func zone(at point: GeoPoint) -> Zone? {
        zones.first { $0.polygon.contains(point) }
    }

    /// Why no order can begin or end at a place; nil where one can.
    package func blockage(at point: GeoPoint) -> Blockage? {
        guard bounds.contains(point) else { return Blockage(reason: "outside_city") }
        guard airspace.isForbidden(point) else { return nil }
        if let area = permanentAirspace.areas(at: point).first { return Blockage(reason: "no_fly", area: area) }
        return airspace.areas(at: point).map { area in
            let untilMs = area.state(atMs: atMs, leadMs: airspace.rules.leadMs).changesAtMs
            return Blockage(reason: Blockage.closed, area: area, untilMs: untilMs)
        }.max { $0.untilMs ?? .max < $1.untilMs ?? .max }
    }

    /// Why no drone can take off at one place and fly to another; nil if one can. A permanent cause comes first.
    package func blockage(from: GeoPoint, to: GeoPoint) -> Blockage? {
        guard let start = blockage(at: from) else { return blockage(ofWayFrom: from, to: to) }
        guard start.isTemporary else { return start }
        return permanent.blockage(ofWayFrom: from, to: to) ?? start
    }

    /// Why a drone in the air cannot fly to a place and land there; nil if it can. A permanent cause comes first.
    package func blockage(ofWayFrom from: GeoPoint, to: GeoPoint) -> Blockage? {
        let end = blockage(at: to)
        if let end, !end.isTemporary { return end }
        if end == nil, airspace.route(from: from, to: to) != nil { return nil }
        guard hasTemporaryAreas, permanentAirspace.route(from: from, to: to) != nil else {
            return Blockage(reason: "no_way")
        }
        return end ?? Blockage(reason: Blockage.closed)
    }

    // MARK: Charge points

    /// The charge points under no area in force.
    package var openChargePoints: [ChargePoint] { chargePoints.filter { !airspace.isForbidden($0.position) } }

    /// Where a drone goes to charge.
    package func chargePoint(for drone: Drone) -> ChargePoint? {
        // The point that it was sent to may have been removed or closed since.
        let wanted = drone.sentToID ?? (drone.isAtCharge ? drone.chargePointID : nil)
        return wanted.flatMap { id in chargePoints.first { $0.id == id && !airspace.isForbidden($0.position) } }
            ?? nearestChargePoint(to: drone.position)?.chargePoint
    }

    /// The open charge point with the shortest route to it, in metres; of two equally near the one with the smaller id. Where no route
    /// leads to any, the nearest by air.
    package func nearestChargePoint(to point: GeoPoint) -> (chargePoint: ChargePoint, distanceM: Double)? {
        let byAir = chargePoints.indices.map { (index: $0, metres: point.distance(to: chargePoints[$0].position)) }
            .sorted {
                $0.metres != $1.metres ? $0.metres < $1.metres : chargePoints[$0.index].id < chargePoints[$1.index].id
            }
        var best: (chargePoint: ChargePoint, distanceM: Double)?
        // No route is shorter than the way by air.
        for (index, metres) in byAir where metres <= best?.distanceM ?? .infinity {
            let candidate = chargePoints[index]
            guard let routeM = airspace.distance(from: point, to: candidate.position) else { continue }
            if let best, (best.distanceM, best.chargePoint.id) < (routeM, candidate.id) { continue }
            best = (candidate, routeM)
        }
        return best
            ?? byAir.first { !airspace.isForbidden(chargePoints[$0.index].position) }.map {
                (chargePoints[$0.index], $0.metres)
            }
    }
}

/// Two cities are equal if they have the same parts and the same areas in force, whatever their times.
extension City: Hashable {
    /// Ignores the time itself, so a difference means that the airspace or the ground has changed.
    package static func == (a: City, b: City) -> Bool {
        a.bounds == b.bounds && a.zones == b.zones && a.chargePoints == b.chargePoints && a.areas == b.areas
            && a.inForce == b.inForce && a.permanentAirspace.areas.count == b.permanentAirspace.areas.count
            && a.airspace.rules == b.airspace.rules && a.wind == b.wind
    }

    /// Hashes only a few parts, because the areas can be large.
    package func hash(into hasher: inout Hasher) {
        hasher.combine(bounds)
        hasher.combine(chargePoints)
        hasher.combine(inForce.count)
    }
}

extension NoFlyArea {
    /// An area with a zone's border that applies always and at all heights.
    package init(_ zone: Zone) {
        self.init(id: zone.id, name: zone.name, shapes: [.polygon(zone.polygon, holes: [])])
    }
}
