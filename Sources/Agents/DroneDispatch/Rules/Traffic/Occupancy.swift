/// Where a drone is or may be, whatever it is cleared for.
///
/// It follows from the drone's document alone. Every dispatcher therefore finds the same, until the vehicle reports otherwise or an
/// operator moves or removes it.
struct Occupancy: Sendable, Equatable {
    /// A flight that a vehicle may make without an order.
    private struct Way: Equatable {
        var start: GeoPoint
        var route: [GeoPoint]
        var altitudeM: Double
        var delaySeconds = 0.0
    }

    /// A vehicle with a leg is silent after this time without a report, in ms: well before it has used up its slack.
    private static let overdueMs: Int64 = 5_000
    /// The seconds of flight after its last report at which a silent vehicle is expected to stop or to turn.
    private static let turnSeconds = [6.0, 4, 2, 0]
    /// The usual time from the loss of a link to the return flight.
    private static let returnSeconds = 10.0
    /// How far ahead the course of a vehicle is followed that a pilot or a failsafe steers.
    private static let courseSeconds = 20.0

    /// The place at which it stands.
    private(set) var pad: GeoPoint?
    /// Whether it may be in the air and cannot be counted on to follow a clearance.
    private(set) var isStray = false
    /// Whether it is stray because its reports have stopped.
    private(set) var isSilent = false
    private var heardMs: Int64 = 0
    /// The places at which it may hover, and descend when its battery is low.
    private var stops: [GeoPoint] = []
    private var ways: [Way] = []
    /// The place to which its present course leads, while it reports.
    private var ahead: GeoPoint?

    init(of drone: Drone, in city: City, nowMs: Int64, mutation: TrafficMutation?) {
        let isGone = drone.fault == .silent && (!drone.isVehicle || mutation == .forgetsSilentOnGround)
        if !drone.isAirborne, !isGone { pad = drone.position }
        guard drone.isVehicle, drone.isAirborne || drone.leg != nil else { return }
        heardMs = drone.leg?.heardMs ?? drone.updatedAtMs
        isSilent = nowMs - heardMs >= Self.overdueMs || drone.fault == .silent || drone.has(.silent)
        isStray = isSilent || drone.isOverruled || (drone.isAirborne && !drone.hasErrand)
        guard isStray, !(isSilent && mutation == .forgetsSilentInAir) else { return }
        stops = [drone.position]
        if isSilent || mutation != .forgetsRouteInFailsafe { addWays(of: drone, in: city) }
    }

    /// The places at which a stray vehicle may land.
    var landings: [GeoPoint] { stops + ways.compactMap(\.route.last) }

    private mutating func addWays(of drone: Drone, in city: City) {
        let (position, cruiseM) = (drone.position, city.airspace.rules.cruiseAltitudeM)
        if !isSilent { ahead = position.moved(byM: drone.speed * Self.courseSeconds, bearing: drone.heading) }
        let rest = drone.leg?.rest(from: position) ?? []
        if let leg = drone.leg, let next = rest.first {
            ways.append(Way(start: position, route: rest, altitudeM: leg.altitudeM))
            if isSilent { stops = Self.turnSeconds.map { position.stepped(towards: next, metres: $0 * drone.speed) } }
        }
        // A stream may have brought it a clearance after its last report, and release 0.3.0 stored no leg.
        if isSilent, let clearance = drone.clearance, clearance.departureMs.lowerBound < heardMs + Self.overdueMs,
            clearance.altitudeM != drone.leg?.altitudeM || rest.last.flatMap(drone.clearance(to:)) == nil
        {
            let route = city.airspace(atM: clearance.altitudeM).route(from: position, to: clearance.target)
            ways.append(Way(start: position, route: route ?? [clearance.target], altitudeM: clearance.altitudeM))
        }
        guard let home = drone.leg?.home, isSilent || drone.isOverruled else { return }
        var covered: GeoPoint?
        for stop in stops where covered.map({ stop.distance(toLineFrom: $0, to: home) > 5 }) ?? true {
            ways.append(
                Way(
                    start: stop, route: [home], altitudeM: max(cruiseM, drone.altitudeM),
                    delaySeconds: isSilent ? Self.returnSeconds : 0))
            covered = stop
        }
    }

    /// The air that other flights have to avoid; none unless the vehicle is stray.
    func passages(along path: FlightPath) -> [Passage] {
        guard let first = stops.first else { return [] }
        let (drone, sinceMs) = (path.drone, Double(heardMs))
        let levelM = drone.leg?.altitudeM ?? path.heightM
        func lasting(_ passages: [Passage], _ kind: Passage.Kind, heightsM: (Double, Double)) -> [Passage] {
            passages.map { $0.lasting(as: kind, fromMs: sinceMs, heightsM: heightsM) }
        }
        let near = path.cruise(from: drone.position, along: [first], at: levelM, startMs: sinceMs)
        var passages = lasting(near, .likely, heightsM: (path.heightM, path.heightM))
        passages += lasting(near, .possible, heightsM: (0, max(path.heightM, levelM)))
        for way in ways {
            let flight = path.flight(
                from: way.start, along: way.route, at: way.altitudeM,
                startMs: sinceMs + path.limits.ms(way.delaySeconds))
            // A vehicle that was changing its height may have stopped at any in between.
            passages += lasting(flight.cruise, .possible, heightsM: (way.altitudeM, levelM))
            passages += lasting([flight.descent[0]], .possible, heightsM: (0, max(way.altitudeM, levelM)))
            passages += ([flight.climb] + flight.cruise + flight.descent).map { $0.with(kind: .predicted) }
        }
        guard let ahead else { return passages }
        return passages
            + path.cruise(from: drone.position, along: [ahead], at: path.heightM, startMs: sinceMs).map {
                $0.with(kind: .predicted)
            }
    }
}

extension Drone {
    /// Whether a failsafe or a pilot may keep it from following its mission.
    var isOverruled: Bool { has(.failsafe) || has(.pilotControl) }
}
