import DroneDispatchRules
import Testing
import Wire

/// Seeded random cities, checked against the original geometry.
struct RoutePropertyTests {
    /// A city with overlapping areas. The seed also chooses its latitude and margin.
    private struct Trial {
        var random: RandomAreas<SplitMix64>
        let airspace: Airspace
        let oracle: RouteOracle
        let marginM: Double

        init(seed: Int, areas count: Int, sideM: Double) {
            let center = GeoPoint(latitude: [45, -34, 0, 69][seed % 4], longitude: 7)
            random = RandomAreas(center: center, sideM: sideM, using: SplitMix64(seed: UInt64(seed)))
            marginM = [30, 5, 60][seed % 3]
            let areas = random.areas(count: count, radiusM: 40...300)
            airspace = Airspace(areas, within: random.bounds, rules: AirspaceRules(marginM: marginM))
            oracle = RouteOracle(areas)
        }

        mutating func place(clearBy metres: Double = 0) -> GeoPoint {
            while true {
                let place = random.place()
                if oracle.clearance(place) > metres { return place }
            }
        }
    }

    @Test(arguments: 0..<6) func routesKeepTheMarginAndStayInTheBounds(seed: Int) {
        var trial = Trial(seed: seed, areas: 30, sideM: 2_500)
        var detours = 0
        for _ in 0..<25 {
            let (from, to) = (trial.place(), trial.place())
            guard let route = trial.airspace.route(from: from, to: to) else { continue }
            #expect(route.last == to && route.allSatisfy(trial.random.bounds.contains))
            if route.count > 1 { detours += 1 }
            for (a, b) in zip([from] + route, route) where trial.oracle.clearance(a, b) < trial.marginM - 0.01 {
                // Only the short leg of an end within the margin may be nearer.
                let endM = min(trial.oracle.clearance(a), trial.oracle.clearance(b))
                #expect((a == from || b == to) && endM < trial.marginM + 4, "\(from) to \(to)")
                #expect(a.distance(to: b) < 3 * trial.marginM + 16)
                #expect(trial.oracle.clearance(a, b) > min(endM, trial.marginM / 2) - 0.5)
            }
        }
        #expect(detours >= 8)
    }

    /// The planner may use up to 7 m more than the margin, so the reference keeps 8 m more.
    @Test(arguments: 0..<6) func routesAreNoLongerThanTheReference(seed: Int) {
        var trial = Trial(seed: seed, areas: 6, sideM: 1_200)
        let widerM = trial.marginM + 8
        var compared = 0
        for _ in 0..<200 where compared < 2 {
            let (from, to) = (trial.place(clearBy: widerM), trial.place(clearBy: widerM))
            guard trial.oracle.clearance(from, to) == 0,
                let referenceM = trial.oracle.referenceM(
                    from: from, to: to, marginM: widerM, within: trial.random.bounds)
            else { continue }
            #expect(trial.airspace.distance(from: from, to: to) ?? .infinity <= referenceM, "\(from) to \(to)")
            compared += 1
        }
        #expect(compared == 2)
    }

    /// The simulator plans again after every step, from a position with seven decimals.
    @Test(arguments: 0..<3) func aDroneThatKeepsReplanningArrives(seed: Int) throws {
        var trial = Trial(seed: seed, areas: 12, sideM: 1_500)
        func rounded(_ degrees: Double) -> Double { (degrees * 1e7).rounded() / 1e7 }
        for _ in 0..<10 {
            var (at, to) = (trial.place(), trial.place())
            guard let plannedM = trial.airspace.distance(from: at, to: to) else { continue }
            var flownM = 0.0
            for _ in 0..<1_000 where at.distance(to: to) > 0.5 {
                let next = at.stepped(towards: try #require(trial.airspace.route(from: at, to: to)?.first), metres: 12)
                flownM += at.distance(to: next)
                at = GeoPoint(latitude: rounded(next.latitude), longitude: rounded(next.longitude))
            }
            #expect(at.distance(to: to) <= 0.5 && flownM < plannedM + 5, "\(flownM) of \(plannedM) m to \(to)")
        }
    }

    @Test(arguments: 0..<3) func fencesCoverTheAreasNearARouteAndNotTheRoute(seed: Int) {
        var trial = Trial(seed: seed, areas: 12, sideM: 1_500)
        let cornersMax = [4, 8, 20][seed]
        var covered = 0
        for _ in 0..<5 {
            let (from, to) = (trial.place(), trial.place())
            guard let route = trial.airspace.route(from: from, to: to) else { continue }
            let legs = Array(zip([from] + route, route))
            let fences = trial.airspace.fences(near: [from] + route, withinM: 300, cornersMax: cornersMax)
            let fenced = fences.map { SquareCity.area($0.polygon) }
            #expect(
                fences.allSatisfy { $0.polygon.corners.count <= cornersMax } && fenced.allSatisfy { $0.problem == nil })
            #expect(legs.allSatisfy { RouteOracle(fenced).clearance($0, $1) > 0 })
            for place in (0..<200).map({ _ in trial.random.place() })
            where trial.airspace.isForbidden(place)
                && legs.contains(where: { place.distance(toLineFrom: $0, to: $1) < 295 })
            {
                #expect(fenced.contains { $0.contains(place) }, "\(place)")
                covered += 1
            }
        }
        #expect(covered > 20)
    }
}
