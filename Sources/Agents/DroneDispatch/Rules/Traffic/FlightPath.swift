/// Cuts a drone's flights into passages, and prices them, at the drone's own speeds.
struct FlightPath {
    let drone: Drone
    let settings: FleetSettings
    let city: City
    let plane: Plane

    var limits: TrafficLimits { TrafficLimits(of: drone, settings) }
    var here: Vector { plane.vector(drone.position) }
    private var rates: VerticalRates { drone.rates ?? settings.rates }

    /// A vehicle that flies and reports no height is taken to be at the one that it was given.
    var heightM: Double {
        guard drone.isAirborne else { return 0 }
        return drone.altitudeM > 0 ? drone.altitudeM : drone.clearance?.altitudeM ?? settings.cruiseAltitudeM
    }

    /// A flight from the drone's height to a landing at the end of the route.
    func flight(from start: GeoPoint, along route: [GeoPoint], at level: Double, startMs: Double) -> (
        climb: Passage, cruise: [Passage], descent: [Passage]
    ) {
        var climb = vertical(at: plane.vector(start), from: heightM, to: level, startMs: startMs)
        if !drone.isAirborne { climb.kind = .takeOff }
        let cruise = cruise(from: start, along: route, at: level, startMs: climb.endMs)
        let arrivalMs = cruise.last?.endMs ?? climb.endMs
        return (climb, cruise, descent(at: plane.vector(route.last ?? start), from: level, startMs: arrivalMs))
    }

    func hover(atM level: Double, startMs: Double, forMs: Double) -> Passage {
        var hover = vertical(at: here, from: level, to: level, startMs: startMs)
        hover.endMs += forMs
        return hover
    }

    /// One passage, or two if the drone slows down near the ground.
    func descent(at place: Vector, from level: Double, startMs: Double) -> [Passage] {
        guard rates.landing != rates.descent, level > VerticalRates.landingM else {
            return [vertical(at: place, from: level, to: 0, startMs: startMs)]
        }
        let upper = vertical(at: place, from: level, to: VerticalRates.landingM, startMs: startMs)
        return [upper, vertical(at: place, from: VerticalRates.landingM, to: 0, startMs: upper.endMs)]
    }

    func turnaround(after descent: [Passage]) -> Passage {
        let last = descent[descent.count - 1]
        var passage = vertical(
            at: last.track.b, from: 0, to: settings.cruiseAltitudeM + AirspaceRules.levelStepM, startMs: last.endMs)
        (passage.kind, passage.heightsM) = (.turnaround, (0, 0))
        passage.endMs += 2 * passage.slackMs
        return passage
    }

    /// A drone that is slower than planned now is expected to stay so.
    func cruise(from start: GeoPoint, along route: [GeoPoint], at level: Double, startMs: Double) -> [Passage] {
        let airspeed = settings.profile(of: drone).cruiseSpeedMps
        let expected = city.wind.groundSpeed(from: start, to: route.first ?? start, airspeed: airspeed)
        let pace = drone.isAirborne && drone.speed >= expected / 4 ? min(2, drone.speed / expected) : 1
        var (passages, timeMs) = ([Passage](), startMs)
        let limits = limits
        for (from, to) in zip([start] + route, route) {
            let metres = from.distance(to: to)
            let count = max(1, (min(metres, TrafficLimits.routeMaxM) / Passage.lengthMaxM).rounded(.up))
            let stepMs = limits.ms(
                metres / count / pace / city.wind.groundSpeed(from: from, to: to, airspeed: airspeed))
            let step = (plane.vector(to) - plane.vector(from)) * (1 / count)
            for index in 0..<Int(count) {
                let start = plane.vector(from) + step * Double(index)
                passages.append(
                    Passage(
                        track: Capsule(a: start, b: start + step), heightsM: (level, level), startMs: timeMs,
                        endMs: timeMs + stepMs, slackMs: limits.slackMs))
                timeMs += stepMs
            }
        }
        return passages
    }

    /// How long the drone could hover, and still land at the end of the route with a share of its reserve.
    func spareSeconds(after route: [GeoPoint], at level: Double, keeping share: Double) -> Double {
        var raised = settings
        raised.cruiseAltitudeM = level
        let (energy, profile) = (EnergyModel(raised), settings.profile(of: drone))
        let target = route.last ?? drone.position
        let metres =
            drone.position.length(along: route)
            * city.wind.stretch(from: drone.position, to: target, airspeed: profile.cruiseSpeedMps)
            * (drone.log.cruise?.energyFactor(bearing: drone.position.bearing(to: target)) ?? 1)
        let left =
            drone.battery - settings.reservePercent * share
            - energy.percent(drone, metres: metres, payloadKg: drone.carriedKg, altitudeM: heightM)
        return energy.wattHours(profile, percent: left) * 3_600
            / max(1, energy.power(profile, .cruise, payloadKg: drone.carriedKg))
    }

    private func vertical(at place: Vector, from: Double, to: Double, startMs: Double) -> Passage {
        let seconds = abs(to - from) / (to > from ? rates.climb : to > 0 ? rates.descent : rates.landing)
        return Passage(
            track: Capsule(at: place), heightsM: (from, to), startMs: startMs, endMs: startMs + limits.ms(seconds),
            slackMs: limits.slackMs)
    }
}
